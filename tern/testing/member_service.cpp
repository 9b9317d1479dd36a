#include "tern/testing/member_service.hpp"

#include <fmt/format.h>

#include "tern/cluster/service/snapshot_records.hpp"
#include "tern/testing/command_client.hpp"
#include "tern/testing/descriptions.hpp"

namespace tern::testkit {

namespace {

cluster::OfflineSession details_of(const cluster::ClientSession& session) {
    return {session.id(), session.response_stream_id(), std::string(session.response_channel()),
            std::string(as_text(session.encoded_principal()))};
}

class MemberService final : public cluster::ClusteredService {
  public:
    MemberService(const SimulationOptions& options, std::int32_t member_id,
                  const platform::sim::Process& process, sim::Run& run, ObservedLog& log,
                  LeaderRuns& runs)
        : member_id_(member_id),
          process_(process),
          run_(run),
          log_(log),
          runs_(runs),
          replica_(options, member_id) {
        if (const auto service = options.service()) versions_ = service->implemented_versions();
    }

    [[nodiscard]] std::optional<cluster::ServiceVersions> implemented_versions() const override {
        return versions_;
    }

    [[nodiscard]] cluster::ServiceInterfaces service_interfaces() override {
        if (runs_.is_needed()) return {.has_calls = true};
        if (replica_.service() == nullptr) return {};
        cluster::ServiceInterfaces interfaces = replica_.service()->service_interfaces();
        interfaces.tables = nullptr;  // Only the replica's own host may change its state.
        interfaces.transact = nullptr;
        interfaces.run_timer = nullptr;
        interfaces.store = nullptr;
        if (!interfaces.query) return interfaces;
        // The replica's own host must know of the query, in order to refuse what it sends.
        interfaces.query = [this](std::string_view caller, ConstBytes request, std::string& reply) {
            reply = replica_.query(caller, request);
        };
        return interfaces;
    }

    void on_start(cluster::Cluster& cluster, client::Image* image) override {
        cluster_ = &cluster;
        cluster::OfflineSnapshot snapshot = container_state();
        if (image != nullptr) {
            read_snapshot(cluster, *image, [&](ConstBytes record) {
                snapshot.messages.emplace_back(as_text(record));
            });
        }
        if (!is_observed()) return;
        const cluster::OfflineSnapshot* loaded = image != nullptr ? &snapshot : nullptr;
        log_.started(member_id_, loaded);
        if (!runs_.is_needed()) log_.stepped(member_id_, replica_.start(loaded));
    }

    void on_take_snapshot(client::ExclusivePublication& publication) override {
        cluster::OfflineSnapshot snapshot = container_state();
        if (!runs_.is_needed()) snapshot.sessions = replica_.snapshot().sessions;
        snapshot.messages = replica_.snapshot().messages;
        if (is_observed()) log_.saved(snapshot);
        cluster::SnapshotWriter writer(*cluster_, publication);
        for (const std::string& part : snapshot.messages) writer.write(part);
        writer.finish();
    }

    void on_role_change(cluster::Role role) override {
        if (is_observed() && !runs_.is_needed())
            log_.stepped(member_id_, replica_.change_role(role));
    }

    void on_session_open(cluster::ClientSession& session, std::int64_t /*timestamp*/) override {
        apply({.kind = LogEntry::Kind::session_open,
               .id = session.id(),
               .session = details_of(session)});
    }

    void on_session_close(cluster::ClientSession& session, std::int64_t /*timestamp*/,
                          cluster::CloseReason reason) override {
        apply({.kind = LogEntry::Kind::session_close, .id = session.id(), .close_reason = reason});
    }

    void on_session_message(cluster::ClientSession* session, std::int64_t /*timestamp*/,
                            ConstBytes message, const client::Header& /*header*/) override {
        apply(
            {.kind = session != nullptr ? LogEntry::Kind::command : LogEntry::Kind::offered_message,
             .id = session != nullptr ? session->id() : kNullValue,
             .message = std::string(as_text(message))});
    }

    void on_timer_event(std::int64_t id, std::int64_t /*timestamp*/) override {
        apply({.kind = LogEntry::Kind::timer, .id = id});
    }

    void on_new_leadership_term_event(std::int64_t term_id, std::int64_t /*log_position*/,
                                      std::int64_t /*timestamp*/, std::int64_t term_base_position,
                                      std::int32_t leader_id, std::int32_t log_session_id,
                                      cluster::TimeUnit time_unit,
                                      std::int32_t app_version) override {
        apply({.kind = LogEntry::Kind::new_term,
               .term = {term_id, term_base_position, leader_id, log_session_id, time_unit,
                        app_version}});
    }

  private:
    /// A killed process finishes its duty cycle, and nothing that it does then counts.
    [[nodiscard]] bool is_observed() const { return process_.is_alive() && !log_.failure(); }

    [[nodiscard]] cluster::OfflineSnapshot container_state() const {
        cluster::OfflineSnapshot state{.point = {cluster_->log_position(), cluster_->time()},
                                       .time_unit = cluster_->time_unit(),
                                       .service_version = cluster_->service_version()};
        cluster_->for_each_session(
            [&](auto& session) { state.sessions.push_back(details_of(session)); });
        return state;
    }

    void apply(LogEntry entry) {
        if (!is_observed()) return;
        if (entry.kind == LogEntry::Kind::command) separate_caller(entry);
        entry.point = {cluster_->log_position(), cluster_->time()};
        const Outcome outcome = runs_.is_needed() ? runs_.apply(entry) : replica_.apply(entry);
        log_.applied(member_id_, cluster_->role(), entry, outcome);
        if (cluster_->role() == cluster::Role::leader) {
            run_.tell(fmt::format("log position {}: {}", entry.point.position, describe(entry)));
        }
        if (log_.failure()) return;
        for (const auto& output : outcome.outputs) send(output);
    }

    void send(const cluster::ServiceOutput& output) {
        using enum cluster::ServiceOutput::Kind;
        if (output.kind == offer) {
            cluster_->offer(output.message);
        } else if (output.kind == schedule_timer) {
            cluster_->schedule_timer(output.id, output.deadline);
        } else if (output.kind == cancel_timer) {
            cluster_->cancel_timer(output.id);
        } else if (cluster::ClientSession* session = cluster_->session(output.id)) {
            if (output.kind == reply) answer(*cluster_, *session, as_bytes(output.message));
            if (output.kind == close_session) session->close();
        }
    }

    std::int32_t member_id_;
    const platform::sim::Process& process_;
    sim::Run& run_;
    ObservedLog& log_;
    LeaderRuns& runs_;
    Replica replica_;
    std::optional<cluster::ServiceVersions> versions_;
    cluster::Cluster* cluster_ = nullptr;
};

}  // namespace

std::shared_ptr<cluster::ClusteredService> make_member_service(
    const SimulationOptions& options, std::int32_t member_id, const platform::sim::Process& process,
    sim::Run& run, ObservedLog& log, LeaderRuns& runs) {
    return std::make_shared<MemberService>(options, member_id, process, run, log, runs);
}

}  // namespace tern::testkit
