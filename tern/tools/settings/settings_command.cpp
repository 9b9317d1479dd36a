// tern settings: every setting that there is, with its default and what it means.

#include "tern/observe/text.hpp"
#include "tern/platform/posix/platform.hpp"
#include "tern/tools/command.hpp"
#include "tern/tools/json.hpp"
#include "tern/tools/settings/setting_list.hpp"
#include "tern/tools/settings/settings_page.hpp"

namespace tern::tools {
namespace {

struct SettingsOptions {
    std::string part_of_name;
    bool markdown = false;
    bool json = false;
};

void show_settings(const SettingsOptions& options) {
    const platform::Platform platform = platform::posix::make_platform();
    if (options.markdown) {
        write_text(stdout, settings_page(platform));
    } else if (options.json) {
        say("{}", to_line(settings_json(platform, options.part_of_name)));
    } else {
        write_text(stdout, settings_text(platform, options.part_of_name));
    }
}

constexpr std::string_view kSettingsHelp =
    "With --json, the output is an array with one object per setting. Its fields are name,\n"
    "other_names, type, default, read_by and meaning.\n\n"
    "Examples:\n"
    "  tern settings                      # list all settings\n"
    "  tern settings heartbeat            # list settings whose name contains \"heartbeat\"\n"
    "  tern settings --markdown           # generate docs/reference/settings.md\n"
    "  tern settings --json | jq -r '.[].name'\n\n"
    "Exit codes: 0 success, 1 no setting matches, 2 invalid command line.";

}  // namespace

void add_settings_command(Command& tern) {
    auto options = std::make_shared<SettingsOptions>();
    Command command =
        tern.add_command("settings", "List the settings with their defaults and descriptions");
    command
        .add_option("NAME", options->part_of_name,
                    "List only settings whose name contains this text")
        .may_be_empty();
    command.add_flag("--json", options->json, "Print a JSON array");
    command.add_flag("--markdown", options->markdown, "Print docs/reference/settings.md")
        .excludes("--json")
        .excludes("NAME");
    command.footer(std::string(kSettingsHelp));
    command.run([options] { show_settings(*options); });
}

}  // namespace tern::tools
