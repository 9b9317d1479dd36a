#pragma once
// Every setting that there is, as `tern settings` shows it.
//
// Nobody keeps this list: names, types and defaults are those that the components ask for when they
// are given no settings at all. What a setting means is in setting_meanings.cpp; a test fails where
// one of the two knows a setting that the other does not.
//
// Thread safety: none; one thread.

#include <nlohmann/json.hpp>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "tern/platform/platform.hpp"

namespace tern::tools {

/// One of the components that read settings; which command has which is told by the page.
struct KnownSetting {
    std::string name;
    std::vector<std::string> other_names;  ///< that mean the same
    std::string type;                      ///< text, true/false, number, size or time
    std::string fallback;                  ///< as it is written; empty: none
    std::vector<std::string_view> parts;   ///< who reads it: "driver", "archive", ...
};

/// As the components ask for them, by part and name.
[[nodiscard]] std::vector<KnownSetting> asked_settings(const platform::Platform& platform);

struct SettingMeaning {
    std::string_view name;
    std::string_view meaning;
    /// Instead of the default, where that depends on the machine or on other settings.
    std::string_view fallback = {};
};

struct SettingGroup {
    std::string_view title;
    std::span<const SettingMeaning> settings;
};

/// In the order in which people read them.
[[nodiscard]] std::span<const SettingGroup> setting_groups();

struct MeantSetting {
    const KnownSetting* asked;
    const SettingMeaning* meant;

    [[nodiscard]] std::string_view fallback() const {
        return meant->fallback.empty() ? std::string_view(asked->fallback) : meant->fallback;
    }
};

/// Returns the settings of the group that a component asks for.
[[nodiscard]] std::vector<MeantSetting> members_of(const SettingGroup& group,
                                                   const std::vector<KnownSetting>& asked);
/// Returns its description, followed by its other names.
[[nodiscard]] std::string meaning_of(const MeantSetting& setting);

/// For people, one after the other: those whose name contains `part_of_name`.
[[nodiscard]] std::string settings_text(const platform::Platform& platform,
                                        std::string_view part_of_name);
[[nodiscard]] nlohmann::ordered_json settings_json(const platform::Platform& platform,
                                                   std::string_view part_of_name);

}  // namespace tern::tools
