#pragma once
// Runs one long job of a store at a time on another thread. Its owner polls it at every tick.
//
// Thread safety: the owner's thread.

#include <atomic>
#include <exception>
#include <functional>
#include <memory>
#include <utility>

#include "tern/platform/storage.hpp"

namespace tern::cluster {

class StoreJob {
  public:
    using Body = std::function<void(const std::atomic<bool>& must_stop)>;

    enum class Priority : bool { low, normal };

    StoreJob(platform::Storage& storage, Priority priority)
        : storage_(storage), priority_(priority) {}
    ~StoreJob() { stop(); }
    StoreJob(const StoreJob&) = delete;
    StoreJob& operator=(const StoreJob&) = delete;

    /// No job may be running.
    void start(Body body) {
        body_ = std::move(body);
        must_stop_ = false;
        if (!worker_) {
            worker_ = storage_.make_worker("tern-store", [this] { run(); });
            if (worker_) worker_->wake_nobody();
            if (worker_ && priority_ == Priority::low) worker_->lower_priority();
        }
        worker_ ? worker_->start() : run();
    }
    /// Throws what the job has thrown, once.
    [[nodiscard]] bool is_running() {
        if (worker_ && worker_->is_busy()) return true;
        if (failure_) std::rethrow_exception(std::exchange(failure_, nullptr));
        return false;
    }
    /// Asks the job to stop, without waiting.
    void interrupt() noexcept { must_stop_ = true; }
    /// Asks the job to stop, and waits for that.
    void stop() noexcept {
        must_stop_ = true;
        if (worker_ && worker_->is_busy()) worker_.reset();
        failure_ = nullptr;
    }

  private:
    void run() noexcept {
        try {
            std::exchange(body_, nullptr)(must_stop_);
        } catch (...) {
            failure_ = std::current_exception();
        }
    }

    platform::Storage& storage_;
    Priority priority_;
    Body body_;
    std::exception_ptr failure_;
    std::atomic<bool> must_stop_ = false;
    std::unique_ptr<platform::BackgroundWorker> worker_;
};

}  // namespace tern::cluster
