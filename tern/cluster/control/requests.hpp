#pragma once
// Authenticates and routes the requests of everybody who is neither a member nor a client with a
// session: backups and standbys (CON-8.8), `tern status`, operators and readers. Each request is
// authenticated as a client is, authorised by its template id, and answered once. Tern's backup
// keeps its session while it fetches pages (STO-7) or reports its position (ERA-1).
//
// A request that cannot be answered yet is tried again until the session timeout. During an
// election, those of backups and standbys are dropped, as in Aeron. Only the leader answers
// operators. At most kMaxSessions requests wait, and as many readers besides.
//
// Thread safety: the module's thread.

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "tern/client/header.hpp"
#include "tern/cluster/consensus/backups/backup_sessions.hpp"
#include "tern/cluster/consensus/module_core.hpp"
#include "tern/cluster/consensus/reads/readers.hpp"
#include "tern/cluster/consensus/roles/leader.hpp"
#include "tern/wire/cluster_backup_messages.hpp"

namespace tern::cluster {

class Requests {
  public:
    static constexpr std::size_t kMaxSessions = 32;

    Requests(const ModuleCore& core, std::optional<Leader>& leader, BackupSessions& backups,
             Readers& readers, SessionManager& client_sessions, RetentionExchange& retention);
    ~Requests();
    Requests(const Requests&) = delete;
    Requests& operator=(const Requests&) = delete;

    /// False: the message is not for here.
    bool on_message(ConstBytes message, const client::Header& header);
    /// On the slow tick. Without `may_serve`, in an election say, only those that were turned away
    /// are told so.
    int process(const ClusterNow& now, bool may_serve);
    /// Sends a few of the pages that backups have asked for, and returns their number.
    int supply_pages();
    void close() noexcept;  ///< harmless when repeated

  private:
    class Proxy;
    struct Request;
    using RequestPtr = std::unique_ptr<Request>;

    template <typename Message>
    bool take(ConstBytes message, const client::Header& header);
    void on_challenge_response(ConstBytes message, const client::Header& header);
    bool on_page_request(ConstBytes message, const client::Header& header);
    void on_backup_report(ConstBytes message, const client::Header& header);
    void send_orders(Request& request, ConstBytes record);
    void connect(Request& request);
    bool poll_response(Request& request, std::int64_t now_ns);
    bool advance(Request& request, const ClusterNow& now, bool may_serve);
    void authenticate(Request& request, const ClusterNow& now);
    void reject(Request& request, wire::cluster::EventCode code, std::string detail);
    bool tell_rejection(Request& request);
    bool answer(Request& request, const ClusterNow& now);
    bool answer_backup(Request& request);
    bool answer_operator(Request& request);
    [[nodiscard]] bool is_authorised(const Request& request) const;
    [[nodiscard]] std::int64_t free_session_id() const;

    const ModuleCore& core_;
    std::optional<Leader>& leader_;
    BackupSessions& backups_;
    Readers& readers_;
    SessionManager& client_sessions_;
    RetentionExchange& retention_;
    EgressPublisher egress_{core_.ctx.written_publications.get()};
    std::vector<RequestPtr> requests_;
};

}  // namespace tern::cluster
