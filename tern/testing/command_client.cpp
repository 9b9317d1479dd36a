#include "tern/testing/command_client.hpp"

#include <fmt/format.h>

#include "tern/base/duration.hpp"
#include "tern/client/aeron.hpp"
#include "tern/testing/descriptions.hpp"
#include "tern/testing/sim/driver_actor.hpp"
#include "tern/testing/sim/member_options.hpp"

namespace tern::testkit {

namespace {
constexpr platform::sim::Range kSessionLengthNs{500 * kNanosPerMilli, 10 * kNanosPerSecond};
constexpr platform::sim::Range kCommandPauseNs{0, 80 * kNanosPerMilli};
constexpr std::uint32_t kCommandBurstPpm = 300'000;
/// The caller's length follows in one byte.
constexpr std::string_view kCallerMark = "\xF7WHO\x9C\x9C";
}  // namespace

void separate_caller(LogEntry& entry) {
    std::string& message = entry.message;
    if (!message.starts_with(kCallerMark) || message.size() == kCallerMark.size()) return;
    const auto length = static_cast<unsigned char>(message[kCallerMark.size()]);
    entry.caller = message.substr(kCallerMark.size() + 1, length);
    message.erase(0, kCallerMark.size() + 1 + length);
}

CommandRequest make_request(int client, std::int64_t number, platform::sim::Prng& prng) {
    return {client, number, [&prng](std::int64_t min, std::int64_t max) {
                if (min > max)
                    throw Error(fmt::format("random({}, {}) has an empty range", min, max));
                return prng.between({min, max});
            }};
}

CommandClient::CommandClient(sim::Run& run, platform::sim::Host& host, Spec spec)
    : Actor(run, host, fmt::format("client-{}", spec.index)),
      spec_(std::move(spec)),
      command_prng_(run.prng().fork()) {}

void CommandClient::live(platform::Platform platform) {
    client::Context context;
    context.aeron_directory = sim::kAeronDirectory;
    context.use_conductor_invoker = true;
    context.await_idle = [this] { idle(0); };
    context.error_handler = [this](const std::exception& error) { tell(error.what()); };
    while (!should_end()) {
        try {
            const auto aeron = client::Aeron::connect(context, platform);
            while (!should_end() && !aeron->is_closed()) run_session(*aeron, platform);
        } catch (const Error& error) {
            tell(error.what());
        }
        idle(0);
    }
}

void CommandClient::run_session(client::Aeron& aeron, platform::Platform platform) {
    cluster::ClusterClientContext context;
    context.ingress_channel = "aeron:udp?term-length=64k";
    context.ingress_endpoints = spec_.ingress_endpoints;
    context.egress_channel = "aeron:udp?endpoint=" + sim::ip_of(host()) + ":0";
    context.listener.on_message = [&](const cluster::EgressMessage& reply) {
        record(ClientEvent::Kind::reply, reply.cluster_session_id,
               std::string(as_text(reply.payload)));
    };
    cluster::AsyncClusterClient session(std::move(context), aeron, platform);
    const std::int64_t end_ns = the_run().now_ns() + the_run().prng().between(kSessionLengthNs);
    while (!should_end() && !session.is_closed()) {
        if (session.is_connected() && the_run().now_ns() >= end_ns) session.begin_close();
        int work = aeron.do_work();
        work += session.do_work();
        idle(work + send_if_due(session));
    }
}

int CommandClient::send_if_due(cluster::AsyncClusterClient& session) {
    if (!is_alive() || !session.is_connected() || the_run().now_ns() < next_send_ns_) return 0;
    if (!command_) generate_command();
    if (!command_ || session.offer(caller_prefix_ + *command_) <= 0) return 0;
    record(ClientEvent::Kind::command, session.cluster_session_id(),
           *std::exchange(command_, std::nullopt));
    auto& prng = the_run().prng();
    if (!prng.chance(kCommandBurstPpm))
        next_send_ns_ = the_run().now_ns() + prng.between(kCommandPauseNs);
    return 1;
}

void CommandClient::generate_command() {
    CommandRequest request = make_request(spec_.index, command_count_++, command_prng_);
    try {
        std::string command = spec_.options.command(request);
        if (request.caller.size() > cluster::kMaxKeyLength)
            throw Error("a caller may have at most 255 bytes");
        caller_prefix_.clear();
        if (!request.caller.empty())
            caller_prefix_.append(kCallerMark)
                .append(1, static_cast<char>(request.caller.size()))
                .append(request.caller);
        const std::size_t limit = kMaxSimulatedMessageLength - caller_prefix_.size();
        if (command.size() > limit) {
            throw Error(fmt::format("the command has {} bytes, but the limit is {}", command.size(),
                                    limit));
        }
        command_ = std::move(command);
    } catch (const std::exception& error) {
        spec_.log.fail(
            {.culprit = Failure::Culprit::test,
             .problem =
                 fmt::format("Command {} of client {} could not be generated: {}", request.number,
                             request.client, quote(error.what(), kMaxQuotedErrorLength)),
             .likely_cause = "The function in SimulationOptions::command has a mistake."});
    }
}

void CommandClient::record(ClientEvent::Kind kind, std::int64_t session_id, std::string message) {
    if (!is_alive()) return;
    spec_.history.client_events.push_back(
        {kind, spec_.index, session_id, the_run().now_ns(), std::move(message)});
}

}  // namespace tern::testkit
