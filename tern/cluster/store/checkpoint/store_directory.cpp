#include "tern/cluster/store/checkpoint/store_directory.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <bit>
#include <charconv>
#include <utility>

namespace tern::cluster {
namespace {

using RootWords = std::array<std::uint64_t, 2>;

std::string store_file_name(StoreFile kind, const Checkpoint& name) {
    constexpr std::array kSuffixes{"checkpoint", "pending", "failed", "damaged", "pack", "open"};
    const auto root = std::bit_cast<RootWords>(name.root);
    return fmt::format(
        "{}-{:x}{}.{}", name.position, name.id,
        kind == StoreFile::checkpoint ? fmt::format("-{:x}-{:x}", root[0], root[1]) : "",
        kSuffixes.at(std::to_underlying(kind)));
}

/// The caller must check that the result has this name.
Checkpoint read_store_file_name(std::string_view text) {
    const auto take = [&](auto& number, int base) {
        const auto* const end =
            std::from_chars(text.data(), text.data() + text.size(), number, base).ptr;
        text.remove_prefix(std::min(static_cast<std::size_t>(end - text.data()) + 1, text.size()));
    };
    Checkpoint name;
    RootWords root{};
    take(name.position, 10);
    take(name.id, 16);
    if (text.ends_with(".checkpoint")) {
        for (std::uint64_t& word : root) take(word, 16);
    }
    name.root = std::bit_cast<PageHash>(root);
    return name;
}

}  // namespace

StoreDirectory::StoreDirectory(platform::Storage& storage, const std::string& cluster_directory,
                               std::int32_t service_id)
    : storage_(&storage),
      cluster_directory_(cluster_directory),
      service_id_(service_id),
      path_(platform::join_path(cluster_directory,
                                fmt::format("{}/{}", kStoreDirectoryName, service_id))) {}

std::vector<StoreDirectory> StoreDirectory::all(platform::Storage& storage,
                                                const std::string& cluster_directory) {
    std::vector<StoreDirectory> found;
    const std::string parent = platform::join_path(cluster_directory, kStoreDirectoryName);
    if (!storage.is_directory(parent)) return found;
    for (const std::string& name : storage.list(parent)) {
        std::int32_t id = -1;
        std::from_chars(name.data(), name.data() + name.size(), id);
        if (id >= 0 && name == std::to_string(id))
            found.emplace_back(storage, cluster_directory, id);
    }
    return found;
}

std::string StoreDirectory::path(StoreFile kind, const Checkpoint& name) const {
    return platform::join_path(path_, store_file_name(kind, name));
}

std::vector<Checkpoint> StoreDirectory::list(StoreFile kind) const {
    std::vector<Checkpoint> found;
    if (!storage_->is_directory(path_)) return found;
    for (const std::string& text : storage_->list(path_)) {
        const Checkpoint name = read_store_file_name(text);
        if (store_file_name(kind, name) == text) found.push_back(name);
    }
    std::ranges::sort(found, {},
                      [](const auto& name) { return std::pair(name.position, name.id); });
    return found;
}

std::optional<Checkpoint> StoreDirectory::at(StoreFile kind, std::int64_t position) const {
    const auto names = list(kind);
    const auto found = std::ranges::find(names, position, &Checkpoint::position);
    return found == names.end() ? std::nullopt : std::optional(*found);
}

std::optional<Checkpoint> StoreDirectory::find(std::uint64_t id) const {
    const auto names = list(StoreFile::checkpoint);
    const auto found = std::ranges::find(names, id, &Checkpoint::id);
    return found == names.end() ? std::nullopt : std::optional(*found);
}

Checkpoint StoreDirectory::unused_pack_name(std::int64_t position) const {
    Checkpoint name{position};
    for (const StoreFile kind : {StoreFile::open_pack, StoreFile::pack}) {
        for (const Checkpoint& other : list(kind)) name.id = std::max(name.id, other.id + 1);
    }
    return name;
}

void StoreDirectory::add(StoreFile kind, const Checkpoint& name) const {
    create();
    static_cast<void>(storage_->create(path(kind, name), {.exclusive = false}));
}

void StoreDirectory::remove_all(StoreFile kind) const {
    for (const Checkpoint& name : list(kind)) remove(kind, name);
}

void StoreDirectory::commit(const Checkpoint& checkpoint) const {
    add(StoreFile::checkpoint, checkpoint);
    sync();
    storage_->sync_directory(platform::join_path(cluster_directory_, kStoreDirectoryName));
    storage_->sync_directory(cluster_directory_);
    for (const Checkpoint& other : list(StoreFile::checkpoint)) {
        if (other.position != checkpoint.position || other == checkpoint) continue;
        remove(StoreFile::checkpoint, other);
        sync();
    }
}

}  // namespace tern::cluster
