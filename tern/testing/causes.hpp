#pragma once
// Guesses from the bytes why two replicas differ. A guess only chooses a report's wording; it never
// decides whether a test fails.

#include <string_view>

#include "tern/testing/replica.hpp"

namespace tern::testkit {

inline constexpr std::string_view kUnrepeatableCause =
    "The service uses something that is not in the log: a random number that is not seeded from "
    "the log, a clock, an address, uninitialised memory, or a global or static variable.";

inline constexpr std::string_view kExceptionCause =
    "See the exception. A member would log it and continue, perhaps with a half-applied change. "
    "Reply with an error instead of throwing.";

inline constexpr std::string_view kChangingQueryCause =
    "on_query changes the state. A query is not part of the log and runs on one member, so make "
    "the change in a command.";

/// Recognises reordered bytes and readings of the wall clock. Otherwise returns `fallback`.
[[nodiscard]] std::string_view guess_cause(const Outcome& first, const Outcome& second,
                                           std::string_view fallback);

}  // namespace tern::testkit
