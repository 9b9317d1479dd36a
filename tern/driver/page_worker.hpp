#pragma once
// Keeps slow memory management off the conductor's thread: allocating huge pages, and freeing the
// pages of deleted logs (DRV-12.7). Its thread starts with the first job.
//
// Thread safety: the conductor's thread.

#include <memory>
#include <vector>

#include "tern/platform/storage.hpp"

namespace tern::driver {

class PageWorker {
  public:
    static constexpr std::size_t kMaxQueuedJobs = 64;

    explicit PageWorker(platform::Storage& storage) : storage_(storage) {}

    /// Queues an optional job. Returns false and drops it if the queue is full.
    bool add(platform::BackgroundJob job) {
        if (queued_.size() == kMaxQueuedJobs) return false;
        queued_.push_back(std::move(job));
        return true;
    }

    /// Takes Mapping::memory(). Whoever unmaps a deleted file last has to free its pages, so this
    /// holds the memory until the clients in this process have closed it too.
    void retire(std::shared_ptr<void> memory) {
        if (memory) retired_.push_back(std::move(memory));
    }

    /// Call it once per timer tick.
    void free_unused() {
        for (auto& memory : retired_) {
            if (memory.use_count() == 1) add([last = std::move(memory)] {});
        }
        std::erase(retired_, nullptr);
    }

    /// Frees all that it can before it returns.
    void flush() {
        worker_.reset();
        queued_.clear();
        std::erase_if(retired_, [](const auto& memory) { return memory.use_count() == 1; });
    }

    /// Call it in every duty cycle.
    void poll() {
        if ((worker_ && worker_->is_busy()) || queued_.empty()) return;
        if (!worker_) worker_ = storage_.make_worker("log-pages", [this] { run(); });
        if (!worker_) return queued_.clear();
        running_.swap(queued_);
        worker_->start();
    }

  private:
    void run() {
        for (const auto& job : running_) job();
        running_.clear();
    }

    platform::Storage& storage_;
    std::vector<std::shared_ptr<void>> retired_;
    std::vector<platform::BackgroundJob> queued_;
    std::vector<platform::BackgroundJob> running_;
    std::unique_ptr<platform::BackgroundWorker> worker_;  // This is last, because it uses running_.
};

}  // namespace tern::driver
