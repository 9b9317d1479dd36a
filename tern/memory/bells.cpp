#include "tern/memory/bells.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <bit>
#include <utility>

#include "tern/base/planted_fault.hpp"

namespace tern::memory {
namespace {

using platform::posix::BellState;
using platform::posix::FileDescriptor;

constexpr std::int64_t kBellsVersion = 1;

std::string bell_table_path(const std::string& directory) {
    return fmt::format("{}/table{}", directory, kBellSuffix);
}

}  // namespace

std::shared_ptr<Bells> Bells::create(platform::Storage& storage, const std::string& aeron_directory,
                                     const CncFile& cnc) try {
    if (!storage.has_pipes()) return nullptr;
    const std::string directory = platform::join_path(aeron_directory, kBellsDirectoryName);
    storage.create_directories(directory, platform::Visibility::shared);
    auto bells = std::make_shared<Bells>(
        directory,
        storage.create_mapped(bell_table_path(directory), sizeof(Table), {.sparse = false}));
    if (!platform::posix::create_pipe(bells->path_of(kDriver))) return nullptr;
    bells->table_->driver_pid = cnc.pid();
    bells->table_->driver_start_ms = cnc.start_timestamp_ms();
    bells->table_->version = kBellsVersion;
    return bells;
} catch (const platform::StorageError&) {
    return nullptr;
}

std::shared_ptr<Bells> Bells::open(platform::Storage& storage, const std::string& aeron_directory,
                                   const CncFile& cnc) try {
    const std::string directory = platform::join_path(aeron_directory, kBellsDirectoryName);
    if (!storage.has_pipes() || !storage.exists(bell_table_path(directory))) return nullptr;
    auto mapping = storage.open_mapped(bell_table_path(directory), platform::Access::read_write);
    if (mapping->bytes().size() < sizeof(Table)) return nullptr;
    auto bells = std::make_shared<Bells>(directory, std::move(mapping));
    // A driver without bells leaves those of its predecessor in place.
    const Table& table = *bells->table_;
    const bool is_current = table.version == kBellsVersion && table.driver_pid == cnc.pid() &&
                            table.driver_start_ms == cnc.start_timestamp_ms();
    return is_current && bells->pipe_of(kDriver) >= 0 ? bells : nullptr;
} catch (const platform::StorageError&) {
    return nullptr;
}

Bells::Bells(std::string directory, std::unique_ptr<platform::Mapping> mapping)
    : directory_(std::move(directory)),
      mapping_(std::move(mapping)),
      table_(reinterpret_cast<Table*>(mapping_->bytes().data())) {
    for (auto& pipe : pipes_) pipe.store(-1, std::memory_order_relaxed);
}

Bells::~Bells() {
    for (const auto& pipe : pipes_) FileDescriptor(pipe.load()).reset();
}

std::string Bells::path_of(int bell) const {
    return fmt::format("{}/{}{}", directory_, bell, kBellSuffix);
}

int Bells::pipe_of(int bell) noexcept {
    std::atomic<int>& known = pipes_[static_cast<std::size_t>(bell)];
    if (int none = -1; known.load() == none) {
        FileDescriptor pipe = platform::posix::open_pipe(path_of(bell));
        if (known.compare_exchange_strong(none, pipe.get())) pipe.release();
    }
    return known.load();
}

/// Without a descriptor, the ring is left to the next writer. No sleep is longer than a tick.
void Bells::write_to(int bell) noexcept {
    if (const int pipe = pipe_of(bell); pipe >= 0) return platform::posix::write_to_pipe(pipe);
    BellState rung = BellState::rung;
    slot(bell).state.compare_exchange_strong(rung, BellState::parked);
}

std::optional<int> Bells::claim(Use use, std::int64_t client_id) noexcept {
    const bool listens = use == Use::subscriber;
    for (int bell = listens ? 1 : kListeners; bell < (listens ? kListeners : kCount); ++bell) {
        if (std::int64_t free = 0; !slot(bell).client_id.compare_exchange_strong(free, client_id))
            continue;
        ++table_->claims;
        ring(kDriver);
        return bell;
    }
    return std::nullopt;
}

std::unique_ptr<platform::posix::SharedBell> Bells::listen(int bell) {
    FileDescriptor pipe = platform::posix::open_pipe(path_of(bell));
    if (!pipe.valid()) return nullptr;
    return std::make_unique<platform::posix::SharedBell>(slot(bell).state, std::move(pipe));
}

void Bells::release(int bell, std::int64_t client_id) noexcept {
    if (slot(bell).client_id != client_id) return;
    slot(bell).state = BellState::watched;
    slot(bell).client_id.compare_exchange_strong(client_id, 0);
}

bool Bells::has_claimed(std::int64_t client_id) const noexcept {
    return client_id != 0 &&
           std::ranges::any_of(made_, [&](int bell) { return slot(bell).client_id == client_id; });
}

void Bells::release_all(std::int64_t client_id) noexcept {
    for (const int bell : made_) release(bell, client_id);
}

bool Bells::make_pipes() {
    const std::uint64_t claims = table_->claims.load(std::memory_order_acquire);
    if (std::exchange(seen_claims_, claims) == claims) return false;
    for (int bell = 1; bell < kCount; ++bell) {
        if (slot(bell).client_id == 0 || std::ranges::binary_search(made_, bell)) continue;
        static_cast<void>(platform::posix::create_pipe(path_of(bell)));  // Otherwise it polls.
        made_.insert(std::ranges::upper_bound(made_, bell), bell);
    }
    return true;
}

void Bells::ring_clients() noexcept {
    for (const int bell : made_) ring(bell);
}

void LogSignal::ring_driver() const noexcept {
    if (bells_ != nullptr) bells_->ring(Bells::kDriver);
}

void LogSignal::ring_listeners(int first_bell) const noexcept {
    if (planted(Fault::write_wakes_nobody)) return;
    constexpr std::uint64_t kAllWords = (1U << LogListeners::kWords) - 1;
    for (auto used = listeners_->used_words.load(std::memory_order_relaxed) & kAllWords; used != 0;
         used &= used - 1) {
        const int word = std::countr_zero(used);
        for (auto bits =
                 listeners_->words[static_cast<std::size_t>(word)].load(std::memory_order_relaxed);
             bits != 0; bits &= bits - 1) {
            const int bell = (word * LogListeners::kBitsPerWord) + std::countr_zero(bits);
            if (bell >= first_bell) bells_->ring(bell);
        }
    }
}

}  // namespace tern::memory
