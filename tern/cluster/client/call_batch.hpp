// Packs consecutive calls of one client, or their replies, into one message. The messages in a
// batch share their envelope and attributes, and come out exactly as they went in. Spec: chapter 54
// ONC-13.
//
// Thread safety: none.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>

#include "tern/base/bytes.hpp"
#include "tern/cluster/client/call_envelope.hpp"

namespace tern::cluster {

/// With the headers of its session and its frame, a batch fits an MTU of 1,280 bytes.
inline constexpr std::size_t kMaxBatchLength = 1216;

/// The bytes around the command or the reply in each message of a batch.
struct BatchLayout {
    std::size_t head_length = 0;   ///< the envelope and the attributes
    std::size_t stamp_length = 0;  ///< It follows the command.
    bool has_key = false;
    bool is_response = false;
};

class CallBatch {
  public:
    /// Returns false, and changes nothing, unless this whole message follows the previous one and
    /// fits.
    [[nodiscard]] bool add(ConstBytes message) noexcept;
    void clear() noexcept { count_ = length_ = 0; }
    [[nodiscard]] std::size_t count() const noexcept { return count_; }
    [[nodiscard]] ConstBytes bytes() const noexcept { return {batch_.data(), length_}; }

  private:
    [[nodiscard]] bool begin(ConstBytes message) noexcept;

    BatchLayout layout_;
    std::size_t count_ = 0;
    std::size_t length_ = 0;
    std::array<std::byte, kMaxBatchLength> batch_{};
    std::array<std::byte, kMaxBatchLength> next_head_{};
};

class CallBatchReader {
  public:
    /// Verifies the whole batch, which must outlive the reader.
    explicit CallBatchReader(ConstBytes batch) noexcept;

    /// It is 0 if the batch is malformed.
    [[nodiscard]] std::size_t count() const noexcept { return count_; }
    /// Returns an empty view after the last message. The view is valid until the next call.
    [[nodiscard]] ConstBytes next() noexcept;
    /// This many bytes at the start of the batch are a batch of the messages returned so far.
    [[nodiscard]] std::size_t length_read() const noexcept { return offset_; }

  private:
    ConstBytes batch_;
    BatchLayout layout_;
    std::size_t count_ = 0;
    std::size_t index_ = 0;
    std::size_t offset_ = 0;
    std::array<std::byte, kMaxBatchLength> message_;
};

}  // namespace tern::cluster
