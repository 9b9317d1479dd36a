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

}  // namespace

void apply_data_directory(Properties& properties, const platform::Platform& platform) {
    const auto given = properties.find_word(kDataDirectorySetting);
    if (!given) return;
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
           fmt::format("aeron-member-{:016x}", hash_of_path(data)));
}

}  // namespace tern::cluster
