#include "tern/tools/log/restore_point.hpp"

#include <fmt/format.h>

#include <chrono>

#include "tern/cluster/log/typed_number.hpp"

namespace tern::tools {
namespace {

class TimeReader {
  public:
    explicit TimeReader(std::string_view text) : text_(text), rest_(text) {}

    std::int64_t epoch_ms() {
        const std::chrono::year year(number(4, 9999));
        const int month = after("-", 12);
        const auto date = year / month / after("-", 31);
        require(date.ok());
        std::int64_t minutes =
            std::int64_t{std::chrono::sys_days(date).time_since_epoch().count()} * 24 * 60;
        minutes += std::int64_t{after("Tt ", 23)} * 60;
        minutes += after(":", 59);
        const int ms = skip(":") ? seconds_in_ms() : 0;
        skip(" ");
        return (minutes - zone_minutes()) * 60'000 + ms;
    }

  private:
    void require(bool is_valid) const {
        if (is_valid) return;
        throw ConfigurationError(
            fmt::format("--before '{:.80}' is neither a log position nor a time with a zone, such "
                        "as 2026-03-01T14:05:00Z or '2026-03-01 15:05+01:00'",
                        text_));
    }

    bool skip(std::string_view any) {
        const bool is_there = !rest_.empty() && any.contains(rest_.front());
        if (is_there) rest_.remove_prefix(1);
        return is_there;
    }

    [[nodiscard]] bool is_at_digit() const {
        return !rest_.empty() && rest_.front() >= '0' && rest_.front() <= '9';
    }

    int number(int digits, int most) {
        int value = 0;
        for (; digits > 0; --digits, rest_.remove_prefix(1)) {
            require(is_at_digit());
            value = value * 10 + (rest_.front() - '0');
        }
        require(value <= most);
        return value;
    }

    int after(std::string_view separators, int most) {
        require(skip(separators));
        return number(2, most);
    }

    int seconds_in_ms() {
        int ms = number(2, 60) * 1000;
        if (!skip(".,")) return ms;
        require(is_at_digit());
        for (int scale = 100; is_at_digit(); scale /= 10) ms += number(1, 9) * scale;
        return ms;
    }

    int zone_minutes() {
        if (rest_ == "Z" || rest_ == "z" || rest_ == "UTC") return 0;
        const int sign = rest_.starts_with('-') ? -1 : 1;
        int minutes = after("+-", 23) * 60;
        if (skip(":") || !rest_.empty()) minutes += number(2, 59);
        require(rest_.empty());
        return sign * minutes;
    }

    std::string_view text_;
    std::string_view rest_;
};

}  // namespace

cluster::RestorePoint parse_restore_point(std::string_view text) {
    constexpr std::string_view kBlanks = " \t\r\n";
    text.remove_prefix(std::min(text.find_first_not_of(kBlanks), text.size()));
    text = text.substr(0, text.find_last_not_of(kBlanks) + 1);
    if (text.empty() || text.find_first_not_of("0123456789,") != std::string_view::npos)
        return {.before_epoch_ms = TimeReader(text).epoch_ms()};
    return {.before_position = cluster::parse_typed_number("--before", text)};
}

}  // namespace tern::tools
