#pragma once
// The texts of the kit's reports. Bytes from a service or a command are always escaped.

#include <cstddef>
#include <string>
#include <string_view>

#include "tern/testing/replica.hpp"

namespace tern::testkit {

inline constexpr std::size_t kMaxQuotedLength = 120;
inline constexpr std::size_t kMaxQuotedErrorLength = 500;

/// The bytes in quotation marks, with \xNN for all but printable ASCII.
[[nodiscard]] std::string quote(std::string_view bytes, std::size_t max_length = kMaxQuotedLength);

/// For example: command "get" from session 3.
[[nodiscard]] std::string describe(const LogEntry& entry);

/// Two lines that show the first difference between two outcomes, each after its replica's name.
[[nodiscard]] std::string contrast(std::string_view first_name, const Outcome& first,
                                   std::string_view second_name, const Outcome& second);

}  // namespace tern::testkit
