#pragma once
// Settings of a consensus module, with upstream's names, defaults and checks (CLF-15.1, CON-2.1).
//
// Plain data: fill it, or take it from properties, and hand it to ConsensusModule, which validates.
// Durations in ns, lengths in bytes. Thread safety: none.

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "tern/archive/authentication.hpp"
#include "tern/archive/client/async_archive_client.hpp"
#include "tern/base/error.hpp"
#include "tern/base/event_teller.hpp"
#include "tern/base/peer.hpp"
#include "tern/base/properties.hpp"
#include "tern/cluster/cluster_types.hpp"
#include "tern/memory/unread_images.hpp"
#include "tern/platform/thread_settings.hpp"

namespace tern::client {
class Aeron;
}

namespace tern::memory {
class WrittenPublications;
}

namespace tern::cluster {

struct BucketOrders;
struct BucketReport;

/// Whether a principal may do something: `action_id` is a template id of schema 111 (CLF-18.3),
/// `type` the kind of an admin request.
using AuthorisationService = std::function<bool(
    std::int32_t action_id, std::optional<std::int32_t> type, ConstBytes encoded_principal)>;

/// Upstream's default: backup, heartbeat and standby requests are allowed, admin requests are not.
[[nodiscard]] AuthorisationService make_default_authorisation();

/// Sessions are authenticated as in the archive: same interface, same rules (CLF-18.2).
using archive::Authenticator;
using archive::AuthenticatorSupplier;

/// How far a member is with a part of the log that it needs before it can lead or follow.
struct LogProgress {
    std::string_view activity;  ///< for people, such as "replaying the log"; a literal
    std::int64_t position;
    std::int64_t end_position;  ///< moves on while it catches up
};

struct ConsensusModuleContext {
    // Who this is.
    std::int32_t cluster_id = 0;
    std::int32_t member_id = 0;
    std::int32_t appointed_leader_id = -1;
    std::string cluster_members;   ///< required (CLF-17.1)
    std::string member_endpoints;  ///< empty, or the five of this member, to be cross-checked
    std::int32_t app_version = kDefaultAppVersion;
    std::string role_name;  ///< empty: "consensus-module-<clusterId>-<memberId>"

    // Where things are.
    std::string aeron_directory;  ///< of the driver; empty: the client's default
    std::int64_t driver_timeout_ns = 10'000'000'000;  ///< of the module's own Aeron client
    std::string cluster_directory = "aeron-cluster";
    std::string services_directory;   ///< empty: the cluster directory
    std::string mark_file_directory;  ///< empty: the cluster directory
    bool delete_directory_on_start = false;
    /// Begin a new log although the archive has one that recording.log knows nothing of; else such
    /// a start is refused, because a lost recording.log looks like this.
    bool is_new_log_allowed = false;
    std::int32_t error_buffer_length = 1024 * 1024;
    std::int32_t file_sync_level = 1;  ///< `aeron.archive.file.sync.level`, as upstream
    /// A separate archive may be Aeron's, which does not sync unless that level is set.
    bool may_archive_skip_syncs = false;

    // Channels (CLF-16).
    std::string ingress_channel;  ///< required
    std::int32_t ingress_stream_id = kIngressStreamId;
    bool is_ipc_ingress_allowed = false;
    std::string egress_channel;  ///< empty, or a template that overrides response channels
    std::string log_channel{kLogChannel};
    std::int32_t log_stream_id = kLogStreamId;
    std::string replay_channel{kReplayChannel};
    std::int32_t replay_stream_id = kReplayStreamId;
    std::string control_channel{kControlChannel};
    std::int32_t service_stream_id = kServiceStreamId;
    std::int32_t consensus_module_stream_id = kConsensusModuleStreamId;
    std::string snapshot_channel{kSnapshotChannel};
    std::int32_t snapshot_stream_id = kModuleSnapshotStreamId;
    std::string consensus_channel{kConsensusChannel};
    std::int32_t consensus_stream_id = kConsensusStreamId;
    std::string replication_channel;  ///< required, as upstream requires it
    bool is_log_control_enabled = true;
    bool is_consensus_control_enabled = true;
    std::string follower_catchup_channel = "aeron:udp";
    /// Of the archives of other members: media and interface count, the endpoint is a member's.
    std::string leader_archive_control_channel = "aeron:udp?term-length=64k";

