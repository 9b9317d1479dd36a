#pragma once
// What one transaction has resulted in, as a change entry records it (CHG-5). Pure.

#include <cstdint>
#include <string>

#include "tern/base/function_ref.hpp"
#include "tern/cluster/client/packed.hpp"
#include "tern/cluster/service/held_effects.hpp"

namespace tern::cluster {

struct EntryOutcome {
    /// The values are logged.
    enum class Status : std::uint8_t { applied, failed, refused };

    Status status = Status::applied;
    /// The reply to a call or the refusal. For a schema script, it is the cause of its failure.
    ConstBytes reply{};

    void append(std::string& outcomes, const HeldEffects& effects) const;
    /// Adds the effects to `effects`, apart from those on a session that `find_session` lacks.
    /// Throws Error if the outcome is malformed.
    [[nodiscard]] static EntryOutcome read(PackedReader& outcomes, HeldEffects& effects,
                                           FunctionRef<ClientSession*(std::int64_t)> find_session);
};

}  // namespace tern::cluster
