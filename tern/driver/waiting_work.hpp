#pragma once
// Work of the conductor that may have to wait for a host's name or a log buffer's memory, while
// others go on (DRV-3.3, DRV-12.7).
//
// An attempt that throws NameNotYetKnown or LogNotYetFilled has done nothing yet, and is made again
// when that has changed. What its owner wants meanwhile waits behind it, in order. An attempt that
// throws anything else has failed, and is not made again.
//
// Thread safety: the conductor's thread only.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <utility>
#include <vector>

#include "tern/base/error.hpp"
#include "tern/driver/name_resolver.hpp"

namespace tern::driver {

class WaitingWork {
  public:
    using Attempt = std::function<void()>;
    /// Each waits for one name at most, so this is how many are looked up at a time, too.
    static constexpr std::size_t kMaxWaiting = 64;
    static constexpr std::int64_t kNoOwner = -1;  ///< waits behind nobody

    /// `on_failure` is told of what attempts throw.
    WaitingWork(NameResolver& names, ErrorHandler on_failure)
        : names_(names), on_failure_(std::move(on_failure)) {}

    [[nodiscard]] bool is_empty() const noexcept { return waiting_.empty(); }
    [[nodiscard]] bool is_full() const noexcept { return waiting_.size() >= kMaxWaiting; }
    /// Does it now, if it can be; not while is_full().
    void run(std::int64_t owner, Attempt attempt);
    /// Once per duty cycle: does what need not wait any longer, and says how much.
    int do_work(bool is_filling_log = false);

  private:
    struct Work {
        std::int64_t owner;
        Attempt attempt;
        NameQuestions questions;
        bool awaits_log = false;
    };
    [[nodiscard]] bool is_behind(const Work& work, std::vector<Work>::const_iterator end) const;
    [[nodiscard]] bool is_done(Work& work);

    NameResolver& names_;
    ErrorHandler on_failure_;
    std::vector<Work> waiting_;
};

}  // namespace tern::driver
