#include "tern/tools/command_line.hpp"

#include <fmt/format.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <charconv>
#include <cmath>
#include <limits>
#include <optional>
#include <type_traits>
#include <utility>

#include "tern/node/runtime/misspelling.hpp"
#include "tern/observe/text.hpp"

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

/// CLI11 takes some values for its own syntax, such as `[a,b]`, `++` and an empty one. Each value
/// therefore reaches it behind this mark, which no argument can contain.
constexpr char kValueMark = '\0';
constexpr const char* kRefusesEmpty = "refuses empty";

std::string unmarked(std::string word) {
    if (word.starts_with(kValueMark)) word.erase(0, 1);
    return word;
}

std::vector<std::string> unmarked_all(std::vector<std::string> words) {
    for (std::string& word : words) word = unmarked(word);
    return words;
}

/// Rewrites a decimal or hexadecimal integer in plain decimal, because CLI11 would read 010 as
/// octal, an empty text as 0, and a number that is too large as the largest one.
template <typename Integer>
std::string normalise_integer(std::string& text) {
    std::string_view digits = text;
    const bool is_hex = digits.starts_with("0x") || digits.starts_with("0X");
    const std::size_t prefix = is_hex ? 2 : (digits.starts_with('+') ? 1 : 0);
    digits.remove_prefix(prefix);
    Integer number = 0;
    const char* const end = digits.data() + digits.size();
    const auto [rest, error] = std::from_chars(digits.data(), end, number, is_hex ? 16 : 10);
    if (error != std::errc{} || rest != end || (prefix > 0 && digits.starts_with('-'))) {
        return fmt::format("'{}' is not a whole number from {} to {}", text,
                           std::numeric_limits<Integer>::min(),
                           std::numeric_limits<Integer>::max());
    }
    text = fmt::to_string(number);
    return {};
}

/// Takes the mark off a value for a variable of this type, and returns what is wrong with it.
template <typename T>
std::string take_value(std::string& text) {
    text = unmarked(text);
    if constexpr (std::is_integral_v<T>) {
        return normalise_integer<T>(text);
    } else if constexpr (std::is_floating_point_v<T>) {
        T number = 0;
        if (!CLI::detail::lexical_cast(text, number) || !std::isfinite(number))
            return fmt::format("{} is not a number", text.empty() ? "an empty value" : text);
    } else if constexpr (!std::is_same_v<T, std::string>) {
        return take_value<typename T::value_type>(text);
    }
    return {};
}

