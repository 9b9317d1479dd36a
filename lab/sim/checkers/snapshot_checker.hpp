#pragma once
// Snapshots that members have taken at the same log position say the same: whoever is restored from
// one goes on as any other would.
//
// A snapshot is a list of lines here, in any order. Findings are one line and name the first that
// only one of the two has. Log positions in bytes. No thread safety.

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace tern::sim {

class SnapshotChecker {
  public:
    [[nodiscard]] std::optional<std::string> taken(std::int32_t member, std::int64_t log_position,
                                                   std::vector<std::string> lines);
    /// Positions at which more than one member has taken a snapshot.
    [[nodiscard]] std::size_t compared() const noexcept { return compared_; }

  private:
    struct Snapshot {
        std::int32_t member;
        std::vector<std::string> lines;  // sorted
    };
    std::map<std::int64_t, Snapshot> snapshots_;  // the first at each log position
    std::size_t compared_ = 0;
};

}  // namespace tern::sim
