#include "tern/tools/metrics/dashboard.hpp"

#include <fmt/format.h>

#include <array>
#include <nlohmann/json.hpp>
#include <string>
#include <string_view>
#include <vector>

#include "tern/cluster/cluster_types.hpp"

namespace tern::tools::metrics {
namespace {

using nlohmann::ordered_json;

constexpr int kColumns = 24;  // of Grafana's grid
constexpr int kTall = 8;
constexpr int kLow = 4;

/// In queries, $in stands for the instances that were chosen.
struct Query {
    std::string_view expression;
    std::string_view legend;
};

enum class Look : std::uint8_t { number, states, lines };

struct Panel {
    std::string_view title;
    std::string_view description;
    Look look;
    int width;
    std::string_view unit;
    std::vector<Query> queries;
    /// Colour from a value on; the first is for all below.
    std::vector<std::pair<double, std::string_view>> colours = {};
    ordered_json words = nullptr;  ///< what is shown in place of a value
};

struct Row {
    std::string_view title;
    std::vector<Panel> panels;
};

struct Word {
    int value;
    std::string_view text;
    std::string_view colour;
};

ordered_json words(const std::vector<Word>& list) {
    ordered_json options = ordered_json::object();
    for (const Word& word : list) {
        options[fmt::format("{}", word.value)] = {{"text", word.text}, {"color", word.colour}};
    }
    return ordered_json::array({{{"type", "value"}, {"options", options}}});
}

ordered_json election_words() {
    std::vector<Word> list;
    for (int state = 0; state <= static_cast<int>(cluster::ElectionState::closed); ++state) {
        const auto value = static_cast<cluster::ElectionState>(state);
        const bool is_closed = value == cluster::ElectionState::closed;
        list.push_back({state, is_closed ? "no election" : cluster::to_string(value),
                        is_closed ? "green" : "orange"});
    }
    return words(list);
}

Row health_row() {
    const std::vector<std::pair<double, std::string_view>> ages{
        {0, "green"}, {3, "orange"}, {10, "red"}};
    return {
        "Health",
        {{"Cluster heartbeat age",
          "Age of each component's heartbeat. Up to 1 s is normal; after 10 s it is considered "
          "dead.",
          Look::number,
          6,
          "s",
          {{"max by (instance) (aeron_cluster_activity_age_seconds$in)", "{{instance}}"}},
          ages},
         {"Driver heartbeat age",
          "Age of the driver's heartbeat. Up to 1 s is normal; after 10 s its clients time out.",
          Look::number,
          6,
          "s",
          {{"aeron_driver_heartbeat_age_seconds$in", "{{instance}}"}},
          ages},
         {"Consensus module",
          "The state of each member's consensus module.",
          Look::number,
          6,
          "none",
          {{"aeron_cluster_consensus_module_state$in", "{{instance}}"}},
          {},
          words({{0, "starting", "orange"},
                 {1, "active", "green"},
                 {2, "suspended", "orange"},
                 {3, "taking a snapshot", "blue"},
                 {4, "quitting", "red"},
                 {5, "terminating", "red"},
                 {6, "closed", "red"}})},
         {"Election",
          "An election lasts until a quorum has a leader and the member has joined its log.",
          Look::number,
          6,
          "none",
          {{"aeron_cluster_election_state$in", "{{instance}}"}},
          {},
          election_words()},
         {"Member role",
          "Exactly one member should be the leader.",
          Look::states,
          12,
          "none",
          {{"aeron_cluster_node_role$in", "{{instance}}"}},
          {},
          words({{0, "follower", "blue"}, {1, "candidate", "orange"}, {2, "leader", "green"}})},
         {"Errors",
          "Errors that were logged. `tern errors` shows their texts.",
          Look::lines,
          12,
          "short",
          {{"increase(aeron_driver_errors_total$in[$__rate_interval])", "driver {{instance}}"},
           {"increase(aeron_archive_errors_total$in[$__rate_interval])", "archive {{instance}}"},
           {"increase(aeron_cluster_errors_total$in[$__rate_interval])",
            "{{component}} {{instance}}"}}}}};
}

Row traffic_row() {
    return {"Network",
            {{"Sent",
              "",
              Look::lines,
              8,
              "Bps",
              {{"rate(aeron_driver_sent_bytes_total$in[$__rate_interval])", "{{instance}}"}}},
             {"Received",
              "",
              Look::lines,
              8,
              "Bps",
              {{"rate(aeron_driver_received_bytes_total$in[$__rate_interval])", "{{instance}}"}}},
             {"Retransmissions",
              "Share of sent bytes that were retransmissions. Above 0.1 %, the network or a "
              "receive buffer is saturated.",
              Look::lines,
              8,
              "percentunit",
              {{"rate(aeron_driver_retransmitted_bytes_total$in[$__rate_interval]) / "
                "rate(aeron_driver_sent_bytes_total$in[$__rate_interval])",
                "{{instance}}"}}}}};
}

Row streams_row() {
    return {"Stream backlog",
            {{"Slowest subscribers",
              "Unread bytes. A subscriber that stays near the receiver window (128 KiB by default) "
              "applies back pressure to the stream.",
              Look::lines,
              8,
              "bytes",
              {{"topk(10, aeron_subscriber_lag_bytes$in)",
                "{{stream_id}} {{channel}} client {{client_id}}"}}},
             {"Unsent backlog",
              "Bytes that publishers have written and the sender has not yet sent.",
              Look::lines,
              8,
              "bytes",
              {{"topk(10, aeron_sender_unsent_bytes$in)", "{{stream_id}} {{channel}}"}}},
             {"Back pressure events",
              "How often flow control blocked a sender, which soon blocks its publishers too.",
              Look::lines,
              8,
              "ops",
              {{"topk(10, rate(aeron_sender_back_pressure_events_total$in[$__rate_interval]))",
                "{{stream_id}} {{channel}}"}}}}};
}

Row cluster_row() {
    return {
        "Cluster",
        {{"Commit throughput",
          "How fast the commit position advances. All members should show the same rate.",
          Look::lines,
          8,
          "Bps",
          {{"deriv(aeron_cluster_commit_position_bytes$in[1m])", "{{instance}}"}}},
         {"Log since last snapshot",
          "A restart has to replay this much of the log.",
          Look::lines,
          8,
          "bytes",
          {{"aeron_cluster_log_since_snapshot_bytes$in", "{{instance}}"}}},
         {"Clients", "", Look::lines, 8, "none", {{"aeron_cluster_sessions$in", "{{instance}}"}}}}};
}

Row archive_row() {
    return {"Archive",
            {{"Recording throughput",
              "",
              Look::lines,
              6,
              "Bps",
              {{"rate(aeron_archive_written_bytes_total$in[$__rate_interval])", "{{instance}}"}}},
             {"Time spent writing",
              "At 100 % the disk is saturated.",
              Look::lines,
              6,
              "percentunit",
              {{"rate(aeron_archive_write_seconds_total$in[$__rate_interval])", "{{instance}}"}}},
             {"Free space",
              "The archive refuses new recordings below 128 MiB.",
              Look::lines,
              6,
              "bytes",
              {{"aeron_archive_directory_free_bytes$in", "{{instance}}"}}},
             {"Active recordings and replays",
              "",
              Look::lines,
              6,
              "none",
              {{"aeron_archive_recording_sessions$in", "recordings {{instance}}"},
               {"aeron_archive_replay_sessions$in", "replays {{instance}}"}}}}};
}

Row machine_row() {
    return {"Threads and clients",
            {{"Stalls",
              "Duty cycles of more than 100 ms: the thread was starved of CPU or blocked.",
              Look::lines,
              8,
              "short",
              {{"increase(aeron_driver_slow_cycles_total$in[$__rate_interval])",
                "{{agent}} {{instance}}"},
               {"increase(aeron_archive_slow_cycles_total$in[$__rate_interval])",
                "archive {{agent}} {{instance}}"},
               {"increase(aeron_cluster_slow_cycles_total$in[$__rate_interval])",
                "{{component}} {{instance}}"}}},
             {"Driver clients",
              "",
              Look::lines,
              8,
              "none",
              {{"count by (instance) (aeron_client_info$in)", "{{instance}}"}}},
             {"Mapped memory",
              "All files that the driver has mapped.",
              Look::lines,
              8,
              "bytes",
              {{"aeron_driver_mapped_bytes$in", "{{instance}}"}}}}};
}

std::string with_instances(std::string_view expression) {
    constexpr std::string_view kPlace = "$in";
    std::string text;
    std::size_t at = 0;
    for (std::size_t next = 0; (next = expression.find(kPlace, at)) != std::string_view::npos;
         at = next + kPlace.size()) {
        text.append(expression.substr(at, next - at));
        text.append(R"({job=~"$job", instance=~"$instance"})");
    }
    return text.append(expression.substr(at));
}

ordered_json data_source() { return {{"type", "prometheus"}, {"uid", "${datasource}"}}; }

ordered_json targets_of(const Panel& panel) {
    auto targets = ordered_json::array();
    for (const Query& query : panel.queries) {
        targets.push_back({{"refId", std::string(1, static_cast<char>('A' + targets.size()))},
                           {"datasource", data_source()},
                           {"expr", with_instances(query.expression)},
                           {"legendFormat", query.legend}});
    }
    return targets;
}

ordered_json options_of(Look look) {
    switch (look) {
        case Look::number:
            return {{"colorMode", "background"},
                    {"graphMode", "none"},
                    {"textMode", "value_and_name"},
                    {"reduceOptions", {{"calcs", {"lastNotNull"}}}}};
        case Look::states:
            return {{"showValue", "auto"}, {"mergeValues", true}, {"rowHeight", 0.8}};
        case Look::lines:
            break;
    }
    return {{"legend", {{"displayMode", "list"}, {"placement", "bottom"}}},
            {"tooltip", {{"mode", "multi"}, {"sort", "desc"}}}};
}

ordered_json defaults_of(const Panel& panel) {
    ordered_json defaults{{"unit", panel.unit}, {"noValue", "–"}};
    if (panel.look == Look::lines) {
        defaults["min"] = 0;
        defaults["custom"] = {{"fillOpacity", 10}, {"showPoints", "never"}, {"lineWidth", 1}};
    }
    if (!panel.colours.empty()) {
        auto steps = ordered_json::array();
        for (const auto& [value, colour] : panel.colours) {
            steps.push_back(
                {{"color", colour},
                 {"value", steps.empty() ? ordered_json(nullptr) : ordered_json(value)}});
        }
        defaults["thresholds"] = {{"mode", "absolute"}, {"steps", steps}};
    }
    if (!panel.words.is_null()) defaults["mappings"] = panel.words;
    return defaults;
}

std::string_view type_of(Look look) {
    if (look == Look::number) return "stat";
    return look == Look::states ? "state-timeline" : "timeseries";
}

/// Puts rows and panels on the grid, from left to right and down.
class Grid {
  public:
    void add(const Row& row) {
        panels_.push_back({{"id", next_id_++},
                           {"type", "row"},
                           {"title", row.title},
                           {"collapsed", false},
                           {"gridPos", place(kColumns, 1)},
                           {"panels", ordered_json::array()}});
        for (const Panel& panel : row.panels) {
            panels_.push_back(
                {{"id", next_id_++},
                 {"type", type_of(panel.look)},
                 {"title", panel.title},
                 {"description", panel.description},
                 {"datasource", data_source()},
                 {"gridPos", place(panel.width, panel.look == Look::number ? kLow : kTall)},
                 {"targets", targets_of(panel)},
                 {"fieldConfig",
                  {{"defaults", defaults_of(panel)}, {"overrides", ordered_json::array()}}},
                 {"options", options_of(panel.look)}});
        }
    }
    [[nodiscard]] ordered_json take() { return std::move(panels_); }

