#pragma once
// The settings that protect a member, which its data directory remembers in guards.conf. A restart
// without them keeps them, and only another value changes one. Pure.

#include <string>
#include <string_view>

#include "tern/base/properties.hpp"
#include "tern/cluster/service/program_arguments.hpp"

namespace tern::node {

inline constexpr std::string_view kGuardsFileName = "guards.conf";
inline constexpr std::string_view kRetentionGuard = "tern.cluster.retention.snapshots";
inline constexpr std::string_view kReadersGuard = "tern.cluster.event.readers";
inline constexpr cluster::SettingFlag kJoinFlag{"--join", "tern.cluster.join", true};
inline constexpr cluster::SettingFlag kTrustedNetworkFlag{"--trusted-network",
                                                          "tern.node.trusted.network", true};

/// Completes `properties` from the file's text. Throws ConfigurationError, which names `path`.
void recall_guards(std::string_view text, std::string_view path, Properties& properties);
/// Returns the file's text for these properties. Throws ConfigurationError.
[[nodiscard]] std::string format_guards(const Properties& properties);

}  // namespace tern::node
