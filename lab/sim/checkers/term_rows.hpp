#pragma once
// A term that a leader has in its recording.log is in those of a quorum, itself included: its log
// then outranks longer ones that end in earlier terms, also when it dies before anybody has heard
// of it (CON-6.10).
//
// Findings are one line. No thread safety.

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>

namespace tern::sim {

class TermRowChecker {
  public:
    explicit TermRowChecker(std::size_t quorum) : quorum_(quorum) {}

    void set_quorum(std::size_t quorum) { quorum_ = quorum; }
    /// The last term in this member's recording.log; what was there once counts for ever. All
    /// members at one moment, then leads().
    void has(std::int32_t member, std::int64_t last_term_id);
    /// This member leads the term, or is about to.
    [[nodiscard]] std::optional<std::string> leads(std::int32_t member, std::int64_t term_id) const;

  private:
    std::size_t quorum_;
    std::map<std::int32_t, std::int64_t> last_;  // term, by member
};

}  // namespace tern::sim
