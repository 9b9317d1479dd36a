// A connection to the HTTP gateway. The first byte sets the size of the pieces in which the rest
// arrives, and whether there is a users file. Each item comes back as the cluster's reply.

#include "tern/node/event_text.hpp"
#include "tern/node/gateway/exchange.hpp"
#include "tern/node/gateway/results.hpp"
#include "tern/platform/posix/platform.hpp"
#include "tests/fuzz/target.hpp"

using namespace tern;

namespace {

void serve_exchange(node::gateway::Exchange& exchange, node::gateway::BufferBudget& budget) {
    do {
        exchange.on_sent(exchange.output().size());
        auto operation = exchange.advance();
        if (!operation) continue;
        fuzz::require(operation->body.size() <= node::gateway::kMaxBodyBytes);
        node::gateway::Job job(
            std::move(*operation), [&](auto response) { exchange.respond(std::move(response)); },
            budget);
        if (!job.admit()) continue;
        while (job.has_unsent()) {
            const cluster::QueryResult echo{.reply = as_bytes(job.next_item())};
            job.finish(job.advance(), query_response(job.operation(), echo));
        }
        fuzz::require(exchange.state() != node::gateway::Exchange::State::serving);
    } while (!exchange.output().empty());
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    if (size == 0) return 0;
    static const auto machine = platform::posix::make_platform();
    static node::GatewayCounters counters;
    node::gateway::BufferBudget budget{.limit = 20'000};
    node::gateway::Site site{{.origins = {"http://page"}}, {}, machine.clock, budget, counters};
    if (data[0] % 2 == 0) {
        site.access.anonymous = {.role = PeerRole::operator_};
    } else {
        site.access.users.emplace("", machine.storage);
    }
    const std::string_view text = as_text(fuzz::input(data, size));
    fuzz::require(!node::json_string(text).contains('\n'));
    node::gateway::Exchange exchange(site);
    for (std::size_t at = 1, piece = data[0] + 1U; at < size; at += piece) {
        exchange.receive(text.substr(at, piece));
        serve_exchange(exchange, budget);
    }
    return 0;
}
