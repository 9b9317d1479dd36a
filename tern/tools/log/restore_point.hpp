#pragma once
// The argument of `tern restore --before`.

#include "tern/cluster/restore/restore_plan.hpp"

namespace tern::tools {

/// Reads a log position, or an RFC 3339 time, whose seconds are optional. A time without a zone is
/// refused, because a wrong guess would drop hours of the log. Throws ConfigurationError.
[[nodiscard]] cluster::RestorePoint parse_restore_point(std::string_view text);

}  // namespace tern::tools
