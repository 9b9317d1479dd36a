#include "tern/platform/posix/thread_worker.hpp"

#include <sys/eventfd.h>
#include <unistd.h>

#include <atomic>
#include <condition_variable>
#include <mutex>
#include <system_error>
#include <thread>
#include <tuple>
#include <utility>

#include "tern/platform/posix/file_descriptor.hpp"
#include "tern/platform/posix/thread.hpp"
#include "tern/platform/posix/wake_set.hpp"

namespace tern::platform::posix {
namespace {

class ThreadWorker final : public BackgroundWorker {
  public:
    ThreadWorker(std::string name, BackgroundJob job, FileDescriptor signal)
        : job_(std::move(job)),
          signal_(std::move(signal)),
          thread_([this, name = std::move(name)] { run(name); }) {}
    ~ThreadWorker() override {
        set(is_closing_);
        thread_.join();
        WakeSet::of_this_thread().remove(signal_.get());
    }
    ThreadWorker(const ThreadWorker&) = delete;
    ThreadWorker& operator=(const ThreadWorker&) = delete;

    void start() override {
        if (wakes_owner_) {
            wake_this_thread();
            ++unread_signals_;
        }
        set(is_busy_);
    }

    /// A signal follows the end of its job, so it may have to be read in a later call.
    bool is_busy() noexcept override {
        if (unread_signals_ > 0) wake_this_thread();
        if (is_busy_.load(std::memory_order_acquire)) return true;
        eventfd_t count = 0;
        if (unread_signals_ > 0 && ::eventfd_read(signal_.get(), &count) == 0) {
            unread_signals_ -= count;
        }
        return false;
    }

    void wake_nobody() noexcept override { wakes_owner_ = false; }
    void lower_priority() noexcept override { added_niceness_ = 10; }

  private:
    /// An agent can move to another thread, even during a job.
    void wake_this_thread() noexcept {
        WakeSet& owner = WakeSet::of_this_thread();
        if (std::exchange(woken_, owner.number()) != owner.number()) owner.add(signal_.get());
    }

    void set(std::atomic<bool>& flag) {
        {
            const std::lock_guard lock(mutex_);
            flag = true;
        }
        changed_.notify_one();
    }

    bool await_job() {
        std::unique_lock lock(mutex_);
        changed_.wait(lock, [this] { return is_busy_ || is_closing_; });
        return is_busy_;
    }

    void run(const std::string& name) {
        name_thread(name);
        unpin_thread();
        while (await_job()) {
            // On Linux, this affects only the calling thread. A failure does no harm.
            if (added_niceness_ != 0) std::ignore = ::nice(std::exchange(added_niceness_, 0));
            job_();
            is_busy_.store(false, std::memory_order_release);
            if (wakes_owner_) ::eventfd_write(signal_.get(), 1);
        }
    }

    BackgroundJob job_;
    FileDescriptor signal_;
    eventfd_t unread_signals_ = 0;
    std::uint64_t woken_ = 0;
    std::mutex mutex_;
    std::condition_variable changed_;
    std::atomic<bool> is_busy_{false};
    std::atomic<bool> is_closing_{false};
    bool wakes_owner_ = true;
    int added_niceness_ = 0;
    std::thread thread_;  // This is last, because the thread uses the other members.
};

}  // namespace

std::unique_ptr<BackgroundWorker> make_thread_worker(std::string name, BackgroundJob job) {
    FileDescriptor signal(::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK));
    if (!signal.valid()) return nullptr;
    try {
        return std::make_unique<ThreadWorker>(std::move(name), std::move(job), std::move(signal));
    } catch (const std::system_error&) {
        return nullptr;
    }
}

}  // namespace tern::platform::posix
