#pragma once
// Metrics as they are at one moment, before anybody has chosen a format (OBS-4, OBS-5).
//
// What is said here is valid in every format: label values are UTF-8 without control characters, no
// two series have the same name and labels, counters are not negative. Names of metrics and labels,
// and help texts, are not copied, and outlive the set.
//
// Thread safety: none.

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <unordered_map>
#include <variant>
#include <vector>

namespace tern::observe {

enum class MetricType : std::uint8_t { counter, gauge, info, unknown, histogram };

struct Metric {
    std::string_view name;  ///< without the _total of counters and the _info of infos
    MetricType type;
    std::string_view help;
    bool is_per_stream = false;  ///< one of those that a busy driver has by the thousand
};

struct Label {
    std::string_view name;
    std::string value;
};
using Labels = std::vector<Label>;
using Number = std::variant<std::int64_t, double>;

struct Series {
    Labels labels;
    Number value;
    std::int64_t registration_id;  ///< of the counter that it is from; tells which is newer
    std::string_view suffix{};     ///< in a histogram: _bucket, _sum or _count
};

struct Family {
    Metric metric;
    std::vector<Series> series;
};

class MetricSet {
  public:
    /// Where there are already these labels, the higher registration id stays; the other counts
    /// among the duplicates().
    void add(const Metric& metric, Labels labels, Number value, std::int64_t registration_id = 0,
             std::string_view suffix = {});
    /// From here on, every series gets it as well; an empty name ends that.
    void set_common_label(Label label) { common_ = std::move(label); }

    /// In the order of their first series. Valid until the next change.
    [[nodiscard]] std::span<const Family> families() const noexcept { return families_; }
    [[nodiscard]] const Family* find(std::string_view name) const;
    [[nodiscard]] std::size_t duplicates() const noexcept { return duplicates_; }
    [[nodiscard]] std::size_t size() const noexcept;  ///< of all series
    /// Forgets the families that are per stream; returns how many series those had.
    std::size_t drop_streams();

  private:
    std::vector<Family> families_;
    std::unordered_map<std::string_view, std::size_t> places_;  // by name
    std::unordered_map<std::string, std::size_t> series_;       // by name and labels
    std::size_t duplicates_ = 0;
    Label common_;
};

/// The bytes of another process as a text that may stand in a label: what is no UTF-8 is replaced
/// by U+FFFD, a control character by a blank.
[[nodiscard]] std::string clean_text(std::string_view bytes);

}  // namespace tern::observe
