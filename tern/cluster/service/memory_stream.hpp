#pragma once
// A publication and its image over a log buffer in private memory, with no media driver.
//
// Thread safety: none.

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>

#include "tern/client/exclusive_publication.hpp"
#include "tern/client/image.hpp"

namespace tern::cluster {

class MemoryStream {
  public:
    /// Throws Error if a length is not valid for a log buffer.
    MemoryStream(std::int32_t term_length, std::int32_t mtu_length);

    [[nodiscard]] client::ExclusivePublication& publication() noexcept { return publication_; }
    [[nodiscard]] client::Image& image() noexcept { return image_; }

    /// Frees what the image has read, so that the publication can continue.
    void reclaim();
    /// Ends the stream at the publication's position.
    void end();

  private:
    [[nodiscard]] memory::Position limit() { return {counters_, 0}; }
    [[nodiscard]] client::ExclusivePublication::Spec publication_spec();
    [[nodiscard]] client::Image::Spec image_spec();

    alignas(std::int64_t) std::array<std::byte, 2 * memory::kCounterValueLength> counters_{};
    std::shared_ptr<client::MappedLog> log_;
    std::int64_t reclaimed_position_ = 0;
    client::Image image_;
    client::ExclusivePublication publication_;
};

}  // namespace tern::cluster
