#pragma once
// A member or a backup syncs its recordings, unless level 0 is set explicitly. Pure.

#include "tern/archive/archive_context.hpp"
#include "tern/base/properties.hpp"

namespace tern::node {

/// `archive` has been read from `properties`. Returns its level.
inline int sync_by_default(archive::ArchiveContext& archive, const Properties& properties) {
    if (!properties.find("aeron.archive.file.sync.level")) archive.file_sync_level = 1;
    if (!properties.find("aeron.archive.catalog.file.sync.level"))
        archive.catalog_file_sync_level = archive.file_sync_level;
    return archive.file_sync_level;
}

}  // namespace tern::node
