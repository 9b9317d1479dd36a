#pragma once
// The service's rules for exactly-once commands: which clients are registered, which command each
// may send next, and the replies that it may not have received. It is replicated state and does no
// I/O. Times are those of ServiceTables::age_clock_ns(). Spec: chapter 54 ONC-3 and ONC-5.
//
// Thread safety: none.

#include <array>
#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <optional>

#include "tern/cluster/client/call_envelope.hpp"
#include "tern/cluster/client/message_queue.hpp"
#include "tern/cluster/service/exactly_once_limits.hpp"

namespace tern::cluster {

inline constexpr std::string_view kReplyTableMark = "\xF7TERN-REPLY-TABLE";

/// The response that replaces a service's refusal whose reply is too long to send or to store.
[[nodiscard]] std::array<std::byte, CallEnvelope::kLength + 1> refusal_without_reply(
    const CallEnvelope& refused) noexcept;

class ReplyTable {
  public:
    /// These two shape a snapshot, so they never change.
    static constexpr std::size_t kEvictionsPerMessage = 16;
    static constexpr std::size_t kEvictionsPerSweep = 1024;

    struct Decision {
        bool is_new_command = false;  ///< Apply it, and then call store().
        ConstBytes response{};        ///< Send it unless it is empty. Valid until the next call.
    };

    /// Throws ConfigurationError.
    explicit ReplyTable(const ExactlyOnceLimits& limits);
    ReplyTable(const ReplyTable&) = delete;
    ReplyTable& operator=(const ReplyTable&) = delete;

    [[nodiscard]] std::size_t client_count() const noexcept { return index_.size(); }
    [[nodiscard]] std::size_t stored_bytes() const noexcept { return stored_bytes_; }

    /// The last client to register was refused, and the table is still full.
    [[nodiscard]] bool is_refusing() const noexcept {
        return has_refused_ && client_count() >= limits_.max_clients;
    }
    /// Clients are evicted after `idle_ns`. With `is_shared`, other services decide on the same
    /// calls, so no decision may depend on the length of this service's replies.
    void set_limits(const ExactlyOnceLimits& limits, std::int64_t idle_ns, bool is_shared);
    /// Times count from 0 again, and every client has just been active.
    void restart_clock();

    /// From here on, an entry evicts only some of the idle clients. It is a rule of log format 4.
    void evict_gradually() noexcept { is_gradual_ = true; }
    /// `most` counts only after evict_gradually().
    void evict_idle(std::int64_t now_ns, std::size_t most = kEvictionsPerMessage);
    /// A new registration's number comes from `cluster_time_ns`, or else from `now_ns`.
    [[nodiscard]] Decision decide(const CallEnvelope& request, std::int64_t session_id,
                                  std::int64_t now_ns,
                                  std::optional<std::int64_t> cluster_time_ns = {});
    /// Stores the whole response to the command that decide() has just admitted.
    void store(ConstBytes response);

    /// The clients that were last active at or before this time keep only their outcomes.
    void erase_replies(std::int64_t until_ns);

    /// An empty table writes no records.
    void save(const std::function<void(ConstBytes)>& write) const;
    [[nodiscard]] static bool is_first_record(ConstBytes record) noexcept;
    /// Takes the records of save() in order, and returns true for the last. Throws Error.
    bool load(ConstBytes record);

  private:
    struct Client {
        std::uint64_t id = 0;
        std::uint32_t registration = 0;
        std::int64_t active_ns = 0;
        std::uint64_t next_sequence = 1;
        MessageQueue responses{};  // to the commands just before next_sequence
        /// The session that registered it. It affects only a response, so snapshots omit it.
        std::optional<std::int64_t> session_id{};

        [[nodiscard]] std::uint64_t first_stored() const noexcept {
            return next_sequence - responses.size();
        }
    };
    using Clients = std::list<Client>;
    using Kind = CallEnvelope::Kind;

    [[nodiscard]] bool has_idle(std::int64_t now_ns) const noexcept {
        return !clients_.empty() && clients_.front().active_ns <= now_ns - idle_ns_;
    }
    [[nodiscard]] Decision respond(const CallEnvelope& response);
    [[nodiscard]] Decision register_client(const CallEnvelope& request, std::int64_t session_id,
                                           std::int64_t now_ns, std::int64_t cluster_time_ns);
    [[nodiscard]] Decision admit(const CallEnvelope& request, std::int64_t now_ns);
    [[nodiscard]] Clients::iterator find(const CallEnvelope& request);
    Clients::iterator add(std::uint64_t id, std::uint32_t registration);
    void touch(Clients::iterator client, std::int64_t now_ns);
    void erase(Clients::iterator client);
    void store_behind_refusal(ConstBytes response);
    /// The result is valid until the next call.
    [[nodiscard]] ConstBytes without_reply(ConstBytes response);
    void drop_oldest_response(Client& client);
    void load_client(ConstBytes record);

    ExactlyOnceLimits limits_;
    std::int64_t idle_ns_ = limits_.client_timeout_ns;
    bool is_shared_ = false;
    bool is_gradual_ = false;
    bool has_refused_ = false;  // It decides nothing, so snapshots omit it.
    Clients clients_;           // the least recently active first
    std::map<std::uint64_t, Clients::iterator> index_;
    std::size_t stored_bytes_ = 0;
    std::array<std::byte, CallEnvelope::kLength> response_{};
    std::array<std::byte, CallEnvelope::kLength + 1> refusal_{};
    std::uint32_t clients_to_load_ = 0;
    std::uint32_t responses_to_load_ = 0;
};

}  // namespace tern::cluster
