#include "tern/cluster/revoked_names_file.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <iterator>
#include <sstream>

#include "tern/base/byte_order_mark.hpp"
#include "tern/base/peer.hpp"
#include "tern/cluster/whole_file.hpp"

namespace tern::cluster {
namespace {

constexpr std::string_view kRevokedNamesFileName = "tern-revoked.txt";
/// It comes last, so that a file which was cut short is noticed.
constexpr std::string_view kRevokedNamesVersion = "version=1";

}  // namespace

NameSet read_revoked_names(platform::Storage& storage, const std::string& directory) {
    const std::string path = platform::join_path(directory, kRevokedNamesFileName);
    if (!storage.exists(path)) return {};
    std::istringstream text{
        std::string(without_byte_order_mark(as_text(read_whole_file(storage, path))))};
    NameSet names{std::istream_iterator<std::string>(text), std::istream_iterator<std::string>()};
    if (names.erase(std::string(kRevokedNamesVersion)) == 1 &&
        std::ranges::all_of(names, is_peer_name))
        return names;
    throw ConfigurationError(
        fmt::format("{} is damaged, or comes from a later release. Copy it from another member, or "
                    "delete it and revoke its names again",
                    path));
}

void write_revoked_names(platform::Storage& storage, const std::string& directory,
                         const NameSet& names) {
    replace_whole_file(
        storage, directory, platform::join_path(directory, kRevokedNamesFileName),
        as_bytes(fmt::format("{}\n{}\n", fmt::join(names, "\n"), kRevokedNamesVersion)));
}

}  // namespace tern::cluster
