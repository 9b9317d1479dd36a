#include "tern/cluster/service/service_store.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <ranges>
#include <utility>

#include "tern/base/duration.hpp"
#include "tern/base/planted_fault.hpp"
#include "tern/cluster/service/callback_watch.hpp"
#include "tern/cluster/service/delayed_commands.hpp"
#include "tern/cluster/service/refusal.hpp"
#include "tern/cluster/store/canonical_pages.hpp"
#include "tern/cluster/store/store_pages.hpp"
#include "tern/cluster/store/store_query.hpp"
#include "tern/cluster/word_hash.hpp"
#include "tern/platform/random.hpp"

namespace tern::cluster {

ServiceStore::ServiceStore(Cluster& cluster, std::vector<std::string> schema, SqlLimits limits,
                           CallDispatcher& calls)
    : cluster_(cluster),
      schema_(std::move(schema)),
      calls_(calls),
      place_(cluster.store_place()),
      database_(make_database(place_, limits)) {
    calls.tables().use_store(database_->own_tables());
}

Store& ServiceStore::store() {
    if (!exists_in(schema_version_)) {
        throw Error(
            "the store does not exist yet. It is created when the log reaches the first service "
            "version that has a schema step");
    }
    return *database_;
}

bool ServiceStore::exists_in(std::int32_t version) const noexcept {
    return std::ranges::any_of(std::views::take(schema_, version + 1),
                               [](const std::string& script) { return !script.empty(); });
}

std::uint64_t ServiceStore::schema_hash(std::int32_t version) const {
    std::uint64_t hash = 0;
    for (std::uint64_t index = 0; const auto& script : std::views::take(schema_, version + 1)) {
        ++index;
        if (!script.empty()) hash = mix_bytes(mix_word(hash, index), as_bytes(script));
    }
    return hash;
}

Database::Moment ServiceStore::moment() {
    const std::int64_t position = cluster_.log_position();
    auto seed = static_cast<std::uint64_t>(position);
    // A seed takes a system call, so the entries of a run continue from the first one's.
    if (is_replicating_ && place_.random != nullptr) {
        seed = is_turn_seeded_ ? 0 : place_.random->next_u64();
        is_turn_seeded_ = outcomes_.recorded != nullptr;
    }
    return {.log_position = position,
            .epoch_ms = cluster_.time() / (kNanosPerMilli / nanos_per(cluster_.time_unit())),
            .time_limit_ns = place_.time_limit_ns,
            .random_seed = seed};
}

void ServiceStore::apply(FunctionRef<void()> entry, FunctionRef<void(ConstBytes)> emit) {
    if (!is_replicating_) update_schema();
    if (!exists() && !is_replicating_) return entry();
    if (exists()) calls_.tables().move_to_store();
    outcomes_.replayed != nullptr ? replay() : run(entry);
    held_.release(cluster_, emit);
}

void ServiceStore::run(FunctionRef<void()> entry) {
    held_.clear();
    hold(!planted(Fault::failed_entry_keeps_effects));
    const auto drop_effects = [this] {
        hold(false);
        held_.clear();
    };
    std::uint64_t rows_hash = 0;
    try {
        rows_hash = transact(entry);
    } catch (const Refusal& refusal) {
        drop_effects();
        record({EntryOutcome::Status::refused, as_bytes(refusal.reply())});
        throw;
    } catch (...) {
        drop_effects();
        record({EntryOutcome::Status::failed});
        throw;
    }
    hold(false);
    record({EntryOutcome::Status::applied, calls_.reply()});
    if (rows_hash != 0) calls_.tables().outcomes().add_status(rows_hash);
}

/// The note stays if the entry may have ended the member.
std::uint64_t ServiceStore::transact(FunctionRef<void()> entry) {
    const Database::Moment now = moment();
    if (outcomes_.recorded == nullptr || !fatal_) return database_->transact(now, entry);
    const std::uint64_t place = mix_word(mix_word(0, static_cast<std::uint64_t>(now.log_position)),
                                         static_cast<std::uint64_t>(now.epoch_ms));
    const auto call = calls_.identity();
    if (!fatal_->begin(call.value_or(place), now.epoch_ms, call.has_value())) {
        throw Error(
            "it was not run, because a leader has died while running it, and the next has not "
            "finished it either. Look for the cause in the logs of those members");
    }
    try {
        database_->transact(now, entry);
    } catch (const AgentTermination&) {
        if (database_->has_faulty_disk() && !planted(Fault::disk_failure_blames_entry))
            fatal_->end();
        throw;
    } catch (...) {
        if (!is_resource_failure(std::current_exception())) fatal_->end();
        throw;
    }
    fatal_->end();
    return 0;
}

void ServiceStore::record(const EntryOutcome& outcome) {
    if (outcomes_.recorded != nullptr) outcome.append(*outcomes_.recorded, held_);
}

EntryOutcome ServiceStore::read_outcome() try {
    has_bypassed_service_ = true;
    held_.clear();
    return EntryOutcome::read(*outcomes_.replayed, held_,
                              [this](std::int64_t id) { return cluster_.session(id); });
} catch (const Error& error) {
    throw AgentTermination(fmt::format("cannot apply the entry at log position {}: {}",
                                       cluster_.log_position(), error.what()),
                           false);
}

void ServiceStore::replay() {
    const EntryOutcome outcome = read_outcome();
    if (outcome.status == EntryOutcome::Status::refused) throw Refusal(outcome.reply);
    if (outcome.status == EntryOutcome::Status::failed) throw LoggedFailure();
    calls_.set_reply(outcome.reply);
}

void ServiceStore::hold(bool is_holding) {
    is_holding_ = is_holding;
    cluster_.hold_effects(is_holding ? &held_ : outcomes_.held);
}

void ServiceStore::begin_turn(Outcomes outcomes) noexcept {
    outcomes_ = outcomes;
    is_turn_seeded_ = false;
    cluster_.hold_effects(outcomes.held);
}

bool ServiceStore::try_create(std::int32_t version) try {
    run_deterministic_scripts(version);
    return true;
} catch (const SqlError&) {
    return false;
}

void ServiceStore::begin_replicating() {
    if (!std::exchange(is_replicating_, true)) database_->replicate_changes();
}

/// Returns the cause of a failure.
std::string ServiceStore::run_scripts(std::int32_t version, bool is_dry_run) try {
    std::string scripts;
    for (const std::string& script :
         schema_ | std::views::take(version + 1) | std::views::drop(schema_version_ + 1)) {
        if (!script.empty()) scripts += (scripts.empty() ? "" : "\n;") + script;
    }
    if (!scripts.empty())
        database_->migrate(
            moment(), scripts, [] {}, is_dry_run);
    return {};
} catch (const SqlError& error) {
    return planted(Fault::failed_script_raises_version) ? "" : error.what();
}

bool ServiceStore::change_schema(std::int32_t version, bool is_dry_run) {
    schema_position_ = cluster_.log_position();
    if (outcomes_.replayed != nullptr) {
        schema_error_ = as_text(read_outcome().reply);
    } else {
        schema_error_ = run_scripts(version, is_dry_run);
        held_.clear();
        record(
            {schema_error_.empty() ? EntryOutcome::Status::applied : EntryOutcome::Status::failed,
             as_bytes(schema_error_)});
    }
    if (!schema_error_.empty() || is_dry_run) return false;
    schema_version_ = std::max(schema_version_, version);
    return true;
}

void ServiceStore::require_schema(std::int32_t version) {
    if (!change_schema(version, false)) stop_at_script(version, schema_error_);
}

void ServiceStore::stop_at_script(std::int32_t version, std::string_view cause) const {
    throw AgentTermination(
        fmt::format("the schema step of service version {} has failed at log position {}: "
                    "{}. Correct that step, and restart the members with the new build",
                    version, cluster_.log_position(), cause),
        false);
}

void ServiceStore::continue_backfill() {
    if (outcomes_.replayed != nullptr) return;
    is_backfill_failing_ = true;
    if (database_->has_backfill()) database_->continue_backfill(moment());
    is_backfill_failing_ = false;
}

void ServiceStore::import_part(ConstBytes request) {
    outcomes_.replayed != nullptr ? replay() : take_part(request);
    held_.release(cluster_, [](ConstBytes) {});
}

void ServiceStore::take_part(ConstBytes request) {
    held_.clear();
    try {
        if (!exists()) throw Refusal("the service version in force has no store");
        const auto progress = [this] {
            if (outcomes_.watch != nullptr) outcomes_.watch->note_progress();
        };
        if (import_.take(request, *database_, progress)) {
            has_bypassed_service_ = true;
            schedule_imported_commands();
        }
    } catch (const Refusal& refusal) {
        record({EntryOutcome::Status::refused, as_bytes(refusal.reply())});
        throw;
    }
    record({});
}

void ServiceStore::schedule_imported_commands() {
    for (const SqlRow& row : import_.take_deadlines()) {
        const std::int64_t id =
            std::clamp<std::int64_t>(row[0].integer(), 0, DelayedCommands::kMaxId);
        const std::int64_t deadline_ns =
            std::clamp<std::int64_t>(row[1].integer(), 0, INT64_MAX - 1);
        held_.add({.kind = HeldEffects::Kind::schedule_timer,
                   .timer = DelayedCommands::first_timer(place_.service_id) + id,
                   .deadline = deadline_ns / nanos_per(cluster_.time_unit())});
    }
}

/// A follower gets the cleared pages with the leader's changes.
std::optional<std::int64_t> ServiceStore::clear_unused_bytes(std::int64_t first_page) {
    constexpr std::int64_t kPagesPerEntry = 512;
    if (!exists() || outcomes_.replayed != nullptr) return std::nullopt;
    const std::int64_t end = std::min(first_page + kPagesPerEntry, database_->page_count());
    if (CanonicalPages(file()).clear_unused_bytes(first_page, end))
        forget_pages(/*is_replaced=*/true);
    return end < database_->page_count() ? std::optional(end) : std::nullopt;
}

void ServiceStore::inspect(ConstBytes request, std::string& reply) try {
    query([&] { run_store_query(request, store(), reply); });
} catch (const AgentTermination&) {
    throw;
} catch (const Error& error) {
    throw Refusal(error.what());
}

WorkingFile& ServiceStore::file() { return database_->pages().file(); }

StoreProgress ServiceStore::progress(bool is_leading) {
    StoreProgress progress{.suspect = fatal_ ? fatal_->own_suspect() : Suspect{},
                           .schema_position = schema_position_,
                           .service_version = cluster_.service_version()};
    if (is_leading && exists() && database_->has_backfill()) {
        progress.backfill = is_backfill_failing_ ? StoreProgress::Backfill::failing
                                                 : StoreProgress::Backfill::pending;
    }
    schema_error_.copy(progress.schema_error.data(), progress.schema_error.size() - 1);
    return progress;
}

/// Under the deterministic rules, the version is in force already, so a failure stops every member.
void ServiceStore::update_schema() try {
    run_deterministic_scripts(cluster_.service_version());
} catch (const SqlError& error) {
    stop_at_script(schema_version_ + 1, error.what());
}

void ServiceStore::run_deterministic_scripts(std::int32_t version) {
    for (; schema_version_ < version; ++schema_version_) {
        const auto step = static_cast<std::size_t>(std::int64_t{schema_version_} + 1);
        if (step >= schema_.size() || schema_[step].empty()) continue;
        calls_.tables().outcomes().add_status(database_->migrate(moment(), schema_[step]));
    }
}

bool ServiceStore::poll() { return database_->pages().poll(); }

/// The time distinguishes a checkpoint from one that another history has left at its position.
std::uint64_t ServiceStore::begin_checkpoint() {
    const std::uint64_t id = mix_word(mix_word(0, static_cast<std::uint64_t>(cluster_.time())),
                                      static_cast<std::uint64_t>(cluster_.log_position()));
    database_->pages().begin_checkpoint(cluster_.log_position(), id);
    return id;
}

void ServiceStore::save(FunctionRef<void(ConstBytes)> write) {
    if (!exists_in(schema_version_)) return;
    StoreHeader header{schema_hash(schema_version_), database_->page_count()};
    if (database_->pages().takes_checkpoints()) {
        while (poll() && !database_->pages().can_begin_checkpoint()) cluster_.idle();
        header.checkpoint_id = begin_checkpoint();
    }
    write(as_bytes(header.encode()));
    if (!header.checkpoint_id) database_->save(write);
}

bool ServiceStore::load(ConstBytes record) {
    if (!loaded_.take(record, [this](ConstBytes pages) { database_->load(pages); })) return false;
    if (schema_version_ != kNoServiceVersion) return true;
    schema_version_ = cluster_.service_version();
    if (const auto id = loaded_.header()->checkpoint_id)
        database_->pages().load(cluster_.log_position(), *id);
    if (loaded_.header()->schema_hash == schema_hash(schema_version_)) return true;
    throw Error(fmt::format(
        "the service's schema steps up to version {} differ from those that created the snapshot's "
        "store. Restore their text, and put the change into the step of a new version",
        schema_version_));
}

void ServiceStore::finish_loading() const {
    const std::int32_t version = cluster_.service_version();
    if (loaded_.finish() || !exists_in(version)) return;
    throw Error(fmt::format(
        "service version {} has run without a store. To add one, implement version {} as well, and "
        "leave the schema steps before it empty",
        version, version + 1));
}

}  // namespace tern::cluster
