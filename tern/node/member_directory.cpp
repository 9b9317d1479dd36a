#include "tern/node/member_directory.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cerrno>
#include <utility>

#include "tern/archive/catalog.hpp"
#include "tern/cluster/member_state_file.hpp"
#include "tern/cluster/node_state_file.hpp"
#include "tern/cluster/recording_log.hpp"
#include "tern/cluster/tool/cluster_directory.hpp"
#include "tern/cluster/whole_file.hpp"
#include "tern/memory/owner.hpp"
#include "tern/node/security_settings.hpp"
#include "tern/observe/text.hpp"
#include "tern/platform/property_text.hpp"

namespace tern::node {
namespace {

using platform::join_path;

constexpr std::int64_t kModuleLivenessMs = 10'000;

bool is_module_running(const std::string& directory, const platform::Platform& platform) {
    const cluster::ClusterDirectory files(platform.storage, directory);
    if (!files.has_module()) return false;
    const auto mark = files.open_module();
    const std::int64_t heartbeat_ms = mark.activity_timestamp_ms();
    if (heartbeat_ms == memory::kMarkStarting) {
        return memory::is_owner_seen(platform.system, mark.pid());
    }
    return heartbeat_ms >
           platform.clock.epoch_ms() -
               memory::owner_timeout_ms(platform.system, mark.pid(), kModuleLivenessMs);
}

bool is_member_in_use(const std::string& cluster_directory, const platform::Platform& platform) {
    platform::Storage& storage = platform.storage;
    if (!storage.is_directory(cluster_directory)) return false;
    const std::string log = join_path(cluster_directory, cluster::kRecordingLogFileName);
    if (storage.exists(log) && storage.file_size(log) > 0) return true;
    try {
        return is_module_running(cluster_directory, platform);
    } catch (const Error&) {  // A crash can leave a mark file incomplete.
        return false;
    }
}

/// Whether a member has run in this directory without --data, and so without retention.
bool is_moved_member(const std::string& cluster_directory, platform::Storage& storage) {
    const auto state = cluster::MemberStateFile(storage, cluster_directory).state();
    if (state && state->member_id == -1) return false;  // `tern restore` has written it.
    try {
        const cluster::ClusterDirectory files(storage, cluster_directory);
        return !files.has_module() ||
               !files.open_module().fields().aeron_directory.contains(cluster::kDriverPrefix);
    } catch (const Error&) {  // A crash can leave a mark file incomplete.
        return true;
    }
}

bool is_raised(const std::string& cluster_directory, platform::Storage& storage) {
    if (!storage.exists(join_path(cluster_directory, cluster::kNodeStateFileName))) return false;
    try {
        return cluster::NodeStateFile(storage, cluster_directory).is_raised();
    } catch (const Error&) {  // The consensus module deals with a damaged file.
        return false;
    }
}

/// A file that has lost its last line counts as missing if the start command can replace it. A
/// mistake in an edited file is still reported.
std::optional<MemberRecord> read_member_record(const std::string& path,
                                               const MemberRequest& request,
                                               platform::Storage& storage) {
    if (request.members && request.service &&
        !as_text(cluster::read_whole_file(storage, path)).contains("service"))
        return std::nullopt;
    return parse_member_file(platform::read_property_text(path, storage), path);
}

void refuse_other_directory(const std::string& path, platform::Storage& storage) {
    if (storage.exists(path) && !storage.is_directory(path)) {
        throw ConfigurationError(fmt::format("the data directory {} is not a directory", path));
    }
    for (const std::string_view name :
         {cluster::kRecordingLogFileName, archive::kCatalogFileName}) {
        if (!storage.exists(join_path(path, name))) continue;
        throw ConfigurationError(
            fmt::format("{} contains {}, so it is not a data directory. Name the directory that "
                        "contains the member's `{}` and `{}` directories",
                        path, name, cluster::kClusterSubdirectory, cluster::kArchiveSubdirectory));
    }
}

ThisMachine this_machine(const platform::Platform& platform) {
    const auto has_address_of = [&network = platform.network](const std::string& host) {
        const auto address = network.resolve(host, 0);
        return address && std::ranges::any_of(network.interfaces(), [&](const auto& interface) {
                   return interface.address == *address;
               });
    };
    return {.host_name = platform.system.host_name(), .has_address_of = has_address_of};
}

/// Also syncs the parent of each directory that it creates.
void create_durably(const std::string& path, platform::Storage& storage) {
    if (storage.is_directory(path)) return;
    const std::string parent = path.substr(0, std::max<std::size_t>(path.rfind('/'), 1));
    create_durably(parent, storage);
    storage.create_directories(path, platform::Visibility::shared);
    storage.sync_directory(parent);
}

}  // namespace

bool is_data_directory(const std::string& path, platform::Storage& storage) {
    return storage.is_directory(path) && storage.exists(join_path(path, kMemberFileName));
}

void store_member_list(const std::string& path, const MemberList& members,
                       platform::Storage& storage) {
    const std::string file = join_path(path, kMemberFileName);
    auto record = parse_member_file(platform::read_property_text(file, storage), file);
    record.members = members;
    (void)record.own();
    cluster::replace_whole_file(storage, path, file, as_bytes(format_member_file(record)));
}

MemberDirectory::MemberDirectory(DataDirectoryState found, MemberRecord member,
                                 std::vector<std::string> parts, const platform::Platform& platform)
    : found_(std::move(found)),
      member_(std::move(member)),
      parts_(std::move(parts)),
      platform_(platform) {}

std::optional<MemberDirectory> MemberDirectory::open(Properties& properties,
                                                     std::optional<std::string> service,
                                                     const platform::Platform& platform) {
    const auto path = properties.find(kDataFlag.setting);
    const auto id = properties.find(kIdFlag.setting);
    const auto members = properties.find(kMembersFlag.setting);
    if (!path && (id || members)) {
        throw ConfigurationError("--id and --members need a data directory; add --data DIR");
    }
    if (!path) return std::nullopt;
    MemberRequest request{.service = std::move(service)};
    if (id) request.id = parse_member_id(*id);
    if (members) request.members = parse_member_list(*members);

    refuse_other_directory(*path, platform.storage);
    const std::string cluster_directory = properties.get("aeron.cluster.dir", "");
    DataDirectoryState found{.path = *path,
                             .is_in_use = is_member_in_use(cluster_directory, platform)};
    if (is_data_directory(*path, platform.storage)) {
        found.record =
            read_member_record(join_path(*path, kMemberFileName), request, platform.storage);
    }
    if (found.is_in_use) {
        const auto state = cluster::MemberStateFile(platform.storage, cluster_directory).state();
        if (state && state->configuration.id.is_set())
            found.agreed_members = member_list_of(state->configuration.member_list);
        found.has_lost_members = !state && is_raised(cluster_directory, platform.storage);
    }
    MemberRecord member = choose_member(request, found, this_machine(platform));
    derive_endpoints(member, properties);
    MemberDirectory directory(std::move(found), std::move(member),
                              {cluster_directory, properties.get("aeron.archive.dir", "")},
                              platform);
    directory.security_file_ = recall_security_settings(*path, properties, platform.storage);
    if (const auto file = join_path(*path, kSecurityFileName);
        directory.security_file_.empty() && platform.storage.exists(file)) {
        directory.security_file_ = platform::read_property_text(file, platform.storage);
    }
    directory.keep_guards(properties);
    require_private_network(directory.member_, properties);
    derive_founding(request, properties);
    return directory;
}

void MemberDirectory::keep_guards(Properties& properties) {
    platform::Storage& storage = platform_.storage;
    const auto file = join_path(found_.path, kGuardsFileName);
    const bool has_file = storage.exists(file);
    if (has_file) recall_guards(platform::read_property_text(file, storage), file, properties);
    keeps_history_ = found_.is_in_use && !is_data_directory(found_.path, storage) &&
                     !properties.find(kRetentionGuard) && is_moved_member(parts_.front(), storage);
    if (keeps_history_) properties.set(kRetentionGuard, "0");
    const bool is_authenticated =
        properties.find(kCertsFlag.setting) || properties.find(kUsersFlag.setting);
    has_open_events_ = is_authenticated && found_.is_in_use && found_.record && !has_file &&
                       !properties.find(kReadersGuard);
    // A member without guards must be able to start on a full disk.
    const std::string text = format_guards(properties);
    if (has_file || is_authenticated || text != format_guards({})) guards_file_ = text;
}

void MemberDirectory::require_event_readers(FunctionRef<bool()> has_events) const {
    if (!has_open_events_ || !has_events()) return;
    throw ConfigurationError(fmt::format(
        "every caller could read this service's events so far, which now needs a right. List the "
        "readers in {}, or set it to * to admit all. Also give tern.cluster.consumer.owners for "
        "each consumer that is not named after its caller. Nothing was changed",
        kReadersGuard));
}

std::string MemberDirectory::describe() const {
    return fmt::format("{} {} as member {} of {}, on UDP ports {} to {}",
                       found_.is_in_use ? "reopening" : "initialising", found_.path, member_.id,
                       format_member_list(member_.members), member_.own().first_port,
                       member_.own().port(MemberPort::last));
}

/// These are not configuration errors, because an address or a DNS record may appear later.
void MemberDirectory::check_address() const {
    const ListedMember& own = member_.own();
    const auto address = platform_.network.resolve(own.host, 0);
    if (!address) return;  // The driver may have a resolver of its own, and reports a failure.
    platform::UdpSocketOptions options;
    options.bind_address = *address;
    if (const auto socket = platform_.network.open(options);
        !socket && socket.error().error_number == EADDRNOTAVAIL) {
        throw Error(fmt::format(
            "{} member {} ({}), but {} is not an address of this machine ({}). Check the id, the "
            "member list and the data directory",
            found_.record == member_ ? found_.path + " holds the data of" : "this would be",
            member_.id, own.endpoint(), address->host(), platform_.system.host_name()));
    }
    if (!address->is_loopback()) return;
    const ThisMachine machine = this_machine(platform_);
    for (const ListedMember& other : member_.members) {
        const auto remote = platform_.network.resolve(other.host, 0);
        if (!remote || remote->is_loopback() || machine.has_address_of(other.host)) continue;
        throw Error(fmt::format(
            "this member's host {} resolves to the loopback address {}, which member {} ({}) "
            "cannot reach. Correct /etc/hosts, or list the members by IP address",
            own.host, address->host(), other.id, other.endpoint()));
    }
}

void MemberDirectory::claim() const {
    check_address();
    write_files(true);
    if (keeps_history_) {
        say("this member keeps its whole history, as it did without --data. To delete old "
            "snapshots and log, start it with -D{}=3",
            kRetentionGuard);
    }
}

void MemberDirectory::restore_files() const { write_files(false); }

/// After the first time, a file that exists is left alone, because an operator may have edited it.
void MemberDirectory::write_files(bool is_first) const {
    platform::Storage& storage = platform_.storage;
    create_durably(found_.path, storage);
    const auto write = [&](std::string_view name, const std::string& text) {
        const auto path = join_path(found_.path, name);
        if (!text.empty() && (!storage.exists(path) ||
                              (is_first && platform::read_property_text(path, storage) != text)))
            cluster::replace_whole_file(storage, found_.path, path, as_bytes(text));
    };
    write(kSecurityFileName, security_file_);
    write(kGuardsFileName, guards_file_);
    if (is_first ? found_.record == member_ : is_data_directory(found_.path, storage)) return;
    for (const std::string& part : parts_) create_durably(storage.absolute(part), storage);
    try {
        cluster::replace_whole_file(storage, found_.path, join_path(found_.path, kMemberFileName),
                                    as_bytes(format_member_file(member_)));
    } catch (const platform::StorageError& failure) {
        // In a directory that is in use, only the list can differ, and it is a copy of the
        // members'.
        if (!cluster::is_out_of_space(failure) || !is_first || !found_.is_in_use || !found_.record)
            throw;
        warn("{} keeps the previous member list until the next start: {}", kMemberFileName,
             failure.what());
    }
}

}  // namespace tern::node
