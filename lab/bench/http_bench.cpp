// The service and the native client of `./dev bench http`, which is in lab/bench/http. The clients'
// conformance suite uses the same service.

#include <fmt/format.h>

#include <functional>
#include <string>
#include <unordered_map>
#include <vector>

#include "lab/bench/benches.hpp"
#include "tern/cluster/service/state_machine.hpp"
#include "tern/node/embedded_client.hpp"
#include "tern/node/run_member.hpp"
#include "tern/platform/posix/signals.hpp"
#include "tern/tools/command_line.hpp"
#include "tern/tools/json.hpp"

namespace tern::tools::bench {
namespace {

/// The commands are `add NAME` and `emit DATA`. `get NAME`, `long TEXT`, `who` and `throw` also
/// work as queries. Anything else is echoed.
class TallyMachine final : public cluster::StateMachine {
  public:
    TallyMachine(const cluster::EventOptions& events, std::int64_t key_seconds) {
        enable_exactly_once({.key_timeout_ns = key_seconds * kNanosPerSecond});
        enable_queries();
        enable_events(events);
    }

    void on_message(cluster::ClientSession* sender, ConstBytes message) override {
        const std::string_view command = as_text(message);
        std::string reply;
        if (command.starts_with("add ")) {
            reply = line(command.substr(4), ++counts_[std::string(command.substr(4))]);
        } else if (command.starts_with("emit ")) {
            emit(command.substr(5));
        } else if (sender != nullptr) {
            on_query(as_text(sender->encoded_principal()), message, reply);
        }
        answer(sender, reply);
    }
    void on_query(std::string_view caller, ConstBytes request, std::string& reply) const override {
        const std::string_view query = as_text(request);
        if (query == "throw") throw Error("the caller asked for an exception");
        if (query.starts_with("refuse ")) throw cluster::Refusal(query.substr(7));
        if (query.starts_with("get ")) {
            const auto found = counts_.find(std::string(query.substr(4)));
            reply = line(query.substr(4), found == counts_.end() ? 0 : found->second);
        } else if (query.starts_with("long ")) {
            reply = query;
            reply.resize(kLongReplyBytes);
        } else {
            reply = query == "who" ? caller : query;
        }
    }
    void save(cluster::SnapshotWriter& snapshot) override {
        for (const auto& [name, count] : counts_) snapshot.write(line(name, count));
    }
    void load(ConstBytes record) override {
        const std::string text(as_text(record));
        const std::size_t sign = text.rfind('=');
        counts_[text.substr(0, sign)] = std::stoll(text.substr(sign + 1));
    }

  private:
    static constexpr std::size_t kLongReplyBytes = 400'000;

    static std::string line(std::string_view name, std::int64_t count) {
        return fmt::format("{}={}", name, count);
    }

    std::unordered_map<std::string, std::int64_t> counts_;
};

struct TallyLoadOptions {
    std::string members;
    double seconds = 1;
};

class TallyLoad {
  public:
    explicit TallyLoad(const TallyLoadOptions& options) : seconds_(options.seconds) {
        cluster::ClusterClientContext context;
        context.ingress_endpoints = options.members;
        client_ = node::exactly_once_client(
            context, {.on_result = [this](const auto& result) { on_call(result); },
                      .on_query_result = [this](const auto& result) { on_query(result); }});
        for (std::size_t key = 0; key < kTallyKeys; ++key) {
            adds_.push_back(fmt::format("add {:028}", key));
            gets_.push_back(fmt::format("get {:028}", key));
        }
    }

    nlohmann::ordered_json measure() {
        nlohmann::ordered_json figures;
        figures["native call p50, us"] = median_us([&] { client_->call(next(adds_)); });
        figures["native query p50, us"] = median_us([&] { client_->query(next(gets_)); });
        figures["native calls/s"] =
            rate(replies_, [&] { return client_->call_async(next(adds_)).has_value(); });
        figures["native queries/s"] = rate(replies_, [&] {
            return client_->query_async({.request = as_bytes(next(gets_))}).has_value();
        });

        const std::string command = "emit " + std::string(32, 'x');
        cursor_ = client_->event_status().newest;
        figures["native live events/s"] = rate(
            events_, [&] { return read_events() || client_->call_async(command).has_value(); });
        const cluster::EventStatus stored = client_->event_status();
        cursor_ = stored.oldest;
        figures["native stored events/s"] = rate(events_, [&] {
            if (cursor_ == stored.newest) cursor_ = stored.oldest;
            return read_events();
        });
        return figures;
    }

