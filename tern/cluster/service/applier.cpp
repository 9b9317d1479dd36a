#include "tern/cluster/service/applier.hpp"

#include <fmt/format.h>

#include <utility>

#include "tern/base/planted_fault.hpp"
#include "tern/base/resource_failure.hpp"
#include "tern/cluster/batch_entry.hpp"
#include "tern/cluster/client/call_envelope.hpp"
#include "tern/cluster/log_fence.hpp"
#include "tern/cluster/service/change_flow.hpp"
#include "tern/cluster/service/refusal.hpp"
#include "tern/cluster/service/scoped_value.hpp"
#include "tern/cluster/service/service_store.hpp"
#include "tern/wire/sbe.hpp"

namespace tern::cluster {

namespace message = wire::cluster;
using client::ControlledAction;

namespace {

template <typename Message>
Message decode_logged(ConstBytes bytes) {
    const auto decoded = wire::decode<Message>(bytes);
    if (decoded) return *decoded;
    throw MalformedEntry(fmt::format("malformed log message: {}", to_string(decoded.error())));
}

/// Clients also send probes and registrations, which the service never sees.
bool is_client_command(ConstBytes payload) {
    const auto envelope = CallEnvelope::read(payload);
    return !envelope || envelope->kind == CallEnvelope::Kind::command ||
           envelope->kind == CallEnvelope::Kind::extended;
}

class UndoneCommand : public Error {
  public:
    UndoneCommand() : Error("the command has been undone") {}
};

constexpr std::string_view kNeedsStoreText =
    "the log carries the changes of a store, so the service must declare its schema and keep all "
    "its state in the store";

}  // namespace

Applier::Applier(std::int32_t service_id, CallbackWatch* watch)
    : service_id_(service_id), watch_(watch) {}

Applier::~Applier() = default;

void Applier::attach(ClusteredService& service) {
    service_ = &service;
    interfaces_ = service.service_interfaces();
    if (interfaces_.tables == nullptr) return;
    outcomes_ = &interfaces_.tables->outcomes();
    if (changes_ || interfaces_.tables->format() < kChangesFormat) return;
    if (!interfaces_.is_state_in_store) throw Error(std::string(kNeedsStoreText));
    changes_ = std::make_unique<ChangeFlow>(*this, ChangeFlow::Stage::replicating);
}

void Applier::detach() noexcept {
    changes_.reset();
    interfaces_ = {};
    outcomes_ = &unused_outcomes_;
    last_speaker_ = nullptr;
}

std::int64_t Applier::read_position() const noexcept {
    return changes_ ? changes_->read_position() : log_position_;
}

void Applier::pass_to(std::int64_t position) noexcept {
    if (changes_) return changes_->pass_to(position);
    log_position_ = std::max(log_position_, position);
}

bool Applier::is_state_committed() const noexcept { return !changes_ || changes_->is_settled(); }

template <typename Callback>
void Applier::call(const CallbackSite& site, const Callback& callback) {
    try {
        const CallbackWatch::Scope watched(watch_, site.callback.data(), log_position_);
        callback();
    } catch (const AgentTermination&) {
        on_termination(site);
        throw;
    } catch (const LoggedFailure&) {  // NOLINT(bugprone-empty-catch): The leader has reported it.
    } catch (const UndoneCommand&) {
        outcomes_->add_failure(log_position_);
    } catch (const std::exception& error) {
        on_failure(site, error);
        is_failure_undone_ = false;
        if (site.callback != "on_role_change") outcomes_->add_failure(log_position_);
    }
    if (outcomes_->end_entry(log_position_)) outcome_time_ = cluster_time_;
    // A new term can have two callbacks at one position, and a role changes at any position.
    if (log_position_ == recalled_position_ && site.callback != "on_service_version_change" &&
        site.callback != "on_role_change")
        on_recalled_entry();
    end_callback();
}

/// A command that stops the member neither ends nor is undone, so it counts like a crash.
void Applier::run_undoably(FunctionRef<void()> command, bool is_harmless) {
    if (!begin_command()) throw UndoneCommand();
    try {
        command();
    } catch (const Refusal&) {
        end_command();
        throw;
    } catch (const AgentTermination&) {
        throw;
    } catch (const std::exception& error) {
        if (is_resource_failure(std::current_exception())) throw;
        is_failure_undone_ = true;
        is_harmless ? end_command() : undo_command(error.what());
        throw;
    }
    end_command();
}

void Applier::end_callback() {
    if (watch_ == nullptr || !watch_->is_tick_overdue()) return;
    // The log's image may have closed meanwhile. Its position counter must then not be written.
    was_callback_slow_ = true;
    on_slow_callback();
}

void Applier::call_service(const CallbackSite& site, FunctionRef<void()> callback) {
    call(site, callback);
}

void Applier::call_for_entry(const CallbackSite& site, FunctionRef<void()> callback) {
    call(site, [&] { interfaces_.apply_entry(callback); });
}

[[gnu::noinline]] ControlledAction Applier::read_event(ConstBytes entry,
                                                       const client::Header& header) {
    if (!changes_ && !begins_changes(entry)) return apply(entry, header);
    return changes_->read(entry, header);
}

/// A schema that only the plain rules can create waits for them, and so do all entries after it.
bool Applier::begins_changes(ConstBytes entry) {
    if (ChangeFlow::is_first_entry(entry)) {
        if (!interfaces_.is_state_in_store)
            throw AgentTermination(std::string(kNeedsStoreText), false);
    } else {
        if (!interfaces_.is_state_in_store || service_version_ != kNoServiceVersion) return false;
        const auto term = wire::decode<message::NewLeadershipTermEvent>(entry);
        if (!term || is_fence(*term)) return false;
        require_version(term->app_version);
        const ScopedValue position(log_position_, term->log_position);
        const ScopedValue time(cluster_time_, term->timestamp);
        const ScopedValue unit(time_unit_, time_unit_of(term->time_unit));
        const CallbackWatch::Scope watched(watch_, "the schema script", log_position_);
        if (interfaces_.store->try_create(version_major(term->app_version))) return false;
    }
    changes_ = std::make_unique<ChangeFlow>(*this, ChangeFlow::Stage::awaiting_format);
    return true;
}

ControlledAction Applier::apply(ConstBytes entry, const client::Header& header) {
    const auto sbe_header = wire::MessageHeader::read(entry);
    if (!sbe_header || sbe_header->schema_id != message::kSchema.id) {
        throw MalformedEntry(fmt::format("expected schemaId={}, actual={}", message::kSchema.id,
                                         sbe_header ? sbe_header->schema_id : 0));
    }
    switch (sbe_header->template_id) {
        case message::SessionMessageHeader::kId: {
            const auto from = decode_logged<message::SessionMessageHeader>(entry);
            if (entry.size() < kSessionHeaderLength) throw MalformedEntry("malformed log message");
            on_message(from, entry.subspan(kSessionHeaderLength), header);
            break;
        }
        case template_id::kCallBatch:
            return on_batch(entry, header);
        case message::TimerEvent::kId:
            on_timer(decode_logged<message::TimerEvent>(entry), header.position());
            break;
        case message::SessionOpenEvent::kId: {
            const auto open = decode_logged<message::SessionOpenEvent>(entry);
            if (!prepare_session(open)) return ControlledAction::abort;
            on_session_open(open, header.position());
            break;
        }
        case message::SessionCloseEvent::kId:
            on_session_close(decode_logged<message::SessionCloseEvent>(entry), header.position());
            break;
        case message::ClusterActionRequest::kId:
            return on_cluster_action(decode_logged<message::ClusterActionRequest>(entry));
        case message::NewLeadershipTermEvent::kId:
            on_new_term(decode_logged<message::NewLeadershipTermEvent>(entry));
            break;
        case OutcomeEntry::kId:
            on_outcome_entry(entry, header.position());
            break;
        default:
            break;
    }
    return ControlledAction::continue_;
}

ClientSession* Applier::find_speaker(std::int64_t session_id) {
    if (last_speaker_ == nullptr || last_speaker_id_ != session_id) {
        last_speaker_ = session(session_id);
        last_speaker_id_ = session_id;
    }
    return last_speaker_;
}

void Applier::on_message(const message::SessionMessageHeader& from, ConstBytes payload,
                         const client::Header& header, std::int64_t position) {
    log_position_ = position == kNullPosition ? header.position() : position;
    cluster_time_ = from.timestamp;
    if (from.cluster_session_id >= 0 && is_client_command(payload) && turn_.commands++ == 0)
        turn_.first_timestamp = from.timestamp;
    ClientSession* const speaker = find_speaker(from.cluster_session_id);
    constexpr std::string_view kSession = "session";  // avoids a strlen for every message
    const auto subject = from.cluster_session_id >= 0 ? kSession : std::string_view();
    call({"on_session_message", subject, from.cluster_session_id},
         [&] { service_->on_session_message(speaker, from.timestamp, payload, header); });
}

/// The service sees each call as a message of its own. After a slow one, the host does its other
/// duties first, and then offers the entry again, which continues with the next call.
[[gnu::noinline, gnu::flatten]] ControlledAction Applier::on_batch(ConstBytes entry,
                                                                   const client::Header& header) {
    CallBatchReader calls(is_batch_entry(entry) ? entry.subspan(kSessionHeaderLength)
                                                : ConstBytes{});
    const auto frame_length =
        logbuffer::align_frame(static_cast<std::int32_t>(wire::kDataHeaderLength + entry.size()));
    if (calls.count() == 0 || header.next_term_offset() - header.term_offset() != frame_length) {
        throw AgentTermination(
            fmt::format("the batch of calls at log position {} is malformed", header.position()),
            false);
    }
    const auto from = session_header_of(entry);
    const auto collect_replies = [this](ClientSession* receiver) {
        if (!changes_ || !changes_->hold_batch(receiver)) batch_replies(receiver);
    };
    const std::int64_t applied = log_position_;
    client::Header place = header;
    try {
        collect_replies(find_speaker(from.cluster_session_id));
        for (ConstBytes next = calls.next(); !next.empty(); next = calls.next()) {
            if (!planted(Fault::batch_shares_position))
                place.set_fragmented_length(offset_of_call(calls));
            if (place.position() <= applied && !planted(Fault::batch_begun_again)) continue;
            if (changes_ ? changes_->ends_before(place.position()) : must_pause()) break;
            ++turn_.batched_calls;
            on_message(from, next, place);
        }
        collect_replies(nullptr);
    } catch (const AgentTermination&) {
        throw;
    } catch (const std::exception& error) {
        on_error(error);  // If it left through the image, the rest of the batch would be skipped.
        collect_replies(nullptr);
    }
    if (log_position_ < header.position()) return ControlledAction::abort;
    return turn_.batched_calls < turn_.max_batched_calls ? ControlledAction::continue_
                                                         : ControlledAction::break_;
}

void Applier::on_session_open(const message::SessionOpenEvent& open, std::int64_t position) {
    log_position_ = position;
    cluster_time_ = open.timestamp;
    ClientSession& opened = add_session(open);
    call_for_entry({"on_session_open", "session", opened.id()},
                   [&] { service_->on_session_open(opened, cluster_time_); });
}

void Applier::on_session_close(const message::SessionCloseEvent& close, std::int64_t position) {
    log_position_ = position;
    cluster_time_ = close.timestamp;
    last_speaker_ = nullptr;
    const std::shared_ptr<ClientSession> closed = remove_session(close);
    if (changes_) changes_->keep_until_commit(closed);
    call_for_entry({"on_session_close", "session", close.cluster_session_id}, [&] {
        service_->on_session_close(*closed, cluster_time_,
                                   static_cast<CloseReason>(close.close_reason));
    });
}

void Applier::on_timer(const message::TimerEvent& timer, std::int64_t position) {
    log_position_ = position;
    cluster_time_ = timer.timestamp;
    const auto fire = [&] { service_->on_timer_event(timer.correlation_id, cluster_time_); };
    call({"on_timer_event", "timer", timer.correlation_id}, [&] {
        interfaces_.run_timer ? interfaces_.run_timer(timer.correlation_id, fire)
                              : interfaces_.apply_entry(fire);
    });
}

ControlledAction Applier::on_cluster_action(const message::ClusterActionRequest& action) {
    if (is_state_committed()) {
        log_position_ = action.log_position;
        cluster_time_ = action.timestamp;
    }
    return on_action(action) ? ControlledAction::break_ : ControlledAction::continue_;
}

void Applier::on_new_term(const message::NewLeadershipTermEvent& term) {
    if (is_fence(term) && format_after(term) <= kLogFormat) return;
    require_version(term.app_version);
    log_position_ = term.log_position;
    cluster_time_ = term.timestamp;
    if (!changes_) leadership_term_id_ = term.leadership_term_id;
    if (term.time_unit != message::ClusterTimeUnit::null)
        time_unit_ = static_cast<TimeUnit>(term.time_unit);
    // A store that replicates its changes raises its version before the term that records it.
    const std::int32_t version = version_major(term.app_version);
    if (interfaces_.store && interfaces_.store->is_replicating()) {
        if (version > service_version_) {
            const CallbackWatch::Scope watched(watch_, "the schema script", log_position_);
            interfaces_.store->require_schema(version);
        }
        change_version(std::max(version, service_version_));
    } else {
        change_version(version);
    }
    call_for_entry({"on_new_leadership_term_event", "term", term.leadership_term_id}, [&] {
        service_->on_new_leadership_term_event(
            term.leadership_term_id, term.log_position, term.timestamp, term.term_base_log_position,
            term.leader_member_id, term.log_session_id, time_unit_, term.app_version);
    });
}

void Applier::change_version(std::int32_t version) {
    const std::int32_t previous = std::exchange(service_version_, version);
    if (previous == kNoServiceVersion || previous == version) return;
    call_for_entry({"on_service_version_change", "version", version},
                   [&] { service_->on_service_version_change(previous); });
}

/// A member that skipped such an entry would decide later calls differently, so it stops instead.
void Applier::on_outcome_entry(ConstBytes entry, std::int64_t position) {
    log_position_ = position;
    try {
        if (interfaces_.tables == nullptr) throw Error(std::string(kNeedsCallsText));
        const auto decoded = wire::decode<OutcomeEntry>(entry);
        if (decoded && decoded->is_for_store() && changes_) return on_store_entry(*decoded);
        // Before log format 4, one entry can expire a whole table.
        const CallbackWatch::Scope watched(watch_, "the expiry of keys and clients", position);
        if (decoded && decoded->kind == std::to_underlying(OutcomeEntry::Kind::erase)) {
            interfaces_.tables->erase(
                *decoded, position, service_id_, service_version_, [this](std::int64_t page) {
                    return interfaces_.store ? interfaces_.store->clear_unused_bytes(page)
                                             : std::nullopt;
                });
            if (decoded->value == 0 && decoded->data.empty()) on_erasure();
        } else {
            interfaces_.tables->apply(entry, position, service_id_, service_version_);
        }
        if (decoded && decoded->kind == std::to_underlying(OutcomeEntry::Kind::undone))
            on_undo_logged(decoded->value);
    } catch (const AgentTermination&) {
        throw;
    } catch (const Error& error) {
        throw AgentTermination(
            fmt::format("cannot apply the entry at log position {}: {}", position, error.what()),
            false);
    }
    on_tables_changed();
    end_callback();
}

void Applier::on_store_entry(const OutcomeEntry& entry) {
    cluster_time_ = entry.timestamp;
    ServiceStore& store = *interfaces_.store;
    if (entry.kind == std::to_underlying(OutcomeEntry::Kind::backfill))
        return call({"a backfill"}, [&] { store.continue_backfill(); });
    const auto version =
        static_cast<std::int32_t>(std::clamp<std::int64_t>(entry.value, 0, kMaxServiceVersion));
    bool is_raised = false;
    call({"the schema script", "version", version},
         [&] { is_raised = store.change_schema(version, /*is_dry_run=*/entry.detail != 0); });
    if (!is_raised || version <= service_version_) return;
    require_version(pack_version(version, 0, 0));
    change_version(version);
}

}  // namespace tern::cluster
