#include "tern/tools/watch/watch_view.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cmath>
#include <utility>

#include "tern/base/error.hpp"
#include "tern/observe/text.hpp"
#include "tern/tools/watch/screen_text.hpp"

namespace tern::tools {
namespace {

constexpr std::size_t kGap = 2;              // between columns
constexpr std::size_t kLastColumn = 35;      // cells that it should have: a channel with its port
constexpr std::size_t kFrameLines = 3;       // title, heads, keys
constexpr std::size_t kStep = 8;             // cells, to the left and right
constexpr std::size_t kLongestFilter = 100;  // bytes
constexpr double kFastRate = 9.95;           // from here on a rate has no decimal

std::string text_of(const WatchCell& cell, ColumnKind kind) {
    if (const auto* const text = std::get_if<std::string>(&cell)) return *text;
    if (const auto* const number = std::get_if<std::int64_t>(&cell)) {
        return kind == ColumnKind::id ? fmt::format("{}", *number) : group_thousands(*number);
    }
    const double rate = std::get<double>(cell);
    if (rate > 0 && rate < kFastRate) return fmt::format("{:.1f}", rate);
    return group_thousands(std::llround(rate));
}

bool is_same_letter(char a, char b) {
    const auto lower = [](char c) { return c >= 'A' && c <= 'Z' ? static_cast<char>(c + 32) : c; };
    return lower(a) == lower(b);
}

bool has_text(std::string_view text, std::string_view part) {
    return !std::ranges::search(text, part, is_same_letter).empty() || part.empty();
}

bool begins_with(std::string_view text, std::string_view part) {
    return text.size() >= part.size() && has_text(text.substr(0, part.size()), part);
}

long double number_in(const WatchCell& cell) {
    if (const auto* const number = std::get_if<std::int64_t>(&cell)) return *number;
    return std::get<double>(cell);
}

/// In the order that the column's kind has by itself. What has no number comes last.
bool is_before(const WatchCell& a, const WatchCell& b, ColumnKind kind) {
    const bool a_is_text = std::holds_alternative<std::string>(a);
    const bool b_is_text = std::holds_alternative<std::string>(b);
    if (a_is_text && b_is_text) return std::get<std::string>(a) < std::get<std::string>(b);
    if (a_is_text || b_is_text) return b_is_text;
    return kind == ColumnKind::number ? number_in(a) > number_in(b) : number_in(a) < number_in(b);
}

}  // namespace

/// Errors and losses, what moves, who is alone, and then the quiet.
WatchView::Line WatchView::line_of(const WatchRow& row, const Growth::Pace& pace) {
    if (row.interest == Interest::broken || pace.is_failing) {
        return {&row, 0, ScreenStyle::trouble};
    }
    const bool is_lonely = row.interest == Interest::lonely;
    const ScreenStyle style = is_lonely ? ScreenStyle::lonely : ScreenStyle::plain;
    if (row.faults > 0) return {&row, 1, style};
    if (pace.is_moving) return {&row, 2, style};
    return {&row, is_lonely ? 3 : 4, style};
}

void WatchView::show(WatchTable table, std::int64_t now_ns) {
    growth_.read(table, now_ns);
    table_ = std::move(table);
    all_.clear();
    for (WatchRow& row : table_.rows) {
        const Growth::Pace pace = growth_.pace_of(row);
        if (pace.per_second) row.cells[table_.rate_column] = *pace.per_second;
        all_.push_back(line_of(row, pace));
    }
    if (!options_.sort.empty()) choose_sort_column();
    measure();
    arrange();
}

void WatchView::fail(std::string_view reason, std::int64_t time_ms) {
    table_.rows.clear();
    table_.nothing = reason;
    table_.state.clear();
    table_.is_alive = false;
    table_.time_ms = time_ms;
    all_.clear();
    shown_.clear();
}

void WatchView::choose_sort_column() {
    const auto column = std::ranges::find_if(table_.columns, [&](const WatchColumn& each) {
        return begins_with(each.head, options_.sort);
    });
    if (column == table_.columns.end()) {
        std::vector<std::string> heads;
        heads.reserve(table_.columns.size());
        for (const WatchColumn& each : table_.columns) heads.push_back(each.head);
        throw ConfigurationError(fmt::format("--sort {}: unknown column; the columns are: {}",
                                             options_.sort, fmt::join(heads, ", ")));
    }
    sort_column_ = column - table_.columns.begin();
    options_.sort.clear();
}

void WatchView::measure() {
    natural_.clear();
    for (std::size_t i = 0; i < table_.columns.size(); ++i) {
        const WatchColumn& column = table_.columns[i];
        std::size_t width = column.head.size();
        for (const WatchRow& row : table_.rows) {
            if (i + 1 == table_.columns.size()) break;  // has what is left
            width = std::max(width, cells_of(on_screen(text_of(row.cells[i], column.kind))));
        }
        natural_.push_back(width);
    }
}

void WatchView::arrange() {
    shown_.clear();
    std::ranges::copy_if(all_, std::back_inserter(shown_),
                         [&](const Line& line) { return has_filter_text(*line.row); });
    const auto is_earlier = [&](const Line& a, const Line& b) {
        if (!sort_column_) {
            return a.row->weight != b.row->weight ? a.row->weight > b.row->weight : a.rank < b.rank;
        }
        return is_before(a.row->cells[*sort_column_], b.row->cells[*sort_column_],
                         table_.columns[*sort_column_].kind);
    };
    std::ranges::stable_sort(shown_, is_earlier);
    if (options_.is_reversed) std::ranges::reverse(shown_);
}

bool WatchView::has_filter_text(const WatchRow& row) const {
    if (options_.filter.empty()) return true;
    std::string text;
    for (std::size_t i = 0; i < row.cells.size(); ++i) {
        text += text_of(row.cells[i], table_.columns[i].kind) + " ";
    }
    return has_text(text, options_.filter);
}

// --- Keys ------------------------------------------------------------------------------------

bool WatchView::press(std::string_view typed) {
    for (const Key& key : keys_in(typed)) {
        if (is_leaving_) break;
        press(key);
    }
    return !is_leaving_;
}

void WatchView::press(const Key& key) {
    if (is_editing_) {
        edit_filter(key);
    } else if (key.text == "q") {
        is_leaving_ = true;
    } else if (key.text == "/") {
        is_editing_ = true;
    } else if (key.text == "r") {
        options_.is_reversed = !options_.is_reversed;
        arrange();
    } else if (key.text == "s") {
        const std::size_t next = sort_column_ ? *sort_column_ + 1 : 0;
        sort_column_ = next < table_.columns.size() ? std::optional(next) : std::nullopt;
        first_ = 0;
        arrange();
    }
    scroll(key);
}

void WatchView::edit_filter(const Key& key) {
    std::string& filter = options_.filter;
    if (key.name == KeyName::enter) {
        is_editing_ = false;
    } else if (key.name == KeyName::escape) {
        is_editing_ = false;
        filter.clear();
    } else if (key.name == KeyName::backspace) {
        while (!filter.empty() && (static_cast<unsigned char>(filter.back()) & 0xc0) == 0x80) {
            filter.pop_back();
        }
        if (!filter.empty()) filter.pop_back();
    } else if (filter.size() + key.text.size() <= kLongestFilter) {
        filter += key.text;
    }
    first_ = 0;
    arrange();
}

void WatchView::scroll(const Key& key) {
    const std::size_t last = shown_.size() > page_ ? shown_.size() - page_ : 0;
    first_ = std::min(first_, last);
    switch (key.name) {
        case KeyName::up:
            first_ -= std::min<std::size_t>(first_, 1);
            break;
        case KeyName::down:
            first_ = std::min(first_ + 1, last);
            break;
        case KeyName::page_up:
            first_ -= std::min(first_, page_);
            break;
        case KeyName::page_down:
            first_ = std::min(first_ + page_, last);
            break;
        case KeyName::home:
            first_ = 0;
            break;
        case KeyName::end:
            first_ = last;
            break;
        case KeyName::left:
            skip_ -= std::min(skip_, kStep);
            break;
        case KeyName::right:
            skip_ += kStep;
            break;
        default:
            break;
    }
}

// --- Lines -----------------------------------------------------------------------------------

std::vector<ScreenLine> WatchView::lines(ScreenSize size) {
    page_ = size.rows > kFrameLines ? size.rows - kFrameLines : 1;
    first_ = std::min(first_, shown_.size() > page_ ? shown_.size() - page_ : 0);
    const std::vector<std::size_t> columns = widths(size.columns);
    std::vector<ScreenLine> lines;
    lines.push_back(
        {title(size.columns), table_.is_alive ? ScreenStyle::title : ScreenStyle::trouble});
    lines.push_back({to_width(heads(columns), size.columns), ScreenStyle::bar});
    for (std::size_t i = first_; i < std::min(first_ + page_, shown_.size()); ++i) {
        lines.push_back({cut_to(cells(*shown_[i].row, columns), size.columns), shown_[i].style});
    }
    if (shown_.empty()) {
        const std::string nothing =
            all_.empty() ? table_.nothing : fmt::format("no rows contain \"{}\"", options_.filter);
        for (std::string& line : wrapped(on_screen(nothing), size.columns)) {
            lines.push_back({std::move(line)});
        }
    }
    lines.resize(size.rows);
    if (size.rows > 1) lines.back() = {keys(size.columns), ScreenStyle::bar};
    return lines;
}

/// Where the screen is too narrow for all columns, some have no width, and are left out.
std::vector<std::size_t> WatchView::widths(std::size_t width) const {
    std::vector<std::size_t> widths = natural_;
    if (widths.empty()) return widths;
    if (sort_column_) {  // its head has a mark
        std::size_t& sorted = widths[*sort_column_];
        sorted = std::max(sorted, table_.columns[*sort_column_].head.size() + 1);
    }
    const auto left = [&] {
        std::size_t taken = 0;
        for (std::size_t i = 0; i + 1 < widths.size(); ++i) {
            if (widths[i] > 0) taken += widths[i] + kGap;
        }
        return width > taken ? width - taken : 0;
    };
    while (left() < kLastColumn) {
        std::size_t sparest = widths.size();
        for (std::size_t i = 0; i + 1 < widths.size(); ++i) {
            const int spare = table_.columns[i].spare;
            if (widths[i] == 0 || spare == 0 || i == sort_column_) continue;
            if (sparest == widths.size() || spare > table_.columns[sparest].spare) sparest = i;
        }
        if (sparest == widths.size()) break;
        widths[sparest] = 0;
    }
    widths.back() = left();
    return widths;
}

std::string WatchView::title(std::size_t width) const {
    const std::string name = fmt::format("tern {}  ", table_.name);
    const std::string rest = fmt::format("  {}  {}", format_time(table_.time_ms), table_.state);
    const std::size_t taken = cells_of(name) + cells_of(rest);
    const std::string place = end_of(on_screen(table_.place), width > taken ? width - taken : 0);
    return cut_to(name + place + rest, width);
}

std::string WatchView::heads(const std::vector<std::size_t>& widths) const {
    std::string line;
    for (std::size_t i = 0; i < widths.size(); ++i) {
        const WatchColumn& column = table_.columns[i];
        if (widths[i] == 0) continue;
        std::string head = column.head;
        if (i == sort_column_) {
            head += (column.kind == ColumnKind::number) != options_.is_reversed ? "▼" : "▲";
        }
        line += to_width(head, widths[i], column.kind != ColumnKind::text);
        if (i + 1 < widths.size()) line.append(kGap, ' ');
    }
    return line;
}

std::string WatchView::cells(const WatchRow& row, const std::vector<std::size_t>& widths) const {
    std::string line;
    for (std::size_t i = 0; i < widths.size(); ++i) {
        const WatchColumn& column = table_.columns[i];
        const std::string text = on_screen(text_of(row.cells[i], column.kind));
        if (i + 1 == widths.size()) {
            line += cut_to(text, widths[i], skip_);
        } else if (widths[i] > 0) {
            line += to_width(text, widths[i], column.kind != ColumnKind::text);
            line.append(kGap, ' ');
        }
    }
    return line;
}

std::string WatchView::keys(std::size_t width) const {
    const std::size_t end = std::min(first_ + page_, shown_.size());
    std::string count = fmt::format("  {}-{} of {}", std::min(first_ + 1, end), end, shown_.size());
    if (count.size() >= width) count.clear();
    const std::string filter = on_screen(options_.filter);
    const std::string keys =
        is_editing_ ? fmt::format("/{}_  Enter keep  Esc clear", filter)
                    : fmt::format("↑ ↓ PgUp PgDn Home End  / filter{}{}  s sort  r reverse  q quit",
                                  filter.empty() ? "" : ": ", filter);
    return to_width(keys, width - count.size()) + count;
}

}  // namespace tern::tools
