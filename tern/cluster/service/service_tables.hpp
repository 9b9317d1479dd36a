// The replicated state that Tern keeps for a service, and its records at the front of the service's
// snapshot. Spec: chapter 54 ONC-5.
#pragma once

#include "tern/cluster/service/event_table.hpp"
#include "tern/cluster/service/key_table.hpp"
#include "tern/cluster/service/reply_table.hpp"

namespace tern::cluster {

class ServiceTables {
  public:
    /// Throws ConfigurationError.
    ServiceTables(const ExactlyOnceLimits& limits, std::vector<EventOptions> events)
        : replies_(limits), keys_(limits), events_(std::move(events)) {}

    [[nodiscard]] ReplyTable& replies() noexcept { return replies_; }
    [[nodiscard]] KeyTable& keys() noexcept { return keys_; }
    /// Returns null if this version of the service has no events.
    [[nodiscard]] EventTable* events(std::int32_t service_version) {
        return events_.use_version(service_version) ? &events_ : nullptr;
    }
    [[nodiscard]] bool has_callers() const noexcept {
        return replies_.client_count() + keys_.size() > 0;
    }

    /// Without keys and events, it writes the format that earlier releases read.
    void save(std::int32_t service_version, const std::function<void(ConstBytes)>& write);
    /// Takes every record of a snapshot in order, and returns false for the service's own. Call
    /// finish_loading() after the last. Both throw Error.
    [[nodiscard]] bool load(std::int32_t service_version, ConstBytes record);
    void finish_loading(std::int32_t service_version);

  private:
    /// Follows the reply table's mark, so that an earlier release refuses the snapshot.
    struct Contents {
        std::uint32_t version = 2;
        std::uint16_t has_replies = 0;
        std::uint16_t has_events = 0;
        std::uint64_t key_count = 0;
        bool operator==(const Contents&) const = default;
    };

    ReplyTable replies_;
    KeyTable keys_;
    EventTable events_;
    bool has_begun_loading_ = false;
    bool has_loaded_events_ = false;
    Contents unread_;
};

}  // namespace tern::cluster
