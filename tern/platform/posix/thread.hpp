#pragma once
// The calling thread: its name, its CPU, and how it waits.

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace tern::platform::posix {

/// Names the calling thread; the system keeps the first 15 characters.
void name_thread(std::string_view name) noexcept;

/// Binds the calling thread to one CPU. Throws Error when the system refuses.
void pin_thread(int cpu);

/// Those that the process could run on when it began, ascending: what its control groups and its
/// starter leave it.
[[nodiscard]] std::vector<int> cpus_at_start();

/// Lets the calling thread run wherever the process could when it began. A thread inherits the CPUs
/// of the one that started it, which may want its own for itself.
void unpin_thread() noexcept;

/// Makes the parks of the calling thread end when they are due, without the system's slack.
void drop_timer_slack() noexcept;

/// How many CPUs the calling thread may run on, or as many as its process has CPU time for where
/// that is less (cpu_quota.hpp, also for `root`).
[[nodiscard]] int usable_cpus(const std::string& root = {});

/// The CPU time that the calling thread has used.
[[nodiscard]] std::int64_t thread_cpu_time_ns() noexcept;

/// Gives the CPU to another thread, if one waits for it.
void yield_thread() noexcept;

/// Lets at least so much time pass; the timer slack of the thread comes on top, usually 50 us.
void park_thread(std::int64_t duration_ns) noexcept;

/// Tells the core that this is a spin loop.
inline void relax_cpu() noexcept {
#if defined(__x86_64__)
    __builtin_ia32_pause();
#elif defined(__aarch64__)
    asm volatile("yield");
#endif
}

}  // namespace tern::platform::posix
