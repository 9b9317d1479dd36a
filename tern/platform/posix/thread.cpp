#include "tern/platform/posix/thread.hpp"

#include <pthread.h>
#include <sched.h>
#include <sys/prctl.h>

#include <algorithm>
#include <ctime>
#include <system_error>

#include "tern/base/duration.hpp"
#include "tern/base/error.hpp"
#include "tern/platform/posix/cpu_quota.hpp"

namespace tern::platform::posix {

namespace {

constexpr std::size_t kMaxThreadNameLength = 15;

cpu_set_t cpus_of_this_thread() noexcept {
    cpu_set_t cpus;
    CPU_ZERO(&cpus);
    if (::sched_getaffinity(0, sizeof(cpus), &cpus) != 0) CPU_ZERO(&cpus);
    return cpus;
}

const cpu_set_t kCpusAtStart = cpus_of_this_thread();

}  // namespace

void name_thread(std::string_view name) noexcept {
    ::pthread_setname_np(::pthread_self(),
                         std::string(name.substr(0, kMaxThreadNameLength)).c_str());
}

void pin_thread(int cpu) {
    cpu_set_t cpus;
    CPU_ZERO(&cpus);
    int error = EINVAL;
    if (cpu >= 0 && cpu < CPU_SETSIZE) {
        CPU_SET(static_cast<std::size_t>(cpu), &cpus);
        error = ::pthread_setaffinity_np(::pthread_self(), sizeof(cpus), &cpus);
    }
    if (error != 0) {
        throw Error("cannot bind a thread to CPU " + std::to_string(cpu) + ": " +
                    std::generic_category().message(error));
    }
}

std::vector<int> cpus_at_start() {
    std::vector<int> cpus;
    for (int cpu = 0; cpu < CPU_SETSIZE; ++cpu) {
        if (CPU_ISSET(static_cast<std::size_t>(cpu), &kCpusAtStart)) cpus.push_back(cpu);
    }
    return cpus;
}

void unpin_thread() noexcept {
    // Where the system refuses, the thread stays where it is.
    ::sched_setaffinity(0, sizeof(kCpusAtStart), &kCpusAtStart);
}

void drop_timer_slack() noexcept { ::prctl(PR_SET_TIMERSLACK, 1UL); }

int usable_cpus(const std::string& root) {
    const cpu_set_t cpus = cpus_of_this_thread();
    const int count = std::max(CPU_COUNT(&cpus), 1);
    return std::min(count, cpu_quota(root).value_or(count));
}

std::int64_t thread_cpu_time_ns() noexcept {
    timespec used{};
    ::clock_gettime(CLOCK_THREAD_CPUTIME_ID, &used);
    return used.tv_sec * kNanosPerSecond + used.tv_nsec;
}

void yield_thread() noexcept { ::sched_yield(); }

void park_thread(std::int64_t duration_ns) noexcept {
    timespec duration{};
    duration.tv_sec = duration_ns / kNanosPerSecond;
    duration.tv_nsec = duration_ns % kNanosPerSecond;
    ::nanosleep(&duration, nullptr);
}

}  // namespace tern::platform::posix
