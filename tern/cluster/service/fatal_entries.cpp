#include "tern/cluster/service/fatal_entries.hpp"

#include <atomic>
#include <optional>

#include "tern/base/planted_fault.hpp"
#include "tern/platform/try_open_mapped.hpp"

namespace tern::cluster {
namespace {

constexpr std::size_t kMaxSuspects = 16;
/// A later call with the same key and command may be a new one.
constexpr std::int64_t kSuspicionMs = 600'000;
/// In the place of a term: the same member has died twice in the entry.
constexpr std::int64_t kDiedTwice = -2;

}  // namespace

/// The file has the running entry, and then the suspect.
FatalEntries::FatalEntries(platform::Storage& storage, const std::string& cluster_directory) {
    constexpr std::int64_t kLength = 2 * sizeof(Suspect);
    const std::string path = platform::join_path(cluster_directory, "store-running.dat");
    mapping_ = platform::try_open_mapped(storage, path, platform::Access::read_write, kLength);
    if (!mapping_)
        mapping_ = storage.create_mapped(path, kLength, {.exclusive = false, .sparse = false});
    running_ = mapping_->bytes();
    own_ = load<Suspect>(running_.data() + sizeof(Suspect));
    const auto last = load<Suspect>(running_.data());
    if (last.identity != 0 &&
        (last.identity != own_.identity || last.time_ms - kSuspicionMs > own_.time_ms))
        own_ = last;
    else if (last.identity != 0)
        own_.term_id = kDiedTwice;
    store(running_.data() + sizeof(Suspect), own_);
    end();
    if (own_.identity != 0) add(own_);
}

void FatalEntries::add(const Suspect& suspect) {
    if (suspects_.size() == kMaxSuspects) suspects_.pop_front();
    suspects_.push_back(suspect);
}

bool FatalEntries::begin(std::uint64_t identity, std::int64_t time_ms, bool has_caller) {
    const Suspect entry{static_cast<std::int64_t>(identity | 1U), term_id_, time_ms};
    std::optional<std::int64_t> first_term_id;
    for (const Suspect& suspect : suspects_) {
        if (suspect.identity != entry.identity || time_ms - kSuspicionMs > suspect.time_ms ||
            planted(Fault::fatal_command_repeated))
            continue;
        if (suspect.term_id == kDiedTwice ||
            suspect.term_id != first_term_id.value_or(suspect.term_id) ||
            (has_caller && suspect.term_id < previous_term_id_))
            return false;
        first_term_id = suspect.term_id;
    }
    store(running_.data(), entry);
    std::atomic_signal_fence(std::memory_order_seq_cst);
    return true;
}

void FatalEntries::end() noexcept { store(running_.data(), std::int64_t{0}); }

}  // namespace tern::cluster
