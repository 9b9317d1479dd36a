#include "tern/tools/stat/watch_tables.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <bit>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "tern/memory/counter_keys.hpp"
#include "tern/memory/counter_types.hpp"
#include "tern/memory/distinct_error_log.hpp"
#include "tern/memory/loss_report.hpp"
#include "tern/observe/difference.hpp"
#include "tern/observe/text.hpp"
#include "tern/tools/stat/backlog_report.hpp"
#include "tern/tools/stat/counter_kind.hpp"

namespace tern::tools {
namespace {

namespace type = memory::counter_type;

// In the column of the rate, which has nothing else to say then.
constexpr std::string_view kNobodyListens = "no subscribers";
constexpr std::string_view kHearsNobody = "no publisher";

bool is_lonely(const Stream& stream) { return !stream.is_connected.value_or(true); }

void set_lonely(WatchRow& row, WatchCell& rate, std::string_view why) {
    row.interest = Interest::lonely;
    row.is_count = false;
    rate = std::string(why);
}

/// What to say of the counters that belong to an end without its other end.
std::map<std::int32_t, std::string_view> lonely_counters(std::span<const Stream> streams,
                                                         std::span<const SilentChannel> silent) {
    std::map<std::int32_t, std::string_view> lonely;
    for (const Stream& stream : streams) {
        if (!is_lonely(stream)) continue;
        for (const StreamCounter& counter : stream.counters) {
            lonely.emplace(counter.counter_id, kNobodyListens);
        }
    }
    for (const SilentChannel& channel : silent) lonely.emplace(channel.counter_id, kHearsNobody);
    return lonely;
}

bool is_errored_channel(const CounterSample& counter) {
    return (counter.type_id == type::kSendChannelStatus ||
            counter.type_id == type::kReceiveChannelStatus) &&
           counter.value == static_cast<std::int64_t>(memory::ChannelStatus::errored);
}

WatchRow row_of(const CounterSample& counter) {
    const CounterKind kind = kind_of(counter);
    WatchRow row{.key = fmt::format("{} {}", counter.id, counter.registration_id),
                 .is_count = kind == CounterKind::count || kind == CounterKind::faults,
                 .cells = {counter.value, "", std::int64_t{counter.id}, counter.label}};
    if (kind != CounterKind::time) row.value = counter.value;
    if (kind == CounterKind::faults) row.faults = counter.value;
    if (is_errored_channel(counter)) row.interest = Interest::broken;
    return row;
}

}  // namespace

WatchTable watched_counters(std::span<const CounterSample> counters, const CounterFilter& filter,
                            std::span<const Stream> streams,
                            std::span<const SilentChannel> silent) {
    using enum ColumnKind;
    WatchTable table{
        .columns = {{"VALUE", number}, {"PER SECOND", number}, {"ID", id, 1}, {"COUNTER", text}},
        .rate_column = 1,
        .nothing = "no counters"};
    const auto lonely = lonely_counters(streams, silent);
    for (const CounterSample& counter : counters) {
        if (!filter.matches(counter)) continue;
        WatchRow row = row_of(counter);
        if (const auto found = lonely.find(counter.id); found != lonely.end()) {
            set_lonely(row, row.cells[table.rate_column], found->second);
        }
        table.rows.push_back(std::move(row));
    }
    return table;
}

// --- Streams ---------------------------------------------------------------------------------

namespace {

/// Of what a stream's counters say on this driver.
struct StreamEnds {
    std::int64_t position = 0;  // that anybody has reached
    std::int64_t behind = 0;    // bytes from there to the last
    std::int64_t naks = 0;
    bool is_published = false;
    bool is_subscribed = false;
};

StreamEnds ends_here(const Stream& stream) {
    StreamEnds ends;
    std::optional<std::int64_t> last;
    for (const StreamCounter& counter : stream.counters) {
        switch (counter.type_id) {
            case type::kSenderPosition:
            case type::kReceiverPosition:
            case type::kSubscriberPosition:
                last = std::min(last.value_or(counter.value), counter.value);
                ends.position = std::max(ends.position, counter.value);
                break;
            case type::kPublisherPosition:  // of up to a second ago
            case type::kReceiverHighWaterMark:
                ends.position = std::max(ends.position, counter.value);
                break;
            case type::kSenderNaksReceived:
            case type::kReceiverNaksSent:
                ends.naks = std::max(ends.naks, counter.value);
                break;
            default:
                break;
        }
        ends.is_published |= counter.type_id == type::kPublisherLimit;
        ends.is_subscribed |= counter.type_id == type::kSubscriberPosition;
    }
    ends.behind = difference(ends.position, last.value_or(ends.position));
    return ends;
}

std::string name_of(const StreamEnds& ends) {
    if (ends.is_published) return ends.is_subscribed ? "both" : "pub";
    return "sub";
}

std::string key_of(const StreamName& name) {
    return fmt::format("{} {} {}", name.session_id, name.stream_id, name.channel);
}

}  // namespace

WatchTable watched_streams(std::span<const Stream> streams, std::span<const SilentChannel> silent) {
    using enum ColumnKind;
    WatchTable table{.columns = {{"BYTES/S", number},
                                 {"POSITION", number, 3},
                                 {"BEHIND", number, 2},
                                 {"NAKS", number, 4},
                                 {"HERE", text, 1},
                                 {"STREAM", id},
                                 {"SESSION", id, 1},
                                 {"CHANNEL", text}},
                     .nothing = "no streams"};
    for (const Stream& stream : streams) {
        const StreamEnds ends = ends_here(stream);
        WatchRow row{.key = key_of(stream.name),
                     .faults = ends.naks,
                     .value = ends.position,
                     .cells = {"", ends.position, ends.behind, ends.naks, name_of(ends),
                               std::int64_t{stream.name.stream_id},
                               std::int64_t{stream.name.session_id}, stream.channel()}};
        if (is_lonely(stream)) set_lonely(row, row.cells[table.rate_column], kNobodyListens);
        table.rows.push_back(std::move(row));
    }
    for (const SilentChannel& channel : silent) {
        table.rows.push_back(
            {.key = channel.channel,
             .interest = Interest::lonely,
             .cells = {std::string(kHearsNobody), "", "", "", "sub", "", "", channel.channel}});
    }
    return table;
}

// --- Backlog ---------------------------------------------------------------------------------

namespace {

/// Whoever is at work on a stream is behind by less, now more, now less.
constexpr std::int64_t kInProgress = 64 * 1024;

/// Rows for who is at work on one stream.
class BacklogRows {
  public:
    BacklogRows(WatchTable& table, const Stream& stream, const StreamName& name)
        : table_(table), stream_(stream), name_(name) {}

