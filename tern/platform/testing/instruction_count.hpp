#pragma once
// Counts instructions by single-stepping, for tests whose bound is too tight for CPU time. The
// count does not depend on the machine's load. Each instruction takes a few microseconds.

#include <ucontext.h>

#include <atomic>
#include <csignal>
#include <cstdint>
#include <optional>

namespace tern::platform {

/// Returns how many user-space instructions the calling thread executes in `work()`, which must not
/// throw. Only x86-64 can count them. Only one thread may call this at a time.
template <typename Work>
std::optional<std::int64_t> count_instructions(Work&& work) {
#ifdef __x86_64__
    static constexpr greg_t kTrapFlag = 0x100;
    static std::atomic<bool> is_counting;
    static std::atomic<std::int64_t> count;
    struct sigaction action {};
    action.sa_flags = SA_SIGINFO;
    action.sa_sigaction = [](int, siginfo_t*, void* context) {
        greg_t& flags = static_cast<ucontext_t*>(context)->uc_mcontext.gregs[REG_EFL];
        flags = is_counting ? flags | kTrapFlag : flags & ~kTrapFlag;
        ++count;
    };
    struct sigaction previous {};
    ::sigaction(SIGTRAP, &action, &previous);
    count = 0;
    is_counting = true;
    (void)std::raise(SIGTRAP);
    work();
    is_counting = false;
    ::sigaction(SIGTRAP, &previous, nullptr);
    return count.load();
#else
    work();
    return std::nullopt;
#endif
}

}  // namespace tern::platform
