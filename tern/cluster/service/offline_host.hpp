#pragma once
// Runs a ClusteredService on the caller's thread, with no media driver and no cluster. The caller
// supplies the log's events and receives what the service sends.
//
//     OfflineHost host(service, {.on_output = [](const ServiceOutput& output) { ... }});
//     host.start();
//     host.open_session({.position = 96, .time = 1000}, {.id = 1});
//     host.deliver_message({.position = 192, .time = 1001}, 1, as_bytes("Ada"));
//     const OfflineSnapshot snapshot = host.take_snapshot();
//
// The host only reports timer requests, offered messages and session closes. It is the caller who
// turns them into later events. An exception from the service reaches the caller, who may continue
// with the next event, as a container does. Cluster::aeron() throws Error.
//
// Thread safety: none.

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "tern/base/bytes.hpp"
#include "tern/cluster/client/query.hpp"
#include "tern/cluster/service/clustered_service.hpp"

namespace tern::cluster {

/// The log position at which an event ends, and its cluster time.
struct LogPoint {
    std::int64_t position = 0;
    std::int64_t time = 0;
    bool operator==(const LogPoint&) const = default;
};

struct OfflineSession {
    std::int64_t id = 0;
    std::int32_t response_stream_id = kEgressStreamId;
    std::string response_channel{};
    std::string encoded_principal{};
    bool operator==(const OfflineSession&) const = default;
};

/// The arguments of ClusteredService::on_new_leadership_term_event.
struct OfflineTerm {
    std::int64_t leadership_term_id = 0;
    std::int64_t term_base_log_position = 0;
    std::int32_t leader_member_id = 0;
    std::int32_t log_session_id = 0;
    TimeUnit time_unit = TimeUnit::milliseconds;
    std::int32_t app_version = kDefaultAppVersion;
    bool operator==(const OfflineTerm&) const = default;
};

/// Something that the service sent or requested.
struct ServiceOutput {
    enum class Kind : std::uint8_t { reply, offer, schedule_timer, cancel_timer, close_session };
    Kind kind = Kind::reply;
    std::int64_t id = 0;        ///< the session or the timer; 0 for an offer
    std::int64_t deadline = 0;  ///< for schedule_timer
    std::string message{};      ///< the bytes of a reply or an offer
    bool operator==(const ServiceOutput&) const = default;
};

struct OfflineSnapshot {
    LogPoint point{};
    TimeUnit time_unit = TimeUnit::milliseconds;
    std::vector<OfflineSession> sessions{};
    std::vector<std::string> messages{};  ///< what on_take_snapshot offered
    std::int32_t service_version = 0;
    bool undoes_commands = false;  ///< A call has begun that rule before the snapshot.
    bool operator==(const OfflineSnapshot&) const = default;
};

struct OfflineHostOptions {
    std::int32_t member_id = 0;
    /// Called during the service's callback, in every role: a follower's replies arrive here too.
    std::function<void(const ServiceOutput&)> on_output{};
    /// A message in a snapshot can take an eighth of the term. The defaults are a driver's.
    std::int32_t snapshot_term_length = 64 * 1024 * 1024;
    std::int32_t snapshot_mtu_length = 1408;
    std::int32_t service_id = 0;  ///< among the services of the member whose log is replayed
    /// No earlier release has applied these entries, so the service's tables and its store need not
    /// behave as one.
    bool is_new_log = false;
    /// The positions of the commands that have been undone. They fail without running.
    std::set<std::int64_t> undone{};
    StorePlace store{};  ///< By default, the service's store is in memory.
};

struct CallbackSite;

class OfflineHost {
  public:
    /// Returns the next complete message, valid until the next call, or nullopt at the end.
    using MessageSource = std::function<std::optional<ConstBytes>()>;

    explicit OfflineHost(std::shared_ptr<ClusteredService> service,
                         OfflineHostOptions options = {});
    ~OfflineHost();  ///< does not call on_terminate
    OfflineHost(const OfflineHost&) = delete;
    OfflineHost& operator=(const OfflineHost&) = delete;

    // Call one of these three first, once. The service starts as a follower.
    void start();
    void start(const OfflineSnapshot& snapshot);
    /// Starts from a service snapshot as a container records it: a begin marker, the sessions, an
    /// end marker, and then the service's own messages. They are read as the service needs them.
    /// The markers hold no time, so `time` is that of the snapshot's entry in recording.log.
    void start_from_recording(const MessageSource& next, std::int64_t time);

    /// Throws Error if the session is already open.
    void open_session(LogPoint point, OfflineSession session);
    /// Throws Error if the session is not open.
    void close_session(LogPoint point, std::int64_t session_id, CloseReason reason);
    /// `message` excludes the session header. If no such session is open, as for a message that a
    /// service offered, the service sees a null session. Without `header`, the service gets one in
    /// which only position() is meaningful, provided that the position is a multiple of 32.
    void deliver_message(LogPoint point, std::int64_t session_id, ConstBytes message,
                         const client::Header* header = nullptr);
    /// Exchanges the text with the session's principal. It does nothing for an unknown session.
    void swap_principal(std::int64_t session_id, std::string& principal);
    void fire_timer(LogPoint point, std::int64_t timer_id);
    /// The major number of `term.app_version` is the service version. Like a start from a snapshot,
    /// this throws AgentTermination if the service does not implement it.
    void begin_term(LogPoint point, const OfflineTerm& term);
    /// Applies an entry about limits, elapsed time or outcomes, as the log stores it. Throws
    /// AgentTermination if it is malformed, or if the service has no calls.
    void apply_outcome_entry(std::int64_t position, ConstBytes entry);
    /// Applies any committed entry as the log stores it, instead of the functions above. From log
    /// format 5 on, an entry takes effect with the changes that cover it, and no callback runs.
    void apply_entry(ConstBytes entry, const client::Header& header);
    /// The callback whose exception the last entry has passed on.
    [[nodiscard]] const CallbackSite& failed_site() const noexcept;
    /// Whether a member would undo the entry that has passed on its exception. That takes a new
    /// host, which replays the log with the entry's position among the `undone`.
    [[nodiscard]] bool needs_undo() const noexcept;
    /// Whether a member would go on after that exception, even if its service stops on others.
    [[nodiscard]] bool is_failure_undone() const noexcept;
    /// Does nothing if the service already has this role.
    void change_role(Role role);
    int do_background_work(std::int64_t now_ns);
    void terminate();

    [[nodiscard]] OfflineSnapshot take_snapshot();

    /// Answers a query as a member would, but never waits for events. Throws QueryError.
    /// The service sees `time`, unless the last entry is later.
    [[nodiscard]] QueryReply query(const ServiceQuery& query, std::int64_t time = 0);

    /// The cluster as the service sees it.
    [[nodiscard]] Cluster& cluster() noexcept;

  private:
    class Impl;
    std::unique_ptr<Impl> impl_;
};

}  // namespace tern::cluster
