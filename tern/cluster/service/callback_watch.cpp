#include "tern/cluster/service/callback_watch.hpp"

#include <fmt/format.h>

#include <utility>

#include "tern/base/planted_fault.hpp"
#include "tern/memory/counter_keys.hpp"

namespace tern::cluster {

std::string find_slow_callback(const memory::CountersReader& counters, std::int32_t cluster_id,
                               std::optional<std::int32_t> service_id) {
    std::string text;
    counters.for_each([&](std::int32_t id) {
        if (counters.type_id(id) != kSlowCallbackTypeId) return;
        const std::byte* const key = counters.key(id).data();
        if (load<std::int32_t>(key) != cluster_id) return;
        if (!service_id || service_id == load<std::int32_t>(key + sizeof cluster_id))
            text = counters.label(id);
    });
    return text;
}

void CallbackWatch::attach(std::shared_ptr<client::Aeron> aeron,
                           memory::ClusterMarkFile& mark_file) {
    const std::scoped_lock lock(mutex_);
    aeron_ = std::move(aeron);
    mark_file_ = &mark_file;
}

void CallbackWatch::detach() noexcept {
    const std::scoped_lock lock(mutex_);
    withdraw_report();
    aeron_.reset();
}

void CallbackWatch::withdraw_report() noexcept {
    const auto id = std::exchange(report_id_, std::nullopt);
    if (id && aeron_ && *id != kNullValue) aeron_->abandon(*id);
}

std::string CallbackWatch::describe_snapshot(std::int64_t now_ns) {
    const char* const verb = snapshot_verb_.load(std::memory_order_relaxed);
    if (verb == nullptr) {
        snapshot_since_ns_.reset();
        return {};
    }
    if (!snapshot_since_ns_) {
        snapshot_since_ns_ = now_ns;
        next_progress_ns_ = now_ns + kCallbackTimeoutNs;
    }
    if (now_ns < next_progress_ns_) return {};
    next_progress_ns_ = now_ns + kCallbackTimeoutNs;
    return fmt::format(
        "service {} is {} its snapshot: {:.1f} MiB after {} s", service_id_, verb,
        static_cast<double>(snapshot_bytes_.load(std::memory_order_relaxed)) / (1 << 20),
        (now_ns - *snapshot_since_ns_) / kNanosPerSecond);
}

SlowCallback CallbackWatch::check(std::int64_t interrupt_ns) {
    const std::scoped_lock lock(mutex_);
    const char* const callback = callback_.load(std::memory_order_acquire);
    const std::int64_t position = log_position_.load(std::memory_order_relaxed);
    const std::uint64_t progress = progress_.load(std::memory_order_relaxed);
    if (callback == nullptr || progress != seen_progress_) withdraw_report();
    if (callback == nullptr) {
        snapshot_since_ns_.reset();
        return {};
    }
    const std::int64_t now_ns = clock_.nano_time();
    const std::int64_t now_ms = clock_.epoch_ms();
    const auto aeron = aeron_;
    if (!aeron) return {};
    if (++checks_since_tick_ > 1 && !planted(Fault::slow_service_times_out)) {
        mark_file_->update_activity(now_ms);
        aeron->keep_alive();
    }
    if (remind_ != nullptr && seen_progress_ == progress) (*remind_)();
    ++checks_without_progress_;
    if (std::exchange(seen_progress_, progress) != progress) {
        seen_ns_ = now_ns;
        checks_without_progress_ = 0;
    }
    if (now_ns - seen_ns_ < kCallbackTimeoutNs)
        return {.text = {}, .progress = describe_snapshot(now_ns)};

    // It counts checks, because a process that was paused as a whole has not hung.
    const std::int64_t limit_ns = limit_ns_.load(std::memory_order_relaxed);
    const bool is_hung = limit_ns > 0 && std::string_view(callback).starts_with("on_") &&
                         checks_without_progress_ * kServiceWatchIntervalNs / 3 >= limit_ns;
    SlowCallback slow{
        .text = fmt::format("service {} has been in {}{} for more than {} s", service_id_, callback,
                            position < 0 ? "" : fmt::format(" at log position {}", position),
                            kCallbackTimeoutNs / kNanosPerSecond),
        .is_new = !report_id_,
        .blocks_close = now_ns - kCallbackTimeoutNs >= interrupt_ns,
        .is_hung = is_hung};
    if (report_id_) return slow;
    try {
        report_id_ = aeron->async_add_counter(
            kSlowCallbackTypeId, memory::service_key(cluster_id_, service_id_).bytes(), slow.text);
    } catch (const Error&) {  // The driver has stopped, so only the log can name the callback.
        report_id_ = kNullValue;
    }
    return slow;
}

}  // namespace tern::cluster
