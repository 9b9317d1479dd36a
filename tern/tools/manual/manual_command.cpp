// tern manual: man pages and shell completion, where man and bash look for them.

#include <set>

#include "tern/base/bytes.hpp"
#include "tern/observe/text.hpp"
#include "tern/platform/posix/platform.hpp"
#include "tern/tools/command_line.hpp"
#include "tern/tools/manual/manual.hpp"
#include "tern/tools/settings/setting_list.hpp"

namespace tern::tools {
namespace {

std::vector<std::string> setting_names(const platform::Platform& platform) {
    std::set<std::string> names;
    for (const KnownSetting& setting : asked_settings(platform)) names.insert(setting.name);
    return {names.begin(), names.end()};
}

void write_manual(const Command& tern, std::string_view version, const std::string& share) {
    const platform::Platform platform = platform::posix::make_platform();
    platform::Storage& storage = platform.storage;
    for (const ManualFile& file : manual_of(tern.app(), version, setting_names(platform))) {
        const std::string path = platform::join_path(share, file.path);
        storage.create_directories(path.substr(0, path.rfind('/')), platform::Visibility::everyone);
        storage.create(path, {.exclusive = false, .visibility = platform::Visibility::everyone})
            ->write_at(0, as_bytes(file.text));
    }
    say("wrote the man pages and bash completion to {}", share);
}

constexpr std::string_view kManualHelp =
    "The Debian package includes these files. If you installed only the binary, run one of:\n"
    "  tern manual /usr/local/share\n"
    "  tern manual ~/.local/share\n"
    "Then `man tern-driver` shows the page for `tern driver`, and new shells complete commands,\n"
    "options and setting names, provided that bash-completion is installed.";

}  // namespace

void add_manual_command(Command& tern, const Build& build) {
    auto share = std::make_shared<std::string>();
    Command command = tern.add_command("manual", "Write man pages and shell completion");
    command.add_option("DIR", *share, "Data directory, such as /usr/local/share").required();
    command.footer(std::string(kManualHelp));
    command.run([share, tern, version = build.version] { write_manual(tern, version, *share); });
}

}  // namespace tern::tools
