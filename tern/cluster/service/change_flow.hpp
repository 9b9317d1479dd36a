#pragma once
// Log format 5 for one service: an entry waits until a change entry covers it. The leader runs the
// waiting entries, and makes those change entries. Every other member applies them, and runs no
// callback. It does no I/O of its own. Spec: chapter 58.
//
// Thread safety: none; the service's thread.

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "tern/client/header.hpp"
#include "tern/cluster/service/held_effects.hpp"
#include "tern/cluster/store/change_series.hpp"
#include "tern/cluster/store/changed_pages.hpp"
#include "tern/platform/clock.hpp"

namespace tern::cluster {

class Applier;
class ServiceStore;

class ChangeFlow {
  public:
    enum class Stage : std::uint8_t {
        awaiting_format,
        /// Under the earlier rules, equal rows may lie in different pages on each member. So the
        /// first series has all the leader's pages.
        awaiting_pages,
        replicating,
    };

    /// Whether this entry begins the format.
    [[nodiscard]] static bool is_first_entry(ConstBytes entry);

    ChangeFlow(Applier& applier, Stage stage);

    [[nodiscard]] Stage stage() const noexcept { return stage_; }
    [[nodiscard]] std::int64_t read_position() const noexcept { return read_position_; }
    void pass_to(std::int64_t position) noexcept;
    /// Whether every entry that was read has a committed outcome, and nothing else has run.
    [[nodiscard]] bool is_settled() const noexcept { return waiting_.empty() && runs_.empty(); }

    /// Takes the next committed entry. Throws a curable AgentTermination if a new term shows that
    /// this member has run entries whose changes will never be committed.
    client::ControlledAction read(ConstBytes entry, const client::Header& header);

    /// The member leads the term of the entry that it has read last. The clock outlives that term.
    void lead(const platform::Clock& clock);
    void stop_leading() noexcept { clock_ = nullptr; }
    [[nodiscard]] bool is_leading() const noexcept { return clock_ != nullptr; }
    /// Takes an entry of that term before it is committed. Returns false if it must wait for that.
    [[nodiscard]] bool read_ahead(ConstBytes entry, const client::Header& header);
    /// Runs the waiting entries for a short time. Returns whether there are new changes.
    bool run();
    /// Returns the next encoded change entry until on_sent() is called, or nothing.
    [[nodiscard]] ConstBytes next_entry(std::size_t max_length);
    void on_sent() noexcept { encoded_.clear(); }

    // For the applier, during an entry.
    [[nodiscard]] bool ends_before(std::int64_t position) const;
    /// Returns false unless the effects are being held.
    bool hold_batch(ClientSession* receiver);
    void keep_until_commit(const std::shared_ptr<ClientSession>& closed);

  private:
    struct Waiting {
        std::int64_t end;
        client::Header header;  // Its frame is at the front of `bytes`.
        std::string bytes;
    };
    /// The entries that one series of this member covers.
    struct Run {
        std::int64_t end = 0;
        HeldEffects effects{SIZE_MAX};
        std::vector<std::shared_ptr<ClientSession>> closed_sessions{};
    };

    void add_waiting(ConstBytes entry, const client::Header& header);
    void apply_waiting();
    void on_new_term(std::int64_t term_id, std::int64_t previous_end);
    void on_own_changes(const ChangeEntry& entry, std::size_t length);
    void on_changes(const ChangeEntry& entry);
    void replay(const ChangeEntry& last);

    Applier& applier_;
    ServiceStore& store_;
    Stage stage_;
    std::int64_t read_position_;
    std::int64_t waiting_end_;  // No entry up to here may be added again.
    std::deque<Waiting> waiting_;
    ChangedPages changed_;
    ChangeSeries series_;
    std::optional<std::int64_t> replayed_end_;  // while a series is applied

    // The leader's part. Its runs outlast its term, because their changes may still be committed.
    const platform::Clock* clock_ = nullptr;
    bool is_library_checked_ = false;
    std::deque<Run> runs_;
    Run* running_ = nullptr;
    std::int64_t run_began_at_ = 0;
    std::int64_t run_deadline_ns_ = 0;
    std::optional<ChangeEntry> unsent_;  // what the entries of the last series share
    std::string outcomes_;
    std::size_t sent_outcomes_ = 0;
    std::string patches_;
    std::vector<std::byte> encoded_;
    std::size_t uncommitted_length_ = 0;
};

}  // namespace tern::cluster
