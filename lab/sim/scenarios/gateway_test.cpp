// The HTTP gateway without its sockets, in front of a simulated cluster.

#include "tern/node/gateway/gateway.hpp"

#include <gtest/gtest.h>

#include <array>
#include <deque>
#include <map>

#include "lab/sim/actors/change_actor.hpp"
#include "lab/sim/actors/program_actor.hpp"
#include "lab/sim/harness/sealing.hpp"
#include "lab/sim/scenarios/trio.hpp"
#include "tern/cluster/service/state_machine.hpp"
#include "tern/node/gateway/exchange.hpp"
#include "tern/testing/sim/member_options.hpp"

namespace tern::sim::gateway_test {
namespace {

namespace http = node::gateway;

/// Replies with the name that its caller's session was opened with, and the number of commands.
class CallCounter final : public cluster::StateMachine {
  public:
    CallCounter(int& highest_count, std::int64_t key_timeout_ns) : highest_count_(highest_count) {
        enable_exactly_once({.key_timeout_ns = key_timeout_ns});
        enable_queries();
        enable_events({.consumers = {"warehouse", "audit", "spare"}});
    }

  private:
    void on_session_open(cluster::ClientSession& session, std::int64_t /*timestamp*/) override {
        names_[session.id()] = as_text(session.encoded_principal());
    }
    void on_message(cluster::ClientSession* sender, ConstBytes /*command*/) override {
        if (as_text(sender->encoded_principal()) == "mallory") throw cluster::Refusal("not you");
        highest_count_ = std::max(highest_count_, ++count_);
        const auto name = names_.try_emplace(sender->id(), as_text(sender->encoded_principal()));
        answer(sender, fmt::format("{}:{}", name.first->second, count_));
    }
    void on_query(std::string_view caller, ConstBytes /*query*/,
                  std::string& reply) const override {
        if (caller == "mallory") throw cluster::Refusal("not you");
        reply = fmt::format("{}:{}", caller, count_);
    }
    void save(cluster::SnapshotWriter& snapshot) override {
        snapshot.write(std::to_string(count_));
    }
    void load(ConstBytes record) override { count_ = std::stoi(std::string(as_text(record))); }

    int& highest_count_;
    int count_ = 0;
    std::map<std::int64_t, std::string> names_;
};

struct CountingCluster {
    CountingCluster(Run& its_run, std::size_t size, std::string_view users = {},
                    const NodeSettings& settings = {}, bool is_second = false)
        : run(is_second ? its_run : in_fair_weather(its_run)) {
        const std::string_view name = is_second ? "other" : "node";
        std::vector<virtual_world::Host*> hosts;
        std::vector<std::string> ips;
        while (hosts.size() < size) {
            hosts.push_back(&run.world().add_host(fmt::format("{}-{}", name, hosts.size())));
            ips.push_back(ip_of(*hosts.back()));
        }
        for (auto* const host : hosts) {
            auto options = member_options(ips, nodes.size());
            options.has_data_defaults = true;
            options.settings.insert(options.settings.end(), settings.begin(), settings.end());
            options.make_service = [this](const virtual_world::Process&) {
                return std::make_shared<CallCounter>(highest_count, key_timeout_ns);
            };
            if (!users.empty()) {
                auto& editor = host->start("editor");
                editor.platform()
                    .storage.create("/users", {.visibility = platform::Visibility::owner_only})
                    ->write_at(0, as_bytes(users));
                editor.kill();
                options.settings.emplace_back("tern.cluster.auth.file", "/users");
            }
            endpoints += options.layout.ingress_endpoint + ",";
            nodes.emplace_back(run, *host, std::move(options));
        }
    }

    /// Starts the members that are not running, and returns the leader.
    NodeActor& start() {
        for (auto& node : nodes) {
            if (!node.is_running()) node.start();
        }
        run.await("all members to serve", kStoryPatienceNs, [&] {
            return std::ranges::all_of(nodes, &NodeActor::is_in_office) &&
                   std::ranges::any_of(nodes, &NodeActor::is_serving);
        });
        return *std::ranges::find_if(nodes, &NodeActor::is_serving);
    }

