#pragma once
// How the error of a replay says that its recording is damaged. The protocol has no error code for
// that, so the text carries it. Thread safety: pure functions.

#include <fmt/format.h>

#include <string>
#include <string_view>

namespace tern::archive {

inline constexpr std::string_view kDamageRemedy =
    "To replace damaged data, restore the archive from a copy. For a cluster member, move its "
    "archive and cluster directories aside and start it while the other members are running";

/// The sentences that follow the error of a replay that met damage in this segment file.
[[nodiscard]] inline std::string damage_advice(std::string_view segment_path) {
    return fmt::format(". {} failed verification. {}", segment_path, kDamageRemedy);
}

/// Whether this error of a replay, by Tern's archive or Aeron's, means that repeating it is futile.
/// An error that only quotes another archive, as a failed replication does, does not count.
[[nodiscard]] inline bool reports_damage(std::string_view error) noexcept {
    return error.starts_with("CRC checksum mismatch") ||
           (error.starts_with("unexpected end of recording") && error.ends_with(kDamageRemedy));
}

}  // namespace tern::archive
