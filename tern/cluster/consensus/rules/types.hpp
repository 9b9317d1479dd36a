#pragma once
// The values that the consensus rules work with.
//
// This directory holds the rules that decide who may vote, lead and commit. They do no I/O and read
// no clock, so the consensus module and the model checker (lab/model) run the same code. They hold
// no planted faults either: a test weakens a rule where the rule is called.

#include <fmt/format.h>

#include <compare>
#include <cstddef>
#include <cstdint>

namespace tern::cluster::rules {

// The model checker stores millions of states, so it compiles the rules with one-byte numbers.
#ifdef TERN_NARROW_RULES
using Number = std::int8_t;
#else
using Number = std::int64_t;
#endif

/// A number that can only be compared with numbers of the same kind.
template <typename Kind>
class Typed {
  public:
    constexpr Typed() = default;
    constexpr explicit Typed(std::int64_t value) : value_(static_cast<Number>(value)) {}
    [[nodiscard]] constexpr std::int64_t value() const { return value_; }
    constexpr auto operator<=>(const Typed&) const = default;

  private:
    Number value_ = 0;
};

using Term = Typed<struct TermKind>;
using Position = Typed<struct PositionKind>;

/// Where a log ends. The greater of two is the more up to date: the term decides, then the
/// position.
struct LogEnd {
    Term term;  ///< the last term in recording.log
    Position position;

    constexpr auto operator<=>(const LogEnd&) const = default;
};

[[nodiscard]] constexpr std::size_t quorum_of(std::size_t member_count) {
    return member_count / 2 + 1;
}

}  // namespace tern::cluster::rules

template <typename Kind>
struct fmt::formatter<tern::cluster::rules::Typed<Kind>> : fmt::formatter<std::int64_t> {
    auto format(tern::cluster::rules::Typed<Kind> number, fmt::format_context& context) const {
        return fmt::formatter<std::int64_t>::format(number.value(), context);
    }
};
