#include "lab/bench/load_client.hpp"

#include <algorithm>

#include "tern/base/duration.hpp"
#include "tern/platform/posix/thread.hpp"

namespace tern::tools::bench {

std::vector<std::int64_t> LoadClient::round_trips(const EchoOptions& options) {
    std::vector<std::int64_t> round_trips;
    round_trips.reserve(static_cast<std::size_t>(options.messages));
    for (std::int64_t i = 0; i < options.warm_up_messages + options.messages; ++i) {
        const auto sent_ns = clock_.nano_time();
        round_trip(options.message_length);
        if (i >= options.warm_up_messages) {
            round_trips.push_back(clock_.nano_time() - sent_ns);
        }
    }
    std::ranges::sort(round_trips);
    return round_trips;
}

void LoadClient::round_trip(std::size_t length) {
    poll_until([&] { return offer(length); }, "the message to be accepted");
    poll_until([&] { return answered() == sent(); }, "the echo");
}

std::vector<std::int64_t> LoadClient::round_trips_after_pauses(std::int64_t pause_ns) {
    std::vector<std::int64_t> latencies(21);
    for (auto& latency_ns : latencies) {
        pause(pause_ns);
        latency_ns = round_trips({.warm_up_messages = 0, .messages = 1}).front();
    }
    std::ranges::sort(latencies);
    return latencies;
}

void LoadClient::pause(std::int64_t duration_ns) {
    for (const auto end_ns = clock_.nano_time() + duration_ns; clock_.nano_time() < end_ns; poll())
        platform::posix::park_thread(5 * kNanosPerMilli);
}

double LoadClient::messages_per_second(std::size_t length, std::int64_t duration_ns,
                                       std::int64_t count) {
    const auto max_in_flight = bytes_in_flight_ / static_cast<std::int64_t>(length + kEchoOverhead);
    const std::int64_t first = answered();
    const auto begin_ns = clock_.nano_time();
    while (sent() - first < count && clock_.nano_time() - begin_ns < duration_ns) {
        while (sent() - first < count && sent() - answered() < max_in_flight && offer(length)) {
        }
        // Sending in bursts lets both sides batch their work.
        const auto enough = std::max(answered(), sent() - max_in_flight / 2);
        poll();
        poll_until([&] { return answered() >= enough; }, "an echo");
    }
    poll_until([&] { return answered() == sent(); }, "the last echo");
    return static_cast<double>(answered() - first) * 1e9 /
           static_cast<double>(clock_.nano_time() - begin_ns);
}

std::vector<std::int64_t> LoadClient::latencies_at_rate(std::size_t length, std::int64_t per_second,
                                                        std::int64_t duration_ns) {
    const auto interval_ns = kNanosPerSecond / per_second;
    const auto count = std::max<std::int64_t>(1, duration_ns / interval_ns);
    std::vector<std::int64_t> latencies;
    latencies.reserve(static_cast<std::size_t>(count));
    const std::int64_t first = sent();
    const auto begin_ns = clock_.nano_time();
    const auto due_ns = [&](std::int64_t index) { return begin_ns + index * interval_ns; };
    const auto has_new_answer = [&] {
        const auto now_ns = clock_.nano_time();
        const auto known = latencies.size();
        while (std::ssize(latencies) < answered() - first) {
            latencies.push_back(now_ns - due_ns(std::ssize(latencies)));
        }
        while (sent() - first < count && due_ns(sent() - first) <= now_ns && offer(length)) {
        }
        return latencies.size() > known;
    };
    while (std::ssize(latencies) < count) poll_until(has_new_answer, "an echo");
    std::ranges::sort(latencies);
    return latencies;
}

}  // namespace tern::tools::bench
