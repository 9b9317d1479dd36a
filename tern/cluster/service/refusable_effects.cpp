#include "tern/cluster/service/refusable_effects.hpp"

#include "tern/base/planted_fault.hpp"
#include "tern/cluster/service/event_table.hpp"
#include "tern/cluster/service/refusal.hpp"

namespace tern::cluster {

void RefusableEffects::apply(FunctionRef<void()> command, FunctionRef<void(ConstBytes)> emit,
                             bool is_undoable) {
    if (!held_.is_empty()) held_.clear();
    held_.make_transparent();
    is_holding_ = true;
    cluster_.hold_effects(&held_);
    try {
        command();
    } catch (const Refusal&) {
        finish(planted(Fault::refusal_keeps_effects), emit);
        throw;
    } catch (...) {
        finish(!is_undoable, emit);
        throw;
    }
    finish(true, emit);
}

void RefusableEffects::finish(bool keeps_effects, FunctionRef<void(ConstBytes)> emit) {
    cluster_.hold_effects(nullptr);
    is_holding_ = false;
    if (held_.is_empty()) return;  // Most calls have nothing but their reply.
    event_lengths_.clear();
    if (keeps_effects) held_.release(cluster_, emit);
}

bool RefusableEffects::hold_event(ConstBytes event) {
    if (!is_holding_) return false;
    EventTable::check_length(event);
    held_.add({HeldEffects::Kind::event}, {&event, 1});
    event_lengths_.push_back(event.size());
    return true;
}

}  // namespace tern::cluster
