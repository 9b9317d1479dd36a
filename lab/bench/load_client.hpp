#pragma once
// The load patterns of the cluster benchmarks, which are the same for every system under test.
//
// Thread safety: one thread. Errors: those of the derived class.

#include <cstdint>
#include <functional>
#include <vector>

#include "tern/platform/clock.hpp"

namespace tern::tools::bench {

struct EchoOptions {
    std::int64_t warm_up_messages = 20'000;
    std::int64_t messages = 20'000;
    std::size_t message_length = 32;  ///< bytes
};

class LoadClient {
  public:
    static constexpr std::int64_t kDefaultBytesInFlight = 256 << 10;
    /// The session header, the data frame's header and alignment add this much to a message.
    static constexpr std::size_t kEchoOverhead = 80;

    explicit LoadClient(platform::Clock& clock) : clock_(clock) {}
    virtual ~LoadClient() = default;
    LoadClient(const LoadClient&) = delete;
    LoadClient& operator=(const LoadClient&) = delete;

    /// These two count messages since the start.
    [[nodiscard]] virtual std::int64_t sent() const noexcept = 0;
    [[nodiscard]] virtual std::int64_t answered() const noexcept = 0;
    /// Adds one message, which the next poll() sends. Returns false under back pressure.
    [[nodiscard]] bool try_send(std::size_t length) { return offer(length); }
    /// Sends what is buffered and takes the replies that have arrived.
    virtual void poll() = 0;

    /// Sends one message at a time. Returns the round trips after the warm-up in ns, ascending.
    [[nodiscard]] std::vector<std::int64_t> round_trips(const EchoOptions& options);
    /// The same, with a pause before each of 21 messages.
    [[nodiscard]] std::vector<std::int64_t> round_trips_after_pauses(std::int64_t pause_ns);
    /// Sleeps, but keeps the connection alive.
    void pause(std::int64_t duration_ns);

    /// Sets the most that a throughput measurement keeps in flight, including headers.
    void set_bytes_in_flight(std::int64_t bytes) noexcept { bytes_in_flight_ = bytes; }
    /// Keeps that much in flight for `duration_ns`, or until `count` messages are answered.
    double messages_per_second(std::size_t length, std::int64_t duration_ns,
                               std::int64_t count = INT64_MAX);
    /// Sends at a fixed rate for `duration_ns`. Returns the latencies in ns, ascending. Each runs
    /// from when its message was due, so a stall counts for every message that it delays.
    [[nodiscard]] std::vector<std::int64_t> latencies_at_rate(std::size_t length,
                                                              std::int64_t per_second,
                                                              std::int64_t duration_ns);

  private:
    virtual void round_trip(std::size_t length);
    /// Returns false under back pressure.
    [[nodiscard]] virtual bool offer(std::size_t length) = 0;
    /// Polls until the condition holds. Throws Error, which names `what`, after a timeout.
    virtual void poll_until(const std::function<bool()>& condition, const char* what) = 0;

    platform::Clock& clock_;
    std::int64_t bytes_in_flight_ = kDefaultBytesInFlight;
};

}  // namespace tern::tools::bench
