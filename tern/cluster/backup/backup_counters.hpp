#pragma once
// The counters of a backup (CLF-14.2), allocated in upstream's order without waiting.
//
// begin() asks the driver for all of them; poll() until it says true; then at() gives each. close()
// removes them. Thread safety: none.

#include <array>
#include <cstdint>

#include "tern/client/aeron.hpp"
#include "tern/client/async_resource.hpp"

namespace tern::cluster {

/// In the order of allocation.
enum class BackupCounter : std::uint8_t {
    errors,
    state,
    live_log_position,
    query_deadline,  ///< epoch ms; a tool may write it
    snapshots_retrieved,
    retention,  ///< Tern's own: a RetentionState
};
inline constexpr std::size_t kBackupCounterCount = 6;

class BackupCounters {
  public:
    void begin(client::Aeron& aeron, std::int32_t cluster_id);
    /// True when all are there. Throws as Aeron::find_counter.
    bool poll();
    /// Only after poll() was true, and before close().
    [[nodiscard]] client::Counter& at(BackupCounter counter) const;
    [[nodiscard]] bool is_ready() const noexcept { return is_ready_; }
    void close() noexcept;

  private:
    std::array<client::AsyncResource<client::Counter>, kBackupCounterCount> counters_;
    bool is_ready_ = false;
};

}  // namespace tern::cluster
