#pragma once
// Times the handlers of a service and their SQL on this member. None of it is replicated state.
//
// Thread safety: none; the service's thread.

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "tern/cluster/store/store.hpp"
#include "tern/platform/clock.hpp"

namespace tern::cluster {

/// Replaces the literals of a statement with `?`, and drops its comments, because they may be data.
[[nodiscard]] std::string sql_without_data(std::string_view sql);

/// It is also a Store, which times the statements of another.
class RequestMeter final : private Store {
  public:
    explicit RequestMeter(const platform::Clock& clock) : clock_(clock) {}

    void begin() noexcept {
        begin_ns_ = clock_.nano_time();
        slowest_ns_ = 0;
        is_running_ = true;
    }
    /// Returns the time since begin().
    std::int64_t end() noexcept {
        is_running_ = false;
        previous_end_ns_ = std::exchange(end_ns_, clock_.nano_time());
        return end_ns_ - begin_ns_;
    }
    /// Returns `store` itself while no request runs.
    [[nodiscard]] Store& timed(Store& store) noexcept {
        store_ = &store;
        return is_running_ ? *this : store;
    }

    // These describe the request that has ended last.
    /// How long it has waited for earlier ones, since the leader received it at this time.
    [[nodiscard]] std::int64_t queue_ns(std::int64_t received_epoch_ns) const noexcept;
    /// It is empty if the request has run no statement.
    [[nodiscard]] std::string describe_slowest_sql() const;

  private:
    SqlResult execute_with(std::string_view sql, std::span<const SqlParameter> parameters) override;
    void roll_back() override { store_->roll_back(); }
    void check_constraints() override { store_->check_constraints(); }
    [[nodiscard]] bool is_replicating_changes() const noexcept override {
        return store_->is_replicating_changes();
    }

    const platform::Clock& clock_;
    Store* store_ = nullptr;
    bool is_running_ = false;
    std::int64_t begin_ns_ = 0;
    std::int64_t end_ns_ = 0;
    std::int64_t previous_end_ns_ = 0;
    std::int64_t slowest_ns_ = 0;
    std::string slowest_sql_;
};

}  // namespace tern::cluster
