#include "tern/cluster/service/held_effects.hpp"

#include "tern/base/error.hpp"

namespace tern::cluster {

void HeldEffects::add(Effect effect, std::span<const ConstBytes> parts) {
    for (const ConstBytes part : parts) effect.length += part.size();
    if (is_transparent_ && effect.kind == Kind::close) closing_.insert(effect.session);
    if (!is_transparent_ &&
        bytes_.size() + (effects_.size() * sizeof effect) + effect.length > max_length_)
        throw Error("one log entry cannot send more than 1 GiB");
    for (const ConstBytes part : parts) bytes_.insert(bytes_.end(), part.begin(), part.end());
    effects_.push_back(effect);
}

void HeldEffects::clear() noexcept {
    constexpr std::size_t kKeptLength = 1 << 20;
    if (bytes_.size() + (effects_.size() * sizeof(Effect)) > kKeptLength) *this = {};
    effects_.clear();
    bytes_.clear();
    if (!closing_.empty()) closing_.clear();
}

void HeldEffects::for_each(FunctionRef<void(const Effect&, ConstBytes)> action) const {
    ConstBytes rest = bytes_;
    for (const Effect& effect : effects_) {
        action(effect, rest.first(effect.length));
        rest = rest.subspan(effect.length);
    }
}

void HeldEffects::release(Cluster& cluster, FunctionRef<void(ConstBytes)> emit) const {
    for_each([&](const Effect& effect, ConstBytes bytes) {
        effect.kind == Kind::event ? emit(bytes) : carry_out(cluster, effect, bytes);
    });
}

void HeldEffects::carry_out(Cluster& cluster, const Effect& effect, ConstBytes bytes) {
    switch (effect.kind) {
        case Kind::reply:
            answer(cluster, *effect.session, bytes);
            break;
        case Kind::close:
            effect.session->close();
            break;
        case Kind::offer:
            cluster.offer(bytes);
            break;
        case Kind::schedule_timer:
            cluster.schedule_timer(effect.timer, effect.deadline);
            break;
        case Kind::cancel_timer:
            cluster.cancel_timer(effect.timer);
            break;
        case Kind::event:
        case Kind::batch:
            break;
    }
}

}  // namespace tern::cluster
