#pragma once
// Asks the members of a cluster, one after the other, where its log is (CST-10.3, CST-10.4):
//
//     begin() -> poll() .. take_answer()
//
// Who answered is asked again the next time. One that does not answer within the response time-out
// is followed by the next, and take_notice() tells of it; one that was excluded comes again only
// when there is no other.
//
// Refusals, and a port that cannot be had, are thrown by poll() as Error. Thread safety: none.

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "tern/client/aeron.hpp"
#include "tern/client/async_resource.hpp"
#include "tern/client/fragment_assembler.hpp"
#include "tern/cluster/backup/backup_context.hpp"
#include "tern/cluster/backup/backup_record.hpp"
#include "tern/cluster/member_state_file.hpp"
#include "tern/cluster/store/checkpoint/page_fetch.hpp"
#include "tern/platform/platform.hpp"
#include "tern/wire/cluster_backup_messages.hpp"
#include "tern/wire/cluster_client_messages.hpp"

namespace tern::cluster {

class MemberQuery {
  public:
    static constexpr int kFragmentLimit = 10;

    /// The arguments outlive this object, or its close().
    MemberQuery(const BackupContext& context, client::Aeron& aeron, platform::Platform platform);

    void begin();
    /// Adds what is missing, asks, and hears.
    int poll(bool is_asking);
    /// Once; of a member that may be copied from.
    [[nodiscard]] std::optional<BackupAnswer> take_answer() {
        return std::exchange(answer_, std::nullopt);
    }
    /// The cluster identity in the latest answer. It is not set if that member has none.
    [[nodiscard]] ClusterIdentity identity() const { return identity_; }
    /// Whether the snapshot at this position, which the latest answer names, may have a store.
    [[nodiscard]] bool has_store(std::int64_t position) const {
        return inbox_.notice(position).has_value();
    }
    /// Reaches the member that has answered last. It lasts as long as this object.
    [[nodiscard]] PageSource page_source();
    /// The latest that the member has sent, once.
    [[nodiscard]] std::optional<BackupOrders> take_orders() {
        return std::exchange(orders_, std::nullopt);
    }
    void send_report(const BackupRecord& record);
    /// Who has not answered, once; else empty.
    [[nodiscard]] std::string take_notice() { return std::exchange(notice_, {}); }
    /// The member that was asked last: it is not the right one.
    void exclude_current();
    /// The next question goes to another member.
    void leave_current();
    /// Where that member hears; for people.
    [[nodiscard]] std::string current_endpoint() const;

  private:
    void listen();
    void ask_next(std::int64_t now_ns);
    bool send_query();
    void on_message(ConstBytes message);
    void on_response(const wire::cluster::BackupResponse& response, ClusterIdentity identity);
    void on_challenge(const wire::cluster::Challenge& challenge);
    void on_event(const wire::cluster::SessionEvent& event);
    [[nodiscard]] static bool is_plausible(const wire::cluster::BackupResponse& response);
    [[nodiscard]] bool is_acceptable(const wire::cluster::BackupResponse& response) const;
    template <typename Message>
    bool send(const Message& message, ConstBytes trailer = {});

    const BackupContext& ctx_;
    client::Aeron& aeron_;
    platform::Platform platform_;
    std::vector<std::string> endpoints_;
    std::size_t current_;
    std::optional<std::size_t> excluded_;
    client::AsyncResource<client::Subscription> subscription_;
    client::AsyncResource<client::ExclusivePublication> publication_;
    client::FragmentAssembler<> assembler_;
    bool has_asked_ = false;
    std::int64_t query_ns_ = 0;  // when it was begun to ask the current one
    std::int64_t pending_id_ = -1;
    std::optional<BackupAnswer> answer_;
    std::optional<BackupOrders> orders_;
    ClusterIdentity identity_;
    PageInbox inbox_;
    std::string refusal_;  // heard, and thrown when the message is done with
    std::string notice_;
    std::vector<std::byte> scratch_;
};

}  // namespace tern::cluster
