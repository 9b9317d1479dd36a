#pragma once
// One call into the user's code, and the context handle that is valid during it.
//
// Thread safety: a Callback belongs to the thread that runs it.

#include <cstdint>
#include <string>
#include <string_view>

#include "tern/base/function_ref.hpp"
#include "tern/capi/tern.h"

namespace tern::testkit {
struct CommandRequest;
}

namespace tern::capi {

class ForeignService;

struct Callback {
    /// What the context allows, besides reading the cluster's state.
    enum class Kind : std::uint8_t { log_entry, save, read_only, query, command };

    std::string_view name;
    Kind kind = Kind::read_only;
    const void* owner = nullptr;        ///< for is_inside_callback_of()
    ForeignService* service = nullptr;  ///< null for a callback that is not a service's
    testkit::CommandRequest* request = nullptr;
    std::string* output = nullptr;  ///< a generated command, or the reply to a query

    /// Runs `call` on the thread's own stack, and returns its status. An exception is a failure.
    std::int32_t run(FunctionRef<std::int32_t(tern_context)> call) const noexcept;
};

/// The text of the failure that Callback::run() has just returned.
[[nodiscard]] std::string describe_callback_failure(std::int32_t status);

/// Throws StatusError unless `context` is that of the innermost callback on this thread.
[[nodiscard]] const Callback& callback_of(tern_context context);
/// The same, but it also throws if the callback is of another kind. `action` is for the message.
[[nodiscard]] const Callback& callback_of(tern_context context, Callback::Kind kind,
                                          std::string_view action);
/// It also throws if the callback is not a service's.
[[nodiscard]] ForeignService& service_of(tern_context context);

[[nodiscard]] bool is_inside_callback() noexcept;
[[nodiscard]] bool is_inside_callback_of(const void* owner) noexcept;

}  // namespace tern::capi
