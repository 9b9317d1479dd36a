#pragma once
// What commands take from the command line, and how they end.
//
//     void add_greet_command(Command& tern) {
//         auto name = std::make_shared<std::string>("you");
//         Command command = tern.add_command("greet", "Say hello");
//         command.add_option("-n,--name", *name, "To whom").show_default();
//         command.run([name] { say("hello {}", *name); });
//     }
//
// CLI11 does the work. Its header takes longer to compile than a command does, so that
// command_line.cpp alone includes it. Values reach their variables as they were typed, and all
// words after `--` are values.
//
// Command and Option are handles, cheap to copy and good as long as the CommandLine lives. The
// variables that options fill have to live until it has run. Thread safety: none; one thread.

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "tern/base/exit_codes.hpp"

namespace CLI {
class App;
class Option;
}  // namespace CLI

namespace tern::tools {

/// Each returns the option, so that one can follow another.
class Option {
  public:
    explicit Option(CLI::Option* option) : option_(option) {}

    Option& required();
    /// --help tells the value that the variable has now.
    Option& show_default();
    /// What --help calls the value, instead of its type.
    Option& value_name(const std::string& name);
    /// An option that may be repeated takes one value each time, not all that follow.
    Option& one_at_a_time();
    /// For a std::string, which otherwise refuses an empty value.
    Option& may_be_empty();

    // What is refused, as a mistake in the command line:
    template <typename T>  // int, double, std::size_t
    Option& in_range(T low, T high);
    Option& positive();
    Option& not_negative();
    Option& one_of(const std::vector<std::string>& values);
    /// `error_of` returns what is wrong with a value; empty when nothing is.
    Option& check(std::function<std::string(const std::string&)> error_of);
    /// Options that were added before, by their name.
    Option& excludes(const std::string& name);
    Option& needs(const std::string& name);

    // Units may follow the number, as in 64k:
    Option& as_size();   ///< k is 1024
    Option& as_count();  ///< k is 1000

  private:
    CLI::Option* option_;
};

class Command {
  public:
    Command(CLI::App& app, int& exit_code) : app_(&app), exit_code_(&exit_code) {}

    Command add_command(const std::string& name, const std::string& description);
    /// One of its commands has to be named.
    void require_command();

    /// `names`: "-s,--stream"; without dashes it is known by its place. Of the types that
    /// command_line.cpp names at its end.
    template <typename T>
    Option add_option(const std::string& names, T& value, const std::string& help);
    Option add_flag(const std::string& names, bool& is_given, const std::string& help);
    /// A flag that seconds may follow, of the range.
    Option add_seconds_flag(const std::string& names, bool& is_given, double& seconds, double low,
                            double high, const std::string& help);
    /// For a command with a grammar of its own: from its first word on, all that follows are
    /// words(), options too. `usage` is what --help says of them.
    void take_words(const std::string& usage);
    [[nodiscard]] std::vector<std::string> words() const;

    /// Comes after the options in --help: examples, exit codes.
    void footer(const std::string& text);
    [[nodiscard]] std::string help() const;
    /// What it and its commands have told, for manual.hpp.
    [[nodiscard]] const CLI::App& app() const noexcept { return *app_; }

    /// What it does when it is chosen. Its exit code is 0, or that of guarded() for an exception.
    void run(std::function<void()> action);
    /// The same, with an exit code of its own.
    void run_for_code(std::function<int()> action);

  private:
    CLI::App* app_;
    int* exit_code_;
};

class CommandLine {
  public:
    CommandLine(const std::string& name, const std::string& description);
    ~CommandLine();

    [[nodiscard]] Command& root() noexcept { return root_; }
    /// --version, and --version --json, which print what `tell` returns.
    void add_version(std::function<std::string(bool is_json)> tell);
    /// Runs the command that is named. Returns the process's exit code.
    [[nodiscard]] int run(int argc, char** argv);

  private:
    std::unique_ptr<CLI::App> app_;
    int exit_code_ = kExitSuccess;
    bool is_json_ = false;  // of the version
    Command root_;
};

}  // namespace tern::tools
