#pragma once
// A member's data directory at startup. It applies the rules of member_settings.hpp to the files
// and addresses that it finds. Thread safety: none.

#include <optional>
#include <string>
#include <vector>

#include "tern/base/function_ref.hpp"
#include "tern/base/properties.hpp"
#include "tern/cluster/service/data_directory.hpp"
#include "tern/cluster/service/program_arguments.hpp"
#include "tern/node/member_settings.hpp"
#include "tern/node/remembered_guards.hpp"
#include "tern/platform/platform.hpp"

namespace tern::node {

inline constexpr cluster::SettingFlag kDataFlag{"--data", cluster::kDataDirectorySetting};
inline constexpr cluster::SettingFlag kIdFlag{"--id", "tern.node.id"};
inline constexpr cluster::SettingFlag kMembersFlag{"--members", "tern.node.members"};

class MemberDirectory {
  public:
    /// Decides which member this process is, and completes `properties`, to which the data
    /// directory has been applied. Writes nothing. Returns nothing if there is no data directory,
    /// so that properties alone configure the member. Throws ConfigurationError.
    [[nodiscard]] static std::optional<MemberDirectory> open(Properties& properties,
                                                             std::optional<std::string> service,
                                                             const platform::Platform& platform);

    [[nodiscard]] const MemberRecord& member() const noexcept { return member_; }
    /// One line for the log.
    [[nodiscard]] std::string describe() const;

    /// Throws ConfigurationError if an earlier release let every caller read the service's events,
    /// and nobody has said who may now.
    void require_event_readers(FunctionRef<bool()> has_events) const;
    /// Checks that the member can run on this machine, and only then creates the directory and
    /// stores member.conf. Call it once everything else has been validated. Throws Error.
    void claim() const;
    /// Creates whatever has been deleted of that since.
    void restore_files() const;

  private:
    MemberDirectory(DataDirectoryState found, MemberRecord member, std::vector<std::string> parts,
                    const platform::Platform& platform);
    void keep_guards(Properties& properties);
    void check_address() const;
    void write_files(bool is_first) const;

    DataDirectoryState found_;
    MemberRecord member_;
    std::vector<std::string> parts_;  // the cluster and archive directories
    std::string security_file_;       // These two are empty if there is no such file.
    std::string guards_file_;
    bool keeps_history_ = false;
    bool has_open_events_ = false;
    platform::Platform platform_;
};

/// Whether a member has been started with `--data path`.
[[nodiscard]] bool is_data_directory(const std::string& path, platform::Storage& storage);

/// Replaces the list in member.conf of the data directory `path`.
void store_member_list(const std::string& path, const MemberList& members,
                       platform::Storage& storage);

}  // namespace tern::node
