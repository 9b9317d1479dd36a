#include "tern/tools/settings/setting_list.hpp"

#include <gmock/gmock.h>

#include <fstream>
#include <set>
#include <sstream>

#include "tern/platform/posix/platform.hpp"
#include "tern/test_paths.hpp"
#include "tern/tools/settings/settings_page.hpp"

namespace tern::tools {
namespace {

using testing::IsEmpty;

TEST(Settings, each_has_a_meaning_and_each_meaning_a_setting) {
    std::set<std::string> asked;
    for (const KnownSetting& setting : asked_settings(platform::posix::make_platform())) {
        asked.insert(setting.name);
    }
    std::vector<std::string> unknown;
    for (const SettingGroup& group : setting_groups()) {
        for (const SettingMeaning& meant : group.settings) {
            const bool is_asked_for = asked.erase(std::string(meant.name)) == 1;
            if (!is_asked_for || meant.meaning.empty()) unknown.emplace_back(meant.name);
        }
    }
    EXPECT_THAT(asked, IsEmpty()) << "describe these settings in setting_meanings.cpp";
    EXPECT_THAT(unknown, IsEmpty())
        << "these entries of setting_meanings.cpp are empty, or no component reads them";
}

TEST(Settings, the_manual_has_what_the_code_has) {
    std::ifstream file(TERN_SOURCE_DIR "/docs/reference/settings.md");
    std::stringstream page;
    page << file.rdbuf();
    EXPECT_TRUE(page.str() == settings_page(platform::posix::make_platform()))
        << "regenerate the page: tern settings --markdown > docs/reference/settings.md";
}

}  // namespace
}  // namespace tern::tools