    // Limits and times.
    std::int32_t service_count = 1;
    std::int32_t max_concurrent_sessions = 10;
    std::int32_t ingress_fragment_limit = 50;
    std::int32_t log_fragment_limit = 50;
    std::int64_t session_timeout_ns = 10'000'000'000;
    std::int64_t leader_heartbeat_timeout_ns = 10'000'000'000;
    std::int64_t leader_heartbeat_interval_ns = 200'000'000;
    std::int64_t startup_canvass_timeout_ns = 60'000'000'000;
    std::int64_t election_timeout_ns = 1'000'000'000;
    std::int64_t election_status_interval_ns = 100'000'000;
    std::int64_t termination_timeout_ns = 10'000'000'000;
    std::int64_t cycle_threshold_ns = 100'000'000;
    std::int64_t total_snapshot_threshold_ns = 1'000'000'000;
    std::int64_t wheel_tick_resolution_ns = 8'000'000;
    std::int32_t ticks_per_wheel = 128;
    std::string timer_service_supplier = "io.aeron.cluster.WheelTimerServiceSupplier";
    /// Snapshots of standbys are noted in recording.log, after this delay.
    bool is_standby_snapshot_accepted = false;
    std::int64_t standby_snapshot_notification_delay_ns = 0;
    // For whoever runs the agent.
    std::string idle_strategy = "backoff";
    platform::ThreadSettings threads;
    int cpu_affinity = platform::kNoCpu;
    /// How long on_close() may wait for acknowledgements before it goes on without them.
    std::int64_t close_timeout_ns = 10'000'000'000;

    /// Unit of cluster time; MILLIS is wall clock ms, NANOS wall clock ns.
    TimeUnit time_unit = TimeUnit::milliseconds;

    /// The local archive's control session. Channels must be IPC; aliases, client name and error
    /// handler are filled in. Response stream 0: clusterId * 100 + 120.
    archive::ArchiveClientContext archive;

    // Collaborators. Empty ones get the default named here.
    AuthenticatorSupplier authenticator_supplier;  ///< everyone, with an empty principal
    /// What the mark file names as authenticator.
    std::string authenticator_name = "io.aeron.security.DefaultAuthenticatorSupplier";
    AuthorisationService authorisation_service;  ///< make_default_authorisation()
    ErrorHandler error_handler;                  ///< besides the error log in the mark file
    std::function<void()> termination_hook;      ///< run once when the module ends itself
    /// `aeron.event.cluster.log` (module_events.hpp); told on the module's thread. In a node
    /// without a sink of its own they go to the driver's event log.
    EventChoice event_log;
    /// An election is over, and this member serves in the role; on the module's thread.
    std::function<void(Role role, std::int64_t leadership_term_id)> on_elected;
    /// Called while on_close() waits, which is after the duty cycle has ended: must give driver and
    /// archive a chance to run. Empty: yields (they have threads of their own).
    std::function<void()> close_idle;
    /// An Aeron client in invoker mode to be used and not closed; empty: the module connects its
    /// own and closes it. A given one must be driven by this module alone while it runs.
    std::shared_ptr<client::Aeron> aeron;
    /// Once a second while it replays, fetches or catches up; on the module's thread.
    std::function<void(const LogProgress&)> on_progress{};
    /// Called on the module's thread with each fact that an operator should know and that is not an
    /// error, such as why the member is waiting.
    std::function<void(std::string_view)> on_notice{};
    /// Called on the module's thread when the module is about to end with an error that starting it
    /// and its services again will cure, because it can then fetch a snapshot from its peers.
    std::function<void()> on_restart_needed{};

    // Founding and joining.
    /// A new cluster is founded only when all its members are present, or by `cluster-tool
    /// bootstrap`. Otherwise a majority is enough after the startup canvass timeout.
    bool does_founding_need_all = false;
    /// An empty member listens this long for a running cluster before it may found a new one.
    std::int64_t founding_delay_ns = 500'000'000;
    /// An empty member founds a cluster only when `cluster-tool bootstrap` asks for it.
    bool only_joins = false;
    /// A new cluster with one member gets an identity and membership level 1 in its first term.
    bool raises_level_alone = false;
    /// The service accepts calls even if it has not asked for them, once the log has begun them.
    bool offers_calls = false;
    /// A member that has lost its data votes at once, as in Aeron. This can lose committed entries.
    bool does_recovering_member_vote = false;
    /// After every start, the member waits for admission as if it had been restored from a copy.
    bool does_restart_need_admission = false;
    /// The newest log format that this member lets its cluster begin. With 3, the cluster can be
    /// rolled back to Tern 1.1.
    std::int32_t log_format = 5;

