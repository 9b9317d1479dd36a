#include "tern/driver/waiting_work.hpp"

#include <algorithm>

#include "tern/base/assert.hpp"
#include "tern/driver/log_filler.hpp"

namespace tern::driver {

void WaitingWork::run(std::int64_t owner, Attempt attempt) {
    TERN_ASSERT(!is_full(), "is_full");
    Work work{.owner = owner, .attempt = std::move(attempt), .questions = {}};
    if (is_behind(work, waiting_.end()) || !is_done(work)) waiting_.push_back(std::move(work));
}

int WaitingWork::do_work(bool is_filling_log) {
    const std::size_t count = waiting_.size();
    for (auto work = waiting_.begin(); work != waiting_.end();) {
        const bool waits = (work->awaits_log && is_filling_log) || is_behind(*work, work);
        work = waits || !is_done(*work) ? work + 1 : waiting_.erase(work);
    }
    return static_cast<int>(count - waiting_.size());
}

/// Whether something of its owner waits before `end`.
bool WaitingWork::is_behind(const Work& work, std::vector<Work>::const_iterator end) const {
    return work.owner != kNoOwner && std::find_if(waiting_.begin(), end, [&](const Work& other) {
                                         return other.owner == work.owner;
                                     }) != end;
}

bool WaitingWork::is_done(Work& work) {
    if (!work.questions.are_answered()) return false;
    bool is_done = true;
    names_.ask_for(&work.questions);
    try {
        work.attempt();
    } catch (const NameNotYetKnown&) {
        is_done = false;
    } catch (const LogNotYetFilled&) {
        is_done = false;
        work.awaits_log = true;
    } catch (const std::exception& error) {
        on_failure_(error);
    }
    names_.ask_for(nullptr);
    return is_done;
}

}  // namespace tern::driver
