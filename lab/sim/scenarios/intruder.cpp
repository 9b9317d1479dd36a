#include "lab/sim/scenarios/intruder.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <list>
#include <utility>

#include "lab/sim/actors/program_actor.hpp"
#include "lab/sim/harness/sealing.hpp"
#include "lab/sim/scenarios/members_stage.hpp"
#include "tern/archive/client/archive_client.hpp"
#include "tern/cluster/consensus/peers/peer_messages.hpp"
#include "tern/cluster/control/request.hpp"
#include "tern/driver/security/sealed_network.hpp"
#include "tern/memory/counter_types.hpp"
#include "tern/wire/data_header.hpp"

namespace tern::sim {
namespace {

constexpr const char* kIntruderDirectory = "/dev/shm/aeron-intruder";
constexpr std::int64_t kIntrusionTimeoutNs = 30 * kNanosPerSecond;
constexpr std::int64_t kForgedTermId = 1'000'000;
constexpr std::int32_t kIntruderIngressStream = 101;
constexpr std::int32_t kIntruderLogStream = 100;

class Intrusion {
  public:
    explicit Intrusion(Run& run) : run_(run), stage_(with_world(run), {}) {
        sealing_.set_role(with_backup_key_, "backup");
        sealing_.set_role(without_key_, "none");
        for (auto* host : {&with_client_key_, &with_backup_key_, &without_key_, &bystander_})
            start_driver(*host);
    }

    void play() {
        stage_.start_all();
        stage_.await_all_active();
        stage_.serve_again("after the start");
        forge_and_command();
        add_to_another_stream();
        take_over_sessions();
        read_the_log();
        revoke();
        stage_.finish();
    }

  private:
    using Publications = std::vector<std::unique_ptr<client::Publication>>;

    static Run& with_world(Run& run) {
        run.make_world({FaultKind::delay, FaultKind::preemption, FaultKind::disk_latency});
        return run;
    }
    void start_driver(virtual_world::Host& host) {
        drivers_
            .emplace_back(run_, host,
                          make_driver_context(kIntruderDirectory, driver::ThreadingMode::shared))
            .start();
    }
    ProgramActor& start(virtual_world::Host& host, ProgramActor::Program program) {
        auto& actor = programs_.emplace_back(run_, host, kIntruderDirectory, std::move(program));
        actor.start();
        return actor;
    }
    void end_programs() {
        for (auto& program : programs_) program.ask_to_end();
        run_.await("the intruders to exit", kIntrusionTimeoutNs,
                   [&] { return std::ranges::none_of(programs_, &Actor::is_running); });
    }
    Publications reach_members(client::Aeron& aeron, int port, std::int32_t stream_id) {
        Publications publications;
        for (const auto& member : stage_.members()) {
            publications.push_back(aeron.add_publication(
                fmt::format("aeron:udp?endpoint={}:{}", ip_of(*member.host), port), stream_id));
        }
        return publications;
    }
    /// Intruders know everything that is no key.
    [[nodiscard]] std::int64_t term_id() {
        std::int64_t highest = -1;
        for (const auto& member : stage_.members()) {
            if (auto* node = member.node->node(); node != nullptr && node->module() != nullptr)
                highest = std::max(highest, node->module()->status().leadership_term_id);
        }
        return highest;
    }

    void ask_for_votes(ProgramActor& self, client::Aeron& aeron) {
        const auto members = reach_members(aeron, kConsensusPort, cluster::kConsensusStreamId);
        const auto identity = stage_.members().front().node->identity;
        const cluster::Stamp stamp{{identity[0], identity[1]}};
        for (std::int32_t candidate = 0; self.pause(); candidate = (candidate + 1) % 3) {
            if (!stage_.are_all_active())
                return run_.violation("an intruder has disturbed the members");
            const wire::cluster::RequestVote request{kForgedTermId, 1 << 30, kForgedTermId,
                                                     candidate};
            for (const auto& member : members)
                ProgramActor::offer(*member, request, std::as_bytes(std::span(&stamp, 1)));
        }
    }

    static bool has_client_on_consensus_stream(NodeActor& member) {
        const auto& counters = member.node()->driver()->counters();
        bool is_found = false;
        counters.for_each([&](std::int32_t id) {
            const std::string label(counters.label(id));
            is_found |= counters.type_id(id) == memory::counter_type::kImagePeer &&
                        label.contains(" client: ") &&
                        label.contains(fmt::format(":{}", kConsensusPort));
        });
        return is_found;
    }

