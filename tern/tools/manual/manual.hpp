#pragma once
// Man pages and the completion for bash, from what the commands have told the command line: nothing
// is written twice, and a copied binary has its manual with it.
//
//     tern manual /usr/local/share
//
// Thread safety: none; one thread.

#include <string>
#include <string_view>
#include <vector>

#include "tern/tools/version.hpp"

namespace CLI {
class App;
}

namespace tern::tools {

class Command;

struct ManualFile {
    std::string path;  ///< below a prefix's share, as man and bash look for it
    std::string text;
};

/// A page for the program and one for each of its commands, "man/man1/tern-driver.1", and
/// "bash-completion/completions/tern". `settings`: what may follow -D.
[[nodiscard]] std::vector<ManualFile> manual_of(const CLI::App& program, std::string_view version,
                                                const std::vector<std::string>& settings);

/// `manual`, which writes these files. It joins a program that has all other commands.
void add_manual_command(Command& tern, const Build& build);

}  // namespace tern::tools
