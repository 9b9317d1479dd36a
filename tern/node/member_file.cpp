#include "tern/node/member_file.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <utility>
#include <vector>

#include "tern/base/error.hpp"
#include "tern/base/property_file.hpp"

namespace tern::node {
namespace {

constexpr std::string_view kMemberFileVersion = "1";

MemberRecord read_member_lines(const std::vector<PropertyLine>& lines) {
    std::map<std::string, std::string> values;
    for (const PropertyLine& line : lines) {
        const std::string value = line.value.substr(0, line.value.find_last_not_of(" \t") + 1);
        if (!values.emplace(line.name, value).second) {
            throw ConfigurationError(fmt::format("line {} repeats '{}'", line.number, line.name));
        }
    }
    const auto take = [&](const std::string& name) {
        auto entry = values.extract(name);
        if (!entry) {
            throw ConfigurationError(fmt::format(
                "'{}' is missing; remove the file, and start the member with its original flags",
                name));
        }
        return std::move(entry.mapped());
    };
    if (const std::string version = take("version"); version != kMemberFileVersion) {
        throw ConfigurationError(
            fmt::format("the file has version {}, but this release of Tern reads only version {}",
                        version, kMemberFileVersion));
    }
    MemberRecord record{.id = parse_member_id(take("id")),
                        .members = parse_member_list(take("members")),
                        .service = take("service")};
    static_cast<void>(record.own());
    const auto is_letter = [](char c) { return c >= 'a' && c <= 'z'; };
    if (record.service.empty() || !std::ranges::all_of(record.service, is_letter)) {
        throw ConfigurationError(fmt::format("'{}' is not the name of a service", record.service));
    }
    if (!values.empty()) {
        throw ConfigurationError(
            fmt::format("'{}' does not belong in this file; pass settings with -D or in a property "
                        "file",
                        values.begin()->first));
    }
    return record;
}

}  // namespace

MemberRecord parse_member_file(std::string_view text, std::string_view path) {
    const auto lines = parse_property_file(text, path);
    try {
        return read_member_lines(lines);
    } catch (const ConfigurationError& error) {
        throw ConfigurationError(fmt::format("{}: {}", path, error.what()));
    }
}

std::string format_member_file(const MemberRecord& record) {
    return fmt::format(
        "# This directory holds the data of one member of a Tern cluster.\n"
        "version={}\nid={}\nmembers={}\nservice={}\n",
        kMemberFileVersion, record.id, format_member_list(record.members), record.service);
}

}  // namespace tern::node
