#pragma once
// The flags of a SNAPSHOT action that names the members which are to take it (CON-22.4).
// Services, Aeron and earlier releases of Tern pass over such an action. Bit 0 is left to Aeron's
// standbys.

#include <cstdint>

namespace tern::cluster {

inline constexpr std::int32_t kActionFlagDelegated = 0x4000'0000;
/// This taker id stands for every member but the leader (CON-22.5).
inline constexpr std::int32_t kAllFollowers = kActionFlagDelegated / 2 - 1;

[[nodiscard]] constexpr bool can_be_taker(std::int32_t member_id) {
    return member_id >= 0 && member_id < kAllFollowers;
}
[[nodiscard]] constexpr std::int32_t delegation_flags(std::int32_t taker_id) {
    return kActionFlagDelegated | (taker_id << 1);
}
[[nodiscard]] constexpr bool is_delegation(std::int32_t flags) {
    return flags >= kActionFlagDelegated && (flags & 1) == 0;
}
[[nodiscard]] constexpr std::int32_t taker_of(std::int32_t flags) {
    return (flags - kActionFlagDelegated) >> 1;
}
[[nodiscard]] constexpr bool is_delegated_to(std::int32_t flags, std::int32_t follower_id) {
    return is_delegation(flags) &&
           (taker_of(flags) == follower_id || taker_of(flags) == kAllFollowers);
}

}  // namespace tern::cluster
