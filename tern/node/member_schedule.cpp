#include "tern/node/member_schedule.hpp"

#include <algorithm>
#include <utility>
#include <vector>

#include "tern/base/planted_fault.hpp"
#include "tern/driver/turn_news.hpp"
#include "tern/memory/counter_types.hpp"

namespace tern::node {
namespace {

using platform::Scheduler;

enum MemberTask : std::uint8_t { kDriverTask, kArchiveTask, kModuleTask, kServiceTask, kGuestTask };

constexpr platform::TaskSet task_set(auto... tasks) { return ((1U << tasks) | ...); }

/// Without a sync, a wake-up would be a large part of a call. A service in another process cannot
/// wake a thread at all.
bool may_sleep(const NodeContext& context) {
    return context.idle_strategy == "backoff" && context.archive.file_sync_level > 0 &&
           context.container;
}

Scheduler::Spreading spreading_of(const NodeContext& context) {
    if (context.threading == NodeThreading::single) return Scheduler::Spreading::when_blocked;
    const bool is_pinned =
        std::max({context.driver.conductor_cpu_affinity, context.archive.conductor_cpu_affinity,
                  context.module.cpu_affinity, context.container->cpu_affinity}) !=
        platform::kNoCpu;
    return is_pinned ? Scheduler::Spreading::always : Scheduler::Spreading::under_load;
}

/// A follower's module and service read the log only after the archive has recorded it.
platform::TaskSet unaffected_by(const driver::MediaDriver& driver,
                                const memory::UnreadImages* images) {
    const driver::TurnNews news = driver.news();
    if (news == driver::TurnNews::nothing())
        return task_set(kArchiveTask, kModuleTask, kServiceTask);
    const bool is_log = images != nullptr && news == driver::TurnNews::data_of(images->log());
    return is_log || planted(Fault::arrivals_taken_for_log) ? task_set(kModuleTask, kServiceTask)
                                                            : 0;
}

}  // namespace

bool shares_threads(const NodeContext& context) {
    if (context.threading != NodeThreading::shared)
        return context.threading == NodeThreading::single;
    const auto& driver_idle = context.driver.shared_idle_strategy;
    return may_sleep(context) && driver_idle.name == "backoff" && driver_idle.options.empty() &&
           !driver_idle.factory && context.archive.idle_strategy == "backoff" &&
           !context.archive.idle_factory && !context.is_owner_driven && !context.idle;
}

Scheduler::Options member_schedule(ClusteredNode& node, const platform::Clock& clock,
                                   MemberTasks tasks) {
    const NodeContext& context = node.context();
    // At a tick, the driver and the archive also do housekeeping, which can concern any consumer.
    const auto unaffected_by_driver = [&node, &clock]() -> platform::TaskSet {
        if (!clock.is_between_ticks()) return 0;
        return unaffected_by(*node.driver(), node.context().driver.unread_images.get());
    };
    // The module waits for the end of a write, not for its start.
    const auto unaffected_by_archive = [&node, &clock, recorded = std::int64_t{0}] mutable {
        const std::int64_t before = std::exchange(recorded, node.archive()->recorded_bytes());
        return recorded == before && clock.is_between_ticks() ? task_set(kModuleTask) : 0;
    };
    const auto place = [&](platform::ThreadPlace own, std::string_view classic_name) {
        if (own.name.empty()) own.name = classic_name;
        if (context.threading == NodeThreading::single) own.cpu = platform::kNoCpu;
        return own;
    };
    using Order = std::vector<std::size_t>;
    const auto& driver = context.driver;
    const auto& archive = context.archive;
    return {
        .tasks =
            {{.work = std::move(tasks.driver),
              .consumers = task_set(kArchiveTask, kModuleTask, kServiceTask),
              .has_descriptors = true,
              .place = place(driver.threads.place("aeron-md-shd", driver.conductor_cpu_affinity),
                             "[conductor, sender, receiver]"),
              .sends = !planted(Fault::housekeeping_not_sent),
              .unaffected = unaffected_by_driver},
             {.work = std::move(tasks.archive),
              .consumers =
                  planted(Fault::recording_wakes_nobody) ? 0 : task_set(kDriverTask, kModuleTask),
              .has_descriptors = true,
              .place = place(archive.threads.place("aeron-ar-shd", archive.conductor_cpu_affinity),
                             "archive"),
              .unaffected = unaffected_by_archive},
             {.work = std::move(tasks.module),
              .consumers = task_set(kDriverTask, kArchiveTask, kServiceTask),
              .place = place(context.module.thread_place(), context.module.name())},
             {.work = std::move(tasks.service), .consumers = task_set(kDriverTask, kModuleTask)},
             {.work = std::move(tasks.guest), .has_descriptors = true}},
        // A synced leader sends an entry before it writes it, because the followers need longer.
        // Without a sync, the entry is recorded, committed and served in one pass.
        // The module follows the service, so that a command and its changes share one write.
        .order = archive.file_sync_level > 0 ? Order{kGuestTask, kDriverTask, kArchiveTask,
                                                     kModuleTask, kServiceTask, kModuleTask}
                                             : Order{kGuestTask, kDriverTask, kModuleTask,
                                                     kArchiveTask, kModuleTask, kServiceTask},
        .spreading = spreading_of(context),
        .may_sleep = may_sleep(context),
        .idle_strategy = context.idle_strategy,
        .error_handler = context.error_handler};
}

bool PollingNeeds::has_any() {
    if (clock_.is_between_ticks()) return has_any_;
    const std::int64_t now_ns = clock_.nano_time();
    if (now_ns < next_search_ns_) return has_any_;
    constexpr std::int64_t kIntervalNsPerCounter = 10 * kNanosPerMicro;
    constexpr int kOwnClients = 3;  // the archive, the consensus module and the service container
    int clients = 0;
    std::int64_t replays = 0;
    std::int64_t interval_ns = 0;
    counters_.for_each([&](std::int32_t id) {
        interval_ns += kIntervalNsPerCounter;
        const auto type = counters_.type_id(id);
        if (type == memory::counter_type::kClientHeartbeat) ++clients;
        if (type == memory::counter_type::kArchiveReplaySessions) replays += counters_.value(id);
    });
    next_search_ns_ = now_ns + std::clamp(interval_ns, 10 * kNanosPerMilli, 100 * kNanosPerMilli);
    has_any_ = clients > kOwnClients || replays > 0;
    return has_any_;
}

}  // namespace tern::node
