#include "tern/node/bucket/sweep.hpp"

#include "tern/platform/in_parallel.hpp"

namespace tern::node::bucket {

bool sweep_some(ObjectStore& objects, platform::Storage& storage, const Head& head) {
    constexpr std::int64_t kKeptManifests = 16;
    constexpr std::size_t kParallelRemovals = 16;
    const auto sweep = [&](std::string_view folder, std::int64_t before, std::size_t threads) {
        std::vector<std::string> names;
        if (before <= 0) return true;
        objects.list(std::string(folder), "", [&](const std::string& name) {
            const auto number = number_in_name(name);
            if (number && *number < before) names.push_back(name);
            return number.value_or(0) < before && names.size() < 8 * threads;
        });
        platform::in_parallel(storage, threads, names.size(),
                              [&](std::size_t i) { objects.remove(names[i]); });
        return names.empty();
    };
    const std::int64_t first_manifest = head.manifest.number - kKeptManifests;
    const std::int64_t index = number_in_name(head.manifest.index).value_or(0);
    return sweep(kLogFolder, head.index.start(), kParallelRemovals) &&
           sweep(kSnapshotFolder, head.index.start(), kParallelRemovals) &&
           sweep(kManifestFolder, first_manifest, 1) &&
           sweep(kIndexFolder, index <= first_manifest ? index : 0, kParallelRemovals);
}

}  // namespace tern::node::bucket