CLI::Validator with_unit(bool is_k_1000) {
    const auto expand = [units = CLI::AsSizeValue(is_k_1000)](std::string& text) {
        const std::string typed = text = unmarked(text);
        const std::size_t digits = std::min(text.find_first_not_of("0123456789"), text.size());
        if (digits > 0) text.erase(0, std::min(text.find_first_not_of('0'), digits - 1));
        if (digits > 0 && text.find_first_of("xX") == std::string::npos) return units(text);
        return fmt::format("'{}' is not a whole number, such as 4096 or 64k", typed);
    };
    return {expand, ""};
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

/// Returns the arguments with each value marked and in a word of its own.
std::vector<std::string> mark_values(const CLI::App& root, int argc, char** argv) {
    std::vector<std::string> words;
    const CLI::App* command = &root;
    const CLI::Option* open = nullptr;  // The previous word, if a value may follow it.
    bool has_options_ended = false;
    for (int i = 1; i < argc; ++i) {
        const std::string word = argv[i];
        const CLI::Option* const previous = std::exchange(open, nullptr);
        const bool is_value =
            has_options_ended || (previous != nullptr && previous->get_items_expected_min() > 0);
        if (!is_value && word == "--") {
            has_options_ended = true;
            if (previous != nullptr) words.push_back(word);  // It ends an optional value.
        } else if (!is_value && word.starts_with('-') && !word.starts_with("-.")) {
            const bool is_long = word.starts_with("--");
            const std::string name = word.substr(0, is_long ? word.find('=') : 2);
            const CLI::Option* const option = command->get_option_no_throw(name);
            // A value such as -hello must not print the help and report a success.
            if (name == "-h" && word != name) throw CLI::ExtrasError(std::vector{word});
            const bool takes_value = option != nullptr && option->get_items_expected_max() > 0;
            words.push_back(takes_value ? name : word);
            if (takes_value && word == name) open = option;
            if (takes_value && word != name)
                words.push_back(kValueMark + word.substr(name.size() + (is_long ? 1 : 0)));
        } else if (!is_value && has_command(*command, word)) {
            command = command->get_subcommand(word);
            words.push_back(word);
        } else {
            words.push_back(kValueMark + word);
            if (previous != nullptr || !command->get_prefix_command()) continue;
            words.insert(words.end(), argv + i + 1, argv + argc);
            break;
        }
    }
    return words;
}

/// As `validator`, but what it refuses is "<value> is <complaint>".
CLI::Validator in_words(const CLI::Validator& validator, const std::string& complaint,
                        const std::string& description = "") {
    const auto check = [=](const std::string& text) {
        return validator(text).empty() ? std::string() : fmt::format("{} is {}", text, complaint);
    };
    return {check, description};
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

Option& Option::may_be_empty() {
    option_->get_validator(kRefusesEmpty)->active(false);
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
    option_->transform(with_unit(false));
    return value_name("SIZE");
}

Option& Option::as_count() {
    option_->transform(with_unit(true));
    return value_name("COUNT");
}

// --- Command ---------------------------------------------------------------------------------

Command Command::add_command(const std::string& name, const std::string& description) {
    return {*app_->add_subcommand(name, description), *exit_code_};
}

void Command::require_command() { app_->require_subcommand(1); }

template <typename T>
Option Command::add_option(const std::string& names, T& value, const std::string& help) {
    CLI::Option* const option = app_->add_option(names, value, help);
    option->transform(CLI::Validator(take_value<T>, ""));
    if constexpr (std::is_same_v<T, std::string>) {
        // A command would take it for an option that was left out, and use the default.
        const auto refuse = [](const std::string& text) -> std::string {
            return text.empty() ? "the value is empty; check that your shell variable is set" : "";
        };
        option->check(refuse, "", kRefusesEmpty);
    }
    return Option(option);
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
    Option option(app_->add_option_function<std::string>(names, take, help)
                      ->expected(0, 1)
                      ->transform(CLI::Validator(take_value<double>, "")));
    return option.in_range(low, high).value_name("[SECONDS]");
}

void Command::take_words(const std::string& usage) {
    app_->prefix_command();
    app_->formatter(std::make_shared<UsageFormatter>(usage));
}

std::vector<std::string> Command::words() const { return unmarked_all(app_->remaining()); }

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
    : app_(std::make_unique<CLI::App>(description, name)), root_(*app_, exit_code_) {
    app_->failure_message([](const CLI::App* app, const CLI::Error& error) {
        return printable_lines(CLI::FailureMessage::simple(app, error));
    });
}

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
    std::vector<std::string> words;
    try {
        words = mark_values(*app_, argc, argv);
        app_->parse(std::vector(words.rbegin(), words.rend()));
    } catch (const CLI::ExtrasError& error) {
        const auto extras = words.empty() ? words : unmarked_all(app_->remaining(true));
        app_->exit(extras.empty() ? error
                                  : CLI::ExtrasError(std::vector(extras.rbegin(), extras.rend())));
        const auto meant =
            extras.empty() ? std::nullopt : meant_option(chosen(*app_), extras.front());
        if (meant) {
            write_text(stderr, fmt::format("Did you mean {}?\n", *meant));
        } else if (extras.empty() || extras.front().starts_with('-')) {
            write_text(stderr, "If that is a value, put it after the options and --.\n");
        }
        return kExitUsage;
    } catch (const CLI::ParseError& error) {
        return app_->exit(error) == 0 ? kExitSuccess : kExitUsage;
    }
    return exit_code_;
}

}  // namespace tern::tools
