// `tern kv` and `tern counter`, as people and scripts use them, with a cluster of one member.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "tern/platform/posix/platform.hpp"
#include "tests/support/scratch_directory.hpp"
#include "tests/support/tern_process.hpp"

namespace tern::integration {
namespace {

using support::await_line;
using support::expect_exit;
using ::testing::HasSubstr;

class ServiceCommands : public ::testing::Test {
  protected:
    void start(const std::string& service) {
        std::vector<std::string> arguments = {"node", "--service", service};
        for (auto& define : support::as_defines(member_.settings())) arguments.push_back(define);
        node_ = support::start_tern(arguments);
        await_line(*node_, "LEADER in leadership term");
    }
    void end() {
        node_->terminate();
        expect_exit(*node_, 0);
        EXPECT_EQ(member_.error_logs(), "");
    }
    [[nodiscard]] std::unique_ptr<platform::posix::Process> run(
        const std::vector<std::string>& arguments) const {
        return support::start_tern(
            arguments, {{"AERON_CLUSTER_INGRESS_ENDPOINTS", member_.ingress_endpoint()}});
    }
    std::string expect(const std::vector<std::string>& arguments, int exit_code) const {
        return expect_exit(*run(arguments), exit_code);
    }

    platform::Platform platform_ = platform::posix::make_platform();
    support::ScratchDirectory scratch_{platform_};
    const support::MemberFiles member_{platform_, scratch_.path()};
    std::unique_ptr<platform::posix::Process> node_;
};

TEST_F(ServiceCommands, KvReportsAValueThatIsTooLongForTheLog) {
    start("kv");
    EXPECT_THAT(expect({"kv", "put", "key", std::string(20'000, 'x')}, 1),
                HasSubstr("bytes for the cluster's log"));
}

TEST_F(ServiceCommands, KvReadsChangesAndWatches) {
    start("kv");
    auto watcher = run({"kv", "watch"});
    auto one_key = run({"kv", "watch", "user", "--json"});
    auto prefix = run({"kv", "watch", "user", "--prefix"});
    for (auto* process : {&watcher, &one_key, &prefix}) await_line(**process, "watching");

    EXPECT_EQ(expect({"kv", "put", "colour", "green"}, 0), "done\n");
    EXPECT_EQ(expect({"kv", "get", "colour"}, 0), "green\n");
    EXPECT_EQ(expect({"kv", "get", "colour", "--json"}, 0),
              "{\"key\":\"colour\",\"value\":\"green\"}\n");
    EXPECT_EQ(expect({"kv", "put", "user", "two\nlines"}, 0), "done\n");
    EXPECT_EQ(expect({"kv", "get", "user"}, 0), "two\nlines\n") << "as it is, for a program";
    EXPECT_EQ(expect({"kv", "put", "user/1", "-5"}, 0), "done\n");
    EXPECT_EQ(expect({"kv", "delete", "colour"}, 0), "done\n");
    EXPECT_EQ(expect({"kv", "delete", "colour"}, 3), "tern: there is no key colour\n");
    EXPECT_EQ(expect({"kv", "get", "colour"}, 3), "tern: there is no key colour\n");
    EXPECT_THAT(expect({"kv", "put", "a", std::string(40'000, 'v')}, 2),
                HasSubstr("a value has at most 32768 bytes"));

    EXPECT_EQ(await_line(*watcher, "colour"), "put colour green");
    EXPECT_EQ(await_line(*watcher, "put"), "put user two\\nlines");
    EXPECT_EQ(await_line(*watcher, "put"), "put user/1 -5");
    EXPECT_EQ(await_line(*watcher, "delete"), "delete colour");
    EXPECT_THAT(await_line(*one_key, "{"),
                HasSubstr(R"({"operation":"put","key":"user","value":"two\nlines","position":)"));
    EXPECT_EQ(await_line(*prefix, "put"), "put user two\\nlines");
    EXPECT_EQ(await_line(*prefix, "put"), "put user/1 -5");
    for (auto* process : {&watcher, &one_key, &prefix}) {
        (*process)->signal(SIGINT);
        EXPECT_EQ(expect_exit(**process, 0), "");
    }
    EXPECT_THAT(expect({"counter", "add", "5"}, 1), HasSubstr("a different service"));
    end();
    EXPECT_THAT(expect({"kv", "get", "colour", "--timeout", "1"}, 1), HasSubstr("within 1s"));
}

TEST_F(ServiceCommands, CounterAddsAndReads) {
    start("counter");
    EXPECT_EQ(expect({"counter", "read"}, 0), "0\n");
    EXPECT_EQ(expect({"counter", "add", "5"}, 0), "5\n");
    EXPECT_EQ(expect({"counter", "add", "-7", "--json"}, 0), "{\"total\":-2}\n");
    EXPECT_EQ(expect({"counter", "read", "--endpoints", "0=" + member_.ingress_endpoint()}, 0),
              "-2\n");
    end();
}

TEST_F(ServiceCommands, TakeTheDriverThatIsNamed) {
    start("counter");
    EXPECT_EQ(expect({"counter", "add", "1", "--dir", member_.aeron_directory()}, 0), "1\n");
    EXPECT_EQ(expect({"counter", "add", "1", "-Daeron.dir=" + member_.aeron_directory()}, 0),
              "2\n");
    EXPECT_THAT(expect({"counter", "read", "--dir", scratch_.path() + "/none"}, 1),
                HasSubstr("no media driver in " + scratch_.path() + "/none"));
    end();
}

}  // namespace
}  // namespace tern::integration
