#include "tern/archive/tool/archive_directory.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <optional>

#include "tern/archive/segment_file.hpp"
#include "tern/archive/segment_migration.hpp"
#include "tern/memory/owner.hpp"
#include "tern/platform/idle_strategy.hpp"

namespace tern::archive {
namespace {

constexpr std::int64_t kNanosPerMs = 1'000'000;

/// The id that a segment file's name begins with, whatever follows.
std::optional<std::int64_t> recording_id_of(std::string_view name) {
    if (!name.ends_with(kSegmentFileSuffix)) return std::nullopt;
    const auto dash = name.find('-');
    if (dash == std::string_view::npos || dash == 0) return std::nullopt;
    std::int64_t id = 0;
    const auto [end, error] = std::from_chars(name.data(), name.data() + dash, id);
    if (error != std::errc{} || end != name.data() + dash) return std::nullopt;
    return id;
}

}  // namespace

ArchiveDirectory::ArchiveDirectory(platform::Platform platform, std::string path)
    : platform_(platform), path_(std::move(path)) {}

std::string ArchiveDirectory::mark_path() const {
    const auto link = platform::join_path(path_, memory::kArchiveMarkLinkName);
    auto& storage = platform_.storage;
    const auto directory = storage.exists(link) ? memory::read_link_file(storage, link) : path_;
    return platform::join_path(directory, memory::kArchiveMarkFileName);
}

memory::ArchiveMarkFile ArchiveDirectory::open_mark(std::int64_t timeout_ns) const {
    const auto path = mark_path();
    if (!platform_.storage.exists(path)) {
        throw Error(fmt::format("missing file for {} : {}", memory::kArchiveMarkFileName,
                                platform_.storage.absolute(path)));
    }
    auto mark = memory::ArchiveMarkFile::open(platform_.storage, path);
    const auto idle = platform::make_idle_strategy("backoff");
    const std::int64_t deadline_ns = platform_.clock.nano_time() + timeout_ns;
    while (mark.version() == 0 || mark.activity_timestamp_ms() == 0) {
        if (platform_.clock.nano_time() - deadline_ns >= 0) {
            throw Error(
                fmt::format("mark file is created but not initialised: {}; an archive is starting, "
                            "or died during startup",
                            path));
        }
        idle->idle(0);
    }
    return mark;
}

bool ArchiveDirectory::is_running(const memory::ArchiveMarkFile& mark) const {
    const std::int64_t activity_ms = mark.activity_timestamp_ms();
    if (activity_ms < 0) return false;
    const bool is_starting = activity_ms == 0 || activity_ms == memory::kMarkStarting;
    const std::int64_t sign_of_life_ms = is_starting ? mark.start_timestamp_ms() : activity_ms;
    const std::int64_t timeout_ms =
        memory::owner_timeout_ms(platform_.system, mark.pid(), memory::kMarkLivenessTimeoutMs);
    return sign_of_life_ms > platform_.clock.epoch_ms() - timeout_ms;
}

void ArchiveDirectory::refuse_while_running() const {
    const auto path = mark_path();
    auto& storage = platform_.storage;
    if (!storage.exists(path) || storage.file_size(path) < memory::kMarkHeaderLength) return;
    const auto mark = memory::ArchiveMarkFile::open(storage, path);
    const auto idle = platform::make_idle_strategy("backoff");
    const std::int64_t deadline_ns =
        platform_.clock.nano_time() + 2 * memory::kUnseenOwnerTimeoutMs * kNanosPerMs;
    const auto sign = [&] { return Sign{mark.start_timestamp_ms(), mark.activity_timestamp_ms()}; };
    const Sign first_sign = sign();
    while (is_running(mark) && sign() != last_sign_of_the_dead_) {
        const bool may_be_dead = !memory::is_owner_seen(platform_.system, mark.pid());
        const bool is_over = platform_.clock.nano_time() - deadline_ns >= 0;
        // Silent for all that time: it only looks recent because the clock was set back.
        if (may_be_dead && is_over && sign() == first_sign) {
            last_sign_of_the_dead_ = first_sign;
        } else if (!may_be_dead || is_over) {
            throw memory::OwnerActiveError(
                fmt::format("the archive in {} is running: process {} has a fresh heartbeat in {}. "
                            "Stop it (kill {}) and try again. If that process id now belongs to "
                            "another program, wait {} s",
                            path_, mark.pid(), path, mark.pid(),
                            memory::kMarkLivenessTimeoutMs / 1000),
                mark.pid());
        }
        idle->idle(0);
    }
}

std::map<std::int64_t, RecordingFiles> ArchiveDirectory::segment_files() const {
    if (platform_.storage.exists(platform::join_path(path_, kMigrationFileName))) {
        throw Error(fmt::format(
            "the archive in {} died while it was moving segments between recordings. Start the "
            "archive once: it finishes the migration or reports why it cannot",
            path_));
    }
    std::map<std::int64_t, RecordingFiles> files;
    for (const auto& name : platform_.storage.list(path_)) {
        const auto id = recording_id_of(name);
        if (!id) continue;
        const auto parsed = parse_segment_file_name(name);
        if (parsed && !parsed->deleted) {
            files[*id].bases.push_back(parsed->base_position);
        } else {
            files[*id].misnamed.push_back(name);
        }
    }
    for (auto& [id, recording] : files) std::ranges::sort(recording.bases);
    return files;
}

}  // namespace tern::archive
