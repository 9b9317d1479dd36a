#pragma once
// The objects behind the handles of the C ABI. A handle is a number that is never reused, so one
// that is stale or made up finds nothing.
//
// Thread safety: any thread.

#include <atomic>
#include <memory>
#include <string_view>

#include "tern/capi/tern.h"

namespace tern::capi {

/// There is one of these for each class of object, as its `kType`.
struct HandleType {
    std::string_view name;
    bool is_shared = false;  ///< several calls may use the object at once
};

class HandleObject {
  public:
    HandleObject() = default;
    virtual ~HandleObject() = default;
    HandleObject(const HandleObject&) = delete;
    HandleObject& operator=(const HandleObject&) = delete;

    /// Throws to keep the handle open.
    virtual void check_may_close() const {}
    /// Called once, when the handle has become invalid. Only a shared object can still be in use.
    virtual void close() {}

    std::atomic<bool> is_in_use{false};
};

/// A number that no handle or context has had.
[[nodiscard]] tern_handle next_handle() noexcept;

[[nodiscard]] tern_handle add_handle(std::shared_ptr<HandleObject> object, const HandleType& type);
/// Marks the object as in use, unless it is shared. Throws StatusError.
[[nodiscard]] std::shared_ptr<HandleObject> acquire_handle(tern_handle handle,
                                                           const HandleType& type);

/// If the constructor throws, `handle` is 0.
template <typename Object, typename... Arguments>
void open_handle(tern_handle& handle, const Arguments&... arguments) {
    handle = 0;
    handle = add_handle(std::make_shared<Object>(arguments...), Object::kType);
}

/// The object of a handle, for the duration of one call.
template <typename Object>
class InUse {
  public:
    explicit InUse(tern_handle handle) : object_(acquire_handle(handle, Object::kType)) {}
    ~InUse() { object_->is_in_use.store(false, std::memory_order_release); }
    InUse(const InUse&) = delete;
    InUse& operator=(const InUse&) = delete;

    Object* operator->() const noexcept { return static_cast<Object*>(object_.get()); }

  private:
    std::shared_ptr<HandleObject> object_;
};

}  // namespace tern::capi
