#pragma once
// A program that uses an archive once in every way that changes its files, each time the same; and
// one that looks at what is left when the archive died in the midst of it.
//
// What the first has asked for and been told is in a ScriptBook, so that the second knows what the
// archive may say of each recording: what it was before a request without an answer, or after it,
// and nothing in between.

#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "lab/sim/actors/archive_user.hpp"
#include "lab/sim/checkers/stream_checker.hpp"
#include "tern/client/exclusive_publication.hpp"
#include "tern/testing/sim/driver_actor.hpp"

namespace tern::sim {

struct Extent {
    std::int64_t start = 0;
    std::int64_t stop = -1;  ///< -1: it was live, and ends anywhere between acknowledged and sent
};

struct ScriptedRecording {
    std::int64_t id = -1;  ///< -1: not known yet
    std::int32_t stream_id = 0;
    std::shared_ptr<StreamWriter> writer;  ///< whose bytes these are
    std::vector<Extent> extents;           ///< it has one of them
    std::vector<std::string> channels;     ///< original: one of them
    std::int64_t acknowledged = 0;         ///< of a live one
    bool may_be_gone = true;               ///< not told of yet, or asked to be purged
    bool must_be_gone = false;
};

struct ScriptBook {
    std::vector<std::unique_ptr<ScriptedRecording>> recordings;
    bool is_through = false;  ///< the script has come to its end
};

/// What both do with recordings.
class ScriptUser : public ArchiveUser {
  protected:
    struct Live {
        ScriptedRecording* recording = nullptr;
        std::unique_ptr<client::ExclusivePublication> publication;
        std::int64_t subscription_id = -1;
    };
    ScriptUser(Run& run, virtual_world::Host& host, std::string name, ArchiveUse& use,
               ScriptBook& book)
        : ArchiveUser(run, host, std::move(name), use,
                      {.aeron_directory = kAeronDirectory, .is_local = true, .number = 0}),
          book_(book) {}

    [[nodiscard]] ScriptBook& book() noexcept { return book_; }
    /// What cannot be done ends the visit, by an exception.
    std::int64_t must(std::int64_t correlation_id, std::string_view what);
    void must_await(std::string_view what, const std::function<bool()>& is_so);
    Live begin(std::int32_t stream_id, std::int64_t position, std::shared_ptr<StreamWriter> writer);
    Live extend(ScriptedRecording& recording);
    void send(Live& live, int messages, std::size_t length);
    void stop(Live& live);

  private:
    void publish_on(Live& live, const std::string& channel);

    ScriptBook& book_;
};

class ArchiveScript final : public ScriptUser {
  public:
    ArchiveScript(Run& run, virtual_world::Host& host, ArchiveUse& use, ScriptBook& book)
        : ScriptUser(run, host, "script", use, book) {}
    ~ArchiveScript() override { kill(); }

  private:
    void work() override;
    void on_signal(const archive::RecordingSignal& signal) override;
    void truncate(ScriptedRecording& recording, std::uint64_t message);
    void move_start(ScriptedRecording& recording, std::int64_t start, std::int64_t correlation_id,
                    std::string_view what);
    void change_channel(ScriptedRecording& recording, const std::string& channel);
    void migrate_and_purge();
    void move_starts(ScriptedRecording& recording);
    /// Of the files: only then may the recording be extended, or others of it be deleted.
    void await_deletion(std::int64_t correlation_id);

    std::set<std::int64_t> deletions_;  ///< that are over: their requests
};

class ArchiveScriptAuditor final : public ScriptUser {
  public:
    /// `are_bytes_sure`: else the disk may have lost any, and only the catalog is looked at.
    ArchiveScriptAuditor(Run& run, virtual_world::Host& host, ArchiveUse& use, ScriptBook& book,
                         bool are_bytes_sure, bool is_extending)
        : ScriptUser(run, host, "auditor", use, book),
          are_bytes_sure_(are_bytes_sure),
          is_extending_(is_extending && are_bytes_sure) {}
    ~ArchiveScriptAuditor() override { kill(); }

    /// In its first life it looks at all recordings, and may extend them: now the archive is to
    /// die.
    [[nodiscard]] bool has_looked() const noexcept { return has_looked_; }
    /// In its second life it looks at them again, and makes one more.
    [[nodiscard]] bool is_done() const noexcept { return is_done_; }

  private:
    void work() override;
    void look();
    std::vector<ScriptedRecording*> check_all();
    [[nodiscard]] ScriptedRecording* match(const archive::RecordingDescriptor& descriptor);
    void check(ScriptedRecording& recording, const archive::RecordingDescriptor& descriptor);
    void replay(const ScriptedRecording& recording);

    bool are_bytes_sure_;
    bool is_extending_;
    bool has_looked_ = false;
    bool is_done_ = false;
    std::int32_t next_replay_stream_ = 100;
};

}  // namespace tern::sim
