#pragma once
// What a duty cycle of the driver has changed for its clients. An owner that runs those clients on
// the same thread can leave out the ones that it does not concern.

#include <cstdint>

namespace tern::driver {

class TurnNews {
  public:
    /// An image, named by its correlation ID, has received data.
    [[nodiscard]] static constexpr TurnNews data_of(std::int64_t image_id) noexcept {
        return TurnNews(image_id);
    }
    [[nodiscard]] static constexpr TurnNews nothing() noexcept { return TurnNews(kNothing); }
    [[nodiscard]] static constexpr TurnNews anything() noexcept { return TurnNews(kAnything); }

    /// Data for two different images counts as anything.
    constexpr void add(TurnNews other) noexcept {
        if (other.value_ == kNothing || other.value_ == value_) return;
        value_ = value_ == kNothing ? other.value_ : kAnything;
    }
    friend bool operator==(TurnNews, TurnNews) = default;

  private:
    static constexpr std::int64_t kNothing = INT64_MIN;
    static constexpr std::int64_t kAnything = INT64_MAX;

    constexpr explicit TurnNews(std::int64_t value) noexcept : value_(value) {}

    std::int64_t value_;
};

}  // namespace tern::driver
