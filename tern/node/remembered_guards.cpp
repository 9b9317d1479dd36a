#include "tern/node/remembered_guards.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "tern/base/property_file.hpp"
#include "tern/cluster/log_fence.hpp"
#include "tern/node/security_settings.hpp"

namespace tern::node {
namespace {

constexpr std::string_view kLogFormatGuard = "tern.cluster.log.format";
constexpr std::string_view kSyncLevelGuard = "aeron.archive.file.sync.level";
constexpr auto kGuardSwitches = std::to_array<std::string_view>(
    {kTrustedNetworkFlag.setting, kJoinFlag.setting, "tern.cluster.restart.needs.admission"});
constexpr auto kGuardValues = std::to_array<std::string_view>(
    {kLogFormatGuard, kSyncLevelGuard, kRetentionGuard, "tern.cluster.consumer.owners",
     kReadersGuard, "tern.cluster.retention.age", "tern.cluster.retention.events.age",
     "tern.bucket.url", "tern.bucket.key.file", "tern.bucket.retention.age"});

/// A value that is weaker than the default must be given at every start.
bool is_worth_remembering(std::string_view guard, const Properties& properties) {
    if (guard == kLogFormatGuard) return properties.get_int(guard, 0) < cluster::kLogFormat;
    return guard != kSyncLevelGuard || properties.get_int(guard, 0) > 1;
}

}  // namespace

void recall_guards(std::string_view text, std::string_view path, Properties& properties) {
    bool has_version = false;
    for (const PropertyLine& line : parse_property_file(text, path)) {
        if (line.name == "version" &&
            line.value.substr(0, line.value.find_first_of(" \t")) == "1") {
            has_version = true;
        } else if (std::ranges::count(kGuardSwitches, line.name) == 0 &&
                   std::ranges::count(kGuardValues, line.name) == 0) {
            throw ConfigurationError(fmt::format(
                "{}, line {}: '{}' is mistyped, or comes from a later release. Correct or delete "
                "that line",
                path, line.number, line.name));
        } else if (!properties.find(line.name)) {
            properties.set(line.name, line.value);
        }
    }
    if (has_version) return;
    throw ConfigurationError(fmt::format(
        "{} is damaged. Delete it, and start the member with all its settings again", path));
}

std::string format_guards(const Properties& properties) {
    std::string text =
        "# The member keeps these settings until a start gives another value. To return to a\n"
        "# default, delete its line.\n";
    for (const std::string_view guard : kGuardSwitches) {
        // Losing the certificates later must not make the cluster public.
        if (properties.get_bool(guard, false) &&
            (guard != kTrustedNetworkFlag.setting || !properties.find(kCertsFlag.setting)))
            text += fmt::format("{}=true\n", guard);
    }
    for (const std::string_view guard : kGuardValues) {
        const auto value = properties.find_word(guard);
        if (!value || !is_worth_remembering(guard, properties)) continue;
        if (value->find_first_of("\\\r\n") != std::string::npos)
            throw ConfigurationError(fmt::format("{} contains a backslash or a line break", guard));
        text += fmt::format("{}={}\n", guard, *value);
    }
    return text + "version=1\n";  // It comes last, so that a file which was cut short is noticed.
}

}  // namespace tern::node
