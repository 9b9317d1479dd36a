// Writes and reads records that consist of fixed-size values and short texts. Pure.
#pragma once

#include <string>
#include <string_view>
#include <type_traits>

#include "tern/base/bytes.hpp"
#include "tern/base/error.hpp"

namespace tern::cluster {

template <typename T>
requires std::has_unique_object_representations_v<T>
void append_packed(std::string& record, const T& value) {
    record += as_text(std::as_bytes(std::span(&value, 1)));
}

/// The text has at most 255 bytes.
inline void append_short_text(std::string& record, std::string_view text) {
    record += static_cast<char>(text.size());
    record += text;
}

/// Each function throws Error if the record is too short.
class PackedReader {
  public:
    /// `subject` names the record in errors.
    PackedReader(ConstBytes record, std::string_view subject) : rest_(record), subject_(subject) {}

    ConstBytes bytes(std::size_t length) {
        require(length <= rest_.size(), "it is incomplete");
        const ConstBytes taken = rest_.first(length);
        rest_ = rest_.subspan(length);
        return taken;
    }
    template <typename T>
    T value() {
        return load<T>(bytes(sizeof(T)).data());
    }
    std::string_view short_text() { return as_text(bytes(value<std::uint8_t>())); }
    [[nodiscard]] ConstBytes rest() const noexcept { return rest_; }

    void require(bool condition, const char* problem) const {
        if (!condition) throw Error(std::string(subject_) + " is damaged: " + problem);
    }

  private:
    ConstBytes rest_;
    std::string_view subject_;
};

}  // namespace tern::cluster
