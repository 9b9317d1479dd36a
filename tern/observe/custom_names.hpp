#pragma once
// Names for counters of applications, from a file that their user writes (OBS-6.7):
//
//     # type id, name, counter or gauge, help, labels: name=i32 or i64 at an offset of the key
//     1001, orders_open, gauge, "Orders in the book, all markets", market=i32@0
//     1002, orders_rejected, counter, Orders that were refused
//
// Thread safety: constant once read.

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "tern/observe/counter_samples.hpp"
#include "tern/observe/metric_set.hpp"

namespace tern::observe {

class CustomNames {
  public:
    CustomNames() = default;
    /// Throws ConfigurationError, naming file and line.
    CustomNames(std::string_view text, const std::string& path);
    CustomNames(const CustomNames&) = delete;
    CustomNames& operator=(const CustomNames&) = delete;

    /// False when the type has no name here.
    bool add(MetricSet& metrics, const CounterSample& counter) const;

  private:
    struct KeyLabel {
        std::string_view name;
        bool is_long;  ///< i64
        std::size_t offset;
    };
    struct Entry {
        Metric metric;
        std::vector<KeyLabel> labels;
    };

    void read_line(const std::vector<std::string>& fields);
    [[nodiscard]] KeyLabel read_label(const std::string& field);
    [[nodiscard]] std::string_view keep(std::string text);

    std::deque<std::string> texts_;
    std::map<std::int32_t, Entry> entries_;         // by type id
    std::map<std::string_view, MetricType> types_;  // by name
};

}  // namespace tern::observe
