// Lets the four threads of a member in `shared` mode sleep, and wake each other when they have
// passed work on. Sockets wake the driver's thread, and the log's writer wakes the archive's. While
// commands follow each other closely, they yield instead of sleeping, as RestingIdle does.
//
// Thread safety: each strategy belongs to its thread. The team outlives them.
#pragma once

#include <array>
#include <atomic>
#include <functional>
#include <memory>

#include "tern/base/duration.hpp"
#include "tern/platform/clock.hpp"
#include "tern/platform/idle_strategy.hpp"
#include "tern/platform/posix/doorbell.hpp"

namespace tern::node {

class ThreadTeam {
  public:
    enum Thread : std::uint8_t { kDriver, kArchive, kModule, kService, kThreadCount };

    /// Only the module's thread calls these.
    struct Member {
        /// It changes with every command and query.
        std::function<std::int64_t()> activity;
        /// Returns true while work can arrive that would wake no thread.
        std::function<bool()> depends_on_polling;
    };

    ThreadTeam(const platform::Clock& clock, Member member)
        : clock_(clock), member_(std::move(member)) {}

    [[nodiscard]] std::unique_ptr<platform::IdleStrategy> make_idle(Thread thread);
    /// Any thread may call it.
    void wake_all() noexcept { wake(~0U); }

  private:
    class Idle;
    struct alignas(64) Bell : platform::posix::Doorbell {};

    void wake(unsigned threads) noexcept;
    void observe(std::int64_t now_ns);

    std::array<Bell, kThreadCount> bells_;
    const platform::Clock& clock_;

    std::atomic<bool> must_poll_ = true;
    std::atomic<std::int64_t> active_ns_ = 0;
    Member member_;
    std::int64_t activity_ = -1;
    std::int64_t next_check_ns_ = INT64_MIN;
};

}  // namespace tern::node
