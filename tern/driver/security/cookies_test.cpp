#include "tern/driver/security/cookies.hpp"

#include <gtest/gtest.h>
#include <sched.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>

namespace tern::driver {
namespace {

/// Runs `work` in a copy of this process whose id is 1, and returns whether that was possible.
bool run_as_process_one(const auto& work) {
    const auto in_child = [](const auto& body) {
        const pid_t child = ::fork();
        if (child == 0) ::_exit(body() ? 0 : 1);
        int status = 1;
        return ::waitpid(child, &status, 0) == child && status == 0;
    };
    return in_child([&] { return ::unshare(CLONE_NEWPID) == 0 && in_child(work); });
}

/// OpenSSL detects a fork by the process id, which a restored checkpoint keeps.
TEST(Cookies, ClonesWithOneProcessIdHaveDifferentSecrets) {
    if (!run_as_process_one([] { return true; }))
        GTEST_SKIP() << "this machine permits no namespaces";
    std::array<int, 2> pipe{};
    ASSERT_EQ(::pipe(pipe.data()), 0);
    const auto send_cookie = [&] {
        const Cookie cookie = Cookies(nullptr).make({}, 1, 0);
        return ::write(pipe[1], cookie.data(), cookie.size()) > 0;
    };
    ASSERT_TRUE(run_as_process_one(
        [&] { return send_cookie() && run_as_process_one(send_cookie) && send_cookie(); }));
    std::array<Cookie, 3> cookies{};
    ASSERT_EQ(::read(pipe[0], cookies.data(), sizeof cookies), ssize_t{sizeof cookies});
    EXPECT_NE(cookies[1], cookies[2]);
    for (const int end : pipe) ::close(end);
}

}  // namespace
}  // namespace tern::driver
