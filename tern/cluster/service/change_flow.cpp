#include "tern/cluster/service/change_flow.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "tern/base/planted_fault.hpp"
#include "tern/cluster/client/read_messages.hpp"
#include "tern/cluster/log_fence.hpp"
#include "tern/cluster/service/applier.hpp"
#include "tern/cluster/service/scoped_value.hpp"
#include "tern/cluster/service/service_store.hpp"
#include "tern/wire/sbe.hpp"

namespace tern::cluster {
namespace {

/// The consensus module may have to keep this much in memory while its log is back pressured.
constexpr std::size_t kMaxUncommittedLength = 4 << 20;
/// A run begins no further entry after any of these.
constexpr std::int64_t kRunNs = 400 * kNanosPerMicro;
constexpr std::size_t kPagesPerRun = 256;
constexpr std::size_t kOutcomeBytesPerRun = 256 << 10;

std::uint16_t template_of(ConstBytes entry) {
    const auto header = wire::MessageHeader::read(entry);
    return header && header->schema_id == wire::cluster::kSchema.id ? header->template_id : 0;
}

std::optional<wire::cluster::NewLeadershipTermEvent> term_event_of(ConstBytes entry) {
    using Event = wire::cluster::NewLeadershipTermEvent;
    if (template_of(entry) != Event::kId.id) return std::nullopt;
    const auto event = wire::decode<Event>(entry);
    return event ? std::optional(*event) : std::nullopt;
}

/// Call it in a handler. Some of the store's changes may be lost, so the member must not go on.
[[noreturn]] void stop_after_failure(std::string_view action, std::int64_t position) try {
    throw;
} catch (const AgentTermination&) {
    throw;
} catch (const std::exception& error) {
    throw AgentTermination(
        fmt::format("cannot {} the changes at log position {}: {}", action, position, error.what()),
        false);
}

}  // namespace

bool ChangeFlow::is_first_entry(ConstBytes entry) {
    if (template_of(entry) != template_id::kOutcomeEntry) return false;
    const auto decoded = wire::decode<OutcomeEntry>(entry);
    return decoded && decoded->kind == std::to_underlying(OutcomeEntry::Kind::format) &&
           decoded->value == kChangesFormat;
}

ChangeFlow::ChangeFlow(Applier& applier, Stage stage)
    : applier_(applier),
      store_(*applier.interfaces_.store),
      stage_(stage),
      read_position_(applier.log_position()),
      waiting_end_(read_position_),
      changed_(store_.file()),
      series_(store_.place()) {
    store_.begin_replicating();
    if (FatalEntries* const fatal = store_.fatal_entries())
        fatal->on_term(kNullValue, applier_.leadership_term_id_);
    applier_.outcomes_->set_committed(read_position_);
}

void ChangeFlow::pass_to(std::int64_t position) noexcept {
    read_position_ = std::max(read_position_, position);
}

client::ControlledAction ChangeFlow::read(ConstBytes entry, const client::Header& header) {
    const std::int64_t previous_end = std::exchange(read_position_, header.position());
    const std::uint16_t id = template_of(entry);
    const auto term = term_event_of(entry);
    if (id == wire::cluster::ClusterActionRequest::kId.id || (term && is_fence(*term)))
        return applier_.apply(entry, header);
    if (id == template_id::kChangeEntry) {
        try {
            const auto changes = wire::decode<ChangeEntry>(entry);
            if (!changes) throw Error("it is malformed");
            runs_.empty() ? on_changes(*changes) : on_own_changes(*changes, entry.size());
        } catch (const std::exception&) {
            stop_after_failure("apply", read_position_);
        }
        applier_.end_callback();
        return client::ControlledAction::continue_;
    }
    if (term) on_new_term(term->leadership_term_id, previous_end);
    if (stage_ == Stage::awaiting_format && is_first_entry(entry)) stage_ = Stage::awaiting_pages;
    add_waiting(entry, header);
    return client::ControlledAction::continue_;
}

void ChangeFlow::on_new_term(std::int64_t term_id, std::int64_t previous_end) {
    // What a leader has read ahead may never have been committed.
    while (!waiting_.empty() && waiting_.back().end > previous_end) waiting_.pop_back();
    waiting_end_ = std::min(waiting_end_, previous_end);
    const std::int64_t previous_id = std::exchange(applier_.leadership_term_id_, term_id);
    if (FatalEntries* const fatal = store_.fatal_entries()) fatal->on_term(previous_id, term_id);
    if (planted(Fault::deposed_leader_keeps_changes)) runs_.clear();
    if (runs_.empty()) return;
    throw AgentTermination::curable(
        fmt::format("the member must restart: it has lost the leadership before the changes up to "
                    "log position {} were committed, so it rebuilds its store without them",
                    runs_.back().end));
}

void ChangeFlow::add_waiting(ConstBytes entry, const client::Header& header) {
    if (header.position() <= waiting_end_ || applier_.outcomes_->has_diverged()) return;
    waiting_end_ = header.position();
    Waiting& added = waiting_.emplace_back(
        Waiting{waiting_end_,
                {nullptr, header.initial_term_id(), header.position_bits_to_shift(), nullptr},
                {}});
    added.bytes.reserve(header.bytes().size() + entry.size());
    added.bytes.append(as_text(header.bytes())).append(as_text(entry));
    added.header.wrap(as_bytes(added.bytes).data());
    added.header.set_fragmented_length(header.next_term_offset() - header.term_offset());
}

bool ChangeFlow::ends_before(std::int64_t position) const {
    if (replayed_end_) return position > *replayed_end_;
    return applier_.log_position() != run_began_at_ &&
           (applier_.was_callback_slow_ || store_.has_bypassed_service() ||
            changed_.copy_count() >= kPagesPerRun || outcomes_.size() >= kOutcomeBytesPerRun ||
            clock_->nano_time() >= run_deadline_ns_);
}

/// A run may end within a batch of calls, which the applier then leaves unfinished.
void ChangeFlow::apply_waiting() {
    for (; !waiting_.empty(); waiting_.pop_front()) {
        const Waiting& next = waiting_.front();
        const ConstBytes entry = as_bytes(next.bytes).subspan(wire::kDataHeaderLength);
        if (template_of(entry) != template_id::kCallBatch && ends_before(next.end)) return;
        try {
            if (applier_.apply(entry, next.header) == client::ControlledAction::abort) return;
        } catch (const AgentTermination&) {
            throw;
        } catch (const Error& error) {
            applier_.on_error(error);
        }
        applier_.log_position_ = next.end;
    }
}

void ChangeFlow::on_changes(const ChangeEntry& entry) {
    if (applier_.outcomes_->has_diverged()) return;
    series_.add(entry);
    if (!entry.has(ChangeEntry::kEndsSeries)) return;
    const CallbackWatch::Scope watched(applier_.watch_, "the leader's changes", read_position_);
    const std::int64_t before = applier_.log_position();
    const bool is_replaced = entry.has(ChangeEntry::kReplacesStore);
    if (is_replaced != (stage_ != Stage::replicating)) throw Error("they are out of order");
    if (!is_replaced) replay(entry);
    stage_ = Stage::replicating;
    if (series_.finish(entry, store_.file())) {
        applier_.outcomes_->set_committed(applier_.log_position());
    } else {
        applier_.outcomes_->note_difference(before, read_position_);
    }
    store_.forget_pages(is_replaced);
}

/// Tern's own tables lie partly in the store, and their SQL needs its own writes. The leader's
/// patches include those writes, so they are undone here.
void ChangeFlow::replay(const ChangeEntry& last) {
    PackedReader outcomes(series_.outcomes(), "the outcome of an entry");
    {
        const ScopedValue end(replayed_end_, std::optional(last.covered_position));
        const ServiceStore::Turn turn(store_, {.replayed = &outcomes});
        changed_.begin(/*can_undo=*/true);
        apply_waiting();
        if (changed_.undo()) store_.forget_pages(/*is_replaced=*/true);
    }
    outcomes.require(outcomes.rest().empty() && applier_.log_position() >= last.covered_position,
                     "it belongs to no entry");
}

void ChangeFlow::lead(const platform::Clock& clock) {
    clock_ = &clock;
    is_library_checked_ = false;
}

bool ChangeFlow::read_ahead(ConstBytes entry, const client::Header& header) {
    const std::uint16_t id = template_of(entry);
    // The next leader would append a lost timer or offer again, and not know it for a fatal one.
    if (id == wire::cluster::ClusterActionRequest::kId.id ||
        id == wire::cluster::TimerEvent::kId.id ||
        (is_session_message(entry) && session_header_of(entry).cluster_session_id < 0))
        return false;
    if (id != template_id::kChangeEntry && id != wire::cluster::NewLeadershipTermEvent::kId.id)
        add_waiting(entry, header);  // Such an event can only be a fence here.
    return true;
}

bool ChangeFlow::run() try {
    if (waiting_.empty() || unsent_ || stage_ == Stage::awaiting_format ||
        uncommitted_length_ >= kMaxUncommittedLength || applier_.outcomes_->has_diverged())
        return false;
    Run run;
    outcomes_.clear();
    sent_outcomes_ = 0;
    const bool is_replaced = std::exchange(stage_, Stage::replicating) != Stage::replicating;
    if (is_replaced) {
        changed_.add_all();
    } else {
        run_began_at_ = applier_.log_position();
        run_deadline_ns_ = clock_->nano_time() + kRunNs;
        const ScopedValue running(running_, &run);
        const ServiceStore::Turn turn(
            store_, {.recorded = &outcomes_, .held = &run.effects, .watch = applier_.watch_});
        changed_.begin(/*can_undo=*/false);
        if (store_.exists() && !std::exchange(is_library_checked_, true))
            applier_.call_service({"rebuilding indexes"}, [&] { store_.adapt_to_library(); });
        if (applier_.watch_ != nullptr)
            applier_.watch_->limit_callbacks(store_.place().time_limit_ns);
        apply_waiting();
        if (applier_.watch_ != nullptr) applier_.watch_->limit_callbacks(0);
        if (store_.has_bypassed_service()) is_library_checked_ = false;  // after an import
        // A session may still be connecting.
        if (applier_.log_position() == run_began_at_ && changed_.copy_count() == 0)
            return changed_.undo();
    }
    run.end = applier_.log_position();
    applier_.outcomes_->set_uncommitted(run.end);
    unsent_ = {
        .leadership_term_id = applier_.leadership_term_id_,
        .covered_position = run.end,
        .page_count = static_cast<std::uint32_t>(store_.file().size() / Database::kPageLength),
        .flags = static_cast<std::uint8_t>(is_replaced ? ChangeEntry::kReplacesStore : 0)};
    if (planted(Fault::reply_before_changes_commit))
        std::exchange(run.effects, {}).release(applier_, [](ConstBytes) {});
    runs_.push_back(std::move(run));
    return true;
} catch (const std::exception&) {
    stop_after_failure("compute", applier_.log_position());
}

ConstBytes ChangeFlow::next_entry(std::size_t max_length) try {
    if (!encoded_.empty() || !unsent_ || uncommitted_length_ >= kMaxUncommittedLength)
        return encoded_;
    ChangeEntry entry = *unsent_;
    max_length -= wire::encoded_length(entry);
    patches_.clear();
    const bool has_more_pages = changed_.take_patches(patches_, max_length);
    entry.patches = as_bytes(patches_);
    entry.outcomes =
        as_bytes(std::string_view(outcomes_).substr(sent_outcomes_, max_length - patches_.size()));
    sent_outcomes_ += entry.outcomes.size();
    if (!has_more_pages && sent_outcomes_ == outcomes_.size()) {
        entry.flags |= ChangeEntry::kEndsSeries;
        unsent_.reset();
    }
    encode_into(encoded_, entry);
    uncommitted_length_ += encoded_.size();
    if (!unsent_ && outcomes_.size() > kMaxUncommittedLength) std::string().swap(outcomes_);
    return encoded_;
} catch (const std::exception&) {
    if (planted(Fault::lost_patches_ignored)) return {};
    stop_after_failure("log", applier_.log_position());
}

/// No other member's changes can follow this member's runs, because a new term would come first.
void ChangeFlow::on_own_changes(const ChangeEntry& entry, std::size_t length) {
    uncommitted_length_ -= length;
    if (!entry.has(ChangeEntry::kEndsSeries)) return;
    const Run run = std::move(runs_.front());
    runs_.pop_front();
    if (run.end != entry.covered_position) throw Error("they are not this leader's");
    run.effects.for_each([this](const HeldEffects::Effect& effect, ConstBytes bytes) {
        if (effect.kind == HeldEffects::Kind::batch) return applier_.batch_replies(effect.session);
        if (effect.kind == HeldEffects::Kind::reply)
            return applier_.interfaces_.calls->send(*effect.session, bytes);
        HeldEffects::carry_out(applier_, effect, bytes);
    });
    applier_.outcomes_->set_committed(run.end);
}

bool ChangeFlow::hold_batch(ClientSession* receiver) {
    if (running_ != nullptr) running_->effects.add({HeldEffects::Kind::batch, receiver});
    return running_ != nullptr;
}

void ChangeFlow::keep_until_commit(const std::shared_ptr<ClientSession>& closed) {
    if (running_ != nullptr) running_->closed_sessions.push_back(closed);
}

}  // namespace tern::cluster
