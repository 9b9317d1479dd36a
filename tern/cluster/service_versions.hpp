#pragma once
// Versions of a service's behaviour (CON-27, docs/service-versions.md). The version in force is the
// major number of the application version, which the first entry of each term and every snapshot
// record.

#include <cstdint>
#include <string>
#include <string_view>

#include "tern/base/version.hpp"

namespace tern::cluster {

inline constexpr std::int32_t kMaxServiceVersion = 255;
/// The version in force before the first entry of a new log.
inline constexpr std::int32_t kNoServiceVersion = -1;

/// The versions from `oldest` to `newest`, inclusive.
struct ServiceVersions {
    std::int32_t oldest = 0;
    std::int32_t newest = 0;

    /// What a service implements if it declares nothing.
    [[nodiscard]] static constexpr ServiceVersions of(std::int32_t app_version) noexcept {
        return {version_major(app_version), version_major(app_version)};
    }
    [[nodiscard]] constexpr bool is_valid() const noexcept {
        return 0 <= oldest && oldest <= newest && newest <= kMaxServiceVersion;
    }
    [[nodiscard]] constexpr bool contains(std::int32_t version) const noexcept {
        return oldest <= version && version <= newest;
    }
    /// "version 1" or "versions 1 to 3".
    [[nodiscard]] std::string describe() const {
        if (oldest > newest) return "no common version";
        if (oldest == newest) return "version " + std::to_string(oldest);
        return "versions " + std::to_string(oldest) + " to " + std::to_string(newest);
    }
    /// Says why a member cannot go on, and what to do. `source` is "log" or "snapshot".
    [[nodiscard]] std::string describe_refusal(std::int32_t version,
                                               std::string_view source) const {
        return "the " + std::string(source) + " needs service version " + std::to_string(version) +
               ", but this program implements " + describe() +
               (version > newest ? ". Start a newer program"
                                 : ". Start a program that still implements it, raise the version, "
                                   "and take a snapshot before you upgrade");
    }
};

/// Replaces the major number of an application version.
[[nodiscard]] constexpr std::int32_t with_service_version(std::int32_t app_version,
                                                          std::int32_t version) noexcept {
    return (app_version & ~pack_version(kMaxServiceVersion, 0, 0)) | pack_version(version, 0, 0);
}

}  // namespace tern::cluster
