#include "tern/node/bucket/head.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <ranges>

namespace tern::node::bucket {

Head read_head(const SealedBucket& bucket, const Head& known, std::vector<std::string>* damage) {
    std::vector<std::string> names;
    bucket.objects().list(std::string(kManifestFolder), "", [&](const std::string& name) {
        if (name == numbered_name(kManifestFolder, number_in_name(name).value_or(0)))
            names.push_back(name);
        return true;
    });
    std::ranges::sort(names, std::greater<>());
    for (const std::string& name : names) {
        try {
            Head head{decode_document<Manifest>(bucket.read(name)), {}};
            head.index = head.manifest.index == known.manifest.index
                             ? known.index
                             : decode_document<Index>(bucket.read(head.manifest.index));
            if (!head.index.runs.empty()) head.index.runs.back().to = head.manifest.log_end;
            return head;
        } catch (const DamagedObject& failure) {
            if (damage == nullptr || name == names.back()) throw;
            damage->emplace_back(failure.what());
        }
    }
    return {};
}

/// Old manifests are removed in their order. A writer that has slept through that could create one
/// of their numbers again, and would then find that its predecessor has gone.
bool advance_head(const SealedBucket& bucket, const Manifest& previous, Head& next,
                  std::uint64_t random) {
    Manifest& manifest = next.manifest;
    manifest.number = previous.number + 1;
    if (manifest.index.empty()) {
        manifest.index =
            fmt::format("{}-{:016x}", numbered_name(kIndexFolder, manifest.number), random);
        bucket.create(manifest.index, encode_document(next.index));
    }
    if (!bucket.create(numbered_name(kManifestFolder, manifest.number), encode_document(manifest)))
        return false;
    if (previous.number == 0) return read_head(bucket, next).manifest == manifest;
    const auto stored = bucket.find(numbered_name(kManifestFolder, previous.number));
    return stored && decode_document<Manifest>(*stored) == previous;
}

void check_conditional_writes(const SealedBucket& bucket) {
    if (bucket.create("probe", "first") && bucket.create("probe", "second")) {
        throw ConfigurationError(
            "the provider ignores If-None-Match, so two writers could overwrite each other. "
            "Nothing "
            "is uploaded. Use a provider that supports conditional writes");
    }
}

}  // namespace tern::node::bucket
