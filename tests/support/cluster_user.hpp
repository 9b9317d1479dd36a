#pragma once
// A client of a cluster's counter service that counts on, whoever leads: it adds ones, has a few of
// them unanswered at a time, and holds the cluster to every total that came back.
//
// What is on its way when a leader dies may be lost; what was answered may not. As all that counts
// are these ones, each total has to be higher than the one before and no higher than what was sent.
//
// A session that has ended is followed by another, as applications do it.
//
// Errors: tern::Error when the cluster has lost or repeated something.
// Thread safety: none; one thread.

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "tern/client/aeron.hpp"
#include "tern/cluster/client/async_cluster_client.hpp"
#include "tern/driver/media_driver.hpp"
#include "tern/platform/platform.hpp"
#include "tests/support/counter_history.hpp"

namespace tern::support {

class ClusterUser {
  public:
    /// With a driver of its own in the directory. `ingress_endpoints`: "0=host:port,1=host:port";
    /// answers come to `host`.
    ClusterUser(platform::Platform platform, std::string aeron_directory,
                std::string ingress_endpoints, std::string host = "localhost");
    ~ClusterUser();
    ClusterUser(const ClusterUser&) = delete;
    ClusterUser& operator=(const ClusterUser&) = delete;

    /// Begins a session. What was answered in those before counts as well.
    void open();
    /// Ends it by a request; do_work() until has_session() tells that it is over.
    void close();
    [[nodiscard]] bool has_session() const noexcept { return session_ != nullptr; }

    /// Commands that are under way at a time.
    void set_max_unanswered(int count) noexcept { max_unanswered_ = count; }
    /// Before the first session. The history outlives this object.
    void record_in(CounterHistory& history) noexcept { history_ = &history; }
    /// Sends what may be sent and takes answers; nothing without a session.
    int do_work();

    [[nodiscard]] const std::string& aeron_directory() const noexcept { return aeron_directory_; }
    [[nodiscard]] const std::string& ingress_endpoints() const noexcept {
        return ingress_endpoints_;
    }
    [[nodiscard]] std::int64_t answers() const noexcept { return answers_; }
    /// Why sessions have ended that nobody had closed; a line each.
    [[nodiscard]] const std::string& lost_sessions() const noexcept { return lost_sessions_; }
    /// The last one that was answered.
    [[nodiscard]] std::int64_t total() const noexcept { return total_; }
    /// Where it is, for people.
    [[nodiscard]] std::string describe() const;

  private:
    int send_ones();
    void on_answer(std::int64_t term_id, std::int64_t total);

    platform::Platform platform_;
    std::string aeron_directory_;
    std::string ingress_endpoints_;
    std::string host_;
    std::unique_ptr<driver::MediaDriver> driver_;
    std::unique_ptr<client::Aeron> aeron_;
    std::unique_ptr<cluster::AsyncClusterClient> session_;
    CounterHistory* history_ = nullptr;
    bool is_closing_ = false;
    std::int64_t sent_ = 0;
    std::int64_t total_ = 0;
    std::int64_t answers_ = 0;
    std::vector<bool> is_answered_;  // by total
    std::int64_t answered_term_id_ = -1;
    std::string lost_sessions_;
    std::int64_t next_send_ns_ = 0;
    std::int64_t last_answer_ns_ = 0;
    std::int64_t term_id_ = -1;
    int max_unanswered_ = 16;
    int unanswered_ = 0;  // as far as answers can still be expected
};

}  // namespace tern::support
