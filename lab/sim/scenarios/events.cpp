#include "lab/sim/scenarios/events.hpp"

#include <fmt/format.h>

#include <deque>
#include <map>

#include "lab/sim/actors/archive_actor.hpp"
#include "lab/sim/actors/calling_actor.hpp"
#include "lab/sim/scenarios/member_troubles.hpp"
#include "tern/cluster/client/call_envelope.hpp"
#include "tern/cluster/event_relay.hpp"
#include "tern/cluster/log/log_entry.hpp"
#include "tern/cluster/log/stored_log.hpp"
#include "tern/cluster/log_fence.hpp"
#include "tern/cluster/service/state_machine.hpp"
#include "tern/testing/sim/nemesis.hpp"

namespace tern::sim {
namespace {

constexpr std::int64_t kEventsSettleNs = 120 * kNanosPerSecond;

/// Some events need several frames.
std::string order_event(const std::string& order) {
    return order + std::string(order.ends_with('7') ? 1500 : 0, ' ');
}

/// Numbers the orders, and emits one event for each.
class OrderService final : public cluster::StateMachine {
  public:
    struct Observer {
        std::function<void(const std::string& order, std::uint64_t number)> on_applied;
        std::function<bool()> strikes;  ///< as in MemberTroubles
        std::function<void(bool)> set_astray;
    };

    OrderService(Observer observer, std::size_t max_event_bytes) : observer_(std::move(observer)) {
        enable_queries();
        enable_events({.max_bytes = max_event_bytes, .consumers = {"warehouse", "relay"}});
    }
    void on_start(cluster::Cluster& cluster, client::Image* snapshot) override {
        StateMachine::on_start(cluster, snapshot);
        observer_.set_astray(is_astray_);
    }
    void on_message(cluster::ClientSession* sender, ConstBytes message) override {
        const std::string order(as_text(message));
        if (observer_.strikes()) {
            observer_.set_astray(is_astray_ = true);
            throw Error("the service's database is full");
        }
        ++count_;
        if (!is_astray_) observer_.on_applied(order, count_);
        emit(order_event(order));
        answer(sender, std::to_string(count_));
    }
    void on_query(std::string_view /*caller*/, ConstBytes /*request*/,
                  std::string& reply) const override {
        reply = std::to_string(count_);
    }
    void save(cluster::SnapshotWriter& snapshot) override {
        snapshot.write(fmt::format("{}{}", count_, is_astray_ ? " astray" : ""));
    }
    void load(ConstBytes record) override {
        count_ = std::stoull(std::string(as_text(record)));
        is_astray_ = as_text(record).ends_with("astray");
    }
    [[nodiscard]] bool canonical_snapshots() const override { return true; }
    [[nodiscard]] bool throws_before_changes() const override { return true; }

  private:
    Observer observer_;
    std::uint64_t count_ = 0;
    bool is_astray_ = false;
};

class EventsScenario {
  public:
    explicit EventsScenario(Run& run);
    void play();

  private:
    using Client = cluster::ExactlyOnceClient;
    using Step = void (EventsScenario::*)(CallingActor&, Client&);

    [[nodiscard]] MembersSpec make_spec();
    void add_program(virtual_world::Host& host, const char* name, Step step);
    void on_applied(const std::string& order, std::uint64_t number);
    void check_next(cluster::EventCursor& cursor, ConstBytes batch);
    void call(CallingActor& self, Client& client);
    void consume(CallingActor& self, Client& client);
    void relay(CallingActor& self, Client& client);
    void disturb();
    void check_fences(MembersStage::Member& member);
    void await(std::string_view what, const std::function<bool()>& condition);