    void command_the_cluster(ProgramActor& self, client::Aeron& aeron) {
        const auto replies = fmt::format("aeron:udp?endpoint={}:7000", ip_of(self.host()));
        const auto subscription = aeron.add_subscription(replies, 1);
        const auto members = reach_members(aeron, 9002, kIntruderIngressStream);
        bool is_refused = false;
        for (std::int64_t next_ns = 0; !is_refused && self.pause();) {
            subscription->poll([&](ConstBytes, const client::Header&) { is_refused = true; }, 1);
            if (run_.now_ns() < next_ns) continue;
            next_ns = run_.now_ns() + 100 * kNanosPerMilli;
            for (const auto& member : members) {
                ProgramActor::offer(*member,
                                    cluster::OperatorRequest{
                                        .response_stream_id = 1,
                                        .action = std::to_underlying(cluster::Operation::snapshot),
                                        .response_channel = replies});
            }
        }
    }

    void use_the_archive(ProgramActor& self, client::Aeron& aeron) {
        archive::ArchiveClientContext context;
        context.control_request_channel =
            fmt::format("aeron:udp?endpoint={}:8010", ip_of(*stage_.members().front().host));
        context.control_response_channel =
            fmt::format("aeron:udp?endpoint={}:0", ip_of(self.host()));
        const auto archive = archive::ArchiveClient::connect(context, aeron, self.platform(),
                                                             [&](int) { self.pause(); });
        try {
            (void)archive->get_recording_position(0);
            run_.violation("an intruder has read the archive");
        } catch (const Error& error) {
            if (!std::string_view(error.what()).contains("unauthorised")) throw;
        }
    }

    void forge_and_command() {
        const std::int64_t term_before = term_id();
        sealing_.forge_counters(50);
        for (auto* host : {&with_client_key_, &with_backup_key_, &without_key_}) {
            start(*host, [this](auto& self, auto& aeron) { ask_for_votes(self, aeron); });
        }
        const auto& commander = start(with_client_key_, [this](auto& self, auto& aeron) {
            command_the_cluster(self, aeron);
            use_the_archive(self, aeron);
        });
        run_.await("the refusals", kIntrusionTimeoutNs, [&] { return !commander.is_running(); });
        stage_.pass(2 * kNanosPerSecond);
        sealing_.forge_counters(0);
        end_programs();
        if (term_id() != term_before || !stage_.are_all_active())
            return run_.violation("intruders have caused an election");
        for (auto& member : stage_.members()) {
            if (std::ranges::any_of(member.node->notices, [](const std::string& notice) {
                    return notice.contains(" asks to ");
                }))
                run_.violation("a leader has obeyed an intruder");
            if (has_client_on_consensus_stream(*member.node))
                run_.violation("a client has joined the consensus stream");
            if (stage_.counter(member, memory::counter_type::kClearDatagrams) != 0)
                run_.violation("a member has accepted clear datagrams");
        }
    }

    /// The intruder may publish on that channel too, but not in another's session.
    void add_to_another_stream() {
        constexpr std::int32_t kSession = 4711;
        bool is_connected = false;
        start(bystander_, [&](ProgramActor& self, client::Aeron& aeron) {
            const auto channel = fmt::format("aeron:udp?endpoint={}:7001", ip_of(bystander_));
            const auto subscription = aeron.add_subscription(channel, 1);
            const auto publication = aeron.add_exclusive_publication(
                fmt::format(
                    "{}|session-id={}|init-term-id=0|term-id=0|term-offset=0|term-length=64k",
                    channel, kSession),
                1);
            while (self.pause()) {
                is_connected = subscription->is_connected();
                subscription->poll(
                    [&](ConstBytes, const client::Header&) {
                        run_.violation("an intruder has added to another's stream");
                    },
                    1);
            }
        });
        run_.await("the stream", kIntrusionTimeoutNs, [&] { return is_connected; });
        start(with_client_key_, [&](ProgramActor& self, client::Aeron& /*aeron*/) {
            driver::Security security(sealing_.options_for(self.host(), {}), self.platform());
            std::vector<std::byte> values(memory::kCounterValueLength * 8);
            std::vector<std::byte> metadata(4 * values.size());
            memory::CountersManager counters(metadata, values, self.platform().clock, 0);
            security.attach(counters, [](std::string_view) {});
            const auto network = driver::make_sealed_network(self.platform().network, security);
            platform::UdpSocketOptions options;
            options.bind_address = self.host().address().with_port(0);
            const auto socket = network->open(options).value();
            wire::DataHeader frame{};
            frame.frame_length = sizeof frame;
            frame.flags = wire::data_flags::kUnfragmented;
            frame.type = wire::kDataFrameType;
            frame.session_id = kSession;
            frame.stream_id = 1;
            const auto to = bystander_.address().with_port(7001);
            const platform::Train train{std::as_bytes(std::span(&frame, 1)), sizeof frame, &to};
            for (std::array<platform::Datagram, 4> received; self.pause();
                 socket->receive(received))
                socket->send({&train, 1});
        });
        stage_.pass(300 * kNanosPerMilli);
        end_programs();
    }

