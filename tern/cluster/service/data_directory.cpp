#include "tern/cluster/service/data_directory.hpp"

#include <fmt/format.h>

#include <cstdint>

namespace tern::cluster {
namespace {

/// FNV-1a. It must not change between releases, because separate programs have to agree on it.
std::uint64_t hash_of_path(std::string_view path) {
    std::uint64_t hash = 0xcbf2'9ce4'8422'2325;
    for (const char c : path) hash = (hash ^ static_cast<unsigned char>(c)) * 0x100'0000'01b3;
    return hash;
}

/// What a shell would have removed or expanded, but a property file takes literally.
std::string_view shell_syntax_in(std::string_view path) {
    for (const std::string_view quote : {"\"", "'", "`", "“", "‘"}) {
        if (path.starts_with(quote)) return "quotes";
    }
    for (const std::string_view comment : {" #", "\t#", " ;", "\t;", " //"}) {
        if (path.contains(comment)) return "a comment";
    }
    if (path.starts_with("~/") || path.starts_with('$') || path.contains("/$") ||
        path.contains("${")) {
        return "a variable or a tilde";
    }
    return path.ends_with(' ') || path.ends_with('\t') ? "a trailing space" : "";
}

/// A member would start with no data in such a directory. One that exists is taken as meant.
void refuse_mistyped_directory(std::string_view setting, const std::optional<std::string>& path,
                               platform::Storage& storage) {
    if (!path || shell_syntax_in(*path).empty() || storage.exists(*path)) return;
    throw ConfigurationError(fmt::format(
        "{}={}: the value contains {}, which would become part of the name of a new, empty "
        "directory. Write only the path, or create the directory if that is its real name",
        setting, *path, shell_syntax_in(*path)));
}

}  // namespace

void apply_data_directory(Properties& properties, const platform::Platform& platform) {
    const Properties unread = properties;  // Looking at a setting here does not count as using it.
    for (const std::string_view setting : {"aeron.cluster.dir", "aeron.archive.dir"}) {
        refuse_mistyped_directory(setting, unread.find(setting), platform.storage);
    }
    const auto given = properties.find_word(kDataDirectorySetting);
    if (!given) return;
    refuse_mistyped_directory(kDataDirectorySetting, given, platform.storage);
    std::string data = platform.storage.absolute(*given);
    while (data.size() > 1 && data.ends_with('/')) data.pop_back();
    properties.set(kDataDirectorySetting, data);
    const auto derive = [&](std::string_view name, std::string_view parent, std::string_view leaf) {
        if (!properties.find(name)) properties.set(name, platform::join_path(parent, leaf));
    };
    derive("aeron.cluster.dir", data, kClusterSubdirectory);
    derive("aeron.archive.dir", data, kArchiveSubdirectory);
    derive("aeron.dir",
           platform.storage.is_directory("/dev/shm") ? "/dev/shm"
                                                     : platform.system.temporary_directory(),
           fmt::format("{}{:016x}", kDriverPrefix, hash_of_path(data)));
}

}  // namespace tern::cluster
