#include "tern/capi/boundary.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cstring>

#include "tern/base/release.hpp"

namespace tern::capi {
namespace {

constexpr std::size_t kMaxErrorLength = 8191;
constexpr std::size_t kMaxStructureSize = 4096;

/// It has no destructor, so it still works while the host destroys a thread's other variables.
constinit thread_local std::array<char, kMaxErrorLength + 1> last_error{};

std::int32_t report(std::int32_t status, const char* text) noexcept {
    set_last_error(text);
    return status;
}

}  // namespace

void set_last_error(std::string_view text) noexcept {
    char* end = last_error.data();
    const auto append = [&](std::string_view part) {
        std::memmove(end, part.data(), part.size());  // The text may be the last error itself.
        end += part.size();
    };
    if (text.size() > kMaxErrorLength) {
        constexpr std::string_view kGap = " [...] ";
        constexpr std::size_t kHalf = (kMaxErrorLength - kGap.size()) / 2;
        append(text.substr(0, kHalf));
        append(kGap);
        text.remove_prefix(text.size() - kHalf);
    }
    append(text);
    *end = '\0';
}

void clear_last_error() noexcept { last_error[0] = '\0'; }

std::int32_t report_current_exception() noexcept {
    try {
        throw;
    } catch (const StatusError& error) {
        return report(error.code(), error.what());
    } catch (const CallbackError& error) {
        return report(TERN_ERROR_CALLBACK, error.what());
    } catch (const ConfigurationError& error) {
        return report(TERN_ERROR_CONFIGURATION, error.what());
    } catch (const TimeoutError& error) {
        return report(TERN_ERROR_TIMEOUT, error.what());
    } catch (const std::exception& error) {
        return report(TERN_ERROR_FAILED, error.what());
    } catch (...) {
        return report(TERN_ERROR_FAILED, "an exception of an unknown type was thrown");
    }
}

void refuse_argument(std::string_view name, std::string_view problem) {
    throw StatusError(TERN_ERROR_ARGUMENT, fmt::format("`{}` {}", name, problem));
}

void check_structure(const void* structure, std::size_t first_size, std::size_t known_size,
                     std::string_view name) {
    const auto* bytes = &required(static_cast<const std::byte*>(structure), name);
    const auto size = load<std::size_t>(bytes);
    if (size < first_size || size > kMaxStructureSize) {
        refuse_argument(name, fmt::format("has size {}, but {} is expected: set its `size` field "
                                          "to the sizeof the structure",
                                          size, known_size));
    }
    if (std::any_of(bytes + std::min(size, known_size), bytes + size,
                    [](auto b) { return b != std::byte{}; })) {
        refuse_argument(name, "sets a field that this libtern.so does not know: use a newer one");
    }
}

}  // namespace tern::capi

std::int32_t tern_abi_version() { return TERN_ABI_VERSION; }

const char* tern_version() { return tern::release_version(); }

const char* tern_last_error() { return tern::capi::last_error.data(); }

std::int32_t tern_fail(const char* text) {
    return tern::capi::report(TERN_ERROR_CALLBACK, text == nullptr ? "" : text);
}
