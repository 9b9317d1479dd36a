// Why a member refuses a session or a message. Aeron's SessionEvent has no field for that, so these
// texts serve as the codes. Aeron and every release of Tern must agree on them: never change one.
#pragma once

#include <charconv>
#include <optional>
#include <string_view>

namespace tern::cluster {

/// Aeron sends it too.
inline constexpr std::string_view kSessionLimitText = "concurrent session limit";
/// A leader sends it to a client whose request it keeps waiting, and the client asks the others.
inline constexpr std::string_view kNoQuorumText = "no quorum";
/// The client connects again through sealed_channel() when a member refuses it with this text.
inline constexpr std::string_view kSealText = "connect with ats=true to present the certificate";
/// The length of a message that is too long for the log follows it.
inline constexpr std::string_view kTooLongPrefix = "a message of ";

/// It is empty for any other refusal.
[[nodiscard]] inline std::optional<std::size_t> too_long_length(std::string_view detail) {
    if (!detail.starts_with(kTooLongPrefix)) return std::nullopt;
    std::size_t length = 0;
    std::from_chars(detail.data() + kTooLongPrefix.size(), detail.data() + detail.size(), length);
    return length;
}

}  // namespace tern::cluster
