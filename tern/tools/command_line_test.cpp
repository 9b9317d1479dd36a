#include "tern/tools/command_line.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <initializer_list>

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
