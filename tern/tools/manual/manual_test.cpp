#include "tern/tools/manual/manual.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>

#include "tern/tools/command_line.hpp"

namespace tern::tools {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

class ManualTest : public ::testing::Test {
  protected:
    std::string text_of(std::string_view path) {
        const auto files = manual_of(line_.root().app(), "1.2.3", {"aeron.dir"});
        const auto file = std::ranges::find(files, path, &ManualFile::path);
        if (file == files.end()) throw std::runtime_error("there is no " + std::string(path));
        return file->text;
    }

    CommandLine line_{"tern", "A test"};
    Command greet_ = line_.root().add_command("greet", "Say hello");
};

TEST_F(ManualTest, a_page_tells_what_the_help_does) {
    std::string name;
    greet_.add_option("WHOM", name, "The person");
    greet_.add_option("-n,--name", name, "Their name").value_name("NAME");
    greet_.footer(
        "Two lines of prose,\n.which is filled.\n\nExamples:\n  tern greet 'Ada'   # \\o/\nExit");
    EXPECT_EQ(text_of("man/man1/tern-greet.1"),
              ".TH tern-greet 1 \"\" \"tern 1.2.3\" \"User Commands\"\n"
              ".SH NAME\ntern-greet \\- Say hello\n"
              ".SH SYNOPSIS\ntern greet [OPTIONS] [WHOM]\n"
              ".SH ARGUMENTS\n.TP\n.B WHOM TEXT\nThe person\n"
              ".SH OPTIONS\n.TP\n.B \\-h,\\-\\-help\nPrint this help message and exit\n"
              ".TP\n.B \\-n,\\-\\-name NAME\nTheir name\n"
              ".SH DESCRIPTION\nTwo lines of prose,\n\\&.which is filled.\n"
              ".PP\nExamples:\n.nf\n  tern greet \\(aqAda\\(aq   # \\eo/\n.fi\nExit\n"
              ".SH SEE ALSO\ntern(1)\n");
}

TEST_F(ManualTest, commands_of_commands_have_pages_of_their_own) {
    greet_.add_command("loudly", "Shout hello");
    EXPECT_THAT(text_of("man/man1/tern.1"), HasSubstr("\n.B tern\\-greet(1)\nSay hello\n"));
    EXPECT_THAT(text_of("man/man1/tern-greet.1"), HasSubstr("\n.B tern\\-greet\\-loudly(1)\n"));
    EXPECT_THAT(text_of("man/man1/tern-greet-loudly.1"), HasSubstr("\ntern\\-greet(1)\n"));
}

TEST_F(ManualTest, completion_knows_commands_options_and_choices) {
    std::string language;
    std::string directory;
    bool is_loud = false;
    greet_.add_option("HOW", language, "").one_of({"warmly", "coldly"});
    greet_.add_option("--language", language, "").one_of({"en", "de"});
    greet_.add_option("--dir", directory, "").value_name("DIR");
    greet_.add_flag("-l,--loud", is_loud, "");
    const std::string script = text_of("bash-completion/completions/tern");
    EXPECT_THAT(script, HasSubstr("['tern']='greet -h --help'"));
    EXPECT_THAT(script,
                HasSubstr("['tern greet']='-h --help warmly coldly --language --dir -l --loud'"));
    EXPECT_THAT(script, HasSubstr("['tern greet --language']='en de'"));
    EXPECT_THAT(script, HasSubstr("['tern greet --dir']='DIR'"));
    EXPECT_THAT(script, Not(HasSubstr("['tern greet --loud']")));
}

}  // namespace
}  // namespace tern::tools
