#pragma once
// Ways to run a media driver that set several of its properties at once (tern.driver.profile).
//
//     default      an idle driver sleeps until it is woken
//     low-jitter   nobody parks for long, term buffers are reserved at once: burns CPU so that a
//                  message that comes after a pause is not late (docs/performance.md)
//
// Thread safety: none; used at start-up.

#include <fmt/format.h>

#include <array>
#include <span>
#include <string>
#include <string_view>

#include "tern/base/properties.hpp"

namespace tern {

inline constexpr std::string_view kProfileProperty = "tern.driver.profile";

namespace driver_profile {

struct Setting {
    std::string_view name;
    std::string_view value;
};

/// Three spinning agents, and one CPU for whoever uses the driver.
inline constexpr int kCpusToSpin = 4;

inline constexpr std::array kSpinning{
    Setting{"aeron.threading.mode", "DEDICATED"},
    Setting{"aeron.conductor.idle.strategy", "spin"},
    Setting{"aeron.sender.idle.strategy", "spin"},
    Setting{"aeron.receiver.idle.strategy", "spin"},
    Setting{"aeron.term.buffer.sparse.file", "false"},
};

// One thread, since spinning ones would keep each other and the clients from running.
inline constexpr std::array kShortParks{
    Setting{"aeron.threading.mode", "SHARED"},
    Setting{"aeron.shared.idle.strategy", "backoff"},
    Setting{"aeron.shared.idle.strategy.init.args", "0-10-1us-10us"},
    Setting{"aeron.term.buffer.sparse.file", "false"},
};

inline std::span<const Setting> low_jitter(int cpus) {
    if (cpus >= kCpusToSpin) return kSpinning;
    return kShortParks;
}

}  // namespace driver_profile

/// Sets what the profile that the properties name has to say; returns it as "name=value, ..." for
/// people, empty for the default. What it sets depends on how many CPUs the process may use: with
/// four and more the driver's agents spin on threads of their own, with fewer they share one that
/// parks for 10 us at most. Throws ConfigurationError, one line, when there is no such profile, or
/// when one of its properties is set to something else as well.
inline std::string apply_driver_profile(Properties& properties, int cpus) {
    const std::string profile = properties.get(kProfileProperty, "default");
    if (profile == "default") return {};
    if (profile != "low-jitter") {
        throw ConfigurationError(
            fmt::format("{}={}: expected default or low-jitter", kProfileProperty, profile));
    }
    std::string text;
    for (const auto& [name, value] : driver_profile::low_jitter(cpus)) {
        const auto given = properties.find(name);
        if (given && *given != value) {
            throw ConfigurationError(
                fmt::format("{0}={1} sets {2}={3} on {4} CPUs, and {2}={5} is set as well: remove "
                            "one of them",
                            kProfileProperty, profile, name, value, cpus, *given));
        }
        properties.set(name, value);
        text += fmt::format("{}{}={}", text.empty() ? "" : ", ", name, value);
    }
    return text;
}

}  // namespace tern
