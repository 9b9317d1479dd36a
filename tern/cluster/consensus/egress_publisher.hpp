#pragma once
// What the consensus module says to clients (CON-8.7). Each call tries a few times at once; false
// means "not sent", for whatever reason: try again on a later tick.
//
// Thread safety: the module's thread.

#include <cstdint>
#include <string_view>
#include <vector>

#include "tern/base/bytes.hpp"
#include "tern/client/publication.hpp"
#include "tern/cluster/cluster_types.hpp"
#include "tern/cluster/consensus/membership/membership_messages.hpp"
#include "tern/cluster/status_messages.hpp"
#include "tern/cluster/store/checkpoint/page_messages.hpp"
#include "tern/memory/written_publications.hpp"
#include "tern/wire/cluster_backup_messages.hpp"
#include "tern/wire/cluster_client_messages.hpp"

namespace tern::cluster {

class EgressPublisher {
  public:
    static constexpr int kAttempts = 3;

    /// `written` may be null. The service writes to the same publications, and marks them in it.
    explicit EgressPublisher(memory::WrittenPublications* written) noexcept : written_(written) {}

    /// Sends a message that is already encoded.
    bool offer(client::Publication& to, ConstBytes message);

    /// `event.version` is filled in here.
    bool session_event(client::Publication& to, wire::cluster::SessionEvent event);
    bool session_message(client::Publication& to, const wire::cluster::SessionMessageHeader& header,
                         ConstBytes payload);
    bool new_leader_event(client::Publication& to, std::int64_t leadership_term_id,
                          std::int64_t session_id, std::int32_t leader_member_id,
                          std::string_view ingress_endpoints);
    bool challenge(client::Publication& to, std::int64_t correlation_id, std::int64_t session_id,
                   ConstBytes encoded_challenge);
    bool admin_response(client::Publication& to, const wire::cluster::AdminRequest& request,
                        wire::cluster::AdminResponseCode code, std::string_view message);
    /// To backups and standbys.
    bool backup_response(client::Publication& to, const wire::cluster::BackupResponse& response,
                         ConstBytes stamp);
    bool store_notice(client::Publication& to, const StoreNotice& notice);
    bool page(client::Publication& to, const PageReply& reply);
    bool heartbeat_response(client::Publication& to,
                            const wire::cluster::HeartbeatResponse& response);
    bool status_response(client::Publication& to, const MemberStatusResponse& response,
                         const ConditionNotice& notice);
    bool change_reply(client::Publication& to, const ChangeReply& reply);

  private:
    template <typename Message>
    bool send(client::Publication& to, const Message& message, ConstBytes trailer = {});

    memory::WrittenPublications* written_;
    std::vector<std::byte> scratch_;
};

}  // namespace tern::cluster
