#pragma once
// Distinguishes failures of one machine from exceptions that every replica throws alike.

#include <algorithm>
#include <array>
#include <cerrno>
#include <exception>
#include <new>
#include <system_error>

#include "tern/base/error.hpp"

namespace tern {

/// Whether the exception, or one nested in it, reports a lack of memory, threads, descriptors or
/// disk space, or an I/O error. A replica that continued after it would differ from the others.
[[nodiscard]] inline bool is_resource_failure(std::exception_ptr failure) noexcept {
    constexpr std::array kErrorNumbers{ENOMEM, ENOBUFS, EAGAIN, EMFILE,
                                       ENFILE, ENOSPC,  EDQUOT, EIO};
    while (failure) {
        try {
            std::rethrow_exception(failure);
        } catch (const std::bad_array_new_length&) {  // The length is invalid on every machine.
            return false;
        } catch (const std::bad_alloc&) {
            return true;
        } catch (const SystemError& error) {
            return std::ranges::count(kErrorNumbers, error.error_number()) > 0;
        } catch (const std::system_error& error) {
            return std::ranges::any_of(kErrorNumbers, [&](int number) {
                return error.code() == static_cast<std::errc>(number);
            });
        } catch (const std::nested_exception& outer) {
            failure = outer.nested_ptr();
        } catch (...) {
            return false;
        }
    }
    return false;
}

}  // namespace tern
