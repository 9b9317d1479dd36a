#pragma once
// How an exception from a service's callback is described, so that an operator can find the log
// entry that caused it.
//
// Thread safety: none; the container's thread.

#include <cstddef>
#include <cstdint>
#include <exception>
#include <string_view>
#include <unordered_map>

#include "tern/base/error.hpp"

namespace tern::cluster {

/// A callback and what it was called for, such as {"on_timer_event", "timer", 7}.
struct CallbackSite {
    std::string_view callback;
    std::string_view subject = {};  ///< empty: the callback has no subject, and `id` is unused
    std::int64_t id = 0;
};

/// The exception with its site and log position in the text. An Error keeps its code and severity.
[[nodiscard]] Error locate_error(const std::exception& error, const CallbackSite& site,
                                 std::int64_t log_position);

/// What to do about an entry that stops every member, as a sentence.
[[nodiscard]] std::string poison_remedy(std::int64_t log_position);

/// Ends the container after a failure that the other members do not share.
[[nodiscard]] AgentTermination resource_termination(const std::exception& error);

/// The error log stores each distinct text once, and every log position makes a new text. This
/// keeps one recurring exception from filling the error log and displacing later errors.
class CallbackErrorBudget {
  public:
    static constexpr int kMaxPositionsPerText = 32;
    /// Further texts are not counted. So many distinct errors fill the log in any case.
    static constexpr std::size_t kMaxTexts = 4096;

    /// Whether this occurrence of the exception may have an entry of its own.
    [[nodiscard]] bool take(const std::exception& error);

  private:
    std::unordered_map<std::size_t, int> taken_;  // by the hash of the text
};

/// The entry under which the occurrences beyond the budget are counted.
[[nodiscard]] Error recurring_error(const std::exception& error, const CallbackSite& site);

}  // namespace tern::cluster
