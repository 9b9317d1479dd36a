// The replicated state that Tern keeps for a service, and its records at the front of the service's
// snapshot. Spec: chapter 54 ONC-5.
#pragma once

#include <map>

#include "tern/cluster/log_fence.hpp"
#include "tern/cluster/service/event_table.hpp"
#include "tern/cluster/service/key_table.hpp"
#include "tern/cluster/service/outcome_messages.hpp"
#include "tern/cluster/service/reply_table.hpp"

namespace tern::cluster {

inline constexpr std::string_view kNeedsCallsText =
    "the cluster serves exactly-once calls, so the service must call enable_exactly_once() or "
    "enable_events() in its constructor";

class ServiceTables {
  public:
    /// Throws ConfigurationError.
    ServiceTables(const ExactlyOnceLimits& limits, std::vector<EventOptions> events)
        : program_{limits, std::move(events)},
          limits_(limits),
          replies_(limits),
          keys_(limits),
          events_(program_.events) {}

    [[nodiscard]] ReplyTable& replies() noexcept { return replies_; }
    [[nodiscard]] KeyTable& keys() noexcept { return keys_; }
    /// Returns null if this version of the service has no events.
    [[nodiscard]] EventTable* events(std::int32_t service_version) {
        return events_.use_version(service_version) ? &events_ : nullptr;
    }
    [[nodiscard]] bool has_callers() const noexcept {
        return replies_.client_count() + keys_.size() > 0;
    }

    /// A service that has not asked for calls takes every message for a plain one, as it always
    /// has, until the log or a snapshot begins them (ONC-16).
    void make_dormant() noexcept { is_dormant_ = true; }
    [[nodiscard]] bool is_dormant() const noexcept { return is_dormant_; }

    [[nodiscard]] OutcomeLedger& outcomes() noexcept { return outcomes_; }

    /// The store holds the older keys and events. Where they are decides nothing.
    void use_store(SqlExecutor& store) noexcept {
        keys_.use_store(store_ = &store);
        events_.use_store(store_);
    }
    /// Call it before each entry's transaction, once the store exists.
    void move_to_store() {
        keys_.move_to_store();
        events_.move_to_store(format_ >= kBoundedWorkFormat);
    }

    /// The value of the last entry of the kind `format`, or 0.
    [[nodiscard]] std::int32_t format() const noexcept { return format_; }
    /// What the program asks for. From log format 2 on, only the log's limits are in force.
    [[nodiscard]] const CallLimits& program_limits() const noexcept { return program_; }
    [[nodiscard]] const ExactlyOnceLimits& limits() const noexcept { return limits_; }
    /// The time that the log has measured since format 2 began. It is empty before that.
    [[nodiscard]] std::optional<std::int64_t> elapsed_ns() const noexcept {
        return outcomes_.is_on() ? std::optional(logged_.elapsed_ns) : std::nullopt;
    }
    /// Enables what an earlier release would decide differently: commands that acknowledge, and
    /// where a new consumer begins. Log format 2 does so, because such a release cannot read it.
    void use_current_rules() noexcept {
        has_current_rules_ = true;
        is_dormant_ = false;
        events_.leave_room_beside_new_consumers();
        if (format_ >= kBoundedWorkFormat) events_.keep_overflow();
    }
    /// From then on, a command that fails is undone (ONC-18).
    void begin_undoing() noexcept { undoes_commands_ = true; }
    [[nodiscard]] bool undoes_commands() const noexcept { return undoes_commands_; }
    [[nodiscard]] bool has_current_rules() const noexcept { return has_current_rules_; }
    /// Keys that were last used at or before this elapsed time may have been forgotten.
    [[nodiscard]] std::int64_t forgotten_until_ns() const noexcept {
        return logged_.forgotten_until_ns;
    }
    /// Call it before a key is decided on. While the table is full, it gives up the oldest keys
    /// that have outlived their timeout.
    void make_room_for_keys();
    /// Its identity is 0 before log format 2.
    [[nodiscard]] ClusterStamp stamp() const noexcept {
        return {logged_.cluster, logged_.elapsed_ns / kNanosPerMilli};
    }
    /// The time by which keys and clients expire.
    [[nodiscard]] std::int64_t age_clock_ns(std::int64_t cluster_time_ns) const noexcept;

