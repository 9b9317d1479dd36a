// tern bench sockets: round trips with nothing but one spinning UDP socket on each side. It is the
// baseline for `tern ping`, and `tern bench network` runs it.

#include <fmt/format.h>

#include <memory>
#include <nlohmann/json.hpp>
#include <utility>
#include <vector>

// Asio of Boost 1.74 needs <utility> before it.
#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/udp.hpp>

#include "lab/bench/benches.hpp"
#include "tern/base/bytes.hpp"
#include "tern/base/duration.hpp"
#include "tern/base/error.hpp"
#include "tern/platform/posix/platform.hpp"
#include "tern/platform/posix/signals.hpp"
#include "tern/platform/socket_address.hpp"
#include "tern/tools/samples/latency_histogram.hpp"

namespace tern::tools::bench {
namespace {

using Udp = boost::asio::ip::udp;

struct SocketsBenchOptions {
    std::string endpoint;
    std::int64_t warm_up = 100'000;
    std::int64_t messages = 100'000;
    std::size_t length = 64;
    bool is_echo = false;
    bool json = false;
};

constexpr std::size_t kMaxBareDatagram = 1408;

Udp::endpoint udp_endpoint_of(const std::string& text) {
    const auto address = platform::SocketAddress::parse(text);
    if (!address) throw ConfigurationError(address.error());
    std::string host = text.substr(0, text.rfind(':'));
    std::erase_if(host, [](char c) { return c == '[' || c == ']'; });
    return {boost::asio::ip::make_address(host), address->port()};
}

void echo_datagrams(Udp::socket& socket) {
    const auto& signal = platform::posix::ShutdownSignal::of_process();
    std::vector<std::byte> datagram(kMaxBareDatagram);
    Udp::endpoint sender;
    boost::system::error_code error;
    while (!signal.is_raised()) {
        const auto length = socket.receive_from(boost::asio::buffer(datagram), sender, 0, error);
        if (!error) socket.send_to(boost::asio::buffer(datagram, length), sender, 0, error);
    }
}

/// Sends the datagram again while there is no answer, because the other side may not be up yet.
std::int64_t time_datagram(Udp::socket& socket, Bytes datagram, std::int64_t number,
                           platform::Clock& clock) {
    constexpr std::int64_t kResendNs = 100 * kNanosPerMilli;
    constexpr int kMaxSends = 100;
    const auto buffer = boost::asio::buffer(datagram.data(), datagram.size());
    const auto begin_ns = clock.nano_time();
    boost::system::error_code error;
    for (int sends = 1; sends <= kMaxSends; ++sends) {
        if (platform::posix::ShutdownSignal::of_process().is_raised()) throw Error("interrupted");
        store(datagram.data(), number);
        socket.send(buffer, 0, error);
        for (auto now_ns = begin_ns; now_ns < begin_ns + sends * kResendNs;) {
            const auto length = socket.receive(buffer, 0, error);
            now_ns = clock.nano_time();
            if (length == datagram.size() && load<std::int64_t>(datagram.data()) == number) {
                return now_ns - begin_ns;
            }
        }
    }
    throw Error("no answer within 10 s; start `tern bench sockets --echo` with the same endpoint");
}

void measure_sockets(const SocketsBenchOptions& options) {
    boost::asio::io_context context;
    const auto endpoint = udp_endpoint_of(options.endpoint);
    Udp::socket socket(context, endpoint.protocol());
    socket.non_blocking(true);
    boost::system::error_code error;
    error = options.is_echo ? socket.bind(endpoint, error) : socket.connect(endpoint, error);
    if (error) throw Error(fmt::format("cannot use {}: {}", options.endpoint, error.message()));
    if (options.is_echo) return echo_datagrams(socket);

    const auto platform = platform::posix::make_platform();
    std::vector<std::byte> datagram(options.length);
    LatencyHistogram times;
    for (std::int64_t number = -options.warm_up; number < options.messages; ++number) {
        const auto time_ns = time_datagram(socket, datagram, number, platform.clock);
        if (number >= 0) times.record(time_ns);
    }
    const double p50_us = static_cast<double>(times.at(0.5)) / 1e3;
    const double p99_us = static_cast<double>(times.at(0.99)) / 1e3;
    if (options.json) {
        fmt::print("{}\n", nlohmann::json{{"p50_us", p50_us}, {"p99_us", p99_us}}.dump());
    } else {
        fmt::print("round trip: p50 {:.1f} us, p99 {:.1f} us\n", p50_us, p99_us);
    }
}

}  // namespace

void add_sockets_bench(Command& bench) {
    auto options = std::make_shared<SocketsBenchOptions>();
    Command command = bench.add_command(
        "sockets", "Measure the round trip of bare UDP sockets, as a baseline for tern ping");
    command.add_option("endpoint", options->endpoint, "IP address and port of the echoing side")
        .required();
    command.add_flag("--echo", options->is_echo, "Be the echoing side, until interrupted");
    command.add_option("--messages", options->messages, "Number of round trips")
        .positive()
        .show_default();
    command.add_option("--warm-up", options->warm_up, "Warm-up round trips, which are not measured")
        .not_negative()
        .show_default();
    command.add_option("--length", options->length, "Datagram length in bytes")
        .in_range(8, static_cast<int>(kMaxBareDatagram))
        .show_default();
    command.add_flag("--json", options->json, "Print the result as one JSON object");
    command.footer(
        "Example:\n  tern bench sockets --echo 127.0.0.1:20123 &\n"
        "  tern bench sockets 127.0.0.1:20123");
    command.run([options] { measure_sockets(*options); });
}

}  // namespace tern::tools::bench
