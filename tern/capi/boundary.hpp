#pragma once
// What every function of the C ABI does at its edge: it checks its arguments, and turns exceptions
// into a status and the thread's last error.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string>
#include <string_view>
#include <type_traits>

#include "tern/base/bytes.hpp"
#include "tern/base/error.hpp"
#include "tern/capi/tern.h"

namespace tern::capi {

/// An error whose code is a tern_status.
class StatusError : public Error {
  public:
    StatusError(tern_status status, const std::string& message) : Error(message, status) {}
};

/// A callback of the user's has failed. It is a termination, so that a container does not go on
/// with the next entry.
class CallbackError : public AgentTermination {
  public:
    explicit CallbackError(const std::string& message) : AgentTermination(message, false) {}
};

/// A text that is too long loses its middle, because a stack trace has its cause at either end.
void set_last_error(std::string_view text) noexcept;
void clear_last_error() noexcept;
/// Call it in a catch block. It sets the last error, and returns the exception's status.
[[nodiscard]] std::int32_t report_current_exception() noexcept;

/// Runs the body of a function of the ABI. A body that returns nothing means TERN_OK.
template <typename Body>
std::int32_t guarded(const Body& body) noexcept {
    try {
        if constexpr (std::is_void_v<decltype(body())>) {
            body();
            return TERN_OK;
        } else {
            return body();
        }
    } catch (...) {
        return report_current_exception();
    }
}

[[noreturn]] void refuse_argument(std::string_view name, std::string_view problem);

template <typename T>
T& required(T* pointer, std::string_view name) {
    if (pointer == nullptr) refuse_argument(name, "is null");
    return *pointer;
}

/// Nothing in Tern takes more. A larger length is usually a negative number.
inline constexpr std::size_t kMaxInputLength = std::size_t{1} << 30;

inline ConstBytes input_bytes(const void* data, std::size_t length, std::string_view name) {
    if (length == 0) return as_bytes("");
    if (data == nullptr) refuse_argument(name, "is null, but its length is not 0");
    if (length > kMaxInputLength) refuse_argument(name, "is longer than 1 GiB");
    return {static_cast<const std::byte*>(data), length};
}

inline tern_bytes output_bytes(std::string_view bytes) noexcept {
    return {bytes.empty() ? "" : bytes.data(), bytes.size()};
}

/// Checks the `size` with which an input structure begins. One from a later header is accepted if
/// the fields that this library does not know are zero.
void check_structure(const void* structure, std::size_t first_size, std::size_t known_size,
                     std::string_view name);

/// `first_size` is the structure's size in its first release. Fields that the caller lacks are
/// zero.
template <typename Structure>
Structure input_structure(const Structure* structure, std::string_view name,
                          std::size_t first_size = sizeof(Structure)) {
    check_structure(structure, first_size, sizeof(Structure), name);
    Structure copy{};
    std::memcpy(&copy, structure, std::min(structure->size, sizeof copy));
    return copy;
}

/// A field of an input structure is zero for its default.
template <typename Field, typename Value>
void set_unless_zero(Field& field, Value value) noexcept {
    if (value != 0) field = static_cast<Field>(value);
}

}  // namespace tern::capi
