#pragma once
// Connects a service's database to its log: it applies the schema, makes each entry atomic, and
// writes and reads the store's part of a snapshot. Spec: chapter 57.
//
// Thread safety: none; the service's thread.

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "tern/cluster/service/held_effects.hpp"
#include "tern/cluster/service/service_tables.hpp"
#include "tern/cluster/store/database.hpp"
#include "tern/cluster/store/store_records.hpp"

namespace tern::cluster {

class ServiceStore {
  public:
    /// `schema` has a script for each service version, and at least one is not empty.
    ServiceStore(Cluster& cluster, std::vector<std::string> schema, SqlLimits limits,
                 ServiceTables& tables);

    /// Throws Error before the first version that has a script.
    [[nodiscard]] Store& store();
    /// It is null unless an entry is running.
    [[nodiscard]] HeldEffects* held_effects() noexcept { return is_holding_ ? &held_ : nullptr; }

    /// If `entry` throws, nothing that it did remains. `emit` gets its events otherwise.
    void apply(FunctionRef<void()> entry, FunctionRef<void(ConstBytes)> emit);
    void query(FunctionRef<void()> query) { database_->read(moment(), query); }

    /// Returns true while a checkpoint is in progress, and throws Error if one has failed.
    [[nodiscard]] bool poll();
    void save(FunctionRef<void(ConstBytes)> write);
    /// Returns false once the store's records have ended.
    bool load(ConstBytes record);
    void finish_loading() const;

  private:
    [[nodiscard]] bool exists_in(std::int32_t version) const noexcept;
    [[nodiscard]] std::uint64_t schema_hash(std::int32_t version) const;
    [[nodiscard]] Database::Moment moment() const;
    void update_schema();
    std::uint64_t begin_checkpoint();
    void hold(bool is_holding);

    Cluster& cluster_;
    std::vector<std::string> schema_;
    ServiceTables& tables_;
    std::unique_ptr<Database> database_;
    std::int32_t schema_version_ = kNoServiceVersion;  // The scripts up to this one have run.
    StoreRecords loaded_;
    HeldEffects held_;
    bool is_holding_ = false;
};

}  // namespace tern::cluster
