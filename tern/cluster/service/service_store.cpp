#include "tern/cluster/service/service_store.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <ranges>
#include <utility>

#include "tern/base/duration.hpp"
#include "tern/base/planted_fault.hpp"
#include "tern/cluster/store/store_pages.hpp"
#include "tern/cluster/word_hash.hpp"

namespace tern::cluster {

ServiceStore::ServiceStore(Cluster& cluster, std::vector<std::string> schema, SqlLimits limits,
                           ServiceTables& tables)
    : cluster_(cluster),
      schema_(std::move(schema)),
      tables_(tables),
      database_(make_database(cluster.store_place(), limits)) {
    tables.use_store(database_->own_tables());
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

Database::Moment ServiceStore::moment() const {
    return {cluster_.log_position(),
            cluster_.time() / (kNanosPerMilli / nanos_per(cluster_.time_unit()))};
}

void ServiceStore::apply(FunctionRef<void()> entry, FunctionRef<void(ConstBytes)> emit) {
    update_schema();
    if (!exists_in(schema_version_)) return entry();
    tables_.move_to_store();
    std::uint64_t rows_hash = 0;
    held_.clear();
    hold(!planted(Fault::failed_entry_keeps_effects));
    try {
        rows_hash = database_->transact(moment(), entry);
    } catch (...) {
        hold(false);
        throw;
    }
    hold(false);
    if (rows_hash != 0) tables_.outcomes().add_status(rows_hash);
    held_.release(cluster_, emit);
}

void ServiceStore::hold(bool is_holding) {
    is_holding_ = is_holding;
    cluster_.hold_effects(held_effects());
}

/// The service cannot run without its schema, so a step that fails stops every member.
void ServiceStore::update_schema() {
    for (; schema_version_ < cluster_.service_version(); ++schema_version_) {
        const auto step = static_cast<std::size_t>(std::int64_t{schema_version_} + 1);
        if (step >= schema_.size() || schema_[step].empty()) continue;
        try {
            tables_.outcomes().add_status(database_->migrate(moment(), schema_[step]));
        } catch (const SqlError& error) {
            throw AgentTermination(
                fmt::format("the schema step of service version {} has failed at log position {}: "
                            "{}. Correct that step, and restart the members with the new build",
                            step, cluster_.log_position(), error.what()),
                false);
        }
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
