#pragma once
// What is or may be wrong with the components of one machine, each with a command to investigate
// it. Problems come before notices. Thread safety: none.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "tern/platform/platform.hpp"
#include "tern/tools/console/ownership.hpp"
#include "tern/tools/health/health.hpp"

namespace tern::tools::console {

enum class FindingKind : std::uint8_t {
    other,
    component,      ///< a component is down or unhealthy
    errors,         ///< a component has logged errors
    no_subscriber,  ///< a publication is not connected
    peer,           ///< another console does not respond
    warning,        ///< a problem of a working member, which the text names
};
[[nodiscard]] std::string_view finding_kind_name(FindingKind kind);
/// Returns `other` for an unknown name.
[[nodiscard]] FindingKind finding_kind_named(std::string_view name);

struct Finding {
    bool is_bad = false;  ///< a problem; otherwise a notice, which may be harmless
    std::string text;
    std::string command = {};  ///< for a shell; empty where none helps
    FindingKind kind = FindingKind::other;
    std::optional<MemberKey> member = {};
    std::string purpose = {};  ///< of a stream without a subscriber
    std::string channel = {};
    std::string peer = {};  ///< the console that it concerns; empty for this one
};

[[nodiscard]] std::vector<Finding> findings_of(const std::vector<ComponentHealth>& components,
                                               const platform::Platform& platform,
                                               const Ownership& ownership = {});

/// "consensus module" for CONSENSUS_MODULE.
[[nodiscard]] std::string plain_name(const std::string& component);

/// As one word of a shell's command line, whatever is in it.
[[nodiscard]] std::string shell_word(const std::string& text);

}  // namespace tern::tools::console