    /// Call it after loading the snapshot that has seeded a log. Its positions are the old log's.
    void begin_new_log() noexcept {
        if (outcomes_.is_on()) outcomes_.restore({.decided_end = 1, .pending = {}, .open = {}});
        logged_.limits_position = 0;
    }
    /// Applies an OutcomeEntry that ends at this position. Throws Error if it is malformed.
    void apply(ConstBytes entry, std::int64_t position, std::int32_t service_id,
               std::int32_t service_version);
    /// It clears some pages of the store from this one on, and returns the next if there is one.
    using PageClearer = FunctionRef<std::optional<std::int64_t>(std::int64_t first_page)>;
    /// The same for an entry of the kind `erase`.
    void erase(const OutcomeEntry& entry, std::int64_t position, std::int32_t service_id,
               std::int32_t service_version, PageClearer clear_pages);
    [[nodiscard]] OutcomeProgress progress(std::int32_t service_version);

    /// Before log format 2, it writes a format that earlier releases read. Without keys and events,
    /// it writes the oldest.
    void save(std::int32_t service_version, const std::function<void(ConstBytes)>& write);
    /// Takes every record of a snapshot in order, and returns false for the service's own. Call
    /// finish_loading() after the last. Both throw Error.
    [[nodiscard]] bool load(std::int32_t service_version, ConstBytes record);
    void finish_loading(std::int32_t service_version);

  private:
    /// Follows the reply table's mark, so that an earlier release refuses the snapshot.
    struct Contents {
        /// It is 3 if the state of log format 2 follows. From format 4 on, it is the format.
        std::uint32_t version = 2;
        std::uint16_t has_replies = 0;
        std::uint16_t has_events = 0;
        std::uint64_t key_count = 0;
        bool operator==(const Contents&) const = default;
    };

    /// What the entries of log format 2 have set, besides the limits and the windows.
    struct Logged {
        std::int64_t limits_digest = 0;
        std::int64_t limits_position = 0;
        std::int64_t elapsed_ns = 0;
        std::int64_t forgotten_until_ns = INT64_MIN;
        std::int64_t service_count = 1;
        std::uint64_t cluster = 0;  ///< the identity that clients know
    };

    void take_limits(PackedReader& reader, std::int32_t service_id, std::int32_t service_version);
    void change_limit(std::size_t limit, std::int64_t value, std::int32_t service_version);
    void keep_changed_limits(CallLimits& program, std::int32_t service_version);
    [[nodiscard]] LimitValues values_in_force(std::int32_t service_version);
    /// Keys that were last used after this elapsed time must be kept.
    [[nodiscard]] std::int64_t timed_out_until_ns() const;
    void put_in_force(const ExactlyOnceLimits& limits);
    void add_elapsed(std::int64_t duration_ns);
    void begin_format(std::int32_t format);
    void load_logged(PackedReader reader, std::uint32_t version);

    CallLimits program_;
    ExactlyOnceLimits limits_;
    /// For each limit that an operator has changed in log format 4, the value that it had before.
    std::map<std::uint64_t, std::int64_t> replaced_limits_;
    Logged logged_;
    std::int32_t format_ = 0;  // as in OutcomeProgress
    bool has_current_rules_ = false;
    bool is_dormant_ = false;
    bool undoes_commands_ = false;
    SqlExecutor* store_ = nullptr;
    OutcomeLedger outcomes_;
    ReplyTable replies_;
    KeyTable keys_;
    EventTable events_;
    bool has_begun_loading_ = false;
    bool has_loaded_events_ = false;
    Contents unread_;
    // The leader copies the step into the next entry, so a snapshot needs neither of these.
    std::int64_t erasure_position_ = 0;
    ErasureStep erasure_;
};

}  // namespace tern::cluster
