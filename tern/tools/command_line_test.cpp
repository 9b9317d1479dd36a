#include "tern/tools/command_line.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <initializer_list>
#include <optional>

#include "tern/base/error.hpp"

namespace tern::tools {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::Not;

class CommandLineTest : public ::testing::Test {
  protected:
    int run(std::initializer_list<std::string> words) {
        std::vector<std::string> kept(words);
        std::vector<char*> arguments{program_.data()};
        for (std::string& word : kept) arguments.push_back(word.data());
        ::testing::internal::CaptureStderr();
        const int code = line_.run(static_cast<int>(arguments.size()), arguments.data());
        complaint_ = ::testing::internal::GetCapturedStderr();
        return code;
    }

    std::string program_ = "tern";
    std::string complaint_;
    CommandLine line_{"tern", "A test"};
    Command command_ = line_.root().add_command("greet", "Say hello");
};

TEST_F(CommandLineTest, ends_with_the_exit_code_of_what_was_done) {
    std::string what;
    command_.add_option("WHAT", what, "What happens");
    command_.run_for_code([&] {
        if (what == "slip") throw ConfigurationError("a slip");
        if (what == "bad luck") throw Error("bad luck");
        return 42;
    });
    EXPECT_EQ(run({"greet", "nothing"}), 42);
    EXPECT_EQ(run({"greet", "slip"}), kExitUsage);
    EXPECT_EQ(run({"greet", "bad luck"}), kExitFailure);
    EXPECT_EQ(complaint_, "tern: bad luck\n");
}

TEST_F(CommandLineTest, tells_a_mistake_in_words) {
    int number = 1;
    std::int64_t size = 1;
    command_.add_option("--number", number, "").in_range(1, 10);
    command_.add_option("--size", size, "").as_size().positive();
    command_.run([] {});
    EXPECT_EQ(run({"greet", "--number", "11"}), kExitUsage);
    EXPECT_THAT(complaint_, HasSubstr("--number: 11 is not a number from 1 to 10\n"));
    EXPECT_EQ(run({"greet", "--size", "0"}), kExitUsage);
    EXPECT_THAT(complaint_, HasSubstr("--size: 0 is not a positive number\n"));
    EXPECT_EQ(run({"meet"}), kExitUsage);
    EXPECT_EQ(complaint_, "tern: there is no command meet; tern --help lists them\n");
    EXPECT_EQ(run({"greet", "--nubmer", "1"}), kExitUsage);
    EXPECT_THAT(complaint_, HasSubstr("\nDid you mean --number?\n"));
    EXPECT_EQ(run({"greet", "--sizes=1"}), kExitUsage);
    EXPECT_THAT(complaint_, HasSubstr("\nDid you mean --size?\n"));
    EXPECT_EQ(run({"greet", "--other"}), kExitUsage);
    EXPECT_THAT(complaint_, Not(HasSubstr("Did you mean")));
    EXPECT_EQ(run({"greet", "--size", "64k", "--number", "10"}), kExitSuccess);
    EXPECT_EQ(size, 65536);
}

TEST_F(CommandLineTest, values_stay_as_they_were_typed) {
    std::string first;
    std::vector<std::string> rest;
    std::optional<std::string> text;
    command_.add_option("FIRST", first, "").required();
    command_.add_option("REST", rest, "");
    command_.add_option("-t,--text", text, "");
    command_.run([] {});
    for (const std::string value : {"[draft]", "[a,b]", "[]", "[[a]]", "{}", "%%", "++", "", "a,b",
                                    "'a'", "@file", "greet", "-", "-5", "-.5", "007", "\xff"}) {
        ASSERT_EQ(run({"greet", "you", value, value, "--text", value}), kExitSuccess) << value;
        EXPECT_THAT(rest, ElementsAre(value, value));
        EXPECT_EQ(text, value);
        ASSERT_EQ(run({"greet", "--text=" + value, "you"}), kExitSuccess) << value;
        EXPECT_EQ(text, value);
    }
    ASSERT_EQ(run({"greet", "-t", "--", "you", "a", "--", "-h", "--", "--text=b"}), kExitSuccess);
    EXPECT_EQ(text, "--");
    EXPECT_THAT(rest, ElementsAre("a", "-h", "--", "--text=b"));
    for (const char* value : {"-hello", "-x"}) {
        EXPECT_EQ(run({"greet", "you", value}), kExitUsage);
        EXPECT_THAT(complaint_, HasSubstr(value));
        EXPECT_THAT(complaint_, HasSubstr("put it after the options and --"));
    }
    EXPECT_EQ(run({"greet", ""}), kExitUsage);
    EXPECT_THAT(complaint_, HasSubstr("FIRST: the value is empty"));
}

TEST_F(CommandLineTest, numbers_are_decimal_or_refused) {
    std::int64_t number = 0;
    std::size_t count = 0;
    std::size_t size = 0;
    double seconds = 0;
    command_.add_option("--number", number, "");
    command_.add_option("--count", count, "");
    command_.add_option("--size", size, "").as_size();
    command_.add_option("--seconds", seconds, "").in_range(0.0, 10.0);
    command_.run([] {});
    ASSERT_EQ(run({"greet", "--number", "-010", "--count", "0x10", "--size", "010k"}),
              kExitSuccess);
    EXPECT_EQ(number, -10);
    EXPECT_EQ(count, 16U);
    EXPECT_EQ(size, 10240U);
    for (const char* word :
         {"--number=", "--number=9223372036854775808", "--number=0x-1", "--count=-1", "--size=k",
          "--size=0x1b", "--size=-1", "--size=99999999999999999999", "--seconds=nan", "--seconds="})
        EXPECT_EQ(run({"greet", word}), kExitUsage) << word;
}

TEST_F(CommandLineTest, seconds_may_follow_a_flag) {
    bool is_given = false;
    double seconds = 1;
    command_.add_seconds_flag("--watch", is_given, seconds, 0.5, 10, "");
    command_.run([] {});
    EXPECT_EQ(run({"greet"}), kExitSuccess);
    EXPECT_FALSE(is_given);
    EXPECT_EQ(run({"greet", "--watch"}), kExitSuccess);
    EXPECT_TRUE(is_given);
    EXPECT_EQ(seconds, 1);
    EXPECT_EQ(run({"greet", "--watch", "2.5"}), kExitSuccess);
    EXPECT_EQ(seconds, 2.5);
    EXPECT_EQ(run({"greet", "--watch", "0.1"}), kExitUsage);
}

TEST_F(CommandLineTest, words_come_as_they_are) {
    command_.take_words("WORDS");
    std::vector<std::string> words;
    command_.run([&] { words = command_.words(); });
    EXPECT_EQ(run({"greet", "you", "-checksum", "--x"}), kExitSuccess);
    EXPECT_THAT(words, ElementsAre("you", "-checksum", "--x"));
    EXPECT_THAT(command_.help(), HasSubstr("greet WORDS\n"));
}

}  // namespace
}  // namespace tern::tools