    Run& run;
    int highest_count = 0;
    std::int64_t key_timeout_ns = cluster::ExactlyOnceLimits{}.key_timeout_ns;
    std::string endpoints;
    std::deque<NodeActor> nodes;
};

/// A gateway on its own host, with one connection. Its first caller is the operator "ada".
class SimulatedGateway {
  public:
    SimulatedGateway(CountingCluster& members, const std::string& name,
                     std::string_view secret = {})
        : run_(members.run),
          driver_(run_, run_.world().add_host(name),
                  make_driver_context(kDirectory, driver::ThreadingMode::shared)),
          program_(run_, host(), kDirectory, [this](auto&, auto& aeron) { serve(aeron); }) {
        context_.ingress_channel = "aeron:udp";
        context_.ingress_endpoints = members.endpoints;
        context_.egress_channel = fmt::format("aeron:udp?endpoint={}:0", ip_of(host()));
        if (secret.empty()) return;
        context_.credentials.encoded_credentials = [text = as_bytes(secret)] {
            return std::vector(text.begin(), text.end());
        };
    }

    [[nodiscard]] virtual_world::Host& host() const { return driver_.host(); }
    SimulatedGateway& as(const std::string& name, PeerRole role = PeerRole::client) {
        caller_ = {name, role};
        return *this;
    }
    /// Its requests name no caller, as those of a native client.
    SimulatedGateway& as_itself() {
        caller_ = {.role = PeerRole::operator_};
        return *this;
    }
    void use_stamp(std::string_view stamp) {
        stamp_ = stamp.empty() ? "" : fmt::format("Tern-Stamp: {}\r\n", stamp);
    }
    [[nodiscard]] std::string last_stamp() const {
        std::string_view rest = response_;
        while (!rest.empty() && !rest.starts_with("Tern-Stamp:")) http::take_item(rest, '\n');
        http::take_item(rest, ':');
        return std::string(http::take_item(rest, '\r'));
    }
    /// The elapsed time in the stamp of the response to the request that was sent last.
    [[nodiscard]] std::int64_t await_elapsed_ns() {
        run_.await("a response", kStoryPatienceNs, [&] { return !response_.empty(); });
        const auto stamp = cluster::ClusterStamp::parse(last_stamp());
        if (!stamp) run_.violation("no stamp in " + response_);
        return stamp.value_or(cluster::ClusterStamp{}).elapsed_ms * kNanosPerMilli;
    }
    void kill() {
        program_.kill();
        driver_.kill();
    }

    void send(std::string_view route, std::string_view key) {
        if (!driver_.is_running()) {
            driver_.start();
            program_.start();
        }
        const std::string_view body = route.starts_with("PUT") && key == kAcknowledge ? "0" : "";
        request_ = fmt::format(
            "{} HTTP/1.1\r\nHost: localhost\r\nIdempotency-Key: {}\r\n{}Content-Length: "
            "{}\r\n\r\n{}",
            route, key, stamp_, body.size(), body);
        response_.clear();
    }

    /// Repeats the request after a 503, as a client does.
    void expect(std::string_view route, std::string_view key, std::string_view text,
                int max_attempts = 10) {
        for (int attempt = 0; attempt < max_attempts; ++attempt) {
            send(route, key);
            run_.await("a response", kStoryPatienceNs, [&] { return !response_.empty(); });
            if (!response_.starts_with("HTTP/1.1 503")) break;
        }
        if (!response_.contains(text))
            run_.violation(
                fmt::format("{} at {}: no {} in {}", route, host().name(), text, response_));
    }

    void acknowledge(std::string_view consumer, std::string_view text) {
        expect(fmt::format("PUT /v1/consumers/{}", consumer), kAcknowledge, text);
    }

  private:
    static constexpr std::string_view kAcknowledge = "acknowledge";
    static constexpr const char* kDirectory = "/dev/shm/aeron-gateway";

    void serve(client::Aeron& aeron) {
        const platform::Platform platform = program_.platform();
        node::GatewayCounters counters;
        http::BufferBudget budget;
        http::Site site{{}, {}, platform.clock, budget, counters};
        std::optional<http::Exchange> exchange(site);
        http::Gateway gateway(
            {context_, aeron, platform, [this](int) { program_.pause(); }, 5 * kNanosPerSecond},
            budget);
        while (program_.pause()) {
            site.access.anonymous = caller_;
            exchange->receive(std::exchange(request_, {}));
            if (auto operation = exchange->advance()) {
                gateway.submit(std::move(*operation),
                               [&](auto response) { exchange->respond(std::move(response)); });
            }
            gateway.poll();
            response_ += exchange->output();
            exchange->on_sent(exchange->output().size());
            if (exchange->state() == http::Exchange::State::closing) exchange.emplace(site);
        }
    }

