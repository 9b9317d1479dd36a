#pragma once
// How the error of a replay says that its recording is damaged. The protocol has no error code for
// that, so the text carries it. Thread safety: pure functions.

#include <fmt/format.h>

#include <string>
#include <string_view>

namespace tern::archive {

inline constexpr std::string_view kDamageRemedy =
    "A cluster member that has peers replaces damaged data with theirs. Otherwise, restore the "
    "archive "
    "from a copy";
inline constexpr std::string_view kUncheckedFrameAdvice =
    ". If the frame was recorded without a checksum, unset aeron.archive.replay.checksum";

/// The sentences that follow the error of a replay that met damage in this segment file.
[[nodiscard]] inline std::string damage_advice(std::string_view segment_path) {
    return fmt::format(". {} failed verification. {}", segment_path, kDamageRemedy);
}

/// Whether this error of a replay, by Tern's archive or Aeron's, means that repeating it is futile.
/// An error that only quotes another archive, as a failed replication does, does not count.
[[nodiscard]] inline bool reports_damage(std::string_view error) noexcept {
    return error.starts_with("CRC checksum mismatch") ||
           ((error.starts_with("unexpected end of recording") ||
             error.starts_with("recording segment not found")) &&
            error.ends_with(kDamageRemedy));
}

/// Whether a replay was refused because no frame lies at its start. That proves damage to a caller
/// who knows that one was recorded there.
[[nodiscard]] inline bool reports_missing_frame(std::string_view error) noexcept {
    return error.starts_with("recording segment file not created") ||
           (error.starts_with("replayPosition=") &&
            error.contains("does not point to a valid frame"));
}

/// Whether such an error proves damage. A replay checksum that does not suit the data causes one
/// too.
[[nodiscard]] inline bool proves_damage(std::string_view error) noexcept {
    return reports_damage(error) && error.ends_with(kDamageRemedy) &&
           !error.contains(kUncheckedFrameAdvice);
}

}  // namespace tern::archive
