#include "tern/capi/handles.hpp"

#include <fmt/format.h>
#include <pthread.h>

#include <mutex>
#include <unordered_map>
#include <utility>

#include "tern/capi/boundary.hpp"

namespace tern::capi {
namespace {

class HandleTable {
  public:
    /// It is never destroyed, because other threads may go on while the process exits. A forked
    /// child has none of the objects' threads, so it abandons the table and starts a new one.
    static HandleTable& of_process() {
        static HandleTable* table = [] {
            pthread_atfork(nullptr, nullptr, [] { table = new HandleTable; });
            return new HandleTable;
        }();
        return *table;
    }

    tern_handle add(std::shared_ptr<HandleObject> object, const HandleType& type) {
        const tern_handle handle = next_handle();
        const std::scoped_lock lock(mutex_);
        entries_.emplace(handle, Entry{std::move(object), &type});
        return handle;
    }

    std::shared_ptr<HandleObject> acquire(tern_handle handle, const HandleType& type) {
        const std::scoped_lock lock(mutex_);
        const Entry& entry = find(handle, type.name);
        if (entry.type != &type) {
            throw StatusError(TERN_ERROR_HANDLE,
                              fmt::format("handle {} is a {}, but a {} is expected", handle,
                                          entry.type->name, type.name));
        }
        check_not_in_use(entry);
        if (!type.is_shared) entry.object->is_in_use.store(true, std::memory_order_relaxed);
        return entry.object;
    }

    std::shared_ptr<HandleObject> remove(tern_handle handle) {
        const std::scoped_lock lock(mutex_);
        const Entry& entry = find(handle, "given");
        check_not_in_use(entry);
        entry.object->check_may_close();
        return entries_.extract(handle).mapped().object;
    }

  private:
    struct Entry {
        std::shared_ptr<HandleObject> object;
        const HandleType* type;
    };

    [[nodiscard]] const Entry& find(tern_handle handle, std::string_view name) const {
        const auto found = entries_.find(handle);
        if (found != entries_.end()) return found->second;
        throw StatusError(
            TERN_ERROR_HANDLE,
            fmt::format("the {} handle {}", name,
                        handle == 0 ? "is 0" : "is closed, or was not opened by this process"));
    }

    static void check_not_in_use(const Entry& entry) {
        if (!entry.object->is_in_use.load(std::memory_order_acquire)) return;
        throw StatusError(TERN_ERROR_BUSY,
                          fmt::format("the {} is in use, by another thread or by the call that "
                                      "this callback came from",
                                      entry.type->name));
    }

    std::mutex mutex_;
    std::unordered_map<tern_handle, Entry> entries_;
};

}  // namespace

tern_handle next_handle() noexcept {
    // It starts high, so that a session id or another small number is never taken for a handle.
    static constinit std::atomic<tern_handle> next{tern_handle{1} << 40};
    return next.fetch_add(1, std::memory_order_relaxed);
}

tern_handle add_handle(std::shared_ptr<HandleObject> object, const HandleType& type) {
    return HandleTable::of_process().add(std::move(object), type);
}

std::shared_ptr<HandleObject> acquire_handle(tern_handle handle, const HandleType& type) {
    return HandleTable::of_process().acquire(handle, type);
}

}  // namespace tern::capi

std::int32_t tern_close(tern_handle handle) {
    using namespace tern::capi;
    return guarded([&] { HandleTable::of_process().remove(handle)->close(); });
}
