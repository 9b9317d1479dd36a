#include "tern/tools/manual/manual.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <CLI/CLI.hpp>
#include <algorithm>

namespace tern::tools {
namespace {

// --- man pages -------------------------------------------------------------------------------

/// A line of text as roff prints it, character by character: quotes and dashes can be copied.
std::string roff_line(std::string_view line) {
    std::string out;
    if (line.starts_with('.') || line.starts_with('\'')) out = "\\&";  // no request
    for (const char letter : line) {
        switch (letter) {
            case '\\':
                out += "\\e";
                break;
            case '-':
                out += "\\-";
                break;
            case '\'':
                out += "\\(aq";
                break;
            case '`':
                out += "\\(ga";
                break;
            case '^':
                out += "\\(ha";
                break;
            case '~':
                out += "\\(ti";
                break;
            default:
                out += letter;
        }
    }
    return out + '\n';
}

/// Text as --help has it: prose is filled, indented lines and commands stay as they are.
std::string roff_text(const std::string& text) {
    std::string out;
    bool is_filled = true;
    bool is_new_paragraph = false;
    for (const std::string& line : CLI::detail::split(text, '\n')) {
        if (line.empty()) {
            is_new_paragraph = true;
            continue;
        }
        const bool is_prose = !line.starts_with(' ') && !line.starts_with("$ ");
        if (is_prose != is_filled) out += is_prose ? ".fi\n" : ".nf\n";
        is_filled = is_prose;
        if (is_new_paragraph) out += ".PP\n";
        is_new_paragraph = false;
        out += roff_line(line);
    }
    return is_filled ? out : out + ".fi\n";
}

std::string roff_item(const std::string& name, const std::string& meaning) {
    return fmt::format(".TP\n.B {}{}", roff_line(name), roff_line(meaning));
}

std::string section(std::string_view title, const std::string& text) {
    return text.empty() ? "" : fmt::format(".SH {}\n{}", title, text);
}

/// "Usage: tern driver [OPTIONS]" without the first word; each command may have a grammar.
std::string usage_of(const CLI::App& command, const std::string& name) {
    const auto formatter = std::dynamic_pointer_cast<CLI::Formatter>(command.get_formatter());
    const std::string usage = formatter->make_usage(&command, name);
    return usage.substr(usage.find(' ') + 1);
}

std::vector<const CLI::App*> commands_of(const CLI::App& command) {
    return command.get_subcommands([](const CLI::App*) { return true; });
}

std::string page_name(std::string command) {
    std::ranges::replace(command, ' ', '-');
    return command;
}

std::string man_page(const CLI::App& command, const std::string& name, std::string_view version) {
    const CLI::Formatter formatter;
    std::string arguments;
    std::string options;
    for (const CLI::Option* option : command.get_options()) {
        const bool has_place = option->get_positional();
        const std::string names = formatter.make_option_name(option, has_place);
        (has_place ? arguments : options) +=
            roff_item(names + formatter.make_option_opts(option), option->get_description());
    }
    std::string commands;
    for (const CLI::App* other : commands_of(command)) {
        commands +=
            roff_item(page_name(name + ' ' + other->get_name()) + "(1)", other->get_description());
    }
    std::string page =
        fmt::format(".TH {} 1 \"\" \"tern {}\" \"User Commands\"\n", page_name(name), version);
    page += section(
        "NAME", fmt::format("{} \\- {}", page_name(name), roff_line(command.get_description())));
    page += section("SYNOPSIS", roff_text(usage_of(command, name)));
    page += section("ARGUMENTS", arguments) + section("OPTIONS", options);
    page += section("COMMANDS", commands);
    page += section("DESCRIPTION", roff_text(command.get_footer()));
    if (command.get_parent() != nullptr) {
        const std::string parent = name.substr(0, name.rfind(' '));
        page += section("SEE ALSO", roff_line(page_name(parent) + "(1)"));
    }
    return page;
}

// --- completion ------------------------------------------------------------------------------

/// "echo counter" of a type "TEXT:{echo,counter}"; empty where it has no choices.
std::string choices_of(const CLI::Option& option) {
    const std::string type = option.get_type_name();
    const auto begin = type.find('{');
    if (begin == std::string::npos) return "";
    std::string choices = type.substr(begin + 1, type.find('}') - begin - 1);
    std::ranges::replace(choices, ',', ' ');
    return choices;
}

/// What follows an option: choices, or what the function below knows.
std::string value_of(const CLI::Option& option) {
    if (std::string choices = choices_of(option); !choices.empty()) return choices;
    const std::string type = option.get_type_name();
    return type == "DIR" || type == "NAME=VALUE" ? type : "FILE";
}

struct Completion {
    std::string words;   ///< of each command: its commands, options and choices
    std::string values;  ///< of each option that takes one
};

void add_completion(Completion& completion, const CLI::App& command, const std::string& name) {
    std::vector<std::string> words;
    for (const CLI::App* other : commands_of(command)) {
        words.push_back(other->get_name());
        add_completion(completion, *other, name + ' ' + other->get_name());
    }
    for (const CLI::Option* option : command.get_options()) {
        const std::string choices = choices_of(*option);
        if (option->get_positional() && !choices.empty()) words.push_back(choices);
        if (!option->nonpositional()) continue;
        for (const std::string& option_name :
             CLI::detail::split(option->get_name(false, true), ',')) {
            words.push_back(option_name);
            if (option->get_items_expected_min() == 0) continue;  // a flag
            completion.values +=
                fmt::format("    ['{} {}']='{}'\n", name, option_name, value_of(*option));
        }
    }
    completion.words += fmt::format("    ['{}']='{}'\n", name, fmt::join(words, " "));
}

/// Bash falls back to files where nothing is offered.
constexpr std::string_view kCompletionFunction = R"bash(
_tern() {
    local word=${COMP_WORDS[COMP_CWORD]} option=${COMP_WORDS[COMP_CWORD - 1]} command=tern next
    local choose=(compgen)
    if [[ $word == '=' ]]; then # bash takes --dir=/tmp for three words
        word=
    elif [[ $option == '=' ]]; then
        option=${COMP_WORDS[COMP_CWORD - 2]}
    fi
    for next in "${COMP_WORDS[@]:1:COMP_CWORD - 1}"; do
        [[ -n $next && -n ${_tern_words["$command $next"]} ]] || break
        command+=" $next"
    done
    if [[ $option == -D?* ]]; then
        return # the value of a setting
    elif [[ $word == -D* ]]; then
        choose+=(-P -D -S = -W "$_tern_settings")
        word=${word#-D}
        compopt -o nospace
    else
        case ${_tern_values["$command $option"]} in
            '') choose+=(-W "${_tern_words[$command]}") && [[ $word == -* ]] || choose+=(-X '-*') ;;
            DIR) choose+=(-d) && compopt -o filenames ;;
            FILE) return ;;
            NAME=VALUE) choose+=(-S = -W "$_tern_settings") && compopt -o nospace ;;
            *) choose+=(-W "${_tern_values["$command $option"]}") ;;
        esac
    fi
    mapfile -t COMPREPLY < <("${choose[@]}" -- "$word")
}
complete -o default -F _tern tern
)bash";

std::string bash_completion(const CLI::App& program, const std::vector<std::string>& settings) {
    Completion completion;
    add_completion(completion, program, program.get_name());
    return fmt::format(
        "# bash completion for tern, made by `tern manual`\n"
        "declare -gA _tern_words=(\n{})\ndeclare -gA _tern_values=(\n{})\n"
        "_tern_settings='{}'\n{}",
        completion.words, completion.values, fmt::join(settings, " "), kCompletionFunction);
}

void add_pages(std::vector<ManualFile>& files, const CLI::App& command, const std::string& name,
               std::string_view version) {
    files.push_back(
        {fmt::format("man/man1/{}.1", page_name(name)), man_page(command, name, version)});
    for (const CLI::App* other : commands_of(command)) {
        add_pages(files, *other, name + ' ' + other->get_name(), version);
    }
}

}  // namespace

std::vector<ManualFile> manual_of(const CLI::App& program, std::string_view version,
                                  const std::vector<std::string>& settings) {
    std::vector<ManualFile> files;
    add_pages(files, program, program.get_name(), version);
    files.push_back(
        {"bash-completion/completions/" + program.get_name(), bash_completion(program, settings)});
    return files;
}

}  // namespace tern::tools
