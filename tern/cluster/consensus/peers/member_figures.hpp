#pragma once
// What a member reports to `tern status`. Thread safety: the module's thread.

#include "tern/cluster/consensus/module_core.hpp"
#include "tern/cluster/status_messages.hpp"

namespace tern::cluster {

[[nodiscard]] MemberFigures figures_of(const ModuleCore& core);
/// The result refers to `slow_callback`.
[[nodiscard]] ConditionNotice condition_notice(const ModuleCore& core,
                                               std::string_view slow_callback);

}  // namespace tern::cluster
