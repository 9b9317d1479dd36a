// tern archive-tool and tern catalog-tool: the command line of ArchiveTool (ARC-11).

#include <fmt/format.h>

#include <iostream>

#include "tern/observe/text.hpp"
#include "tern/platform/posix/platform.hpp"
#include "tern/platform/posix/terminal.hpp"
#include "tern/tools/archive_tool/archive_tool.hpp"
#include "tern/tools/command.hpp"
#include "tern/tools/directory_argument.hpp"

namespace tern::tools {
namespace {

/// Of upstream: the directory, the command and its arguments.
constexpr std::size_t kMaxWords = 6;

struct ArchiveToolArguments {
    bool json = false;
    bool yes = false;
    bool progress = false;
    bool help = false;
    DirectoryArgument named{.properties = {"aeron.archive.dir"}};
    std::vector<std::string> words;
};

/// The directory and what follows are taken as they are, for `-checksum` is a word of upstream's;
/// ours may stand among them.
void take_words(const std::vector<std::string>& given, ArchiveToolArguments& line) {
    for (auto next = given.begin(); next != given.end();) {
        const std::string& word = *next++;
        if (word == "--json") {
            line.json = true;
        } else if (word == "--yes") {
            line.yes = true;
        } else if (word == "--progress") {
            line.progress = true;
        } else if (word == "--help" || word == "-h") {
            line.help = true;
        } else if (word == "--dir" && next != given.end()) {
            line.named.directory = *next++;
        } else if (word.starts_with("-D")) {
            line.named.defines.push_back(word.substr(2));
        } else if (word.starts_with("--")) {
            throw ConfigurationError(fmt::format("unknown option {}; see --help", word));
        } else {
            line.words.push_back(word);
        }
    }
    if (const auto named = named_directory(line.named))
        line.words.insert(line.words.begin(), *named);
}

ArchiveToolStreams standard_streams() {
    const auto write = [](std::FILE* stream) {
        return [stream](std::string_view text) { fmt::print(stream, "{}", text); };
    };
    return {.out = write(stdout),
            .err = write(stderr),
            .flush = [] { std::fflush(stdout); },
            .answer = []() -> std::optional<std::string> {
                std::string answer;
                if (!std::getline(std::cin, answer)) return std::nullopt;
                return answer;
            }};
}

ProgressStyle progress_style(const ArchiveToolArguments& line) {
    if (platform::posix::stderr_is_terminal()) return ProgressStyle::terminal;
    return line.progress ? ProgressStyle::lines : ProgressStyle::none;
}

int run(const ArchiveToolArguments& line) {
    if (line.words.empty() || line.words.size() > kMaxWords) {
        fmt::print("{}", ArchiveTool::help());
        return kExitRefused;
    }
    platform::Platform platform = platform::posix::make_platform();
    const auto& directory = line.words.front();
    if (!platform.storage.is_directory(directory)) {
        fmt::print(stderr, "ERR: Archive folder not found: {}\n",
                   printable(platform.storage.absolute(directory)));
        fmt::print("{}", ArchiveTool::help());
        return kExitRefused;
    }
    ArchiveToolOptions options{.directory = directory,
                               .json = line.json,
                               .yes = line.yes,
                               .progress = progress_style(line)};
    return ArchiveTool(std::move(options), platform, standard_streams())
        .run(std::span(line.words).subspan(1));
}

void add_command(Command& tern, const std::string& name, const std::string& description) {
    auto line = std::make_shared<ArchiveToolArguments>();
    Command command = tern.add_command(name, description);
    command.take_words("DIR COMMAND [ARGUMENTS] [OPTIONS]");
    add_directory_options(command, line->named, "Same as DIR");
    command.add_flag("--json", line->json,
                     "Print one JSON object; dump prints one per recording and frame");
    command.add_flag("--yes", line->yes, "Answer yes to every prompt");
    command.add_flag("--progress", line->progress,
                     "Report progress even when standard error is not a terminal");
    command.footer(ArchiveTool::command_list() + "\nExamples:\n" +
                   fmt::format("  tern {0} /var/lib/tern/archive describe\n"
                               "  tern {0} /var/lib/tern/archive verify -a -checksum CRC-32C\n"
                               "  tern {0} /var/lib/tern/archive compact --yes --json",
                               name));
    command.run_for_code([line, command] {
        take_words(command.words(), *line);
        if (!line->help) return run(*line);
        fmt::print("{}", command.help());
        return kExitSuccess;
    });
}

}  // namespace

void add_archive_tool_commands(Command& tern) {
    add_command(tern, "archive-tool", "Inspect, verify or repair an archive's files");
    add_command(tern, "catalog-tool", "Alias of archive-tool");
}

}  // namespace tern::tools
