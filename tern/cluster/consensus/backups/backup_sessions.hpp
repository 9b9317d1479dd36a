#pragma once
// Who wants a copy of this cluster's log: backups and standbys, which ask any member, leader or
// not, on the consensus stream (CON-8.8). Each request is a session of its own: authenticated as a
// client is, authorised by its message's template id, answered, and over.
//
//   BackupQuery       where the log is, the newest snapshots, and who the members are
//   HeartbeatRequest  "I am here"
//   StandbySnapshot   a standby has a snapshot for this member (standby_notices.hpp)
//
// `tern status` asks in the same way, also on the ingress stream. It needs the permission for a
// BackupQuery, and is answered in every state. `tern admin` asks on both streams too, and only the
// leader answers it. A reader is authenticated here too, and is then handed to Readers.
//
// What cannot be answered now is tried again on the next tick, until the session's time-out: a log
// without a leadership term yet, for example. Requests that come during an election are dropped, as
// upstream does; who asks asks again. Bounded: kMaxSessions at a time, more are dropped and told.
//
// Thread safety: the module's thread.

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "tern/client/header.hpp"
#include "tern/cluster/consensus/backups/standby_notices.hpp"
#include "tern/cluster/consensus/module_core.hpp"
#include "tern/cluster/consensus/reads/readers.hpp"
#include "tern/cluster/consensus/retention/retention.hpp"
#include "tern/cluster/consensus/roles/leader.hpp"
#include "tern/wire/cluster_backup_messages.hpp"

namespace tern::cluster {

class BackupSessions {
  public:
    static constexpr std::size_t kMaxSessions = 32;

    BackupSessions(ModuleCore& core, std::optional<Leader>& leader, Retention& retention,
                   Readers& readers);
    ~BackupSessions();
    BackupSessions(const BackupSessions&) = delete;
    BackupSessions& operator=(const BackupSessions&) = delete;

    /// False: the message is not for here.
    bool on_message(ConstBytes message, const client::Header& header);
    /// On the slow tick. Without `may_serve`, in an election say, only those that were turned away
    /// are told so.
    int process(const ClusterNow& now, bool may_serve);
    void close() noexcept;  ///< harmless when repeated

  private:
    class Proxy;
    struct Request;
    using RequestPtr = std::unique_ptr<Request>;

    template <typename Message>
    bool take(ConstBytes message, const client::Header& header);
    void on_challenge_response(ConstBytes message, const client::Header& header);
    void connect(Request& request);
    bool poll_response(Request& request, std::int64_t now_ns);
    bool advance(Request& request, const ClusterNow& now, bool may_serve);
    void authenticate(Request& request, const ClusterNow& now);
    void reject(Request& request, wire::cluster::EventCode code, std::string detail);
    bool tell_rejection(Request& request);
    bool answer(Request& request, const ClusterNow& now);
    bool answer_query(Request& request);
    bool answer_operator(Request& request);
    [[nodiscard]] bool is_authorised(const Request& request) const;
    [[nodiscard]] std::int64_t free_session_id() const;

    ModuleCore& core_;
    std::optional<Leader>& leader_;
    Retention& retention_;
    Readers& readers_;
    EgressPublisher egress_;
    StandbyNotices notices_;
    std::vector<RequestPtr> requests_;
};

}  // namespace tern::cluster
