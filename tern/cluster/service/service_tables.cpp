#include "tern/cluster/service/service_tables.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "tern/base/planted_fault.hpp"
#include "tern/cluster/client/packed.hpp"
#include "tern/cluster/outage.hpp"
#include "tern/cluster/service/crc64.hpp"

namespace tern::cluster {
namespace {

constexpr std::uint32_t kLoggedTablesVersion = 3;
/// A snapshot lists the rule like a limit with this index.
constexpr std::uint64_t kUndoRuleKey = 256;
/// About 146 years. Sums of two such durations do not overflow.
constexpr std::int64_t kLongestAgeNs = INT64_MAX / 2;

/// From log format 4 on, keys with at least this timeout stay for a day while there is room.
constexpr std::int64_t kLingeringTimeoutNs = 600 * kNanosPerSecond;
constexpr std::int64_t kKeyLingerNs = 86'400 * kNanosPerSecond;
constexpr std::int64_t kStepsOfGivingWay = 16;

/// A call can be a step later than the logged time, so everything is kept a step longer.
std::int64_t with_margin(std::int64_t timeout_ns) {
    return std::min(timeout_ns, kLongestAgeNs) + kElapsedStepNs;
}

}  // namespace

std::int64_t ServiceTables::age_clock_ns(std::int64_t cluster_time_ns) const noexcept {
    if (planted(Fault::wall_clock_expires_keys)) return cluster_time_ns;
    return elapsed_ns().value_or(cluster_time_ns);
}

void ServiceTables::apply(ConstBytes bytes, std::int64_t position, std::int32_t service_id,
                          std::int32_t service_version) {
    using enum OutcomeEntry::Kind;
    const auto entry = wire::decode<OutcomeEntry>(bytes).value_or(OutcomeEntry{});
    const auto kind = static_cast<OutcomeEntry::Kind>(entry.kind);
    PackedReader reader(entry.data, "a log entry about limits or outcomes");
    reader.require(kind == limits || outcomes_.is_on(), "no limits precede it");
    switch (kind) {
        case limits:
            // Otherwise the service has just taken the earlier calls for plain messages.
            if (is_dormant_ && entry.detail == 0) throw Error(std::string(kNeedsCallsText));
            take_limits(reader, service_id, service_version);
            logged_.limits_digest = entry.value;
            logged_.limits_position = position;
            if (outcomes_.is_on()) return;
            // The entry has the time at which this cluster served its first call.
            logged_.cluster = crc64(bytes, static_cast<std::uint64_t>(position)) | 1U;
            replies_.restart_clock();
            keys_.restart_clock();
            return outcomes_.restore({.decided_end = position, .pending = {}, .open = {}});
        case limit_change:
            reader.require(is_valid_limit(entry.detail, entry.value), "the limit is out of range");
            logged_.limits_position = position;
            return change_limit(entry.detail, entry.value, service_version);
        case elapsed:
            reader.require(entry.value >= 0, "the time is negative");
            return add_elapsed(entry.value);
        case format:
            reader.require(entry.value >= kBoundedWorkFormat && entry.value <= kLogFormat,
                           "its log format is unknown");
            return begin_format(static_cast<std::int32_t>(entry.value));
        case undo_rule:
            reader.require(entry.value == kUndoRuleVersion, "its version is unknown");
            return begin_undoing();
        case undone:
            return;
        case schema_change:
        case backfill:
        case OutcomeEntry::Kind::erase:
            break;
        case window_end:
            reader.require(outcomes_.windows().pending_end == 0, "another window is pending");
            return outcomes_.end_window(position);
        case verdict:
            reader.require(entry.detail <= std::to_underlying(Agreement::chosen),
                           "its kind is unknown");
            reader.bytes(static_cast<std::size_t>(service_id) * sizeof(OutcomeDigest));
            return reader.require(outcomes_.decide(entry.value, reader.value<OutcomeDigest>(),
                                                   static_cast<Agreement>(entry.detail), position),
                                  "its window is not pending");
    }
    reader.require(false, "its kind is unknown");
}

void ServiceTables::take_limits(PackedReader& reader, std::int32_t service_id,
                                std::int32_t service_version) {
    std::optional<CallLimits> own;
    for (logged_.service_count = 0; !reader.rest().empty(); ++logged_.service_count) {
        CallLimits each = CallLimits::read(reader);
        if (logged_.service_count == service_id) own = std::move(each);
    }
    reader.require(own.has_value(), "it has no limits for this service's id");
    keep_changed_limits(*own, service_version);
    put_in_force(own->calls);
    events_.replace_options(std::move(own->events), service_version, !outcomes_.is_on());
    events_.use_store(store_);
    use_current_rules();
}

/// A limit that an operator has set stays in force until a new build changes that same limit.
void ServiceTables::keep_changed_limits(CallLimits& program, std::int32_t service_version) {
    if (replaced_limits_.empty()) return;
    EventOptions* options = nullptr;
    for (EventOptions& each : program.events) {
        if (each.since_version <= service_version &&
            (options == nullptr || options->since_version < each.since_version))
            options = &each;
    }
    LimitValues values = values_of(program.calls);
    if (options != nullptr) values[kEventBytesLimit] = limit_value(options->max_bytes);
    std::erase_if(replaced_limits_, [&](const auto& replaced) {
        return values.at(replaced.first) != replaced.second;
    });
    const LimitValues in_force = values_in_force(service_version);
    for (const auto& replaced : replaced_limits_)
        values.at(replaced.first) = in_force.at(replaced.first);
    program.calls = limits_from(values);
    if (options != nullptr) options->max_bytes = static_cast<std::size_t>(values[kEventBytesLimit]);
}

LimitValues ServiceTables::values_in_force(std::int32_t service_version) {
    LimitValues values = values_of(limits_);
    if (const EventTable* const table = events(service_version))
        values[kEventBytesLimit] = limit_value(table->max_bytes());
    return values;
}

void ServiceTables::change_limit(std::size_t limit, std::int64_t value,
                                 std::int32_t service_version) {
    if (format_ >= kBoundedWorkFormat && !planted(Fault::new_build_resets_limits))
        replaced_limits_.emplace(limit, values_in_force(service_version).at(limit));
    if (limit == kEventBytesLimit) {
        if (EventTable* const table = events(service_version))
            table->set_max_bytes(static_cast<std::size_t>(value));
        return;
    }
    LimitValues values = values_of(limits_);
    values.at(limit) = value;
    put_in_force(limits_from(values));
}

void ServiceTables::put_in_force(const ExactlyOnceLimits& limits) {
    limits_ = planted(Fault::program_limits_used) ? program_.calls : limits;
    const bool is_shared = logged_.service_count > 1;
    replies_.set_limits(limits_, with_margin(limits_.client_timeout_ns), is_shared);
    keys_.set_limits(with_margin(limits_.key_timeout_ns), limits_.max_key_bytes, is_shared);
}

std::int64_t ServiceTables::timed_out_until_ns() const {
    return logged_.elapsed_ns - with_margin(limits_.key_timeout_ns);
}

void ServiceTables::make_room_for_keys() {
    std::int64_t& until_ns = logged_.forgotten_until_ns;
    const std::int64_t last_ns = timed_out_until_ns();
    if (format_ < kBoundedWorkFormat || until_ns < -1) return;
    const std::int64_t step_ns = ((last_ns - until_ns) / kStepsOfGivingWay) + 1;
    while (until_ns < last_ns && keys_.is_full()) {
        until_ns = std::min(until_ns + step_ns, last_ns);
        keys_.set_due(until_ns);
    }
}

void ServiceTables::add_elapsed(std::int64_t duration_ns) {
    logged_.elapsed_ns += std::min(duration_ns, kLongestAgeNs - logged_.elapsed_ns);
    std::int64_t until_ns = timed_out_until_ns();
    // Several services' replies differ in length, so they could not agree on when to make room.
    if (format_ >= kBoundedWorkFormat && limits_.key_timeout_ns >= kLingeringTimeoutNs &&
        logged_.service_count == 1) {
        until_ns = std::min(
            until_ns, std::max<std::int64_t>(logged_.elapsed_ns - with_margin(kKeyLingerNs), -1));
    }
    logged_.forgotten_until_ns = std::max(logged_.forgotten_until_ns, until_ns);
    replies_.evict_idle(logged_.elapsed_ns, ReplyTable::kEvictionsPerSweep);
    if (format_ < kBoundedWorkFormat) return keys_.expire(logged_.elapsed_ns);
    keys_.set_due(logged_.forgotten_until_ns);
    make_room_for_keys();
    keys_.sweep();
}

void ServiceTables::begin_format(std::int32_t format) {
    format_ = std::max(format_, format);
    if (format_ >= kChangesFormat) outcomes_.stop_hashing();
    replies_.evict_gradually();
    events_.keep_overflow();
    keys_.set_due(logged_.forgotten_until_ns);
}

OutcomeProgress ServiceTables::progress(std::int32_t service_version) {
    const EventTable* const table = events(service_version);
    const OutcomeLedger::Windows& windows = outcomes_.windows();
    const bool has_old_keys =
        logged_.forgotten_until_ns >= -1 && logged_.forgotten_until_ns < timed_out_until_ns();
    return {.limits_digest = logged_.limits_digest,
            .limits_position = logged_.limits_position,
            .limits = values_in_force(service_version),
            .decided_end = windows.decided_end,
            .pending_end = windows.pending_end,
            .pending_failure = windows.pending_failure,
            .open_failure = windows.open_failure,
            .pending = windows.pending,
            .findings = outcomes_.findings(),
            .has_open_outcomes = static_cast<std::int16_t>(windows.open != OutcomeDigest{}),
            .is_holding = static_cast<std::int16_t>(outcomes_.unconfirmed() != 0),
            .is_used = static_cast<std::int16_t>(
                has_callers() || (table != nullptr && table->newest().sequence > 0)),
            .full_tables = static_cast<std::uint16_t>(
                (table != nullptr && table->is_full() ? full_table::kEvents : 0) |
                (!has_old_keys && keys_.is_full() ? full_table::kKeys : 0) |
                (replies_.is_refusing() ? full_table::kClients : 0)),
            .format = format_,
            .newest_format = kBoundedWorkFormat,
            .latest_mark = outcomes_.has_diverged() ? OutcomeMark{} : outcomes_.marks().latest(),
            .confirmed_mark = outcomes_.marks().confirmed(),
            .confirmed = outcomes_.confirmed(),
            .first_undecided = outcomes_.first_undecided(),
            .ignores_details = outcomes_.compares_details() ? 0 : 1,
            .erasure_position = erasure_position_,
            .erasure = erasure_};
}

void ServiceTables::load_logged(PackedReader reader, std::uint32_t version) {
    logged_ = reader.value<Logged>();
    outcomes_.restore(reader.value<OutcomeLedger::Windows>());
    reader.require(
        outcomes_.is_on() && logged_.elapsed_ns >= 0 && logged_.elapsed_ns <= kLongestAgeNs,
        "a position or a time is out of range");
    if (version > kLoggedTablesVersion) {
        begin_format(static_cast<std::int32_t>(version));
        keys_.restore_debt(reader.value<std::uint64_t>());
    }
    CallLimits limits = CallLimits::read(reader);
    while (!reader.rest().empty()) {
        const auto limit = reader.value<std::uint64_t>();
        const auto value = reader.value<std::int64_t>();
        if (limit == kUndoRuleKey && value == kUndoRuleVersion) {
            begin_undoing();
            continue;
        }
        reader.require(limit < kLimits.size(), "a limit is unknown");
        replaced_limits_[limit] = value;
    }
    put_in_force(limits.calls);
    events_ = EventTable(std::move(limits.events));
    events_.use_store(store_);
    use_current_rules();
}

void ServiceTables::save(std::int32_t service_version,
                         const std::function<void(ConstBytes)>& write) {
    const bool has_events = events(service_version) != nullptr;
    if (has_events || keys_.size() > 0 || outcomes_.is_on()) {
        const bool is_bounded = format_ >= kBoundedWorkFormat;
        const auto version =
            is_bounded ? static_cast<std::uint32_t>(format_) : kLoggedTablesVersion;
        std::string first(kReplyTableMark);
        append_packed(
            first, Contents{.version = outcomes_.is_on() ? version : Contents{}.version,
                            .has_replies = static_cast<std::uint16_t>(replies_.client_count() > 0),
                            .has_events = static_cast<std::uint16_t>(has_events),
                            .key_count = keys_.record_count()});
        if (outcomes_.is_on()) {
            append_packed(first, logged_);
            append_packed(first, outcomes_.windows());
            if (is_bounded) append_packed(first, keys_.debt());
            first += CallLimits{limits_, events_.all_options()}.encode();
            for (const auto& [limit, value] : replaced_limits_) {
                append_packed(first, limit);
                append_packed(first, value);
            }
            if (undoes_commands_) {
                append_packed(first, kUndoRuleKey);
                append_packed(first, kUndoRuleVersion);
            }
        }
        write(as_bytes(first));
    }
    replies_.save(write);
    keys_.save(write);
    if (has_events) events_.save(write);
}

bool ServiceTables::load(std::int32_t service_version, ConstBytes record) {
    if (!std::exchange(has_begun_loading_, true) && ReplyTable::is_first_record(record)) {
        is_dormant_ = false;
        const ConstBytes rest = record.subspan(kReplyTableMark.size());
        const auto version =
            rest.size() < sizeof(Contents) ? 0 : tern::load<Contents>(rest.data()).version;
        const bool is_logged = version >= kLoggedTablesVersion && version <= kLogFormat;
        if (is_logged || (version == unread_.version && rest.size() == sizeof(Contents))) {
            unread_ = tern::load<Contents>(rest.data());
            unread_.version = Contents{}.version;
            if (is_logged)
                load_logged({rest.subspan(sizeof(Contents)), "the snapshot's record of limits"},
                            version);
            events_.use_version(service_version);
            return true;
        }
        unread_.has_replies = 1;
    }
    if (unread_.has_replies != 0) {
        if (replies_.load(record)) unread_.has_replies = 0;
    } else if (unread_.key_count > 0) {
        keys_.load(record);
        --unread_.key_count;
    } else if (unread_.has_events != 0) {
        has_loaded_events_ = events_.load(record);
        if (has_loaded_events_) unread_.has_events = 0;
    } else {
        return false;
    }
    return true;
}

void ServiceTables::finish_loading(std::int32_t service_version) {
    if (unread_ != Contents{}) throw Error("the snapshot ends inside its exactly-once table");
    if (has_loaded_events_ || events(service_version) == nullptr) return;
    throw Error(
        fmt::format("service version {} has run without events. To enable them, implement version "
                    "{} as well, and set since_version to it",
                    service_version, service_version + 1));
}

}  // namespace tern::cluster
