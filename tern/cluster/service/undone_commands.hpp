// service-N-undone.dat: the commands that a member has undone. They outlive the process, because a
// service in memory undoes a command by starting again without it. Spec: chapter 54 ONC-18.
//
// Errors: StorageError. Thread safety: none; the container's thread.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "tern/platform/storage.hpp"

namespace tern::cluster {

/// The time tells a command from one at the same position of a log that has been replaced.
struct CommandPoint {
    std::int64_t position = 0;
    std::int64_t time_ms = 0;
    auto operator<=>(const CommandPoint&) const = default;

    /// Whether the other command comes no later in the same log.
    [[nodiscard]] bool covers(CommandPoint other) const noexcept {
        return other.position <= position && other.time_ms <= time_ms;
    }
    /// The time never goes back, although the next leader's clock may be behind.
    void advance(CommandPoint other) noexcept {
        if (!covers(other)) *this = {other.position, std::max(time_ms, other.time_ms)};
    }
};

using UndoneCauses = std::map<CommandPoint, std::string>;
/// Decoding throws Error.
[[nodiscard]] std::string encode_undone(const UndoneCauses& causes);
[[nodiscard]] UndoneCauses decode_undone(ConstBytes bytes);

class UndoneCommands {
  public:
    /// It keeps only the latest 1,000 commands that precede `start_position`.
    UndoneCommands(platform::Storage& storage, std::string directory, std::int32_t service_id,
                   std::int64_t start_position);

    /// Returns null unless the command is undone.
    [[nodiscard]] const std::string* cause_of(CommandPoint command) const {
        const auto found = causes_.find(command);
        return found == causes_.end() ? nullptr : &found->second;
    }
    /// Returns when that is durable.
    void undo(CommandPoint command, std::string_view cause);
    /// Forgets why the commands before this position have failed, because that may quote a caller.
    void erase_causes(std::int64_t position);

  private:
    platform::Storage& storage_;
    std::string directory_;
    std::string path_;
    UndoneCauses causes_;
};

}  // namespace tern::cluster
