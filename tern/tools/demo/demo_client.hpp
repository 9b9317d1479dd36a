#pragma once
// The client of `tern demo`: has the numbers 1, 2, 3, ... added to the total of the counter
// service, each exactly once, whatever becomes of the member that leads.
//
// What was answered is safe. Of what was sent and not answered when a leader is lost, nobody can
// know whether the cluster has it; so the client asks the new leader for the total, which tells how
// far it got, and goes on from there. Every answer is checked.
//
// It has a media driver of its own, as a client on another machine would, and so outlives any
// member. Errors: tern::Error; what `idle` throws ends a wait. Thread safety: none; one thread.

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "tern/cluster/client/cluster_client.hpp"
#include "tern/driver/media_driver.hpp"
#include "tern/platform/platform.hpp"

namespace tern::tools {

class DemoClient {
  public:
    using Idle = std::function<void(int work_count)>;

    /// `directory`: for the media driver. `idle` is called while anything is awaited.
    DemoClient(platform::Platform platform, const std::string& directory,
               std::string ingress_endpoints, Idle idle);

    void connect();  ///< waits until a leader is elected
    void disconnect() { session_.reset(); }
    [[nodiscard]] int leader() const { return session_->async().leader_member_id(); }

    /// Sends the numbers up to `last`; the last ones may not be answered yet.
    void send_up_to(std::int64_t last);
    void await_answers();  ///< to all that was sent; throws when the total is wrong
    /// After the loss of the leader.
    void await_new_leader();
    /// Asks for the total, over a new session, so that no late answer can be taken for this one.
    /// What the cluster does not have counts as not sent. Throws Error when it lacks something that
    /// it had answered.
    void ask_for_total();

    [[nodiscard]] std::int64_t sent() const noexcept { return sent_; }
    [[nodiscard]] std::int64_t answered() const noexcept { return answered_; }
    [[nodiscard]] std::int64_t total() const noexcept { return total_; }

  private:
    [[nodiscard]] bool is_leader_new() const;
    void await(const std::function<bool()>& condition, const char* what);
    void on_answer(const cluster::EgressMessage& message);
    [[nodiscard]] bool offer(std::int64_t number);

    platform::Platform platform_;
    std::string ingress_endpoints_;
    Idle idle_;
    std::int64_t sent_ = 0;      // the last number
    std::int64_t answered_ = 0;  // the last number
    std::int64_t total_ = 0;
    std::int64_t term_id_ = -1;  // whose leader was told all that is counted as sent
    bool is_asking_ = false;     // for the total
    std::unique_ptr<driver::MediaDriver> driver_;
    std::unique_ptr<cluster::ClusterClient> session_;
};

}  // namespace tern::tools