    Run& run_;
    cluster::ClusterClientContext context_;
    http::Caller caller_{"ada", PeerRole::operator_};
    std::string stamp_;
    std::string request_;
    std::string response_;
    DriverActor driver_;
    ProgramActor program_;
};

constexpr std::string_view kUsers = "edge s1 operator\nshop s2 client\nwarehouse s3 client\n";
constexpr std::string_view kCall = "POST /v1/call";
constexpr std::string_view kQuery = "POST /v1/query";
constexpr std::string_view kEvents = "GET /v1/events";
constexpr std::string_view kForbidden = "403 Forbidden";
constexpr std::string_view kDone = "204 No Content";

/// The gateway and the leader die together: first when the command has been applied, and then at a
/// random moment. The surviving gateway's session is older than the failover.
void retry_at_another_gateway(Run& run) {
    CountingCluster members(run, 3, kUsers);
    SimulatedGateway survivor(members, "survivor", "edge:s1");
    for (const int count : {2, 3}) {
        NodeActor& leader = members.start();
        const std::string key = fmt::format("order-{}", count);
        SimulatedGateway victim(members, "victim-of-" + key, "edge:s1");
        survivor.expect(kCall, "order-1", "ada:1");
        victim.expect(kCall, "order-1", "ada:1");
        victim.send(kCall, key);
        if (count == 2) {
            run.await("the command", kStoryPatienceNs, [&] { return members.highest_count == 2; });
        } else {
            run.pass(run.prng().between({0, 5 * kNanosPerMilli}));
        }
        victim.kill();
        leader.kill();
        for (const auto route : {kCall, kQuery})
            survivor.expect(route, key, fmt::format("ada:{}", count));
    }
}

TEST(Gateway, ARetryIsAppliedOnceAfterItsGatewayAndTheLeaderAreKilled) {
    expect_to_depend_on(Fault::key_forgotten, retry_at_another_gateway);
}

TEST(Gateway, ARetryAfterAnErasureGetsNoReplyAndIsNotApplied) {
    expect_to_depend_on(Fault::erasure_keeps_replies, [](sim::Run& run) {
        CountingCluster members(run, 3, {}, {{"aeron.archive.segment.file.length", "64k"}});
        NodeActor& leader = members.start();
        SimulatedGateway gateway(members, "gateway");
        gateway.expect(kCall, "order-1", "ada:1");
        ChangeActor tool(run, leader.host(), leader.layout(),
                         cluster::ControlRequest{cluster::Operation::erase});
        tool.start();
        run.await("the erasure", kStoryPatienceNs, [&] { return !tool.is_running(); });
        if (tool.answer().state != cluster::ChangeState::done) run.violation(tool.answer().text);
        for (auto& node : members.nodes) node.kill();
        members.start();
        gateway.expect(kCall, "order-1", "reply_lost");
        gateway.expect(kCall, "order-2", "ada:2");
    });
}

TEST(Gateway, ARefusalIsA422WithTheServicesReply) {
    expect_to_work([](sim::Run& run) {
        CountingCluster members(run, 1, kUsers);
        members.start();
        SimulatedGateway gateway(members, "gateway", "edge:s1");
        for (const auto route : {kCall, kQuery}) {
            for (const char* part : {"HTTP/1.1 422", "Tern-Status: refused\r",
                                     "Content-Length: 7\r", "\r\n\r\nnot you"})
                gateway.as("mallory").expect(route, "order-1", part);
        }
    });
}

void expect_no_forwarding(SimulatedGateway& gateway) {
    for (const auto route : {kCall, kQuery, std::string_view("PUT /v1/consumers/db")})
        gateway.expect(route, "key", kForbidden);
}

TEST(Gateway, AUserWithTheRoleClientCannotNameAnotherCaller) {
    expect_to_depend_on(Fault::forwarding_unchecked, [](sim::Run& run) {
        CountingCluster members(run, 1, kUsers);
        SimulatedGateway shop(members, "shop", "shop:s2");
        members.start();
        expect_no_forwarding(shop);
    });
}

TEST(Gateway, APeerNeedsAnOperatorsCertificateToNameAnotherCaller) {
    expect_to_depend_on(Fault::forwarding_unchecked, [](sim::Run& run) {
        Sealing sealing(run, driver::SecurityMode::require);
        CountingCluster members(run, 1);
        SimulatedGateway edge(members, "edge");
        SimulatedGateway shop(members, "shop");
        sealing.set_role(edge.host(), "operator");
        members.start();
        expect_no_forwarding(shop);
        edge.expect(kCall, "other", "ada:1");
    });
}

TEST(Gateway, ModeAcceptTrustsOnlyAPeerWithACertificate) {
    expect_to_depend_on(Fault::unsealed_peer_trusted, [](sim::Run& run) {
        Sealing sealing(run, driver::SecurityMode::accept);
        CountingCluster members(run, 3);
        SimulatedGateway edge(members, "edge");
        SimulatedGateway stranger(members, "stranger");
        sealing.set_role(edge.host(), "operator");
        sealing.set_role(stranger.host(), "none");
        NodeActor& leader = members.start();
        expect_no_forwarding(stranger);
        stranger.as_itself().expect(kCall, "first", "\n:1");
        for (const auto route : {kCall, kQuery}) edge.expect(route, "second", "ada:2");
        leader.kill();
        for (const auto route : {kCall, kQuery}) edge.expect(route, "third", "ada:3");
    });
}

TEST(Gateway, ACertificateServesInPlaceOfASecretInModeAccept) {
    expect_to_depend_on(Fault::certificate_not_offered, [](sim::Run& run) {
        Sealing sealing(run, driver::SecurityMode::accept);
        CountingCluster members(run, 3, kUsers);
        SimulatedGateway edge(members, "edge");
        sealing.set_role(edge.host(), "operator");
        NodeActor& leader = members.start();
        edge.as_itself().expect(kCall, "first", ":1", 1);
        edge.expect("GET /v1/ready", "-", "200 OK");
        leader.kill();
        edge.expect(kCall, "second", ":2");
    });
}

TEST(Gateway, APartOfABatchIsFetchedAgainAfterAFailover) {
    expect_to_depend_on(Fault::batch_position_ignored, [](sim::Run& run) {
        CountingCluster members(run, 3);
        SimulatedGateway edge(members, "edge");
        NodeActor& leader = members.start();
        edge.expect(kCall, "lane", "ada:1");
        edge.expect("POST /v1/call?positions=7", "lane", "ada:2");
        leader.kill();
        edge.expect("POST /v1/call?positions=7", "lane", "ada:2");
        edge.expect("POST /v1/call?positions=0", "lane", "ada:1");
    });
}

/// The gateway may keep one session, so its callers take turns.
TEST(Gateway, ASessionBelongsToItsCaller) {
    expect_to_depend_on(Fault::session_keeps_gateway_name, [](sim::Run& run) {
        CountingCluster members(run, 1, kUsers);
        SimulatedGateway edge(members, "edge", "edge:s1");
        members.start();
        int count = 0;
        for (const std::string name : {"web", "", "zoë", "web"}) {
            ++count;
            edge.as(name).expect(kCall, std::to_string(count), fmt::format("\n{}:{}", name, count));
        }
    });
}

TEST(Gateway, OnlyAnOwnerAcknowledgesForAConsumer) {
    expect_to_depend_on(Fault::consumer_owner_unchecked, [](sim::Run& run) {
        CountingCluster members(run, 3, kUsers, {{"tern.cluster.consumer.owners", "audit=shop"}});
        SimulatedGateway edge(members, "edge", "edge:s1");
        SimulatedGateway shop(members, "shop", "shop:s2");
        NodeActor& leader = members.start();
        const auto check = [&](SimulatedGateway& as_shop) {
            as_shop.acknowledge("warehouse", kForbidden);
            as_shop.acknowledge("audit", kDone);
            as_shop.acknowledge("spare", kForbidden);
        };
        edge.acknowledge("warehouse", kDone);
        edge.as("warehouse").acknowledge("warehouse", kDone);
        edge.as_itself().acknowledge("spare", kDone);
        edge.as("warehouse");
        edge.acknowledge("audit", kForbidden);
        check(edge.as("shop"));
        check(shop.as_itself());
        leader.kill();
        check(shop);
    });
}

TEST(Gateway, OnlyListedCallersReadEvents) {
    expect_to_depend_on(Fault::event_reader_unchecked, [](sim::Run& run) {
        CountingCluster members(run, 1, kUsers, {{"tern.cluster.event.readers", "warehouse"}});
        SimulatedGateway edge(members, "edge", "edge:s1");
        SimulatedGateway shop(members, "shop", "shop:s2");
        members.start();
        edge.expect(kEvents, "-", "200 OK");
        edge.as("warehouse").expect(kEvents, "-", "200 OK");
        edge.as("shop").expect(kEvents, "-", kForbidden);
        shop.as_itself().expect(kEvents, "-", kForbidden);
        shop.expect(kQuery, "-", "shop:0");
    });
}

TEST(Gateway, NoClientReadsEventsUntilItIsGrantedThat) {
    expect_to_work([](sim::Run& run) {
        CountingCluster members(run, 1, kUsers, {{"tern.cluster.consumer.owners", "audit=shop"}});
        SimulatedGateway edge(members, "edge", "edge:s1");
        members.start();
        edge.as("warehouse").expect(kEvents, "-", kForbidden);
        edge.as("shop").expect(kEvents, "-", "200 OK");
    });
}

TEST(Gateway, ARequestThatHasOutlivedItsKeyIsRefused) {
    expect_to_depend_on(Fault::old_request_applied, [](sim::Run& run) {
        CountingCluster members(run, 3);
        members.key_timeout_ns = 3 * kNanosPerSecond;
        SimulatedGateway edge(members, "edge");
        NodeActor& leader = members.start();
        edge.use_stamp("0");
        edge.expect(kCall, "first", "ada:1");
        const std::string stamp = edge.last_stamp();
        edge.use_stamp(stamp);
        edge.expect(kCall, "second", "ada:2");
        run.pass(2 * members.key_timeout_ns);
        // The gateway has been idle, and gets a fresh stamp for a caller that sends none.
        edge.use_stamp("");
        edge.expect(kCall, "third", "ada:3", 1);
        leader.kill();
        for (const std::string& old : {stamp, std::string("0")}) {
            edge.use_stamp(old);
            edge.expect(kCall, "second", "too_old");
        }
        edge.use_stamp(edge.last_stamp());
        edge.expect(kCall, "fourth", "ada:4");
    });
}

/// A client stamps a retry with a later response's time, less the retry's age and 250 ms. If the
/// key were older than that, the service could forget it and still accept the retry.
TEST(Gateway, AKeyIsNotDatedBeforeItsRequestWhereverTheLeaderStalls) {
    expect_to_depend_on(Fault::key_dated_before_stall, [](sim::Run& run) {
        CountingCluster members(run, 1);
        std::array edges{SimulatedGateway(members, "east"), SimulatedGateway(members, "west")};
        NodeActor& leader = members.start();
        for (auto& edge : edges) edge.expect(kCall, "connect", "200 OK");
        auto& schedule = run.world().scheduler().options();
        schedule.preempt_ns = {kNanosPerMicro, kNanosPerMicro};
        for (std::size_t round = 0; round < 240; ++round) {
            auto& early = edges[round % 2];
            auto& late = edges[1 - round % 2];
            // A call waits for the module, which then takes a microsecond for each system call.
            leader.stall_module(20 * kNanosPerMilli);
            const std::int64_t stall_ns = run.now_ns() + 20 * kNanosPerMilli +
                                          static_cast<std::int64_t>(round / 4) * kNanosPerMicro;
            early.send(kCall, fmt::format("early-{}", round));
            run.pass(18 * kNanosPerMilli);
            schedule.preempt_ppm = virtual_world::kPpm;
            run.pass(stall_ns - run.now_ns());
            schedule.preempt_ppm = 0;
            leader.stall_module(450 * kNanosPerMilli);
            run.pass(400 * kNanosPerMilli);

            const std::int64_t sent_ns = run.now_ns();
            late.send(kCall, fmt::format("late-{}", round));
            const std::int64_t key_ns = late.await_elapsed_ns();
            static_cast<void>(early.await_elapsed_ns());
            late.send(kCall, fmt::format("fresh-{}", round));
            const std::int64_t fresh_ns = late.await_elapsed_ns();
            if (key_ns < fresh_ns - (run.now_ns() - sent_ns) - 250 * kNanosPerMilli)
                run.violation("a key is older than the stamp that its retry would have");
        }
    });
}

TEST(Gateway, NobodyFollowsAnEmptyMember) {
    expect_to_depend_on(Fault::other_cluster_followed, [](sim::Run& run) {
        CountingCluster members(run, 1);
        CountingCluster empty(run, 1, {}, {}, /*is_second=*/true);
        SimulatedGateway astray(empty, "astray");
        members.endpoints = empty.endpoints + members.endpoints;
        SimulatedGateway edge(members, "edge");
        NodeActor& leader = members.start();
        edge.expect(kCall, "first", "ada:1");
        astray.use_stamp(edge.last_stamp());
        empty.start();
        for (const auto route : {kQuery, kCall}) astray.expect(route, "second", "other_cluster");
        edge.expect(kQuery, "-", "ada:1");
        leader.kill();
        edge.expect(kCall, "second", "another cluster", 3);
        members.start();
        edge.expect(kCall, "second", "ada:2");
        if (empty.highest_count != 0) run.violation("the empty member has applied a command");
    });
}

}  // namespace
}  // namespace tern::sim::gateway_test
