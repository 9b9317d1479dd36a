#include "tern/tools/command_line.hpp"

#include <fmt/format.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <optional>
#include <utility>

#include "tern/node/runtime/misspelling.hpp"
#include "tern/tools/text.hpp"

namespace tern::tools {
namespace {

class UsageFormatter : public CLI::Formatter {
  public:
    explicit UsageFormatter(std::string usage) : usage_(std::move(usage)) {}
    std::string make_usage(const CLI::App*, std::string name) const override {
        return fmt::format("Usage: {} {}\n", name, usage_);
    }

  private:
    std::string usage_;
};

/// As `validator`, but what it refuses is "<value> is <complaint>".
CLI::Validator in_words(const CLI::Validator& validator, const std::string& complaint,
                        const std::string& description = "") {
    const auto check = [=](const std::string& text) {
        return validator(text).empty() ? std::string() : fmt::format("{} is {}", text, complaint);
    };
    return {check, description};
}

/// Of one that it does not know CLI11 says only that a subcommand is required.
bool has_command(const CLI::App& app, const std::string& name) {
    try {
        (void)app.get_subcommand(name);
        return true;
    } catch (const CLI::OptionNotFound&) {
        return false;
    }
}

/// The option that a word of the command line may have been meant for: one that is a slip of the
/// pen away, or begins like it.
std::optional<std::string> meant_option(const CLI::App& app, const std::string& word) {
    if (!word.starts_with("--")) return std::nullopt;
    const std::string name = word.substr(2, word.find('=') - 2);
    const std::vector<std::string> near = node::one_slip_from(name);
    for (const CLI::Option* option : app.get_options()) {
        for (const std::string& known : option->get_lnames()) {
            const bool is_meant = name.starts_with(known) || known.starts_with(name) ||
                                  std::ranges::find(near, known) != near.end();
            if (is_meant && !name.empty()) return "--" + known;
        }
    }
    return std::nullopt;
}

/// The command that was chosen, the innermost.
const CLI::App& chosen(const CLI::App& app) {
    const auto commands = app.get_subcommands();
    return commands.empty() ? app : chosen(*commands.front());
}

}  // namespace

// --- Option ----------------------------------------------------------------------------------

Option& Option::required() {
    option_->required();
    return *this;
}

Option& Option::show_default() {
    option_->capture_default_str();
    return *this;
}

Option& Option::value_name(const std::string& name) {
    option_->type_name(name);
    return *this;
}

Option& Option::one_at_a_time() {
    option_->allow_extra_args(false);
    return *this;
}

template <typename T>
Option& Option::in_range(T low, T high) {
    const std::string limits = fmt::format("{} to {}", low, high);
    option_->check(in_words(CLI::Range(low, high), "not a number from " + limits, limits));
    return *this;
}
template Option& Option::in_range(int, int);
template Option& Option::in_range(double, double);
template Option& Option::in_range(std::size_t, std::size_t);

Option& Option::positive() {
    option_->check(in_words(CLI::PositiveNumber, "not a positive number"));
    return *this;
}

Option& Option::not_negative() {
    option_->check(in_words(CLI::NonNegativeNumber, "not zero or a positive number"));
    return *this;
}

Option& Option::one_of(const std::vector<std::string>& values) {
    option_->check(CLI::IsMember(values));
    return *this;
}

Option& Option::check(std::function<std::string(const std::string&)> error_of) {
    option_->check(std::move(error_of));
    return *this;
}

Option& Option::excludes(const std::string& name) {
    option_->excludes(name);
    return *this;
}

Option& Option::needs(const std::string& name) {
    option_->needs(name);
    return *this;
}

Option& Option::as_size() {
    option_->transform(CLI::Validator(CLI::AsSizeValue(false)).description(""));
    return value_name("SIZE");
}

Option& Option::as_count() {
    option_->transform(CLI::Validator(CLI::AsSizeValue(true)).description(""));
    return value_name("COUNT");
}

// --- Command ---------------------------------------------------------------------------------

Command Command::add_command(const std::string& name, const std::string& description) {
    return {*app_->add_subcommand(name, description), *exit_code_};
}

void Command::require_command() { app_->require_subcommand(1); }

template <typename T>
Option Command::add_option(const std::string& names, T& value, const std::string& help) {
    return Option(app_->add_option(names, value, help));
}

Option Command::add_flag(const std::string& names, bool& is_given, const std::string& help) {
    return Option(app_->add_flag(names, is_given, help));
}

Option Command::add_seconds_flag(const std::string& names, bool& is_given, double& seconds,
                                 double low, double high, const std::string& help) {
    const auto take = [&is_given, &seconds](const std::string& text) {
        is_given = true;
        if (!text.empty()) seconds = std::stod(text);
    };
    Option option(app_->add_option_function<std::string>(names, take, help)->expected(0, 1));
    return option.in_range(low, high).value_name("[SECONDS]");
}

void Command::take_words(const std::string& usage) {
    app_->prefix_command();
    app_->formatter(std::make_shared<UsageFormatter>(usage));
}

std::vector<std::string> Command::words() const { return app_->remaining(); }

void Command::footer(const std::string& text) { app_->footer(text); }

std::string Command::help() const { return app_->help(); }

void Command::run(std::function<void()> action) {
    run_for_code([action = std::move(action)] {
        action();
        return kExitSuccess;
    });
}

void Command::run_for_code(std::function<int()> action) {
    app_->callback([action = std::move(action), exit_code = exit_code_] {
        const int failure = guarded([&] { *exit_code = action(); });
        if (failure != kExitSuccess) *exit_code = failure;
    });
}

template Option Command::add_option(const std::string&, std::string&, const std::string&);
template Option Command::add_option(const std::string&, std::vector<std::string>&,
                                    const std::string&);
template Option Command::add_option(const std::string&, double&, const std::string&);
template Option Command::add_option(const std::string&, std::int32_t&, const std::string&);
template Option Command::add_option(const std::string&, std::int64_t&, const std::string&);
template Option Command::add_option(const std::string&, std::size_t&, const std::string&);
template Option Command::add_option(const std::string&, std::optional<std::string>&,
                                    const std::string&);
template Option Command::add_option(const std::string&, std::optional<std::int64_t>&,
                                    const std::string&);
template Option Command::add_option(const std::string&, std::optional<std::uint64_t>&,
                                    const std::string&);

// --- CommandLine -----------------------------------------------------------------------------

CommandLine::CommandLine(const std::string& name, const std::string& description)
    : app_(std::make_unique<CLI::App>(description, name)), root_(*app_, exit_code_) {}

CommandLine::~CommandLine() = default;

void CommandLine::add_version(std::function<std::string(bool is_json)> tell) {
    CLI::Option* json = app_->add_flag("--json", is_json_, "With --version: print a JSON object");
    const auto print = [this, tell = std::move(tell)] {
        throw CLI::CallForVersion(tell(is_json_), kExitSuccess);
    };
    json->needs(app_->add_flag_callback("--version", print, "Print the version and commit"));
}

int CommandLine::run(int argc, char** argv) {
    if (argc > 1 && *argv[1] != '-' && !has_command(*app_, argv[1])) {
        complain("there is no command {}; {} --help lists them", argv[1], app_->get_name());
        return kExitUsage;
    }
    try {
        app_->parse(argc, argv);
    } catch (const CLI::ExtrasError& error) {
        app_->exit(error);
        const std::vector<std::string> words = app_->remaining(true);
        const auto meant =
            words.empty() ? std::nullopt : meant_option(chosen(*app_), words.front());
        if (meant) write_text(stderr, fmt::format("Did you mean {}?\n", *meant));
        return kExitUsage;
    } catch (const CLI::ParseError& error) {
        return app_->exit(error) == 0 ? kExitSuccess : kExitUsage;
    }
    return exit_code_;
}

}  // namespace tern::tools
