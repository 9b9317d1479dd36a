#pragma once
// Frees the space of a store's old checkpoints (STO-6).

#include <atomic>
#include <cstdint>

#include "tern/cluster/store/checkpoint/store_directory.hpp"

namespace tern::cluster {

/// Removes the checkpoints before `keep_from`. It then moves the pages that the others need from
/// the packs up to that position into the base file, and deletes those packs. It never destroys a
/// page that a checkpoint needs, so it may be interrupted at any point. Nobody may be copying a
/// checkpoint into the directory meanwhile.
///
/// It keeps a pack whose pages would leave less than `reserve` bytes of the disk free.
///
/// It blocks until it is done, or until `must_stop` is set. It throws the first Error that has kept
/// a pack, after it has tried the others.
void merge_packs(const StoreDirectory& directory, std::int64_t keep_from, std::int64_t reserve,
                 const std::atomic<bool>& must_stop);

}  // namespace tern::cluster
