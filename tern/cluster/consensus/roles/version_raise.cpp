#include "tern/cluster/consensus/roles/version_raise.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "tern/base/planted_fault.hpp"

namespace tern::cluster {

void VersionRaise::poll() {
    if (step_ == Step::await_outcome) {
        if (!versions_.has_uncommitted()) reset();
        return;
    }
    if (step_ == Step::await_script) return check_script();
    if (step_ == Step::idle) {
        // An earlier leader may have failed between the script and its new term.
        version_ = core_.reports.first().store.service_version;
        if (outcomes_.logs_changes() && version_ > versions_.in_force()) return begin_term();
        version_ = core_.counters.at(ModuleCounter::requested_version).get();
        if (version_ == kNoServiceVersion) return;
        if (!std::exchange(is_request_logged_, false))
            dispatcher_.on_counter(Operation::raise_version, version_);
        if (version_ <= versions_.in_force()) return reset();
        begin_ns_ = core_.now_ns();
        step_ = Step::await_members;
    }
    check_members();
}

ChangeAnswer VersionRaise::on_request(const ControlRequest& request) {
    if (step_ == Step::idle) {
        const auto in_force = versions_.in_force();
        const bool is_dry_run = request.operation == Operation::try_version;
        if (request.number == in_force && is_dry_run)
            return {ChangeState::refused, "that version is in force, so its script has run"};
        if (request.number == in_force) return {ChangeState::done};
        if (request.number < in_force) {
            return {
                ChangeState::refused,
                fmt::format("version {} is in force, and a version cannot be lowered", in_force)};
        }
        if (request.id == request_id_ && !refusal_.empty()) return {ChangeState::refused, refusal_};
        if (request.id == request_id_ && has_dry_run_passed_) return {ChangeState::done};
        if (is_dry_run && !outcomes_.logs_changes())
            return {ChangeState::refused, "a dry run needs a store whose changes the log carries"};
        if (core_.counters.at(ModuleCounter::requested_version)
                .compare_and_set(kNoServiceVersion, request.number)) {
            request_id_ = request.id;
            is_request_logged_ = true;
            is_dry_run_ = is_dry_run;
            has_dry_run_passed_ = false;
            refusal_.clear();
        }
    }
    return {ChangeState::waiting, step_ == Step::await_script
                                      ? "the leader is running the schema script"
                                      : "the leader is asking the members for their versions"};
}

/// Only a reply to a query that was sent after the request counts, because a member may have been
/// restarted with another program since its last one.
void VersionRaise::check_members() {
    const auto is_refused_by = [&](std::int32_t id, ServiceVersions versions) {
        if (version_ >= versions.oldest && version_ <= versions.newest) return false;
        refuse(fmt::format("member {} implements {}. Upgrade it first", id, versions.describe()));
        return true;
    };
    const auto own = versions_.supported().value_or(ServiceVersions{});
    if (is_refused_by(core_.ctx.member_id, own)) return;
    std::string obstacle;
    if (core_.state() != ModuleState::active || !transfer_.is_idle()) {
        obstacle = "the cluster is suspended, taking a snapshot, changing its leader or stopping";
    }
    // The new version may come with new event options, which the log must have first.
    if (core_.reports.is_logged() && !core_.reports.has_program_limits())
        obstacle = "the voters' programs have different limits or event options";
    for (const Peer& peer : core_.standing.peers().all()) {
        if (is_dry_run_ || planted(Fault::version_raised_unasked)) break;
        if (peer.status && peer.status->asked_ns >= begin_ns_ && peer.status->versions) {
            if (is_refused_by(peer.id, *peer.status->versions)) return;
        } else {
            obstacle = fmt::format(
                "member {} has not said which versions it implements. It is down, still starting, "
                "or runs Aeron. Start, upgrade or remove it first",
                peer.id);
        }
    }
    if (obstacle.empty() && outcomes_.logs_changes()) {
        script_position_ = outcomes_.change_schema(version_, is_dry_run_).value_or(0);
        if (script_position_ != 0) step_ = Step::await_script;
    } else if (obstacle.empty()) {
        begin_term();
    } else if (core_.now_ns() - begin_ns_ >= core_.ctx.leader_heartbeat_timeout_ns) {
        refuse(obstacle);
    }
}

void VersionRaise::check_script() {
    const StoreProgress& store = core_.reports.first().store;
    if (store.schema_position < script_position_) return;
    const std::string_view error(store.schema_error.data(),
                                 std::ranges::find(store.schema_error, '\0'));
    if (!error.empty()) return refuse(fmt::format("its schema script has failed: {}", error));
    if (!is_dry_run_) return begin_term();
    has_dry_run_passed_ = true;
    reset();
}

void VersionRaise::begin_term() {
    if (core_.state() != ModuleState::active || !transfer_.is_idle()) return;
    versions_.prepare_raise(static_cast<std::int32_t>(version_));
    transfer_.begin_new_term();
    step_ = Step::await_outcome;
}

void VersionRaise::refuse(const std::string& reason) {
    refusal_ = reason;
    if (!is_dry_run_)
        core_.errors.event(
            fmt::format("the service version was not raised to {}, because {}", version_, reason));
    reset();
}

void VersionRaise::reset() {
    step_ = Step::idle;
    is_dry_run_ = false;
    versions_.cancel_raise();
    core_.counters.set(ModuleCounter::requested_version, kNoServiceVersion);
}

}  // namespace tern::cluster
