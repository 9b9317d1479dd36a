#pragma once
// What `tern archive-tool` does: upstream's ArchiveTool on an archive directory (ARC-11), its
// results the same to the byte, and more of what an operator needs. Help and prompts are Tern's
// own.
//
// Commands that read work on a running archive and on one that has ended. Those that write refuse
// while an archive runs in the directory, and look again before each change. What they find and
// decide beyond upstream's output is told on standard error.
//
// Exit codes are upstream's: 0 for success, 255 where upstream returns -1, 1 for what it throws; 2
// for a mistake in the arguments. `verify` also returns 255 when it had to give up what the catalog
// said that there was, though the directory is consistent afterwards, and `checksum` when it met
// what it could not compute.
// Errors: tern::Error, for whoever runs the tool to print. Thread safety: none.

#include <cstdint>
#include <functional>
#include <nlohmann/json.hpp>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "tern/archive/tool/archive_directory.hpp"
#include "tern/archive/tool/catalog_file.hpp"
#include "tern/archive/tool/recording_verifier.hpp"
#include "tern/platform/platform.hpp"
#include "tern/tools/archive_tool/progress.hpp"

namespace tern::tools {

struct ArchiveToolOptions {
    std::string directory;
    bool json = false;  ///< one object on one line; `dump`: one for each recording and frame
    bool yes = false;   ///< every question is answered so
    ProgressStyle progress = ProgressStyle::none;
    /// How long a mark file may take to be initialised; upstream's.
    std::int64_t mark_timeout_ns = 5'000'000'000;
};

/// Where the tool reads and writes: text as it is, ends of line included.
struct ArchiveToolStreams {
    std::function<void(std::string_view text)> out;
    std::function<void(std::string_view text)> err;
    std::function<void()> flush;                         ///< of `out`
    std::function<std::optional<std::string>()> answer;  ///< a line; nothing at the end
};

class ArchiveTool {
  public:
    ArchiveTool(ArchiveToolOptions options, platform::Platform platform,
                ArchiveToolStreams streams);

    /// Runs a command with its arguments; returns the exit code.
    int run(std::span<const std::string> words);

    /// The usage line and command_list().
    [[nodiscard]] static std::string help();
    [[nodiscard]] static std::string command_list();

  private:
    using Arguments = std::span<const std::string>;
    struct Command;
    static std::span<const Command> commands();

    // Commands that read.
    int describe(Arguments arguments);
    int describe_all(Arguments arguments);
    int dump(Arguments arguments);
    int errors(Arguments arguments);
    int pid(Arguments arguments);
    int count_entries(Arguments arguments);
    int max_entries(Arguments arguments);
    // Commands that write.
    int capacity(Arguments arguments);
    int verify(Arguments arguments);
    int checksum(Arguments arguments);
    int compact(Arguments arguments);
    int delete_orphaned_segments(Arguments arguments);
    int mark_valid(Arguments arguments);
    int mark_invalid(Arguments arguments);
    int migrate(Arguments arguments);

    int refuse_command();
    [[nodiscard]] archive::CatalogFile open_catalog(platform::Access access);
    [[nodiscard]] memory::ArchiveMarkFile open_mark();
    void print_mark(const memory::ArchiveMarkFile& mark, const archive::CatalogFile& catalog);
    void print_entries(const archive::CatalogFile& catalog, bool all);
    void dump_recording(const archive::CatalogFile& catalog, const archive::CatalogEntry& entry,
                        std::int64_t limit);
    int change_state(Arguments arguments, archive::RecordingState from, archive::RecordingState to);
    void verify_recording(archive::RecordingVerifier& verifier, archive::CatalogEntry& entry);

    /// The warning and the question in front of what cannot be undone.
    [[nodiscard]] bool confirm(std::string_view warning);
    [[nodiscard]] bool ask(std::string_view question);
    void print(std::string_view line);
    void note(std::string_view text);
    int fail(const std::string& message, int exit_code);

    ArchiveToolOptions options_;
    platform::Platform platform_;
    ArchiveToolStreams streams_;
    archive::ArchiveDirectory directory_;
    Progress progress_;
    int exit_code_ = 0;
    nlohmann::ordered_json json_ = nlohmann::ordered_json::object();
};

}  // namespace tern::tools
