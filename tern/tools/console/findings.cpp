#include "tern/tools/console/findings.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <functional>
#include <set>

#include "tern/base/error.hpp"
#include "tern/observe/driver_files.hpp"
#include "tern/tools/stat/lonely_ends.hpp"

namespace tern::tools::console {
namespace {

constexpr std::size_t kMaxUnheard = 5;            // that are told one by one
constexpr std::int64_t kLittleSpace = 256 << 20;  // two of an archive's segments
/// In the order of FindingKind.
constexpr std::array<std::string_view, 6> kFindingKindNames{
    "other", "component", "errors", "no_subscriber", "peer", "warning"};

std::string command_for(std::string_view command, const std::string& directory) {
    return fmt::format("tern {} {}", command, shell_word(directory));
}

/// Only publishers are reported. A subscriber without a publisher may be a server without clients.
void add_unheard_streams(std::vector<Finding>& findings, const std::string& directory,
                         const platform::Platform& platform, const Ownership& ownership) {
    const DriverFiles files(platform.storage, directory);
    const auto counters = sample_counters(files.cnc().counters());
    Finding finding{.text = {},
                    .command = command_for("streams", directory),
                    .kind = FindingKind::no_subscriber,
                    .member = ownership.member_of(directory)};
    std::size_t count = 0;
    for (const Stream& stream : connected_streams(counters, is_stream_counter, files)) {
        if (stream.is_connected.value_or(true) || ++count > kMaxUnheard) continue;
        Finding& added = findings.emplace_back(finding);
        added.channel = stream.channel();
        added.purpose = ownership.purpose_of(directory, stream.name.stream_id, added.channel);
        added.text =
            fmt::format("{}{}stream {} on {} has no subscriber", added.purpose,
                        added.purpose.empty() ? "" : " ", stream.name.stream_id, added.channel);
    }
    if (count <= kMaxUnheard) return;
    finding.text = fmt::format("{} streams in total have no subscriber", count);
    findings.push_back(std::move(finding));
}

/// The parts of a process that have the same to say from `first` on. Processes in containers of
/// their own may have the same id, but each has one of a kind.
std::size_t parts_of_process(const std::vector<ComponentHealth>& components, std::size_t first) {
    const ComponentHealth& begin = components[first];
    std::set<std::string> kinds{begin.component};
    std::size_t end = first + 1;
    while (end < components.size() && begin.pid > 0 && components[end].pid == begin.pid &&
           components[end].meaning == begin.meaning &&
           kinds.insert(components[end].component).second) {
        ++end;
    }
    return end - first;
}

/// One for each process, however much of it is not well.
void add_unhealthy(std::vector<Finding>& findings, const std::vector<ComponentHealth>& components,
                   const Ownership& ownership) {
    for (std::size_t i = 0; i < components.size();) {
        const ComponentHealth& part = components[i];
        const std::size_t count = part.is_healthy ? 1 : parts_of_process(components, i);
        if (!part.is_healthy) {
            std::string names = plain_name(part.component);
            for (std::size_t k = i + 1; k < i + count; ++k) {
                names +=
                    (k + 1 == i + count ? " and " : ", ") + plain_name(components[k].component);
            }
            findings.push_back(
                {true,
                 count == 1 ? fmt::format("{} in {}: {}", names, part.directory, part.meaning)
                            : fmt::format("process {} ({}) in {}: {}", part.pid, names,
                                          part.directory, part.meaning),
                 command_for("health", part.directory), FindingKind::component,
                 ownership.member_of(part.directory)});
        }
        i += count;
    }
}

void add_of_living(std::vector<Finding>& findings, const ComponentHealth& part,
                   const platform::Platform& platform, const Ownership& ownership) {
    if (part.component == "MEDIA_DRIVER") {
        add_unheard_streams(findings, part.directory, platform, ownership);
    }
    if (part.component != "ARCHIVE") return;
    if (platform.storage.free_space(part.directory) >= kLittleSpace) return;
    findings.push_back(
        {true,
         fmt::format("the archive in {} has less than 256 MiB of free disk space", part.directory),
         fmt::format("df -h {}", shell_word(part.directory)), FindingKind::other,
         ownership.member_of(part.directory)});
}

}  // namespace

std::string_view finding_kind_name(FindingKind kind) {
    return kFindingKindNames.at(static_cast<std::size_t>(kind));
}

FindingKind finding_kind_named(std::string_view name) {
    const auto found = std::ranges::find(kFindingKindNames, name);
    return found == kFindingKindNames.end()
               ? FindingKind::other
               : static_cast<FindingKind>(found - kFindingKindNames.begin());
}

std::string plain_name(const std::string& component) {
    if (component == "CONTAINER") return "service container";
    std::string name = component;
    std::ranges::transform(name, name.begin(), [](char c) {
        return c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : (c == '_' ? ' ' : c);
    });
    return name;
}

std::string shell_word(const std::string& text) {
    constexpr std::string_view kPlain =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-./,:=+@%";
    if (!text.empty() && text.find_first_not_of(kPlain) == std::string::npos) return text;
    std::string word = "'";
    for (const char c : text) word += c == '\'' ? std::string("'\\''") : std::string(1, c);
    return word + "'";
}

std::vector<Finding> findings_of(const std::vector<ComponentHealth>& components,
                                 const platform::Platform& platform, const Ownership& ownership) {
    std::vector<Finding> findings;
    add_unhealthy(findings, components, ownership);
    for (const ComponentHealth& part : components) {
        // Every member reports the same difference between snapshots.
        if (!part.warning.empty() &&
            std::ranges::count(findings, part.warning, &Finding::text) == 0) {
            findings.push_back({true, part.warning, command_for("errors", part.directory),
                                FindingKind::warning, ownership.member_of(part.directory)});
        }
        if (part.errors > 0) {
            findings.push_back(
                {false,
                 fmt::format("{} in {} has logged {}", plain_name(part.component), part.directory,
                             part.errors == 1 ? "an error"
                                              : fmt::format("{} distinct errors", part.errors)),
                 command_for("errors", part.directory), FindingKind::errors,
                 ownership.member_of(part.directory)});
        }
        try {
            if (part.is_alive) add_of_living(findings, part, platform, ownership);
        } catch (const Error&) {  // it has just ended, which the next look tells
        }
    }
    std::ranges::stable_sort(findings, std::greater(), &Finding::is_bad);
    return findings;
}

}  // namespace tern::tools::console