    // Failover.
    /// A follower starts an election as soon as the leader's host reports its consensus port as
    /// closed. Otherwise it waits for the heartbeat timeout.
    bool has_fast_failover = true;
    /// A leader is replaced when a quorum has not heard it for this long, or when only its own disk
    /// has stalled for this long. 0 leaves both to the heartbeat timeout.
    std::int64_t suspicion_timeout_ns = 0;

    // Snapshots, retention and scrubbing.
    /// The leader takes a snapshot when the log has grown by this many bytes since the last one, or
    /// has grown at all and this much time has passed. 0 turns either off.
    std::int64_t snapshot_log_length = 0;
    std::int64_t snapshot_interval_ns = 0;
    /// One follower takes such a snapshot while the others serve, and they then copy it.
    bool is_snapshot_on_follower = false;
    /// From this snapshot length on, the followers take and compare the automatic snapshots while
    /// the leader serves. 0 turns that off.
    std::int64_t background_snapshot_length = 16 << 20;
    /// That needs services that do not change their state while they save it, which those with
    /// canonical snapshots promise. This makes the promise for any others.
    bool is_saving_read_only = false;
    /// The member keeps this many snapshots, and the log from the oldest of them. 0 keeps all.
    std::int32_t retained_snapshots = 0;
    /// The maximum age of the log and of snapshots, and that of acknowledged events. 0 is none.
    std::int64_t max_age_ns = 0;
    std::int64_t max_event_age_ns = 0;
    /// How fast and how often a member of several reads its data back. A rate of 0 turns that off.
    std::int64_t scrub_bytes_per_second = 16 * 1024 * 1024;
    std::int64_t scrub_interval_ns = 7 * 24 * 3'600'000'000'000;

    // Clients.
    /// The users file, for clients without a certificate (docs/security.md). Empty admits them all.
    std::string auth_file{};
    /// Entries such as `warehouse=etl`, and names, each separated by commas (docs/security.md).
    std::string consumer_owners{};
    std::string event_readers{};
    /// Adds `lean=true` to the clients' channels, so that they take little memory.
    bool has_lean_sessions = false;

    // The rest is not part of the API. A node sets it, to connect the module to its other parts.
    /// At sync level 0, a member syncs the files in this directory when it stops gracefully. If it
    /// is not set, the member needs admission after each reboot of its machine.
    std::string archive_directory{};
    /// The archive's aeron.archive.low.storage.space.threshold. With it, the member watches the
    /// free space in `archive_directory`.
    std::int64_t low_storage_threshold = 0;
    /// Returns true while other programs leave the driver no room for a stream.
    std::function<bool()> lacks_shared_memory{};
    /// Returns true while the member's gateway cannot use tern.http.client.ca.file.
    std::function<bool()> has_faulty_http_authority{};
    /// It is set if this process uploads to a bucket.
    std::function<BucketReport(const BucketOrders&)> bucket{};
    /// The driver shares these two.
    std::shared_ptr<memory::UnreadImages> unread_images{};
    std::shared_ptr<memory::WrittenPublications> written_publications{};
    /// Looks a name up in the driver's peers file, where a revoked one has the role `none`.
    std::function<std::optional<PeerRole>(std::string_view name)> role_of_peer{};

    /// Reads `aeron.cluster.*` and the settings shared with driver and archive. Throws
    /// ConfigurationError, also where a setting asks for what is not built in, such as an
    /// authenticator.
    [[nodiscard]] static ConsensusModuleContext from_properties(const Properties& properties);

    /// In upstream's order, first failure wins. Throws ConfigurationError.
    void validate() const;

    [[nodiscard]] std::string name() const;  ///< role_name or its default
    [[nodiscard]] platform::ThreadPlace thread_place() const;
};

/// After everything was read: settings named aeron.cluster.* that nobody asked for and that are not
/// those of clients, service containers, backups and tools, as they were given.
[[nodiscard]] std::vector<std::string> unknown_cluster_settings(const Properties& properties);

}  // namespace tern::cluster
