#pragma once
// tern-state.dat: the durable state that Tern keeps about a member in addition to Aeron's files
// (CLF-22). Aeron and earlier releases of Tern ignore the file.
//
// Errors: StorageError. Thread safety: none; one owner.

#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "tern/cluster/boot_id.hpp"
#include "tern/cluster/configuration.hpp"
#include "tern/cluster/consensus/rules/admission.hpp"
#include "tern/platform/platform.hpp"

namespace tern::cluster {

inline constexpr std::string_view kMemberStateFileName = "tern-state.dat";
/// `cluster-tool bootstrap` creates this empty file, and the member removes it.
inline constexpr std::string_view kBootstrapFileName = "bootstrap.request";
/// This empty file exists while `tern restore` writes the directory, and keeps a member from
/// starting.
inline constexpr std::string_view kRestoreMarkerFileName = "restore.incomplete";

/// 128 random bits that all members of one cluster share. All zeros means that there is none yet.
struct ClusterIdentity {
    std::uint64_t high = 0;
    std::uint64_t low = 0;

    [[nodiscard]] static ClusterIdentity generate(platform::Random& random) {
        return {random.next_u64(), random.next_u64() | 1U};
    }
    [[nodiscard]] bool is_set() const { return high != 0 || low != 0; }
    auto operator<=>(const ClusterIdentity&) const = default;
};
/// 32 hexadecimal digits, or "none".
[[nodiscard]] std::string to_string(ClusterIdentity identity);
[[nodiscard]] std::string_view to_string(rules::Standing standing);

/// What a member must fetch from its peers before it starts its services. The values are stored.
enum class PendingInstall : std::uint8_t {
    none,
    snapshot,    ///< Its log ends before the other members' logs begin.
    everything,  ///< Its data is damaged.
};

struct MemberState {
    static constexpr std::size_t kMaxDisposableRecordings = 400;

    std::int32_t member_id = -1;  ///< -1 if a tool has created the file
    ClusterIdentity identity{};
    rules::Standing standing = rules::Standing::voter;
    PendingInstall pending = PendingInstall::none;
    /// Every member is known to have the identity, so a log without one is not this cluster's.
    bool is_sealed = false;
    bool accepts_loss = false;
    /// The machine's boot id while a member runs that does not sync its log; otherwise empty.
    std::string boot_id{};
    /// Recordings to delete, unless recording.log lists them.
    std::vector<std::int64_t> disposable_recordings{};
    /// Set at level 1, where it takes the place of aeron.cluster.members.
    Configuration configuration{};
    /// The file identity of node-state.dat when the member last started, or 0. A copy has another.
    std::uint64_t origin = 0;
    /// The position of the last snapshot that it installed from another member, or 0.
    std::int64_t installed_position = 0;
    /// A quorum agreed on a snapshot that differs from this member's.
    bool is_diverged = false;
    /// The position of the snapshot with which it last stopped being diverged, or 0.
    std::int64_t agrees_since = 0;

    bool operator==(const MemberState&) const = default;
};

/// The position up to which a recording of the log is known to be committed.
struct CommittedLog {
    std::int64_t recording_id = -1;
    std::int64_t position = 0;
    /// The low bits of the recording's start time, which tell it from that of another archive; 0 if
    /// they are not known.
    std::int32_t start_time = 0;

    bool operator==(const CommittedLog&) const = default;
};

/// What recording.log held when the member last stored its leader's term. A file that loses entries
/// still looks valid, so only this record shows the loss.
struct StoredTerms {
    std::int64_t count = 0;
    std::int64_t last_id = -1;

    bool operator==(const StoredTerms&) const = default;
};

class MemberStateFile {
  public:
    /// Reads the file in `directory`, if there is one. Throws Error if a later release wrote it.
    MemberStateFile(platform::Storage& storage, std::string directory);

    [[nodiscard]] const std::string& path() const { return path_; }
    /// Empty if the file is missing or damaged.
    [[nodiscard]] const std::optional<MemberState>& state() const { return state_; }
    [[nodiscard]] bool is_damaged() const { return is_damaged_; }
    [[nodiscard]] CommittedLog committed() const { return committed_; }
    [[nodiscard]] StoredTerms terms() const { return terms_; }

    /// The file's content, if it had this state.
    [[nodiscard]] std::vector<std::byte> encode(const MemberState& state) const;

    /// Returns when the state is durable, at every sync level.
    void save(const MemberState& state);
    /// These do not sync, because an older value is still true. There must be a state.
    void save(CommittedLog committed);
    void save(StoredTerms terms);
    void sync();

  private:
    platform::Storage& storage_;
    std::string directory_;
    std::string path_;
    std::optional<MemberState> state_;
    CommittedLog committed_;
    StoredTerms terms_;
    bool is_damaged_ = false;
};

}  // namespace tern::cluster
