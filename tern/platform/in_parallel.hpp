#pragma once
// Runs numbered jobs on several threads, and waits for them. It is for tools and for threads that
// may block, and not for agents.

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <exception>
#include <memory>
#include <mutex>
#include <vector>

#include "tern/base/function_ref.hpp"
#include "tern/platform/storage.hpp"

namespace tern::platform {

/// The jobs begin in the order of their numbers. After an exception no further job begins, and that
/// of the lowest number is thrown. In the simulator, all jobs run on the calling thread.
inline void in_parallel(Storage& storage, std::size_t threads, std::size_t count,
                        FunctionRef<void(std::size_t number)> job) {
    std::atomic<std::size_t> next = 0;
    std::mutex mutex;
    std::size_t failed = count;
    std::exception_ptr failure;
    const BackgroundJob work = [&] {
        for (std::size_t number = next++; number < count; number = next++) {
            try {
                job(number);
            } catch (...) {
                const std::lock_guard lock(mutex);
                next = count;
                if (number < failed) failure = std::current_exception();
                failed = std::min(failed, number);
            }
        }
    };
    {
        std::vector<std::unique_ptr<BackgroundWorker>> workers;
        for (std::size_t i = 1; i < std::min(threads, count); ++i) {
            auto worker = storage.make_worker("tern-parallel", work);
            if (!worker) break;
            worker->wake_nobody();
            workers.emplace_back(std::move(worker))->start();
        }
        work();
    }
    if (failure) std::rethrow_exception(failure);
}

}  // namespace tern::platform
