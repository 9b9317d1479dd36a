#include "tern/testing/service_harness.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "tern/base/error.hpp"
#include "tern/cluster/client/call_envelope.hpp"
#include "tern/cluster/service/scoped_value.hpp"
#include "tern/testing/replica.hpp"

namespace tern::testkit {

namespace {
/// Every event takes this much of the harness's imaginary log.
constexpr std::int64_t kHarnessEntryLength = 96;
}  // namespace

ServiceHarness::ServiceHarness(ServiceFactory factory, std::optional<std::int32_t> version)
    : factory_(std::move(factory)) {
    if (!factory_) throw Error("the service factory is empty");
    start(nullptr, version);
}

std::unique_ptr<cluster::OfflineHost> ServiceHarness::make_host(
    std::shared_ptr<cluster::ClusteredService>& instance) {
    instance = factory_();
    if (instance && instance == service_) {
        throw Error("the service factory must return a new instance each time");
    }
    return std::make_unique<cluster::OfflineHost>(
        instance,
        cluster::OfflineHostOptions{.on_output = [this](const auto& output) { on_output(output); },
                                    .is_new_log = true,
                                    .undone = undone_});
}

void ServiceHarness::start(const Snapshot* snapshot, std::optional<std::int32_t> version) {
    undone_.clear();
    std::shared_ptr<cluster::ClusteredService> instance;
    auto host = make_host(instance);
    if (snapshot == nullptr) {
        host->start();
    } else {
        host->start(snapshot->service);
        point_ = snapshot->service.point;
        timers_ = snapshot->timers;
    }
    service_ = std::move(instance);
    host_ = std::move(host);
    requests_.clear();
    if (snapshot != nullptr) origin_ = snapshot->service;
    log_.clear();
    host_->change_role(cluster::Role::leader);
    begin_term(version.value_or(
        service_->implemented_versions().value_or(cluster::ServiceVersions{}).newest));
}

void ServiceHarness::raise_version(std::int32_t version) {
    if (const auto in_force = host_->cluster().service_version(); version < in_force) {
        throw Error(fmt::format("version {} is in force, and cannot be lowered", in_force));
    }
    begin_term(version);
}

void ServiceHarness::begin_term(std::int32_t version) {
    if (version < 0 || version > cluster::kMaxServiceVersion) {
        throw Error(fmt::format("a version must be from 0 to {}", cluster::kMaxServiceVersion));
    }
    const cluster::OfflineTerm term{
        .leadership_term_id = next_term_id_++,
        .term_base_log_position = point_.position,
        .app_version = cluster::with_service_version(cluster::kDefaultAppVersion, version)};
    apply({.kind = LogEntry::Kind::new_term, .term = term});
    run_until(time());
}

std::int64_t ServiceHarness::connect(std::string_view principal) {
    const std::int64_t client = next_session_id_++;
    apply({.kind = LogEntry::Kind::session_open,
           .session = {.id = client, .encoded_principal = std::string(principal)}});
    run_until(time());
    return client;
}

void ServiceHarness::disconnect(std::int64_t client, cluster::CloseReason reason) {
    apply({.kind = LogEntry::Kind::session_close, .id = client, .close_reason = reason});
    run_until(time());
}

bool ServiceHarness::is_connected(std::int64_t client) const {
    return host_->cluster().session(client) != nullptr;
}

std::vector<std::string> ServiceHarness::send(std::int64_t client, std::string_view message) {
    if (!is_connected(client)) throw Error(fmt::format("client {} is not connected", client));
    apply({.id = client, .message = std::string(message)});
    run_until(time());
    return take_replies(client);
}

std::vector<std::string> ServiceHarness::take_replies(std::int64_t client) {
    return std::exchange(replies_[client], {});
}

void ServiceHarness::advance(std::chrono::milliseconds duration) {
    if (duration.count() < 0 || duration.count() > INT64_MAX - time()) {
        throw Error(fmt::format("cluster time cannot advance by {} ms", duration.count()));
    }
    run_until(time() + duration.count());
}

ServiceHarness::Snapshot ServiceHarness::take_snapshot() {
    run_until(time());
    Snapshot snapshot{.service = host_->take_snapshot(), .timers = timers_};
    snapshot.service.point = point_;
    return snapshot;
}

void ServiceHarness::restart(const Snapshot& snapshot) {
    for (const auto& session : snapshot.service.sessions) {
        next_session_id_ = std::max(next_session_id_, session.id + 1);
    }
    start(&snapshot, snapshot.service.service_version);
}

void ServiceHarness::on_output(const cluster::ServiceOutput& output) {
    using enum cluster::ServiceOutput::Kind;
    if (is_rebuilding_) return;
    if (output.kind == reply && response_ != nullptr &&
        cluster::CallEnvelope::read(as_bytes(output.message))) {
        *response_ = output.message;
    } else if (output.kind == reply) {
        if (is_connected(output.id)) replies_[output.id].push_back(output.message);
    } else if (output.kind == schedule_timer) {
        timers_[output.id] = output.deadline;
    } else if (output.kind == cancel_timer) {
        timers_.erase(output.id);
    } else {
        requests_.push_back(output);
    }
}

void ServiceHarness::apply(LogEntry entry) {
    point_.position += kHarnessEntryLength;
    entry.point = point_;
    log_.push_back(entry);
    try {
        deliver_entry(*host_, entry);
    } catch (const std::exception&) {
        if (host_->needs_undo()) rebuild();
        throw;
    }
}

/// Like a member, it undoes the last entry by replaying the others on a new instance.
void ServiceHarness::rebuild() {
    undone_.insert(point_.position);
    std::shared_ptr<cluster::ClusteredService> instance;
    auto host = make_host(instance);
    const cluster::ScopedValue rebuilding(is_rebuilding_, true);
    origin_ ? host->start(*origin_) : host->start();
    host->change_role(cluster::Role::leader);
    for (const LogEntry& entry : log_) {
        try {
            deliver_entry(*host, entry);
        } catch (const AgentTermination&) {
            throw;
        } catch (const std::exception&) {  // NOLINT(bugprone-empty-catch): The test has seen it.
        }
    }
    host_ = std::move(host);
    replaced_.push_back(std::exchange(service_, std::move(instance)));
}

void ServiceHarness::run_until(std::int64_t end_time) {
    for (int events = 0; events <= kMaxEventsPerInstant; ++events) {
        if (!requests_.empty()) {
            const cluster::ServiceOutput request = std::move(requests_.front());
            requests_.pop_front();
            carry_out(request);
            continue;
        }
        const auto timer =
            std::ranges::min_element(timers_, {}, [](const auto& entry) { return entry.second; });
        if (timer == timers_.end() || timer->second > end_time) {
            point_.time = end_time;
            return;
        }
        const auto [id, deadline] = *timer;
        timers_.erase(timer);
        if (deadline > point_.time) {
            point_.time = deadline;
            events = 0;
        }
        apply({.kind = LogEntry::Kind::timer, .id = id});
    }
    throw Error(
        fmt::format("the service caused more than {} events while no time passed: check "
                    "for a message or a timer that always causes another",
                    kMaxEventsPerInstant));
}

void ServiceHarness::carry_out(const cluster::ServiceOutput& request) {
    if (request.kind == cluster::ServiceOutput::Kind::offer) {
        apply({.kind = LogEntry::Kind::offered_message, .message = request.message});
    } else if (is_connected(request.id)) {
        apply({.kind = LogEntry::Kind::session_close,
               .id = request.id,
               .close_reason = cluster::CloseReason::service_action});
    }
}

}  // namespace tern::testkit
