#pragma once
// The client of a measurement: the same program whatever it talks to.
//
// Thread safety: one thread. Errors: Error when what it talks to is gone, or does nothing for 10 s.

#include <fmt/format.h>

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "tern/base/duration.hpp"
#include "tern/base/error.hpp"
#include "tern/client/aeron.hpp"
#include "tern/platform/idle_strategy.hpp"
#include "tern/platform/platform.hpp"

namespace tern::tools::bench {

/// The stream that is measured.
inline constexpr std::int32_t kStream = 1001;
/// Sends as many messages as the publication takes, up to this many, between two polls of as many
/// fragments. tests/interop/java/TransportBench.java does the same.
inline constexpr int kBurst = 64;

/// One thread's client, which looks for work all the time but lets others run where cores are few.
class BenchClient {
  public:
    static constexpr std::int64_t kPatienceNs = 10 * kNanosPerSecond;

    BenchClient(const std::string& aeron_directory, platform::Platform platform)
        : platform_(platform), idle_(platform::make_idle_strategy("yield")) {
        client::Context context;
        context.aeron_directory = aeron_directory;
        context.error_handler = [this](const std::exception& error) { error_ = error.what(); };
        aeron_ = client::Aeron::connect(std::move(context), platform);
    }

    [[nodiscard]] client::Aeron& aeron() noexcept { return *aeron_; }
    [[nodiscard]] std::int64_t now_ns() const noexcept { return platform_.clock.nano_time(); }
    void idle(int work) { idle_->idle(work); }

    /// Repeats `cycle`, which returns work done, until `is_done`.
    template <typename IsDone, typename Cycle>
    void repeat(IsDone&& is_done, Cycle&& cycle, const char* what) {
        std::optional<std::int64_t> deadline_ns;  // while there is nothing to do
        while (!is_done()) {
            const int work = cycle();
            if (aeron_->is_closed()) throw Error("the media driver has disconnected: " + error_);
            if (work > 0) {
                deadline_ns.reset();
            } else if (!deadline_ns) {
                deadline_ns = now_ns() + kPatienceNs;
            } else if (now_ns() > *deadline_ns) {
                throw Error(fmt::format("timed out after 10 s waiting for {}", what));
            }
            idle(work);
        }
    }

  private:
    platform::Platform platform_;
    std::unique_ptr<platform::IdleStrategy> idle_;
    std::string error_;
    std::unique_ptr<client::Aeron> aeron_;
};

}  // namespace tern::tools::bench
