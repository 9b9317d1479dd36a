#pragma once
// The header of every message of the exactly-once protocol. Spec: chapter 54 ONC-2.

#include <cstddef>
#include <cstdint>
#include <optional>

#include "tern/base/bytes.hpp"
#include "tern/cluster/client/cluster_stamp.hpp"

namespace tern::cluster {

struct CallEnvelope {
    static constexpr std::size_t kLength = 32;
    static constexpr std::uint8_t kVersion = 1;
    /// The envelope of the first message in a batch (call_batch.hpp).
    static constexpr std::uint8_t kBatchVersion = 2;
    /// The `sequence` of a `table_full` response that refuses only this id.
    static constexpr std::uint64_t kIdInUse = 1;

    enum class Kind : std::uint8_t {
        // From the client.
        probe = 1,
        register_client = 2,
        command = 3,
        cancel = 4,
        unregister = 5,
        extended = 6,
        // From the service.
        supported = 128,
        unsupported = 129,
        registered = 130,
        table_full = 131,
        applied = 132,
        failed = 133,
        cancelled = 134,
        reply_lost = 135,
        unknown_client = 136,
        out_of_order = 137,
        refused = 138,
        timing = 139,  ///< A RequestTiming follows. It precedes the outcome of its command.
    };

    /// The command's number. In `registered`, the service's client timeout in milliseconds.
    std::uint64_t sequence = 0;
    std::uint8_t version = kVersion;
    Kind kind = Kind::probe;
    std::uint64_t client = 0;
    std::uint32_t registration = 0;
    /// The number of commands before this one whose replies the client still waits for. In the
    /// outcome of a command, it is the low bits of ClusterStamp::elapsed_ms, or 0.
    std::uint32_t unanswered = 0;

    /// Returns nothing for a plain message. Version and kind may be unknown ones.
    [[nodiscard]] static std::optional<CallEnvelope> read(ConstBytes message) noexcept {
        if (message.size() < kLength) return std::nullopt;
        const auto tag = load<std::uint64_t>(message.data() + kTagOffset);
        if ((tag & kMarkMask) != kMark) return std::nullopt;
        return CallEnvelope{
            .sequence = load<std::uint64_t>(message.data()),
            .version = static_cast<std::uint8_t>(tag >> kVersionShift),
            .kind = static_cast<Kind>(tag >> kKindShift),
            .client = load<std::uint64_t>(message.data() + kClientOffset),
            .registration = load<std::uint32_t>(message.data() + kRegistrationOffset),
            .unanswered = load<std::uint32_t>(message.data() + kUnansweredOffset)};
    }
    /// Overwrites the first kLength bytes.
    void write(Bytes message) const noexcept {
        store(message.data(), sequence);
        store(message.data() + kTagOffset, kMark | std::uint64_t{version} << kVersionShift |
                                               static_cast<std::uint64_t>(kind) << kKindShift);
        store(message.data() + kClientOffset, client);
        store(message.data() + kRegistrationOffset, registration | kOneUnanswered * unanswered);
    }

    static void set_version(Bytes message, std::uint8_t version) noexcept {
        store(message.data() + kTagOffset + kVersionShift / 8, version);
    }
    /// Turns the envelope of a command, or of its response, into that of the next command.
    static void advance(Bytes message, bool is_response) noexcept {
        store(message.data(), load<std::uint64_t>(message.data()) + 1);
        std::byte* const last = message.data() + kRegistrationOffset;
        if (!is_response) store(last, load<std::uint64_t>(last) + kOneUnanswered);
    }

    [[nodiscard]] bool is_response() const noexcept { return kind >= Kind::supported; }
    [[nodiscard]] CallEnvelope response(Kind outcome) const noexcept {
        return {
            .sequence = sequence, .kind = outcome, .client = client, .registration = registration};
    }

  private:
    static constexpr std::size_t kTagOffset = 8;
    static constexpr std::size_t kClientOffset = 16;
    static constexpr std::size_t kRegistrationOffset = 24;
    static constexpr std::size_t kUnansweredOffset = 28;
    /// The last two fields are stored as one word, because a load that spans two recent stores
    /// stalls the CPU.
    static constexpr std::uint64_t kOneUnanswered = std::uint64_t{1} << 32;
    /// The bytes F7 "ONCE" 9C, which are not valid UTF-8.
    static constexpr std::uint64_t kMark = 0x9C'45'43'4E'4F'F7;
    static constexpr std::uint64_t kMarkMask = 0xFF'FF'FF'FF'FF'FF;
    static constexpr int kVersionShift = 48;
    static constexpr int kKindShift = 56;
};

/// The payload of `supported`, from log format 2 on.
struct ProbeReply {
    ClusterStamp stamp;
    std::int64_t key_timeout_ms = 0;
};

}  // namespace tern::cluster
