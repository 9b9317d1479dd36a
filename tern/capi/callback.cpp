#include "tern/capi/callback.hpp"

#include <fmt/format.h>

#include "tern/capi/boundary.hpp"
#include "tern/capi/handles.hpp"
#include "tern/platform/sim/fiber.hpp"

namespace tern::capi {
namespace {

struct RunningCallback {
    const Callback& callback;
    tern_context context;
    const RunningCallback* outer;
};

constinit thread_local const RunningCallback* innermost_callback = nullptr;

}  // namespace

std::int32_t Callback::run(FunctionRef<std::int32_t(tern_context)> call) const noexcept {
    std::int32_t status = TERN_OK;
    platform::sim::run_on_thread_stack([&] {
        const RunningCallback running{*this, next_handle(), innermost_callback};
        innermost_callback = &running;
        clear_last_error();
        status = guarded([&] { return call(running.context); });
        innermost_callback = running.outer;
    });
    return status;
}

std::string describe_callback_failure(std::int32_t status) {
    const std::string text = tern_last_error();
    return text.empty() ? fmt::format("it returned {} without calling tern_fail()", status) : text;
}

const Callback& callback_of(tern_context context) {
    const RunningCallback* running = innermost_callback;
    if (running != nullptr && running->context == context) return running->callback;
    throw StatusError(TERN_ERROR_HANDLE,
                      "the context is not valid here: use it only in the callback that received "
                      "it, and on that thread");
}

const Callback& callback_of(tern_context context, Callback::Kind kind, std::string_view action) {
    const Callback& callback = callback_of(context);
    if (callback.kind == kind) return callback;
    throw StatusError(TERN_ERROR_STATE,
                      fmt::format("{} is not allowed in `{}`", action, callback.name));
}

ForeignService& service_of(tern_context context) {
    const Callback& callback = callback_of(context);
    if (callback.service != nullptr) return *callback.service;
    throw StatusError(TERN_ERROR_STATE,
                      fmt::format("`{}` is not a callback of a service", callback.name));
}

bool is_inside_callback() noexcept { return innermost_callback != nullptr; }

bool is_inside_callback_of(const void* owner) noexcept {
    for (const auto* running = innermost_callback; running != nullptr; running = running->outer) {
        if (running->callback.owner == owner) return true;
    }
    return false;
}

}  // namespace tern::capi
