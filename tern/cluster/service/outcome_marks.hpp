// Finds out how far a quorum has computed the same outcomes as this service, without a log entry.
// A service's hashes depend only on the log before them, so members can compare them at any
// position. It does no I/O. Spec: chapter 54 ONC-17.
#pragma once

#include <cstdint>
#include <deque>
#include <map>

namespace tern::cluster {

struct OutcomeDigest {
    std::uint64_t decisions = 0;  ///< the status of each call, exceptions and events
    std::uint64_t details = 0;    ///< replies, timers and offered messages
    bool operator==(const OutcomeDigest&) const = default;

    [[nodiscard]] bool matches(const OutcomeDigest& other, bool has_details) const noexcept {
        return decisions == other.decisions && (!has_details || details == other.details);
    }
};

/// The hashes of the outcomes that have no verdict, after the entry that ends at `position`.
struct OutcomeMark {
    std::int64_t position = 0;
    OutcomeDigest digest{};
    bool operator==(const OutcomeMark&) const = default;
};

class OutcomeMarks {
  public:
    /// Beyond these, the oldest are forgotten. That only leaves their confirmation to a later mark.
    static constexpr std::size_t kMaxOwn = std::size_t{1} << 20;
    static constexpr std::size_t kMaxAhead = 1024;

    /// The hashes have changed, because of an outcome or because a window has ended.
    void add(const OutcomeMark& own, bool is_outcome) { own_.emplace_back(own, is_outcome); }
    /// Another member has this mark. It may be ahead of this service.
    void on_witness(std::int32_t member_id, const OutcomeMark& mark);
    /// A mark is confirmed when this many other members have it too.
    void require(std::size_t witnesses) noexcept { needed_ = witnesses; }
    /// The leader has found this mark confirmed.
    void on_confirmed(const OutcomeMark& mark) { on_witness(kQuorum, mark); }
    void forget_witnesses() noexcept { witnesses_.clear(); }

    /// Call it between entries. Without `has_details`, only the decisions count.
    void compare(std::int64_t applied_position, bool has_details);
    /// No mark before this position is needed any more.
    void forget_before(std::int64_t position);

    [[nodiscard]] OutcomeMark latest() const noexcept {
        return own_.empty() ? OutcomeMark{} : own_.back().mark;
    }
    [[nodiscard]] const OutcomeMark& confirmed() const noexcept { return confirmed_; }
    /// Returns 0 if there is none.
    [[nodiscard]] std::int64_t first_outcome_after(std::int64_t position) const noexcept;
    /// Whether this member's own outcomes need no witness.
    [[nodiscard]] bool is_alone() const noexcept { return needed_ == 0; }

  private:
    static constexpr std::int32_t kQuorum = -1;

    struct Own {
        Own(const OutcomeMark& its_mark, bool has_outcome)
            : mark(its_mark), is_outcome(has_outcome) {}
        OutcomeMark mark;
        bool is_outcome = false;
    };
    struct Other {
        std::deque<OutcomeMark> ahead;
        std::int64_t matched = 0;
    };

    [[nodiscard]] std::deque<Own>::const_iterator first_after(std::int64_t position) const;
    /// Returns null if the marks begin later.
    [[nodiscard]] const OutcomeDigest* digest_at(std::int64_t position) const;
    void confirm(std::int64_t position);

    std::deque<Own> own_;
    std::map<std::int32_t, Other> witnesses_;
    std::size_t needed_ = SIZE_MAX;
    OutcomeMark confirmed_;
};

}  // namespace tern::cluster
