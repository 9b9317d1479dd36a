#pragma once
// The directory in which a member or a backup keeps the checkpoints of one service's store (STO-6).
// Packs and the base file hold the pages. All other files are empty, and only their names count.
//
// Errors: StorageError. Thread safety: any thread, because it has no state of its own.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "tern/cluster/store/checkpoint/page_hash.hpp"
#include "tern/platform/storage.hpp"

namespace tern::cluster {

inline constexpr std::string_view kStoreDirectoryName = "store";

/// The state of a store at one log position.
struct Checkpoint {
    std::int64_t position = 0;  ///< as recording.log lists the snapshot
    std::uint64_t id = 0;       ///< The snapshot has it too. It is the same on all members.
    PageHash root{};
    bool operator==(const Checkpoint&) const = default;
};

enum class StoreFile : std::uint8_t {
    checkpoint,  ///< All its pages are durable.
    pending,     ///< The service is writing that checkpoint.
    failed,      ///< It could not.
    damaged,     ///< Pages are missing, so the next start must read them all.
    pack,        ///< Its `id` only makes the name unique.
    open_pack,   ///< It is being written, or was interrupted.
};

class StoreDirectory {
  public:
    StoreDirectory(platform::Storage& storage, const std::string& cluster_directory,
                   std::int32_t service_id);
    [[nodiscard]] static bool any_exists(platform::Storage& storage,
                                         const std::string& cluster_directory) {
        return storage.is_directory(platform::join_path(cluster_directory, kStoreDirectoryName));
    }
    /// Returns those that exist.
    [[nodiscard]] static std::vector<StoreDirectory> all(platform::Storage& storage,
                                                         const std::string& cluster_directory);

    [[nodiscard]] platform::Storage& storage() const { return *storage_; }
    [[nodiscard]] std::int32_t service_id() const { return service_id_; }
    [[nodiscard]] const std::string& path() const { return path_; }
    [[nodiscard]] std::string path(StoreFile kind, const Checkpoint& name) const;
    [[nodiscard]] std::string base_path() const { return path_ + "/base.pages"; }

    /// In the order of their positions.
    [[nodiscard]] std::vector<Checkpoint> list(StoreFile kind) const;
    [[nodiscard]] std::optional<Checkpoint> at(StoreFile kind, std::int64_t position) const;
    /// The checkpoint of the snapshot that has this id.
    [[nodiscard]] std::optional<Checkpoint> find(std::uint64_t id) const;
    [[nodiscard]] Checkpoint unused_pack_name(std::int64_t position) const;

    void create() const { storage_->create_directories(path_, platform::Visibility::shared); }
    void sync() const { storage_->sync_directory(path_); }
    void add(StoreFile kind, const Checkpoint& name) const;
    void remove(StoreFile kind, const Checkpoint& name) const {
        storage_->remove(path(kind, name));
    }
    void remove_all(StoreFile kind) const;
    /// Makes the checkpoint the only one at its position. Its pages must be durable.
    void commit(const Checkpoint& checkpoint) const;

  private:
    platform::Storage* storage_;
    std::string cluster_directory_;
    std::int32_t service_id_;
    std::string path_;
};

}  // namespace tern::cluster