  private:
    ordered_json place(int width, int height) {
        if (x_ + width > kColumns) {
            x_ = 0;
            y_ += height_;
        }
        ordered_json position{{"h", height}, {"w", width}, {"x", x_}, {"y", y_}};
        x_ += width;
        height_ = height;
        return position;
    }

    ordered_json panels_ = ordered_json::array();
    int next_id_ = 1;
    int x_ = 0;
    int y_ = 0;
    int height_ = 0;  // of what stands in the line
};

ordered_json choice(std::string_view name, std::string_view label, std::string_view query) {
    return {{"name", name},
            {"label", label},
            {"type", "query"},
            {"datasource", data_source()},
            {"query", {{"query", query}, {"refId", name}}},
            {"refresh", 2},
            {"sort", 1},
            {"multi", true},
            {"includeAll", true},
            {"allValue", ".*"},
            {"current", {{"text", {"All"}}, {"value", {"$__all"}}}}};
}

}  // namespace

ordered_json dashboard() {
    Grid grid;
    for (const Row& row : {health_row(), traffic_row(), streams_row(), cluster_row(), archive_row(),
                           machine_row()}) {
        grid.add(row);
    }
    const ordered_json source{{"name", "datasource"},
                              {"label", "Prometheus"},
                              {"type", "datasource"},
                              {"query", "prometheus"}};
    return {{"title", "Aeron"},
            {"uid", "tern-aeron"},
            {"description", "Drivers, archives and clusters, as exported by `tern metrics`"},
            {"tags", {"aeron"}},
            {"schemaVersion", 37},
            {"editable", true},
            {"graphTooltip", 1},
            {"refresh", "10s"},
            {"time", {{"from", "now-30m"}, {"to", "now"}}},
            {"templating",
             {{"list",
               {source, choice("job", "Job", "label_values(aeron_driver_up, job)"),
                choice("instance", "Instance",
                       "label_values(aeron_driver_up{job=~\"$job\"}, instance)")}}}},
            {"panels", grid.take()}};
}

}  // namespace tern::tools::metrics
