#include "tern/tools/archive_tool/archive_tool.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "tern/observe/text.hpp"
#include "tern/tools/archive_tool/archive_tool_commands.hpp"
#include "tern/tools/command_line.hpp"
#include "tern/tools/json.hpp"

namespace tern::tools {

namespace {

constexpr std::string_view kArchiveCommandList = R"(Commands that only read:
  describe [ID]     List the valid recordings, or show recording ID in whatever state it is.
  describe-all      List every recording with its state, including invalid ones.
  dump [LIMIT]      Print each recording's frames, asking whether to continue after every LIMIT.
  count-entries     Print how many recordings are valid.
  errors            Show the error logs of the archive and its media driver.
  pid               Print the process id of the archive.

Commands that write, and refuse to run while the archive is running:
  verify [ID] [-a] [-checksum NAME]
                    Check one recording, or all, against the segment files. Repairs a torn tail
                    and marks a damaged recording invalid. Reads only the last segment of each
                    recording unless -a is given. With -checksum it also checks every frame.
  checksum NAME [ID] [-a]
                    Write checksums into the catalog and the frames of one recording, or all.
                    Covers only the last segment of each recording unless -a is given.
  mark-invalid ID   Hide a recording from clients. The next compact deletes it.
  mark-valid ID     Undo mark-invalid.
  compact           Permanently delete every recording that is not valid, with its segment files.
  delete-orphaned-segments [ID]
                    Permanently delete segment files that lie outside their recording's start
                    and stop positions, such as detached segments.
  capacity [BYTES]  Print the size of the catalog file, after growing it to BYTES if given.
  migrate           Upgrade a directory in an old format to the current one, in place.
  max-entries       Obsolete. Use capacity.

ID is a recording id. NAME is CRC-32 or CRC-32C; Aeron's class names for them also work.
)";

}  // namespace

std::span<const ArchiveTool::Command> ArchiveTool::commands() {
    static constexpr std::array kCommands{
        Command{"capacity", 0, 1, &ArchiveTool::capacity},
        Command{"checksum", 1, 3, &ArchiveTool::checksum},
        Command{"compact", 0, 0, &ArchiveTool::compact},
        Command{"count-entries", 0, 0, &ArchiveTool::count_entries},
        Command{"delete-orphaned-segments", 0, 1, &ArchiveTool::delete_orphaned_segments},
        Command{"describe", 0, 1, &ArchiveTool::describe},
        Command{"describe-all", 0, 0, &ArchiveTool::describe_all},
        Command{"dump", 0, 1, &ArchiveTool::dump},
        Command{"errors", 0, 0, &ArchiveTool::errors},
        Command{"max-entries", 0, 1, &ArchiveTool::max_entries},
        Command{"migrate", 0, 0, &ArchiveTool::migrate},
        Command{"pid", 0, 0, &ArchiveTool::pid},
        Command{"verify", 0, 4, &ArchiveTool::verify},
        Command{"mark-invalid", 1, 1, &ArchiveTool::mark_invalid},
        Command{"mark-valid", 1, 1, &ArchiveTool::mark_valid},
    };
    return kCommands;
}

std::string ArchiveTool::help() {
    return "Usage: tern archive-tool DIR COMMAND [ARGUMENTS] [OPTIONS]\n\n" + command_list();
}

std::string ArchiveTool::command_list() { return std::string(kArchiveCommandList); }

ArchiveTool::ArchiveTool(ArchiveToolOptions options, platform::Platform platform,
                         ArchiveToolStreams streams)
    : options_(std::move(options)),
      platform_(platform),
      streams_(std::move(streams)),
      directory_(platform, options_.directory),
      progress_(options_.progress, platform.clock, streams_.err) {}

int ArchiveTool::run(Arguments words) {
    if (words.empty()) return refuse_command();
    const auto found = std::ranges::find(commands(), words.front(), &Command::name);
    const auto arguments = words.subspan(1);
    if (found == commands().end() || arguments.size() < found->min_arguments ||
        arguments.size() > found->max_arguments) {
        return refuse_command();
    }
    try {
        const int exit_code = (this->*found->run)(arguments);
        progress_.clear();
        // Of dump each line is an object of its own.
        if (options_.json && !json_.empty()) streams_.out(to_line(json_) + "\n");
        return exit_code;
    } catch (const Error& error) {
        progress_.clear();
        json_["error"] = error.what();
        if (options_.json) streams_.out(to_line(json_) + "\n");
        throw;
    }
}

int ArchiveTool::refuse_command() {
    streams_.err("ERR: Invalid command\n");
    streams_.out(help());
    return kExitRefused;
}

// --- what all commands use

archive::CatalogFile ArchiveTool::open_catalog(platform::Access access) {
    if (access == platform::Access::read_write) directory_.refuse_while_running();
    return {platform_.storage, directory_.path(), access};
}

memory::ArchiveMarkFile ArchiveTool::open_mark() {
    return directory_.open_mark(options_.mark_timeout_ns);
}

void ArchiveTool::print(std::string_view line) {
    if (options_.json) return;
    progress_.clear();
    streams_.out(printable_lines(line));
    streams_.out("\n");
}

void ArchiveTool::note(std::string_view text) {
    progress_.clear();
    streams_.flush();
    streams_.err(fmt::format("tern: {}\n", printable_lines(text)));
}

int ArchiveTool::fail(const std::string& message, int exit_code) {
    json_["error"] = message;
    streams_.flush();
    streams_.err(fmt::format("tern: {}\n", printable_lines(message)));
    return exit_code;
}

bool ArchiveTool::confirm(std::string_view warning) {
    const auto& out = options_.json ? streams_.err : streams_.out;
    out(warning);
    if (options_.yes) {
        out("\n");
        return true;
    }
    return ask("Continue? (y/n)");
}

bool ArchiveTool::ask(std::string_view question) {
    if (options_.yes) return true;
    progress_.clear();
    (options_.json ? streams_.err : streams_.out)(fmt::format("\n{}: ", question));
    streams_.flush();
    auto answer = streams_.answer();
    if (!answer) {
        throw NoAnswerError("no answer on standard input; pass --yes to confirm without a prompt");
    }
    std::ranges::transform(*answer, answer->begin(),
                           [](char c) { return c >= 'A' && c <= 'Z' ? char(c - 'A' + 'a') : c; });
    return answer->empty() || *answer == "y" || *answer == "yes";
}

}  // namespace tern::tools
