#pragma once
// Connects a service's database to its log: it applies the schema, makes each entry atomic, and
// writes and reads the store's part of a snapshot. Spec: chapter 57.
//
// Thread safety: none; the service's thread.

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "tern/cluster/service/call_dispatcher.hpp"
#include "tern/cluster/service/entry_outcome.hpp"
#include "tern/cluster/service/fatal_entries.hpp"
#include "tern/cluster/service/held_effects.hpp"
#include "tern/cluster/store/database.hpp"
#include "tern/cluster/store/store_import.hpp"
#include "tern/cluster/store/store_records.hpp"

namespace tern::cluster {

class CallbackWatch;
class WorkingFile;

/// It stands for the exception that the entry has had on the leader.
class LoggedFailure : public Error {
  public:
    LoggedFailure() : Error("the entry has failed on the leader") {}
};

class ServiceStore {
  public:
    /// Where the outcomes of transactions go, or come from.
    struct Outcomes {
        std::string* recorded = nullptr;
        HeldEffects* held = nullptr;       ///< It gets all effects apart from events.
        PackedReader* replayed = nullptr;  ///< No callback runs, and the store does not change.
        CallbackWatch* watch = nullptr;    ///< It learns that long work makes progress.
    };
    /// They apply while it exists.
    class Turn {
      public:
        Turn(ServiceStore& store, Outcomes outcomes) : store_(store) { store.begin_turn(outcomes); }
        ~Turn() { store_.begin_turn({}); }
        Turn(const Turn&) = delete;
        Turn& operator=(const Turn&) = delete;

      private:
        ServiceStore& store_;
    };

    /// `schema` has a script for each service version, and at least one is not empty.
    ServiceStore(Cluster& cluster, std::vector<std::string> schema, SqlLimits limits,
                 CallDispatcher& calls);

    /// Throws Error before the first version that has a script.
    [[nodiscard]] Store& store();
    [[nodiscard]] bool exists() const noexcept { return exists_in(schema_version_); }
    /// It is null unless an entry is running.
    [[nodiscard]] HeldEffects* held_effects() noexcept { return is_holding_ ? &held_ : nullptr; }

    /// If `entry` throws, nothing that it did remains. `emit` gets its events otherwise.
    void apply(FunctionRef<void()> entry, FunctionRef<void(ConstBytes)> emit);
    void query(FunctionRef<void()> query) { database_->read(moment(), query); }

    /// Answers an operator's query. Throws Refusal with the statement's error.
    void inspect(ConstBytes request, std::string& reply);

    /// Runs the scripts up to a log's first version under the deterministic rules, until one fails.
    [[nodiscard]] bool try_create(std::int32_t version);
    /// From here on, only the leader runs the service. The functions up to progress() require that.
    void begin_replicating();
    [[nodiscard]] bool is_replicating() const noexcept { return is_replicating_; }
    /// Runs the scripts up to this version as one transaction, and returns whether they are now in
    /// force. After a failure, progress() has its cause.
    bool change_schema(std::int32_t version, bool is_dry_run);
    /// The same for a version that the log has already. A failure is an AgentTermination.
    void require_schema(std::int32_t version);
    void continue_backfill();
    /// Throws Refusal.
    void import_part(ConstBytes request);
    /// Whether the store has changed without the service's callbacks, since the service began.
    [[nodiscard]] bool has_bypassed_service() const noexcept { return has_bypassed_service_; }
    void on_new_service() noexcept { has_bypassed_service_ = false; }
    void adapt_to_library() { database_->adapt_to_library(); }
    [[nodiscard]] WorkingFile& file();
    [[nodiscard]] const StorePlace& place() const noexcept { return place_; }
    /// Call it after writing to file().
    void forget_pages(bool is_replaced) { database_->forget_pages(is_replaced); }
    void note_running_entries() { fatal_.emplace(*place_.storage, place_.cluster_directory); }
    /// It is null until the host calls note_running_entries().
    [[nodiscard]] FatalEntries* fatal_entries() noexcept { return fatal_ ? &*fatal_ : nullptr; }
    /// Only a leader looks for a backfill.
    [[nodiscard]] StoreProgress progress(bool is_leading);

    /// Removes what deleted rows have left in some pages. Returns the next page, if there is one.
    [[nodiscard]] std::optional<std::int64_t> clear_unused_bytes(std::int64_t first_page);

    /// Returns true while a checkpoint is in progress, and throws Error if one has failed.
    [[nodiscard]] bool poll();
    void save(FunctionRef<void(ConstBytes)> write);
    /// Returns false once the store's records have ended.
    bool load(ConstBytes record);
    void finish_loading() const;

  private:
    [[nodiscard]] bool exists_in(std::int32_t version) const noexcept;
    [[nodiscard]] std::uint64_t schema_hash(std::int32_t version) const;
    [[nodiscard]] Database::Moment moment();
    void take_part(ConstBytes request);
    void schedule_imported_commands();
    void update_schema();
    void run_deterministic_scripts(std::int32_t version);
    [[noreturn]] void stop_at_script(std::int32_t version, std::string_view cause) const;
    void begin_turn(Outcomes outcomes) noexcept;
    void run(FunctionRef<void()> entry);
    std::uint64_t transact(FunctionRef<void()> entry);
    void record(const EntryOutcome& outcome);
    [[nodiscard]] EntryOutcome read_outcome();
    void replay();
    [[nodiscard]] std::string run_scripts(std::int32_t version, bool is_dry_run);
    std::uint64_t begin_checkpoint();
    void hold(bool is_holding);

    Cluster& cluster_;
    std::vector<std::string> schema_;
    CallDispatcher& calls_;
    StorePlace place_;
    std::unique_ptr<Database> database_;
    std::int32_t schema_version_ = kNoServiceVersion;  // The scripts up to this one have run.
    StoreRecords loaded_;
    HeldEffects held_;
    bool is_holding_ = false;
    bool is_replicating_ = false;
    Outcomes outcomes_;
    bool is_turn_seeded_ = false;
    std::optional<FatalEntries> fatal_;
    StoreImport import_{place_};
    bool has_bypassed_service_ = false;
    std::int64_t schema_position_ = 0;
    std::string schema_error_;
    bool is_backfill_failing_ = false;
};

}  // namespace tern::cluster