    Run& run_;
    virtual_world::World& world_;
    std::map<std::string, std::uint64_t> numbers_;
    std::map<std::uint64_t, std::string> orders_;
    std::int64_t last_order_ = 0;
    cluster::EventCursor consumed_;
    cluster::EventCursor verified_;  // in the relay's recording
    bool is_ending_ = false;
    Nemesis nemesis_{run_};
    MembersStage stage_{run_, make_spec()};
    MemberTroubles troubles_{run_, stage_};
    std::optional<ArchiveActor> archive_;
    std::deque<CallingActor> programs_;
};

EventsScenario::EventsScenario(Run& run)
    : run_(run), world_(run.make_world(MemberTroubles::kFaults)) {
    for (auto& member : stage_.members()) {
        nemesis_.add_host(*member.host, true);
        nemesis_.add_actor(*member.node, kProcessFaults);
    }
    auto& host = world_.add_host("relay");
    auto archive = make_archive_context(host, CallingActor::kAeronDirectory, kArchiveDirectory);
    archive.file_sync_level = archive.catalog_file_sync_level = 1;
    archive.frame_checksums = true;
    archive_.emplace(run, host,
                     ArchiveActorOptions{archive, true,
                                         make_driver_context(CallingActor::kAeronDirectory,
                                                             driver::ThreadingMode::shared)});
    nemesis_.add_host(host, true);
    nemesis_.add_actor(*archive_, kProcessFaults);
    add_program(host, "relay", &EventsScenario::relay);
    add_program(stage_.client_driver().host(), "consumer", &EventsScenario::consume);
    for (const char* name : {"caller", "rival"})
        add_program(stage_.client_driver().host(), name, &EventsScenario::call);
}

MembersSpec EventsScenario::make_spec() {
    MembersSpec spec{
        .clients = 0,
        .sync_level = 1,
        .may_fail = MemberTroubles::may_end_members(run_),
        .settings = {{"tern.cluster.snapshot.log.length", "32k"},
                     {"tern.cluster.snapshot.on.follower", run_.seed() % 2 == 0 ? "true" : "false"},
                     {"tern.cluster.snapshot.background.length", run_.seed() % 4 == 3 ? "1" : "0"},
                     {"tern.cluster.retention.snapshots", "1"},
                     {"aeron.archive.segment.file.length", "64k"}},
        .has_data_defaults = true};
    spec.is_scheduled_for_events = is_scheduled_seed(run_);
    spec.wrap_service = [this](std::int32_t id, const auto& /*kv*/) {
        const auto* process = stage_.members().at(static_cast<std::size_t>(id)).node->process();
        const OrderService::Observer observer{
            [=, this](const auto& order, auto number) {
                if (process->is_alive()) on_applied(order, number);
            },
            [=, this] { return process->is_alive() && troubles_.strikes(id); },
            [=, this](bool is_astray) {
                if (process->is_alive()) troubles_.set_astray(id, is_astray);
            }};
        return std::make_shared<OrderService>(observer, run_.prng().between({1, 2}) * 16'384);
    };
    return spec;
}

void EventsScenario::add_program(virtual_world::Host& host, const char* name, Step step) {
    std::string endpoints;
    for (std::size_t i = 0; i < stage_.members().size(); ++i) {
        const auto& member = stage_.members()[(programs_.size() + i) % stage_.members().size()];
        endpoints += fmt::format("{}{}={}", i == 0 ? "" : ",", member.id,
                                 member.node->layout().ingress_endpoint);
    }
    const auto program = [this, step](CallingActor& self, Client& client) {
        for (;; self.poll_for(client, 10 * kNanosPerMilli)) {
            try {
                (this->*step)(self, client);
            } catch (const cluster::QueryError& error) {
                if (error.status() != cluster::QueryStatus::unavailable)
                    run_.violation(error.what());
            } catch (const cluster::CallError& error) {
                using enum cluster::CallRefusal;
                if (error.status() == cluster::CallStatus::failed ||
                    (error.refusal() != none && error.refusal() != events_full))
                    run_.violation(error.what());
            }
        }
    };
    programs_.emplace_back(
        run_, host, name, endpoints, program,
        cluster::CallOptions{.timeout_ns = run_.prng().between({1, 8}) * kNanosPerSecond});
    nemesis_.add_actor(programs_.back(), kProcessFaults);
}

void EventsScenario::on_applied(const std::string& order, std::uint64_t number) {
    if (numbers_.try_emplace(order, number).first->second != number)
        run_.violation(fmt::format("order {} was applied twice", order));
    if (orders_.try_emplace(number, order).first->second != order)
        run_.violation(fmt::format("two orders have the number {}", number));
}

void EventsScenario::check_next(cluster::EventCursor& cursor, ConstBytes batch) {
    for (const auto& event : cluster::decode_events(batch)) {
        const auto expected = cursor.sequence + 1;
        if (event.cursor.sequence != expected || event.data != order_event(orders_.at(expected)))
            run_.violation(
                fmt::format("got event {} instead of {}", event.cursor.sequence, expected));
        cursor = event.cursor;
    }
}

/// Half of the calls repeat an order: the latest, which the rival may have in flight, or any.
void EventsScenario::call(CallingActor& /*self*/, Client& client) {
    if (is_ending_) return;
    const auto choice = run_.prng().between({0, 3});
    if (choice >= 2) ++last_order_;
    const auto order =
        std::to_string(choice == 0 ? run_.prng().between({0, last_order_}) : last_order_);
    const std::string reply = client.call(order, {.key = order});
    if (reply != std::to_string(numbers_.at(order)))
        run_.violation("a wrong reply to order " + order);
    const std::size_t applied = orders_.size();
    const auto state = client.read({});
    if (std::stoull(state.reply) < applied) run_.violation("a query returned an old state");
    if (!state.cursor || state.cursor->sequence != std::stoull(state.reply))
        run_.violation("a query's cursor does not match its reply");
}

/// Now and then it rests until the table is full.
void EventsScenario::consume(CallingActor& self, Client& client) {
    const auto max_bytes = static_cast<std::uint32_t>(run_.prng().between({0, 8'000}));
    const auto batch = client.read(
        {.kind = cluster::QueryKind::events, .after = consumed_, .max_bytes = max_bytes});
    check_next(consumed_, as_bytes(batch.reply));
    client.acknowledge("warehouse", consumed_);
    if (run_.prng().between({0, 200}) == 0) self.poll_for(client, 4 * kNanosPerSecond);
}

void EventsScenario::relay(CallingActor& self, Client& client) {
    const auto idle = [&](int work) { self.wait(work); };
    const auto platform = self.process()->platform();
    const auto archive = archive::ArchiveClient::connect({}, self.aeron(), platform, idle);
    cluster::EventRelay relay(client, *archive, {.term_length = 64 << 10}, platform.clock, idle);
    while (!is_ending_ || relay.cursor().sequence < orders_.size()) relay.copy_batch();

    cluster::EventCursor cursor;
    client::FragmentAssembler<> assembler(
        [&](ConstBytes event, const client::Header&) { check_next(cursor, event); });
    const auto replay = archive->replay(relay.recording_id(), "aeron:ipc", 7);
    while (cursor != relay.cursor()) idle(client.poll() + replay->poll(assembler, 64));
    verified_ = cursor;
}

void EventsScenario::disturb() {
    stage_.start_all();
    auto& member = stage_.members()[static_cast<std::size_t>(run_.prng().between({0, 2}))];
    const auto choice = run_.prng().between({0, 3});
    if (choice == 0 && !troubles_.has_accidents() && stage_.can_spare(member)) stage_.wipe(member);
    if (choice == 1) member.node->kill();
    if (choice == 2) nemesis_.crash(archive_->host());
}

/// An earlier release must meet a fence before any extended call, wherever its replay begins.
void EventsScenario::check_fences(MembersStage::Member& member) {
    auto& process = member.host->start("log-reader");
    const auto& layout = member.node->layout();
    const cluster::StoredLog log(process.platform().storage,
                                 {layout.cluster_directory(), layout.archive_directory()});
    bool has_fence = true;  // It may have been purged.
    for (cluster::StoredLogReader reader(log, log.start() + 1);
         const auto stored = reader.next();) {
        const auto entry = cluster::decode_log_entry(stored->bytes);
        const auto term = wire::decode<wire::cluster::NewLeadershipTermEvent>(stored->bytes);
        if (term || wire::decode<wire::cluster::ClusterActionRequest>(stored->bytes))
            has_fence = term && cluster::is_fence(*term);
        const auto call = cluster::CallEnvelope::read(entry.payload.value_or(ConstBytes{}));
        if (call && call->kind == cluster::CallEnvelope::Kind::extended && !has_fence)
            run_.violation(fmt::format("no fence precedes the call at position {}", stored->end));
    }
    process.kill();
}

void EventsScenario::await(std::string_view what, const std::function<bool()>& condition) {
    run_.await(what, kEventsSettleNs, [&] {
        stage_.start_all();
        if (!archive_->is_running()) archive_->start();
        for (auto& program : programs_) {
            if (!program.is_running()) program.start();
        }
        return condition();
    });
}

void EventsScenario::play() {
    // The links can lose so much that no ballot ends in time. Progress is due only once they heal.
    await("the first order",
          [&] { return !orders_.empty() || run_.now_ns() > kEventsSettleNs / 2; });
    stage_.watch_terms();
    for (std::int64_t next_ns = 0; run_.now_ns() < run_.duration_ns();
         stage_.pass(kNanosPerMilli)) {
        nemesis_.step();
        troubles_.step();
        if (run_.now_ns() < next_ns) continue;
        if (next_ns != 0) disturb();
        next_ns = run_.now_ns() + run_.prng().between({0, 5 * kNanosPerSecond});
    }
    nemesis_.stop();
    world_.network().options().link = {};
    troubles_.finish();
    await("all members", [&] { return stage_.are_all_active(); });
    const std::size_t before = orders_.size();
    await("orders after the faults", [&] { return orders_.size() > before + 100; });
    is_ending_ = true;
    await("the consumer and the recording to have every event",
          [&] { return consumed_.sequence == orders_.size() && verified_ == consumed_; });
    check_fences(stage_.await_leader());
}

}  // namespace

void play_events(Run& run) { EventsScenario(run).play(); }

}  // namespace tern::sim
