#pragma once
// A destination of a publication or subscription with control-mode=manual, being added or there. A
// refusal is no end: a port may still be closing, a name not be known yet. It is tried again, less
// and less often.
//
// Thread safety: none.

#include <fmt/format.h>

#include <cstdint>
#include <string>
#include <utility>

#include "tern/base/retry_delay.hpp"
#include "tern/client/aeron.hpp"
#include "tern/cluster/consensus/module_errors.hpp"
#include "tern/wire/error_codes.hpp"

namespace tern::cluster {

template <typename Stream>
class LogDestination {
  public:
    explicit LogDestination(std::string channel) : channel_(std::move(channel)) {}

    /// True when it is there.
    bool poll(client::Aeron& aeron, Stream& stream, std::int64_t now_ns, ModuleErrors& errors) {
        if (is_there_) return true;
        if (command_id_ == -1) {
            if (now_ns >= retry_ns_) command_id_ = stream.async_add_destination(channel_);
            return false;
        }
        try {
            is_there_ = aeron.is_operation_complete(command_id_);
        } catch (const Error& refused) {
            command_id_ = -1;
            retry_ns_ = now_ns + delay_.next(now_ns);
            if (wire::error_code_of(refused.code()) !=
                wire::ErrorCode::resource_temporarily_unavailable) {
                errors.event(fmt::format("failed to add destination {} to the log: {}; retrying",
                                         channel_, refused.what()));
            }
        }
        return is_there_;
    }
    [[nodiscard]] bool is_there() const noexcept { return is_there_; }
    /// Nobody waits for the answer.
    void remove(Stream& stream) {
        if (command_id_ != -1 && !stream.is_closed()) stream.async_remove_destination(channel_);
        command_id_ = -1;
    }

  private:
    static constexpr std::int64_t kFirstDelayNs = 1'000'000;
    static constexpr std::int64_t kMostDelayNs = 1'000'000'000;

    std::string channel_;
    std::int64_t command_id_ = -1;  // of the add; kept when it is there
    std::int64_t retry_ns_ = INT64_MIN;
    RetryDelay delay_{kFirstDelayNs, kMostDelayNs};
    bool is_there_ = false;
};

}  // namespace tern::cluster
