#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <utility>

#include "tern/cluster/service/clustered_service.hpp"

namespace tern::sim {

/// Forwards to the kv service, and calls a test's hooks on the way.
class HookedService final : public cluster::ClusteredService {
  public:
    struct Hooks {
        std::function<void(cluster::Cluster&)> before_snapshot{};
        std::function<void(client::ExclusivePublication&)> after_snapshot{};
        std::function<void()> before_command{};
        std::function<void(cluster::Cluster&, cluster::ClientSession&)> after_command{};
        /// The argument is the number of bytes between the term's base and its first entry.
        std::function<void(std::int64_t)> on_entries_before_term{};
        bool has_canonical_snapshots = false;
        std::function<void()> before_load{};
    };

    HookedService(std::shared_ptr<ClusteredService> kv, Hooks hooks)
        : kv_(std::move(kv)), hooks_(std::move(hooks)) {}

    void on_start(cluster::Cluster& cluster, client::Image* snapshot) override {
        cluster_ = &cluster;
        if (snapshot != nullptr && hooks_.before_load) hooks_.before_load();
        kv_->on_start(cluster, snapshot);
    }
    void on_session_open(cluster::ClientSession& session, std::int64_t timestamp) override {
        kv_->on_session_open(session, timestamp);
    }
    void on_session_close(cluster::ClientSession& session, std::int64_t timestamp,
                          cluster::CloseReason reason) override {
        last_close_position_ = cluster_->log_position();
        kv_->on_session_close(session, timestamp, reason);
    }
    void on_session_message(cluster::ClientSession* session, std::int64_t timestamp,
                            ConstBytes message, const client::Header& header) override {
        if (hooks_.before_command) hooks_.before_command();
        kv_->on_session_message(session, timestamp, message, header);
        if (session != nullptr && hooks_.after_command) hooks_.after_command(*cluster_, *session);
    }
    void on_timer_event(std::int64_t id, std::int64_t timestamp) override {
        kv_->on_timer_event(id, timestamp);
    }
    void on_take_snapshot(client::ExclusivePublication& snapshot) override {
        if (hooks_.before_snapshot) hooks_.before_snapshot(*cluster_);
        kv_->on_take_snapshot(snapshot);
        if (hooks_.after_snapshot) hooks_.after_snapshot(snapshot);
    }
    [[nodiscard]] bool canonical_snapshots() const override {
        return hooks_.has_canonical_snapshots;
    }
    void on_role_change(cluster::Role role) override { kv_->on_role_change(role); }
    void on_new_leadership_term_event(std::int64_t term_id, std::int64_t position,
                                      std::int64_t timestamp, std::int64_t base,
                                      std::int32_t leader_id, std::int32_t session_id,
                                      cluster::TimeUnit unit, std::int32_t version) override {
        if (last_close_position_ > base && hooks_.on_entries_before_term) {
            hooks_.on_entries_before_term(last_close_position_ - base);
        }
        kv_->on_new_leadership_term_event(term_id, position, timestamp, base, leader_id, session_id,
                                          unit, version);
    }

  private:
    std::shared_ptr<ClusteredService> kv_;
    Hooks hooks_;
    cluster::Cluster* cluster_ = nullptr;
    std::int64_t last_close_position_ = 0;
};

}  // namespace tern::sim