    void add(std::string_view who, std::int64_t registration_id, std::int64_t position,
             std::int64_t behind, WatchCell room) {
        behind = std::max<std::int64_t>(behind, 0);  // positions are not of the same moment
        // By its magnitude, so that rows keep their places while work goes on.
        WatchRow row{.key = fmt::format("{} {} {}", key_of(name_), who, registration_id),
                     .weight = static_cast<std::int64_t>(
                         std::bit_width(static_cast<std::uint64_t>(behind / kInProgress))),
                     .value = position,
                     .cells = {behind, std::move(room), "", std::string(who), registration_id,
                               std::int64_t{name_.stream_id}, std::int64_t{name_.session_id},
                               stream_.channel()}};
        if (is_lonely(stream_)) {
            set_lonely(row, row.cells[table_.rate_column], kNobodyListens);
        }
        table_.rows.push_back(std::move(row));
    }

  private:
    WatchTable& table_;
    const Stream& stream_;
    const StreamName& name_;
};

void add_backlog(WatchTable& table, const Stream& stream, const Backlog& backlog) {
    BacklogRows rows(table, stream, backlog.name);
    std::optional<std::int64_t> end;  // where subscribers are to get to
    if (const auto& publisher = backlog.publisher) {
        end = publisher->position;
        rows.add("publisher", publisher->registration_id, publisher->position, 0,
                 difference(publisher->limit, publisher->position));
    }
    if (const auto& sender = backlog.sender) {
        rows.add("sender", sender->registration_id, sender->position,
                 difference(end.value_or(sender->position), sender->position),
                 difference(sender->limit, sender->position));
    }
    if (const auto& receiver = backlog.receiver) {
        end = receiver->limit;
        rows.add("receiver", receiver->registration_id, receiver->position,
                 difference(receiver->limit, receiver->position), "");
    }
    for (const Backlog::Subscriber& subscriber : backlog.subscribers) {
        rows.add("subscriber", subscriber.registration_id, subscriber.position,
                 difference(end.value_or(subscriber.position), subscriber.position), "");
    }
}

}  // namespace

WatchTable watched_backlogs(std::span<const Stream> streams) {
    using enum ColumnKind;
    WatchTable table{.columns = {{"BEHIND", number},
                                 {"ROOM", number, 2},
                                 {"BYTES/S", number},
                                 {"WHO", text},
                                 {"ID", id, 4},
                                 {"STREAM", id, 1},
                                 {"SESSION", id, 3},
                                 {"CHANNEL", text}},
                     .rate_column = 2,
                     .nothing = "no streams"};
    const std::vector<Backlog> backlogs = backlogs_of(streams);
    for (std::size_t i = 0; i < backlogs.size(); ++i) add_backlog(table, streams[i], backlogs[i]);
    return table;
}

// --- Losses and errors -----------------------------------------------------------------------

WatchTable watched_losses(ConstBytes report) {
    using enum ColumnKind;
    WatchTable table{.columns = {{"BYTES LOST", number},
                                 {"PER SECOND", number, 3},
                                 {"TIMES", number, 2},
                                 {"LAST", text},
                                 {"STREAM", id},
                                 {"SESSION", id, 1},
                                 {"SOURCE", text, 4},
                                 {"CHANNEL", text}},
                     .rate_column = 1,
                     .nothing = "no packet loss"};
    memory::for_each_loss(report, [&](const memory::LossEntry& entry) {
        table.rows.push_back(
            {.key = fmt::format("{}", table.rows.size()),
             .weight = entry.last_observation_epoch_ms,
             .faults = entry.total_bytes_lost,
             .value = entry.total_bytes_lost,
             .cells = {entry.total_bytes_lost, "", entry.observation_count,
                       format_date_time(entry.last_observation_epoch_ms),
                       std::int64_t{entry.stream_id}, std::int64_t{entry.session_id},
                       std::string(entry.source), std::string(entry.channel)}});
    });
    return table;
}

WatchTable watched_errors(std::span<const ErrorLogFile> logs) {
    using enum ColumnKind;
    WatchTable table{.columns = {{"TIMES", number},
                                 {"PER SECOND", number, 3},
                                 {"FIRST", text, 2},
                                 {"LAST", text},
                                 {"OF", text, 1},
                                 {"ERROR", text}},
                     .rate_column = 1,
                     .nothing = "no errors"};
    for (const ErrorLogFile& log : logs) {
        memory::for_each_error(log.bytes, INT64_MIN, [&](const memory::ErrorObservation& error) {
            table.rows.push_back(
                {.key = fmt::format("{} {}", table.rows.size(), log.path),
                 .weight = error.last_epoch_ms,
                 .faults = error.count,
                 .value = error.count,
                 .cells = {std::int64_t{error.count}, "", format_date_time(error.first_epoch_ms),
                           format_date_time(error.last_epoch_ms), log.component,
                           std::string(error.text)}});
        });
    }
    return table;
}

}  // namespace tern::tools
