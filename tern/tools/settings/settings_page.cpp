#include "tern/tools/settings/settings_page.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "tern/driver/configuration.hpp"
#include "tern/tools/settings/setting_list.hpp"

namespace tern::tools {
namespace {

constexpr std::string_view kCommonAeronSettings[] = {"aeron.dir",
                                                     "aeron.driver.timeout",
                                                     "aeron.print.configuration",
                                                     "aeron.threading.mode",
                                                     "aeron.archive.threading.mode",
                                                     "aeron.conductor.idle.strategy",
                                                     "aeron.sender.idle.strategy",
                                                     "aeron.receiver.idle.strategy",
                                                     "aeron.conductor.cpu.affinity",
                                                     "aeron.sender.cpu.affinity",
                                                     "aeron.receiver.cpu.affinity",
                                                     "aeron.thread.naming",
                                                     "aeron.term.buffer.sparse.file",
                                                     "aeron.file.page.size",
                                                     "aeron.term.buffer.length",
                                                     "aeron.ipc.term.buffer.length",
                                                     "aeron.mtu.length",
                                                     "aeron.ipc.mtu.length",
                                                     "aeron.client.liveness.timeout",
                                                     "aeron.image.liveness.timeout",
                                                     "aeron.socket.so_rcvbuf",
                                                     "aeron.socket.so_sndbuf",
                                                     "aeron.rcv.initial.window.length",
                                                     "aeron.sender.wildcard.port.range",
                                                     "aeron.receiver.wildcard.port.range",
                                                     "aeron.event.log",
                                                     "aeron.event.archive.log",
                                                     "aeron.event.cluster.log",
                                                     "aeron.event.log.filename",
                                                     "aeron.archive.dir",
                                                     "aeron.archive.control.channel",
                                                     "aeron.archive.replication.channel",
                                                     "aeron.archive.file.sync.level",
                                                     "aeron.archive.catalog.file.sync.level",
                                                     "aeron.archive.record.checksum",
                                                     "aeron.archive.replay.checksum",
                                                     "aeron.archive.segment.file.length",
                                                     "aeron.archive.low.storage.space.threshold",
                                                     "aeron.cluster.members",
                                                     "aeron.cluster.member.id",
                                                     "aeron.cluster.dir",
                                                     "aeron.cluster.ingress.channel",
                                                     "aeron.cluster.replication.channel",
                                                     "aeron.cluster.log.channel",
                                                     "aeron.cluster.leader.heartbeat.timeout",
                                                     "aeron.cluster.leader.heartbeat.interval",
                                                     "aeron.cluster.startup.canvass.timeout",
                                                     "aeron.cluster.election.timeout",
                                                     "aeron.cluster.session.timeout",
                                                     "aeron.cluster.max.sessions",
                                                     "aeron.cluster.termination.timeout",
                                                     "aeron.cluster.service.count",
                                                     "aeron.cluster.clock",
                                                     "aeron.cluster.authorisation.service.supplier",
                                                     "aeron.cluster.id",
                                                     "aeron.cluster.service.id",
                                                     "aeron.cluster.service.responder",
                                                     "aeron.cluster.consensus.endpoints",
                                                     "aeron.cluster.backup.interval",
                                                     "aeron.cluster.backup.cool.down.interval",
                                                     "aeron.cluster.ingress.endpoints",
                                                     "aeron.cluster.message.timeout"};

bool is_on_page(std::string_view name) {
    return name.starts_with("tern.") ||
           std::ranges::find(kCommonAeronSettings, name) != std::end(kCommonAeronSettings);
}

constexpr std::string_view kIntroduction =
    R"(# Settings

This page lists Tern's own settings and the most common of Aeron's, and is generated by `tern settings --markdown`.
`tern settings` prints all of them, with their types and the components that read them.

## Specifying settings

Give a setting with `-D`, as an environment variable, or as a `name=value` line in a property file that you name on the
command line. Settings are read at startup.

```bash
tern driver -Daeron.dir=/dev/shm/aeron-mine -Daeron.threading.mode=SHARED &    # on the command line
AERON_DIR=/dev/shm/aeron-yours tern driver &                                   # in the environment
tern settings heartbeat                                                        # search the settings
```

- **Names** are Aeron's, except those that begin with `tern.`. An environment variable uses the name in upper case with
  underscores, so `aeron.dir` becomes `AERON_DIR`.
- **Precedence.** Property files override `-D` options, which override the environment. Among several files or options,
  the last one wins. An empty value unsets a setting.
- **Units.** Sizes take the suffixes `k`, `m` and `g`, which are powers of 1,024. Times take `ns`, `us`, `ms`, `s`, `min`, `h` and `d`, and
  are in nanoseconds without a suffix.
- **Invalid values.** If Tern replaces a value, it logs a warning with the value that it uses instead. If no safe
  replacement exists, it exits with code 2. That includes every unreadable `tern.cluster.*` setting, and a data directory that
  does not exist and contains quotes, a comment or a shell variable.
- **Defaults.** A member that is started with `--data` has [other defaults](../cluster.md#defaults-with---data): it takes
  snapshots, and **deletes old snapshots and log**.
- **Unknown names.** An unknown `aeron.*` setting or channel parameter logs a warning, and an unknown `tern.*` setting prevents startup.
- **Aeron's bundled property files**, such as `low-latency.properties`, can be given by name. A real file of that name takes precedence.

## Which command reads which settings

| Command | Components |
| --- | --- |
| `tern driver` | driver |
| `tern archive` | driver, archive |
| `tern node`, `run_member` | driver, archive, module (the consensus module), node, and service if it contains one |
| `tern gateway` | driver, client, and the settings of the HTTP API |
| `tern module` | module |
| `tern service`, `cluster::run_service` | service |
| `tern backup` | driver, archive, backup |
| `tern ping`, `publish`, `stat` and similar tools | None; they read `aeron.dir` |
| `tern cluster-tool` | tool |
| Programs that create their contexts with `from_properties` | client |
)";

/// Escapes the text for a cell of a table.
std::string cell(std::string_view text) {
    std::string escaped;
    for (const char c : text) {
        if (c == '|') escaped += '\\';
        escaped += c;
    }
    return escaped;
}

struct SettingRow {
    std::string_view name;
    std::string other_cells;
};

/// Neighbours that differ only in their names share a row.
std::string merged_rows(const std::vector<SettingRow>& rows) {
    std::string text;
    std::vector<std::string_view> names;
    for (std::size_t i = 0; i < rows.size(); ++i) {
        names.push_back(rows[i].name);
        if (i + 1 < rows.size() && rows[i + 1].other_cells == rows[i].other_cells) continue;
        text += fmt::format("| `{}` | {} |\n", fmt::join(names, "`, `"), rows[i].other_cells);
        names.clear();
    }
    return text;
}

std::string unsupported_table() {
    std::vector<SettingRow> rows;
    for (const auto& each : driver::unsupported_driver_settings()) {
        rows.push_back({each.name, fmt::format("{} | {}", each.is_refused ? "refused" : "ignored",
                                               cell(each.reason))});
    }
    return "\n## Unsupported Aeron settings\n\n"
           "Tern either refuses to start with these settings or ignores them. A value that matches "
           "what Tern does anyway is accepted.\n\n"
           "| Setting | Treatment | Reason |\n| --- | --- | --- |\n" +
           merged_rows(rows);
}

}  // namespace

std::string settings_page(const platform::Platform& platform) {
    const auto asked = asked_settings(platform);
    std::string text(kIntroduction);
    for (const SettingGroup& group : setting_groups()) {
        std::vector<SettingRow> rows;
        for (const MeantSetting& setting : members_of(group, asked)) {
            if (!is_on_page(setting.asked->name)) continue;
            rows.push_back({setting.asked->name, fmt::format("{} | {}", cell(setting.fallback()),
                                                             cell(meaning_of(setting)))});
        }
        if (rows.empty()) continue;
        text +=
            fmt::format("\n## {}\n\n| Setting | Default | Description |\n| --- | --- | --- |\n{}",
                        group.title, merged_rows(rows));
    }
    return text + unsupported_table();
}

}  // namespace tern::tools