    void take_over_sessions() {
        start(with_client_key_, [this](ProgramActor& self, client::Aeron& aeron) {
            const auto members = reach_members(aeron, 9002, kIntruderIngressStream);
            for (std::int64_t session = 0; self.pause(); session = (session + 1) % 8) {
                // A stalled client cannot close its session, and may never hear that it was closed.
                if (const auto* leader = stage_.leader();
                    leader != nullptr && run_.now_ns() < stall_end_ns_ &&
                    leader->node->node()->module()->status().open_session_count == 0)
                    return run_.violation("an intruder has closed the sessions at a new leader");
                for (const auto& member : members)
                    ProgramActor::offer(*member,
                                        wire::cluster::SessionCloseRequest{term_id(), session});
            }
        });
        const auto& client = *stage_.clients().front();
        const auto lost = client.lost_sessions();
        stage_.pass(2 * kNanosPerSecond);
        if (client.lost_sessions() > lost)
            run_.violation("an intruder has closed a client's session");
        const auto leader = [&]() -> auto& {
            // The intruder reaches the new leader before the clients do.
            stall_end_ns_ = run_.now_ns() + 2 * kNanosPerSecond;
            for (const auto& member : stage_.members())
                run_.world().network().stall(stage_.client_driver().host().index(),
                                             member.host->index(), 2 * kNanosPerSecond);
            return stage_.await_leader();
        };
        stage_.fail_over(leader, false);
        end_programs();
        stage_.await_all_active();
    }

    /// The intruder takes the address of a member that has stopped.
    void read_the_log() {
        auto& member = *stage_.follower();
        member.node->ask_to_end();
        run_.await("it to stop", kIntrusionTimeoutNs, [&] { return !member.node->is_running(); });
        start_driver(*member.host);
        start(*member.host, [this](ProgramActor& self, client::Aeron& aeron) {
            const auto listen = [&](int port, std::int32_t stream_id) {
                return aeron.add_subscription(
                    fmt::format("aeron:udp?endpoint={}:{}", ip_of(self.host()), port), stream_id);
            };
            const auto log = listen(kLogPort, kIntruderLogStream);
            const auto consensus = listen(kConsensusPort, cluster::kConsensusStreamId);
            const auto hears_a_member = [](const client::Subscription& subscription) {
                return std::ranges::any_of(subscription.images(), [](const auto& image) {
                    return image->peer().role == PeerRole::member;
                });
            };
            while (self.pause()) {
                if (hears_a_member(*log) || hears_a_member(*consensus))
                    run_.violation("an intruder has received a member's stream");
            }
        });
        stage_.pass(1'500 * kNanosPerMilli);
        end_programs();
        for (const auto& other : stage_.members()) {
            if (&other == &member) continue;
            const auto& findings = other.node->findings();
            if (std::ranges::none_of(findings, [](const std::string& line) {
                    return line.contains("not sending to host-");
                }))
                run_.violation("a member has not noticed the intruder at another's address");
        }
        drivers_.back().kill();
        stage_.await_all_active();
    }

    void revoke() {
        bool is_connected = false;
        start(with_client_key_, [&](ProgramActor& self, client::Aeron& aeron) {
            const auto members = reach_members(aeron, 9002, kIntruderIngressStream);
            while (self.pause())
                is_connected = std::ranges::any_of(members, &client::Publication::is_connected);
        });
        run_.await("the intruder to connect", kIntrusionTimeoutNs, [&] { return is_connected; });
        const auto refused = [&] {
            return stage_.counter(stage_.await_leader(), memory::counter_type::kRefusedDatagrams);
        };
        const auto before = refused();
        sealing_.set_role(with_client_key_, "revoked");
        run_.await("the revocation", kNanosPerSecond, [&] { return refused() > before; });
        run_.await("the intruder to lose its streams", 7 * kNanosPerSecond,
                   [&] { return !is_connected; });
        end_programs();
        stage_.serve_again("after the revocation");
    }

    Run& run_;
    std::int64_t stall_end_ns_ = 0;
    Sealing sealing_{run_, driver::SecurityMode::require};
    MembersStage stage_;
    virtual_world::Host& with_client_key_ = run_.world().add_host("intruder");
    virtual_world::Host& with_backup_key_ = run_.world().add_host("bad-backup");
    virtual_world::Host& without_key_ = run_.world().add_host("stranger");
    virtual_world::Host& bystander_ = run_.world().add_host("bystander");
    std::list<DriverActor> drivers_;
    std::list<ProgramActor> programs_;
};

}  // namespace

void play_intruder(Run& run) { Intrusion(run).play(); }

}  // namespace tern::sim
