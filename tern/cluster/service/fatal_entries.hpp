#pragma once
// Keeps an entry that kills or hangs the process from doing so to one leader after the other
// (CHG-8). The running entry is noted in a mapped file, which outlasts the process.
//
// Thread safety: none; the service's thread.

#include <cstdint>
#include <deque>
#include <memory>
#include <string>

#include "tern/cluster/service/suspect.hpp"
#include "tern/platform/storage.hpp"

namespace tern::cluster {

class FatalEntries {
  public:
    /// Throws StorageError.
    FatalEntries(platform::Storage& storage, const std::string& cluster_directory);

    /// What this member was running when it last died.
    [[nodiscard]] Suspect own_suspect() const noexcept { return own_; }
    void add(const Suspect& suspect);
    /// Call it for each term in the log.
    void on_term(std::int64_t previous_term_id, std::int64_t term_id) noexcept {
        previous_term_id_ = previous_term_id;
        term_id_ = term_id;
    }

    /// Returns false if the entry must fail without running. Any one leader may die for another
    /// reason, so a second must have failed to finish it. Without a caller, who could try again,
    /// the second must have died in it too.
    [[nodiscard]] bool begin(std::uint64_t identity, std::int64_t time_ms, bool has_caller);
    void end() noexcept;

  private:
    std::unique_ptr<platform::Mapping> mapping_;
    Bytes running_;
    Suspect own_;
    std::deque<Suspect> suspects_;
    std::int64_t previous_term_id_ = -1;
    std::int64_t term_id_ = -1;
};

}  // namespace tern::cluster
