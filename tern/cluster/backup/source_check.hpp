#pragma once
// Checks that a member's log continues the backup's copy, before anything is copied from that
// member (CON-19.7). It compares the cluster identities, and then the last entries of the copy.
//
// A state machine. A refusal and any other failure are thrown as Error.
// Thread safety: the backup's thread.

#include <cstdint>
#include <optional>
#include <string_view>

#include "tern/cluster/backup/backup_context.hpp"
#include "tern/cluster/backup/backup_origin.hpp"
#include "tern/cluster/consensus/archive_replay.hpp"

namespace tern::cluster {

class SourceCheck {
  public:
    struct Log {
        archive::AsyncArchiveClient& archive;
        std::int64_t recording_id;
        BackupOrigin origin;
    };
    /// The copy's recording id is -1 if there is none. The references outlive this object.
    SourceCheck(const BackupContext& context, client::Aeron& aeron, platform::Random& random,
                Log copy, Log source, bool compares_entries);

    /// Returns true once the member is accepted.
    [[nodiscard]] bool poll();
    /// The member's origin, once it is accepted.
    [[nodiscard]] BackupOrigin origin() const { return source_.log.origin; }
    /// The number of bytes that have been read from the member.
    [[nodiscard]] std::int64_t progress() const { return source_.position - from_; }

  private:
    struct Side {
        explicit Side(Log of) : log(of) {}
        ~Side();
        Side(const Side&) = delete;
        Side& operator=(const Side&) = delete;

        [[nodiscard]] bool describe();
        [[nodiscard]] bool read_up_to(std::int64_t limit);

        Log log;
        std::int64_t request_id = -1;
        std::optional<archive::RecordingDescriptor> descriptor;
        std::optional<std::int64_t> end;
        bool is_end_requested = false;
        std::optional<ArchiveReplay> replay;
        std::int64_t position = 0;
        std::uint64_t digest = 0;
    };

    [[nodiscard]] bool compare_entries();
    [[nodiscard]] std::optional<std::string> listen();
    [[noreturn]] void refuse(std::string_view reason) const;

    const BackupContext& ctx_;
    client::Aeron& aeron_;
    bool compares_entries_;
    std::int64_t from_ = 0;
    std::int32_t session_id_;
    client::AsyncResource<client::Subscription> subscription_;
    Side copy_;
    Side source_;
};

}  // namespace tern::cluster