  private:
    const std::string& next(const std::vector<std::string>& requests) {
        return requests[next_key_++ % kTallyKeys];
    }
    [[nodiscard]] double now() const {
        return static_cast<double>(platform_.clock.nano_time()) / 1e9;
    }

    double median_us(const std::function<void()>& request) const {
        request();  // The first one connects.
        std::vector<double> latencies;
        const double end = now() + seconds_;
        do {
            const double begin = now();
            request();
            latencies.push_back((now() - begin) * 1e6);
        } while (now() < end);
        return median(std::move(latencies));
    }
    /// How fast `counter` rises while `submit` keeps the window full.
    double rate(const std::size_t& counter, const std::function<bool()>& submit) {
        const std::size_t before = counter;
        const double begin = now();
        while (now() < begin + seconds_ || counter == before) {
            while (submit()) {
            }
            poll();
        }
        const double result = static_cast<double>(counter - before) / (now() - begin);
        while (client_->pending() > 0) poll();
        return result;
    }
    void poll() {
        if (platform::posix::ShutdownSignal::of_process().is_raised()) throw Error("interrupted");
        client_->wait();
    }
    bool read_events() {
        if (event_query_) return false;
        event_query_ = client_->query_async({.kind = cluster::QueryKind::events, .after = cursor_});
        return event_query_.has_value();
    }
    void on_call(const cluster::CallResult& result) {
        if (result.status != cluster::CallStatus::ok) throw Error(std::string(result.error));
        ++replies_;
    }
    void on_query(const cluster::QueryResult& result) {
        if (result.status != cluster::QueryStatus::ok) throw cluster::QueryError(result);
        ++replies_;
        if (result.id != event_query_) return;
        event_query_.reset();
        events_ += cluster::decode_events(result.reply).size();
        cursor_ = result.cursor.value();
    }

    double seconds_;
    platform::Platform platform_ = platform::posix::make_platform();
    std::vector<std::string> adds_;
    std::vector<std::string> gets_;
    std::size_t next_key_ = 0;
    std::size_t replies_ = 0;
    std::size_t events_ = 0;
    cluster::EventCursor cursor_;
    std::optional<cluster::QueryId> event_query_;
    std::shared_ptr<cluster::ExactlyOnceClient> client_;
};

void add_tally_member(Command& bench) {
    auto events = std::make_shared<cluster::EventOptions>();
    auto key_seconds = std::make_shared<int>(
        static_cast<int>(cluster::ExactlyOnceLimits{}.key_timeout_ns / kNanosPerSecond));
    auto flags = std::make_shared<std::vector<std::string>>();
    Command command = bench.add_command("tally-member", "Run a member for ./dev bench http");
    command.add_option("--event-bytes", events->max_bytes, "Size of the event table").as_size();
    command.add_option("--key-seconds", *key_seconds, "Lifetime of an idempotency key")
        .in_range(1, 86'400);
    command.add_option("flags", *flags, "The member's flags, after --").required();
    command.footer("Example: tern bench tally-member -- --data tally --members localhost:9000");
    command.run_for_code([events, key_seconds, flags] {
        std::vector<const char*> argv{"tern"};
        for (const std::string& flag : *flags) argv.push_back(flag.c_str());
        return node::run_member(
            [&] { return std::make_shared<TallyMachine>(*events, *key_seconds); },
            static_cast<int>(argv.size()), argv.data());
    });
}

}  // namespace

void add_http_bench(Command& bench) {
    add_tally_member(bench);
    add_bare_http(bench);
    auto options = std::make_shared<TallyLoadOptions>();
    Command command = bench.add_command("tally-load", "Run the native client of ./dev bench http");
    command.add_option("--endpoints", options->members, "The list of members").required();
    command.add_option("--seconds", options->seconds, "Duration of each measurement")
        .in_range(0.01, 60.0)
        .show_default();
    command.footer("Example: tern bench tally-load --endpoints localhost:9000");
    command.run([options] { fmt::print("{}\n", to_line(TallyLoad(*options).measure())); });
}

}  // namespace tern::tools::bench
