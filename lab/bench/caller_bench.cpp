// tern bench caller: the C++ caller of lab/bench/scripts/bench_interfaces.py, which describes the
// arguments.

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <map>

#include "lab/bench/benches.hpp"
#include "tern/base/duration.hpp"
#include "tern/node/embedded_client.hpp"

namespace tern::tools::bench {
namespace {

struct CallerOptions {
    std::string members;
    std::string kind;
    std::size_t callers = 1;
    double seconds = 1;
    std::string request;
};

void time_requests(const CallerOptions& options) {
    const platform::Clock& clock = platform::posix::make_platform().clock;
    std::map<std::uint64_t, std::int64_t> begun_ns;
    std::vector<std::int64_t> times_ns;
    const auto on_result = [&](const auto& result) {
        if (result.status != decltype(result.status)::ok) throw Error(std::string(result.error));
        times_ns.push_back(clock.nano_time() - begun_ns.extract(result.id).mapped());
    };
    cluster::ClusterClientContext context;
    context.ingress_endpoints = options.members;
    cluster::CallOptions calls;
    calls.on_result = on_result;
    calls.on_query_result = on_result;
    const auto client = node::exactly_once_client(context, calls);
    const bool is_call = options.kind == "call";
    static_cast<void>(is_call ? client->call(options.request) : client->query(options.request));
    const std::int64_t end_ns =
        clock.nano_time() + static_cast<std::int64_t>(options.seconds * kNanosPerSecond);
    for (std::int64_t now_ns = 0; (now_ns = clock.nano_time()) < end_ns; client->wait()) {
        while (begun_ns.size() < options.callers) {
            const ConstBytes request = as_bytes(options.request);
            const auto id =
                is_call ? client->call_async(request) : client->query_async({.request = request});
            if (!id) break;
            begun_ns[*id] = now_ns;
        }
    }
    fmt::print("{}\n", fmt::join(times_ns, "\n"));
}

}  // namespace

void add_caller_bench(Command& bench) {
    auto options = std::make_shared<CallerOptions>();
    Command command =
        bench.add_command("caller", "Time one request again and again, for ./dev bench interfaces");
    command.add_option("members", options->members, "The members' addresses").required();
    command.add_option("kind", options->kind, "What to send").one_of({"call", "query"}).required();
    command.add_option("callers", options->callers, "Number of requests in flight").required();
    command.add_option("seconds", options->seconds, "Measurement time, in seconds").required();
    command.add_option("request", options->request, "The command or the query").required();
    command.footer("Example:\n  tern bench caller localhost:9000 query 1 5 'SELECT 1'");
    command.run([options] { time_requests(*options); });
}

}  // namespace tern::tools::bench
