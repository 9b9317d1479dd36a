#include "tern/cluster/service/entry_outcome.hpp"

#include <utility>

namespace tern::cluster {
namespace {

constexpr std::uint8_t kEndOfEffects = 0xFF;

void append_counted(std::string& outcomes, ConstBytes bytes) {
    append_packed(outcomes, static_cast<std::uint32_t>(bytes.size()));
    outcomes += as_text(bytes);
}

}  // namespace

void EntryOutcome::append(std::string& outcomes, const HeldEffects& effects) const {
    append_packed(outcomes, status);
    append_counted(outcomes, reply);
    effects.for_each([&](const HeldEffects::Effect& effect, ConstBytes bytes) {
        append_packed(outcomes, effect.kind);
        append_packed(outcomes, effect.session != nullptr ? effect.session->id() : effect.timer);
        if (effect.kind == HeldEffects::Kind::schedule_timer)
            append_packed(outcomes, effect.deadline);
        append_counted(outcomes, bytes);
    });
    append_packed(outcomes, kEndOfEffects);
}

EntryOutcome EntryOutcome::read(PackedReader& outcomes, HeldEffects& effects,
                                FunctionRef<ClientSession*(std::int64_t)> find_session) {
    using Kind = HeldEffects::Kind;
    const auto read_counted = [&] { return outcomes.bytes(outcomes.value<std::uint32_t>()); };
    const EntryOutcome outcome{outcomes.value<Status>(), read_counted()};
    outcomes.require(outcome.status <= Status::refused, "its status is unknown");
    for (Kind kind{}; std::to_underlying(kind = outcomes.value<Kind>()) != kEndOfEffects;) {
        outcomes.require(kind <= Kind::event, "an effect is unknown");
        HeldEffects::Effect effect{.kind = kind, .timer = outcomes.value<std::int64_t>()};
        if (kind == Kind::schedule_timer) effect.deadline = outcomes.value<std::int64_t>();
        const ConstBytes bytes = read_counted();
        const bool needs_session = kind == Kind::reply || kind == Kind::close;
        if (needs_session) effect.session = find_session(effect.timer);
        if (!needs_session || effect.session != nullptr) effects.add(effect, {&bytes, 1});
    }
    return outcome;
}

}  // namespace tern::cluster
