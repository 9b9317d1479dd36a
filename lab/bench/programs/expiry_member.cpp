// A service with ten times the default limits and its callers, for `./dev bench expiry`.
//
//   expiry_member memory FLAG...         a member that keeps its tables in memory
//   expiry_member store FLAG...          one that has a store
//   expiry_member fill MEMBERS PERCENT   fills the tables of clients, keys and events
//   expiry_member call MEMBERS SECONDS   prints the longest wait of one keyed call at a time, in ms

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdio>
#include <random>
#include <string>

#include "tern/cluster/client/call_envelope.hpp"
#include "tern/cluster/service/state_machine.hpp"
#include "tern/node/embedded_client.hpp"
#include "tern/node/run_member.hpp"

namespace expiry {
namespace {

namespace cluster = tern::cluster;

constexpr std::int64_t kDayNs = 86'400 * tern::kNanosPerSecond;
constexpr cluster::ExactlyOnceLimits kLimits{
    .client_timeout_ns = kDayNs,
    .max_clients = 10 * cluster::ExactlyOnceLimits{}.max_clients,
    .key_timeout_ns = kDayNs,
    .max_key_bytes = 10 * cluster::ExactlyOnceLimits{}.max_key_bytes};
/// With its name and its reply, a key counts this much.
constexpr std::size_t kBytesPerKey = 259;
/// One for each key is enough to fill the events.
constexpr std::string_view kCommand = "a command of thirty-two letters.";

template <bool HasStore>
class Service final : public cluster::StateMachine {
  public:
    Service() {
        enable_exactly_once(kLimits);
        enable_events({.max_bytes = 10 * cluster::EventOptions{}.max_bytes});
        if (HasStore) enable_store({"CREATE TABLE unused(a)"});
    }
    void on_message(cluster::ClientSession* sender, tern::ConstBytes message) override {
        emit(message);
        answer(sender, "ok");
    }
    void save(cluster::SnapshotWriter& /*snapshot*/) override {}
    void load(tern::ConstBytes /*record*/) override {}
};

std::string random_key() {
    static std::mt19937_64 random{std::random_device{}()};
    return fmt::format("{:016x}{:016x}", random(), random());
}

void register_clients(cluster::ClusterClientContext context, std::size_t count) {
    std::size_t responses = 0;
    context.listener.on_message = [&](const cluster::EgressMessage&) { ++responses; };
    const auto client = tern::node::connect_with_embedded_driver(context);
    std::array<std::byte, cluster::CallEnvelope::kLength> request{};
    for (std::size_t id = 1; id <= count; ++id) {
        cluster::CallEnvelope{.kind = cluster::CallEnvelope::Kind::register_client, .client = id}
            .write(request);
        client->send(request);
        if (id % 1000 == 0) client->poll_until([&] { return responses == id; }, "the responses");
    }
}

void add_keys(const cluster::ClusterClientContext& context, std::size_t count) {
    const auto on_result = [](const cluster::CallResult& result) {
        if (result.status != cluster::CallStatus::ok) throw tern::Error(std::string(result.error));
    };
    const auto client =
        tern::node::exactly_once_client(context, {.on_result = on_result, .timeout_ns = kDayNs});
    for (std::size_t sent = 1; sent <= count; ++sent) {
        while (!client->call_async(tern::as_bytes(kCommand), {.key = random_key()})) client->wait();
        if (sent % 1'000'000 == 0) fmt::print(stderr, "{} of {} keys\n", sent, count);
    }
    while (client->pending() > 0) client->wait();
}

/// Prints a line when its session is open.
void print_longest_wait(const cluster::ClusterClientContext& context, int seconds) {
    using Clock = std::chrono::steady_clock;
    const auto client = tern::node::exactly_once_client(context, {.timeout_ns = kDayNs});
    client->call(kCommand);
    fmt::print("calling\n");
    static_cast<void>(std::fflush(stdout));
    Clock::duration longest{};
    for (const auto end = Clock::now() + std::chrono::seconds(seconds); Clock::now() < end;) {
        const auto begin = Clock::now();
        client->call(kCommand, {.key = random_key()});
        longest = std::max(longest, Clock::now() - begin);
    }
    fmt::print("longest {}\n", std::chrono::duration<double, std::milli>(longest).count());
}

int run(int argc, char** argv) {
    const std::string_view mode = argc > 2 ? argv[1] : "";
    if (mode == "memory") return tern::node::run_member<Service<false>>(argc - 1, argv + 1);
    if (mode == "store") return tern::node::run_member<Service<true>>(argc - 1, argv + 1);
    if (argc != 4) throw tern::Error("run this through ./dev bench expiry");
    cluster::ClusterClientContext context;
    context.ingress_endpoints = argv[2];
    if (mode == "fill") {
        const std::size_t percent = std::stoul(argv[3]);
        register_clients(context, kLimits.max_clients * percent / 100);
        add_keys(context, kLimits.max_key_bytes / kBytesPerKey * percent / 100);
    } else {
        print_longest_wait(context, std::stoi(argv[3]));
    }
    return 0;
}

}  // namespace
}  // namespace expiry

int main(int argc, char** argv) try {
    return expiry::run(argc, argv);
} catch (const std::exception& error) {
    static_cast<void>(std::fprintf(stderr, "%s\n", error.what()));
    return 1;
}
