// A call with attributes, which stand between its envelope and its command. Spec: chapter 54 ONC-7.
//
// A client sends it as a `cancel`, which every release refuses in the same way. Only a leader whose
// members all understand it changes the kind to `extended`.
#pragma once

#include <optional>
#include <string>

#include "tern/cluster/client/call_batch.hpp"
#include "tern/cluster/client/call_options.hpp"

namespace tern::cluster {

struct ExtendedCall {
    CallAttributes attributes{};
    bool is_trusted = false;  ///< The leader has found the sender to be a member or an operator.
    ConstBytes command{};
    /// No copy of the call was sent before this elapsed time.
    std::optional<std::int64_t> sent_ms{};

    /// Returns nothing if the payload of the envelope is malformed.
    [[nodiscard]] static std::optional<ExtendedCall> read(ConstBytes payload) noexcept;
    /// Does the same in place, which is several times faster. After false, the fields are invalid.
    [[nodiscard]] bool assign(ConstBytes payload) noexcept;
    /// Appends nothing for default attributes. Throws CallError if they exceed their limits.
    static void append(std::string& message, const CallAttributes& attributes);

    /// Marks a whole message as one whose last eight bytes are `sent_ms`.
    static void mark_stamped(Bytes message) noexcept;

    /// Returns nothing if the whole message is malformed or does anything with a consumer, because
    /// the leader checks the right to do that for each call.
    [[nodiscard]] static std::optional<BatchLayout> batch_layout(ConstBytes message) noexcept;
    static void advance_key_index(Bytes message) noexcept;

    /// Whether the leader must call decide() for this whole message, before it goes into the log.
    /// One decision covers all the calls in a batch.
    [[nodiscard]] static bool needs_decision(
        ConstBytes message, std::uint8_t version = CallEnvelope::kVersion) noexcept;
    /// Returns whether the message is now an extended call.
    static bool decide(Bytes message, bool is_supported, bool is_trusted,
                       bool takes_stamps = false) noexcept;
    /// Makes every release refuse an extended call, which now names a principal without trust.
    static void forbid(Bytes message) noexcept;
};

/// What has happened and what to do about it.
[[nodiscard]] std::string_view describe_refusal(CallRefusal refusal) noexcept;

}  // namespace tern::cluster
