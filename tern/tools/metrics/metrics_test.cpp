// Counters as metrics: that each type has one, and that what comes out is valid whatever goes in.

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <fstream>
#include <nlohmann/json.hpp>
#include <regex>
#include <set>
#include <sstream>
#include <string>
#include <vector>

#include "tern/cluster/cluster_types.hpp"
#include "tern/memory/counter_keys.hpp"
#include "tern/memory/counter_types.hpp"
#include "tern/memory/testing/golden.hpp"
#include "tern/observe/counter_metrics.hpp"
#include "tern/observe/counter_names.hpp"
#include "tern/observe/exposition.hpp"
#include "tern/observe/host_names.hpp"
#include "tern/observe/http_server.hpp"
#include "tern/observe/socket_drops.hpp"
#include "tern/tools/metrics/alerts.hpp"
#include "tern/tools/metrics/dashboard.hpp"

namespace tern::tools::metrics {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Not;

constexpr std::int64_t kNowMs = 1'700'000'010'000;

std::string file_text(const std::string& name) {
    std::ifstream file(std::string(TERN_SOURCE_DIR "/") + name);
    std::stringstream text;
    text << file.rdbuf();
    EXPECT_FALSE(text.str().empty()) << name;
    return text.str();
}

/// All that a pattern's first group finds.
std::set<std::string> found_in(const std::string& text, const std::string& pattern) {
    const std::regex regex(pattern);
    std::set<std::string> found;
    for (std::sregex_iterator at(text.begin(), text.end(), regex), end; at != end; ++at) {
        found.insert((*at)[1]);
    }
    return found;
}

CounterSample counter(std::int32_t type_id, std::int64_t value, const std::string& label,
                      const memory::CounterKey& key = {}) {
    CounterSample sample{.type_id = type_id, .registration_id = 1, .value = value, .label = label};
    std::ranges::copy(key.bytes(), sample.key.begin());
    return sample;
}

std::string text_of(std::vector<CounterSample> counters,
                    observe::Format format = observe::Format::text) {
    for (std::size_t i = 0; i < counters.size(); ++i) {
        counters[i].id = static_cast<std::int32_t>(i);
    }
    observe::MetricSet metrics;
    observe::add_counters(metrics, counters, kNowMs);
    return observe::exposition(metrics, format);
}

memory::CounterKey key_of_type(std::int32_t type_id) {
    const auto metrics = observe::metrics_of_type(type_id);
    if (metrics.empty()) return memory::i32_key(0);
    switch (metrics.front().labels) {
        case observe::LabelSource::stream:
        case observe::LabelSource::subscriber:
            return memory::stream_key({1, 2, 3, "aeron:ipc"});
        case observe::LabelSource::channel:
            return memory::channel_key("aeron:ipc");
        case observe::LabelSource::recording:
            return memory::recording_position_key({4, 2, "source", 5});
        default:
            return memory::i64_key(0);
    }
}

// Who adds a type of counter gives it a name here, or says in has_no_metric that it has none.
TEST(Metrics, EveryCounterOfTernHasAName) {
    const auto types = found_in(file_text("tern/memory/counter_types.hpp"), R"( k\w+ = (\d+);)");
    ASSERT_GT(types.size(), 60U);
    for (const std::string& text : types) {
        const std::int32_t type = std::stoi(text);
        if (type == memory::counter_type::kSystem || observe::has_no_metric(type)) continue;
        const std::string label = type == memory::counter_type::kPerImage
                                      ? "rcv-cc-cubic-rtt: 1 2 3 aeron:ipc"
                                      : "name: 1 2 3 aeron:ipc";
        EXPECT_THAT(text_of({counter(type, 42, label, key_of_type(type))}),
                    AllOf(HasSubstr("# TYPE aeron_"), Not(HasSubstr("aeron_other_value"))))
            << "counter type " << type;
    }
    for (std::size_t id = 0; id < memory::kSystemCounterCount; ++id) {
        const auto key = memory::i32_key(static_cast<std::int32_t>(id));
        EXPECT_THAT(text_of({counter(0, 42, "name", key)}), Not(HasSubstr("aeron_other_value")))
            << "system counter " << id;
    }
}

// Those of upstream's products whose source is closed, and of applications.
TEST(Metrics, AnyOtherCounterIsToldAsItIs) {
    const std::string chapter = file_text("docs/protocol/10-transport-formats.md");
    const std::string types = chapter.substr(
        chapter.find("## TRN-10 "), chapter.find("## TRN-11 ") - chapter.find("## TRN-10 "));
    int others = 0;
    for (const std::string& text : found_in(types, R"([ |,(](\d{1,4})\b)")) {
        const std::int32_t type = std::stoi(text);
        if (type == 0 || observe::has_no_metric(type)) continue;
        const std::string told =
            text_of({counter(type, 42, "rcv-cc-cubic-rtt: 1 2 3 aeron:ipc", key_of_type(type))});
        EXPECT_THAT(told, HasSubstr("# TYPE aeron_")) << "counter type " << type;
        others += told.contains("aeron_other_value{type_id=\"" + text + "\"") ? 1 : 0;
    }
    EXPECT_GT(others, 50);
    EXPECT_THAT(text_of({counter(0, 7, "Something newer", memory::i32_key(46))}),
                HasSubstr("aeron_other_value{type_id=\"0\",label=\"Something newer\"} 7\n"));
}

TEST(Metrics, TellWhatACounterCounts) {
    const std::string text = text_of(
        {counter(0, 5, "NAKs sent", memory::i32_key(5)),
         counter(0, 250'000'000, "Sender max cycle time", memory::i32_key(28)),
         counter(0, 78'850, "Aeron software: version=1.52.2 commit=abc", memory::i32_key(34)),
         counter(0, 65'536, "Control protocol version", memory::i32_key(43)),
         counter(11, kNowMs - 500, "client-heartbeat: id=9 name=my app version=1.52.2 commit=abc",
                 memory::i64_key(9)),
         counter(200, 1, "Consensus Module state", memory::i32_key(3)),
         counter(241, 0, "cluster-session: a", memory::cluster_session_key(3, 17))});
    EXPECT_THAT(
        text,
        AllOf(HasSubstr("# TYPE aeron_driver_naks_sent_total counter\n"
                        "# HELP aeron_driver_naks_sent_total NAKs sent by this driver's receivers, "
                        "which indicate loss of incoming data (system counter 5)\n"
                        "aeron_driver_naks_sent_total 5\n"),
              HasSubstr("aeron_driver_max_cycle_seconds{agent=\"sender\"} 0.25\n"),
              HasSubstr("aeron_driver_info{version=\"1.52.2\",commit=\"abc\","
                        "control_protocol=\"1.0.0\"} 1\n"),
              HasSubstr("aeron_client_heartbeat_age_seconds{client_id=\"9\"} 0.5\n"),
              HasSubstr("aeron_client_info{client_id=\"9\",name=\"my app\",version=\"1.52.2\","
                        "commit=\"abc\"} 1\n"),
              HasSubstr("aeron_cluster_consensus_module_state{cluster_id=\"3\"} 1\n"),
              HasSubstr("aeron_cluster_sessions{cluster_id=\"3\"} 1\n")));
}

TEST(Metrics, TellHowFarApartTheEndsOfAStreamAre) {
    const std::string channel = "aeron:udp?endpoint=h:1|session-id=2|alias=a";
    const auto key = memory::stream_key({7, 2, 3, channel});
    const auto of_reader = memory::stream_key({8, 2, 3, channel});
    CounterSample reader = counter(memory::counter_type::kSubscriberPosition, 100,
                                   "sub-pos: 8 2 3 " + channel + " @0", of_reader);
    reader.reference_id = 7;
    reader.owner_id = 5;
    const std::string text = text_of(
        {counter(memory::counter_type::kPublisherLimit, 1'000, "pub-lmt: 7 2 3 " + channel, key),
         counter(memory::counter_type::kPublisherPosition, 400, "pub-pos: 7 2 3 " + channel, key),
         counter(memory::counter_type::kSenderPosition, 500, "snd-pos: 7 2 3 " + channel, key),
         reader});
    const std::string labels =
        R"(channel="aeron:udp?endpoint=h:1|alias=a",stream_id="3",session_id="2")";
    EXPECT_THAT(text, AllOf(HasSubstr("aeron_publisher_window_bytes{" + labels + "} 600\n"),
                            HasSubstr("aeron_sender_unsent_bytes{" + labels + "} 0\n"),
                            HasSubstr("aeron_subscriber_lag_bytes{" + labels +
                                      R"(,registration_id="8",client_id="5"} 300)"
                                      "\n")));
}

TEST(Metrics, ApplicationsGiveTheirCountersNames) {
    const observe::CustomNames names(
        "\xEF\xBB\xBF# a comment\r\n\r\n"
        "1001, orders_open, gauge, \"Open, all \"\"markets\"\"\", market=i32@0, book=i64@4\r\n"
        "1002,orders_refused_total,counter,Refused",
        "names.csv");
    memory::CounterKey key;
    key.put_i32(7);
    key.put_i64(-1);
    observe::MetricSet metrics;
    const std::vector<CounterSample> counters{counter(1'001, 3, "x", key), counter(1'002, 4, "y")};
    observe::add_counters(metrics, counters, kNowMs, names);
    EXPECT_EQ(observe::exposition(metrics, observe::Format::text),
              "# TYPE orders_open gauge\n# HELP orders_open Open, all \"markets\"\n"
              "orders_open{market=\"7\",book=\"-1\"} 3\n"
              "# TYPE orders_refused_total counter\n# HELP orders_refused_total Refused\n"
              "orders_refused_total 4\n");
}

TEST(Metrics, WhoWritesAWrongNameIsToldWhere) {
    for (const char* line :
         {"1001, a, gauge", "x, a, gauge, help", "1001, a-b, gauge, help", "1001, a, sum, help",
          "1001, aeron_driver_up, gauge, help", "1001, a, gauge, help, m=i32@110",
          "1001, a, gauge, help, m=i32@", "1001, a, gauge, help, m", "1001, a, gauge, \"help",
          "1000, b, gauge, help\n1000, c, gauge, help",
          "1000, b, gauge, help\n1001, b, counter, help"}) {
        try {
            const observe::CustomNames names(std::string("\n") + line, "names.csv");
            ADD_FAILURE() << line;
        } catch (const ConfigurationError& error) {
            EXPECT_THAT(error.what(), ::testing::MatchesRegex("names.csv:[23]: .+")) << line;
        }
    }
}

TEST(Metrics, TextOfOthersStaysText) {
    const std::string evil = "a\"b\\c\nd\xFF\xE2\x82\x1B[2J\xC2\x9B <script>é";
    const std::string told = R"(a\"b\\c d��� [2J  <script>é)";
    EXPECT_THAT(text_of({counter(1'001, 1, evil)}),
                HasSubstr("aeron_other_value{type_id=\"1001\",label=\"" + told + "\"} 1\n"));
    EXPECT_EQ(observe::clean_text("\xC0\xAF\xED\xA0\x80\xF4\x90\x80\x80"), "���������")
        << "too long, a surrogate, and beyond the last character";
}

TEST(Metrics, OfTwoCountersWithOneNameTheNewerStays) {
    observe::MetricSet metrics;
    const observe::Metric metric{"aeron_x", observe::MetricType::gauge, "x"};
    metrics.add(metric, {{"a", "\x01"}}, 1, 10);
    metrics.add(metric, {{"a", "\x02"}}, 2, 12);
    metrics.add(metric, {{"a", " "}}, 3, 11);
    EXPECT_EQ(metrics.duplicates(), 2U);
    EXPECT_THAT(observe::exposition(metrics, observe::Format::text),
                HasSubstr("aeron_x{a=\" \"} 2\n"));
    EXPECT_THAT(observe::exposition(metrics, observe::Format::text), Not(HasSubstr("} 1\n")));
}

TEST(Metrics, TheSystemTellsWhichSocketsDropped) {
    observe::SocketDrops drops;
    observe::add_socket_table(
        drops,
        "  sl  local_address rem_address   st tx_queue rx_queue tr tm->when retrnsmt   uid  "
        "timeout "
        "inode ref pointer drops\n"
        " 1010: 0100007F:4E21 00000000:0000 07 00000000:00000000 00:00000000 00000000     0        "
        "0 "
        "40301 2 0000000000000000 17          \n"
        " 1011: 00000000000000000000000001000000:4E22 00000000000000000000000000000000:0000 07 "
        "00000000:00000000 00:00000000 00000000     0        0 40302 2 0000000000000000 5\n"
        " 1012: 0100007F:4E21 x\n 7: 01:2 5\n\n: : :");
    EXPECT_THAT(drops, ::testing::UnorderedElementsAre(
                           std::pair(*platform::SocketAddress::parse("127.0.0.1:20001"), 17),
                           std::pair(*platform::SocketAddress::parse("[::1]:20002"), 5)));
}

TEST(Metrics, OpenMetricsHasItsOwnRules) {
    const std::string text =
        text_of({counter(0, -5, "Bytes sent", memory::i32_key(0)),
                 counter(0, 0, "Aeron software", memory::i32_key(34)), counter(1'001, 1, "x")},
                observe::Format::openmetrics);
    EXPECT_THAT(text, AllOf(HasSubstr("# TYPE aeron_driver_sent_bytes counter\n"
                                      "# UNIT aeron_driver_sent_bytes bytes\n"),
                            HasSubstr("\naeron_driver_sent_bytes_total 0\n"),
                            HasSubstr("# TYPE aeron_driver info\n"),
                            HasSubstr("# TYPE aeron_other_value unknown\n")));
    EXPECT_TRUE(text.ends_with("\n# EOF\n"));
}

TEST(Metrics, AScraperGetsTheFormatThatItLikesBest) {
    EXPECT_EQ(observe::preferred_format(""), observe::Format::text);
    EXPECT_EQ(observe::preferred_format("*/*"), observe::Format::text);
    EXPECT_EQ(observe::preferred_format(
                  "application/openmetrics-text;version=1.0.0,application/"
                  "openmetrics-text;version=0.0.1;q=0.75,text/plain;version=0.0.4;q="
                  "0.5,*/*;q=0.1"),
              observe::Format::openmetrics);
    EXPECT_EQ(
        observe::preferred_format("application/openmetrics-text; version=0.0.1, text/plain;q=0.1"),
        observe::Format::text);
    EXPECT_EQ(observe::preferred_format("text/plain;q=0.9, application/openmetrics-text;q=0.2"),
              observe::Format::text);
    EXPECT_EQ(observe::preferred_format("application/openmetrics-text;q=0,;;,q=,"),
              observe::Format::text);
}

TEST(Metrics, AStrangersNameForThisMachineIsNotItsOwn) {
    const std::vector<std::string> names{"node-1", "metrics.example"};
    for (const char* host : {"127.0.0.1", "127.0.0.1:10040", "[::1]:10040", "10.1.2.3:80",
                             "localhost:1", "LocalHost", "NODE-1:10040", "metrics.example"}) {
        EXPECT_TRUE(observe::is_own_host(host, names)) << host;
    }
    for (const char* host : {"", "evil.example", "localhost.evil.example", "127.0.0.1.evil.example",
                             "node-1.evil.example:80", "2130706433", "127.1", "[::1", "0x7f.1",
                             "evil.example:127.0.0.1"}) {
        EXPECT_FALSE(observe::is_own_host(host, names)) << host;
    }
}

TEST(Metrics, HostNamesMayBeWrittenInTheUsualWays) {
    for (const char* list :
         {"api.example.com:8080", R"("API.example.com")", "a, https://api.example.com/v1",
          "api.example.com.", "*.example.com"}) {
        const auto patterns = observe::host_patterns(observe::listed_words(list));
        EXPECT_TRUE(observe::is_own_host("api.example.com.:80", patterns)) << list;
        EXPECT_FALSE(observe::is_own_host("api.notexample.com", patterns)) << list;
    }
}

/// A member of cluster 3 whose commit position is 1000, on a driver with two log publications.
std::string text_of_member(cluster::Role role) {
    using namespace memory::counter_type;
    const auto key = memory::i32_key(3);
    const auto log = [](std::int32_t type_id, std::int64_t client_id, std::int64_t value) {
        const std::string channel = fmt::format("aeron:udp?alias=log|tags={}", client_id);
        CounterSample sample = counter(type_id, value, "pub: 1 2 100 " + channel,
                                       memory::stream_key({client_id, 2, 100, channel}));
        sample.registration_id = client_id;
        sample.owner_id = client_id;
        return sample;
    };
    return text_of({counter(kConsensusModuleState, 1, "state", key),
                    counter(kClusterNodeRole, static_cast<std::int64_t>(role), "role", key),
                    counter(kClusterCommitPosition, 1000, "commit-pos", key),
                    counter(290, 1200, "Cluster leader commit position - clusterId=3", key),
                    log(kPublisherLimit, 9, 9000), log(kPublisherPosition, 9, 7000),
                    log(kPublisherLimit, 0, 9000), log(kPublisherPosition, 0, 1064)});
}

TEST(Metrics, ShowWhatAMemberHasYetToCommit) {
    EXPECT_THAT(text_of_member(cluster::Role::leader),
                HasSubstr("aeron_cluster_uncommitted_bytes{cluster_id=\"3\"} 64\n"));
    EXPECT_THAT(
        text_of_member(cluster::Role::follower),
        AllOf(HasSubstr("aeron_cluster_leader_commit_position_bytes{cluster_id=\"3\"} 1200\n"),
              Not(HasSubstr("aeron_cluster_uncommitted_bytes"))));
}

// A rule on a name that nobody tells never fires.
TEST(Metrics, AlertsAndDashboardAskForMetricsThatThereAre) {
    const std::string chapter = file_text("docs/protocol/70-observability.md");
    auto known = found_in(chapter.substr(chapter.find("## OBS-6 ")), R"(`(aeron_[a-z_]+))");
    known.merge(found_in(text_of_member(cluster::Role::leader), R"(# TYPE (aeron_[a-z_]+))"));
    const auto used =
        found_in(std::string(alert_rules()) + dashboard().dump(), R"((aeron_[a-z_]+)(?![a-z_(]))");
    ASSERT_GT(used.size(), 30U);
    std::vector<std::string> unknown;
    std::ranges::set_difference(used, known, std::back_inserter(unknown));
    EXPECT_THAT(unknown, IsEmpty());
}

TEST(Alerts, AreAllExplainedInTheManual) {
    const auto alerts = found_in(std::string(alert_rules()), R"(alert: (\w+))");
    ASSERT_FALSE(alerts.empty());
    EXPECT_THAT(found_in(file_text("docs/troubleshooting.md"), R"(`(Aeron\w+)`)"),
                ::testing::UnorderedElementsAreArray(alerts));
}

}  // namespace
}  // namespace tern::tools::metrics
