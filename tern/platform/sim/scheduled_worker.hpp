#pragma once
// The simulator's BackgroundWorker. Its jobs are turns of an agent of their own, so they start at a
// random time, wait for the disk, and can be interrupted or killed at every call of the platform.

#include <utility>

#include "tern/base/agent.hpp"
#include "tern/base/duration.hpp"
#include "tern/platform/background_worker.hpp"
#include "tern/platform/sim/process.hpp"
#include "tern/platform/sim/scheduler.hpp"

namespace tern::platform::sim {

class ScheduledWorker final : public BackgroundWorker, private Agent {
  public:
    ScheduledWorker(Process& process, Scheduler& scheduler, BackgroundJob job)
        : scheduler_(scheduler), job_(std::move(job)) {
        if (process.is_alive()) scheduler_.add(process, *this, [](const std::exception&) {});
    }
    ~ScheduledWorker() override {
        scheduler_.drain(*this);
        if (is_busy_) job_();
    }
    ScheduledWorker(const ScheduledWorker&) = delete;
    ScheduledWorker& operator=(const ScheduledWorker&) = delete;

    void start() override {
        is_busy_ = true;
        scheduler_.wake(*this);
    }
    bool is_busy() noexcept override { return is_busy_; }

  private:
    static constexpr std::int64_t kSleepNs = 3600 * kNanosPerSecond;

    int do_work() override {
        const bool has_job = is_busy_;
        if (has_job) job_();
        is_busy_ = false;
        scheduler_.stall(*this, kSleepNs);
        return has_job ? 1 : 0;
    }
    [[nodiscard]] std::string_view role_name() const override { return "background-worker"; }

    Scheduler& scheduler_;
    BackgroundJob job_;
    bool is_busy_ = false;
};

}  // namespace tern::platform::sim
