#include "tern/cluster/generation_marker.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <utility>

namespace tern::cluster {
namespace {

constexpr std::string_view kGenerationPrefix = "generation-";
/// A marker has this name until it knows its file's identity.
constexpr std::string_view kNewMarkerName = "generation.new";

}  // namespace

GenerationMarker::GenerationMarker(platform::Storage& storage, std::string directory)
    : storage_(storage), directory_(std::move(directory)) {
    for (const std::string& name : storage_.list(directory_)) {
        if (!name.starts_with(kGenerationPrefix)) continue;
        std::uint64_t generation = 0;
        std::from_chars(name.data() + kGenerationPrefix.size(), name.data() + name.size(),
                        generation);
        generation_ = std::max(generation_, generation);
        names_.push_back(name);
    }
}

std::string GenerationMarker::name_for(std::uint64_t generation, const std::string& file) const {
    return fmt::format("{}{}-{:x}", kGenerationPrefix, generation,
                       storage_.file_identity(platform::join_path(directory_, file)));
}

bool GenerationMarker::shows_copy() const {
    return names_.size() > 1 ||
           (names_.size() == 1 && names_.front() != name_for(generation_, names_.front()));
}

void GenerationMarker::advance() try {
    const auto path = [&](std::string_view name) { return platform::join_path(directory_, name); };
    for (; names_.size() > 1; names_.pop_back()) storage_.remove(path(names_.back()));
    if (names_.empty() || !storage_.exists(path(names_.front()))) {
        static_cast<void>(storage_.create(path(kNewMarkerName), {.exclusive = false}));
        names_ = {std::string(kNewMarkerName)};
    }
    std::string next = name_for(++generation_, names_.front());
    storage_.rename(path(names_.front()), path(next));
    names_.front() = std::move(next);
} catch (const platform::StorageError&) {  // NOLINT(bugprone-empty-catch): A full disk is no cause.
}

}  // namespace tern::cluster
