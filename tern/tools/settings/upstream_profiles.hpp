#pragma once
// The property files that upstream's driver brings in its jar and finds by name (TLG-17.1), so that
// `tern driver low-latency.properties` works in any directory.
//
// Thread safety: constant.

#include <optional>
#include <string_view>

namespace tern::tools {

/// What the file of this name sets, as the text of a property file; nullopt for any other name.
/// Left out is what concerns Java only.
[[nodiscard]] std::optional<std::string_view> upstream_profile(std::string_view name);

}  // namespace tern::tools
