// `tern log` and --replay, as real processes, on running, killed and stored members.

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <map>
#include <nlohmann/json.hpp>
#include <sstream>

#include "tern/archive/checksum.hpp"
#include "tern/cluster/log/stored_log.hpp"
#include "tern/cluster/service/run_service.hpp"
#include "tern/cluster/service/state_machine.hpp"
#include "tern/node/embedded_client.hpp"
#include "tern/node/run_member.hpp"
#include "tern/test_paths.hpp"
#include "tests/support/tern_process.hpp"

namespace tern::log_and_replay {
namespace {

using nlohmann::json;
using platform::posix::Process;
using support::await_line;
using support::expect_exit;
using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::Not;

using Words = std::vector<std::string>;

/// Its state is a digest of everything that it has seen. Each reply is the position and the state.
class Witness final : public cluster::StateMachine {
  public:
    Witness() { enable_exactly_once(); }

  private:
    void on_message(cluster::ClientSession* sender, ConstBytes message) override {
        const std::string_view command = as_text(message);
        see(fmt::format("{} {}", sender == nullptr ? -1 : sender->id(), command));
        if (command == "timer") cluster().schedule_timer(7, cluster().time());
        answer(sender, fmt::format("{} {} {}", cluster().log_position(), rounds_, digest_));
        if (sender == nullptr) ++rounds_;
        if (command == "be strict") is_strict_ = true;
        if (command == "throw") throw std::out_of_range("no such order");
    }
    void on_timer_event(std::int64_t id, std::int64_t /*timestamp*/) override {
        see(fmt::format("timer {}", id));
        cluster().offer("expired");
    }
    void on_session_open(cluster::ClientSession& session, std::int64_t /*timestamp*/) override {
        see(std::string(session.response_channel()));
    }
    void on_session_close(cluster::ClientSession& /*session*/, std::int64_t /*timestamp*/,
                          cluster::CloseReason reason) override {
        see(std::string(to_string(reason)));
    }
    void save(cluster::SnapshotWriter& snapshot) override {
        snapshot.write(fmt::format("{} {}", rounds_, digest_));
    }
    void load(ConstBytes record) override {
        std::istringstream(std::string(as_text(record))) >> rounds_ >> digest_;
    }
    [[nodiscard]] bool stops_on_exception() const override { return is_strict_; }

    bool is_strict_ = false;

    void see(std::string event) {
        event += fmt::format(" {} {}", cluster().log_position(), cluster().time());
        cluster().for_each_session([&](auto& open) { event += fmt::format(" {}", open.id()); });
        digest_ = archive::extend_digest(digest_, as_bytes(event));
    }

    std::int64_t rounds_ = 0;  // of a timer and the message that it offers
    std::uint64_t digest_ = 0;
};

constexpr const char* kWitnessArguments = "TERN_TEST_WITNESS_ARGUMENTS";  // one per line

/// The service's program. Its first argument selects the main function.
TEST(WitnessProgram, DISABLED_Run) {
    // NOLINTBEGIN(concurrency-mt-unsafe): no other thread is running
    const char* const arguments = std::getenv(kWitnessArguments);
    std::istringstream lines(arguments != nullptr ? arguments : "member");
    Words words;
    for (std::string word; std::getline(lines, word);) words.push_back(word);
    std::vector<const char*> argv;
    for (const std::string& word : words) argv.push_back(word.c_str());
    const int argc = static_cast<int>(argv.size());
    if (words[0] == "member") std::exit(node::run_member<Witness>(argc, argv.data()));
    const auto run = words[0] == "service" ? cluster::run_service : node::run_service_or_replay;
    std::exit(run(std::make_shared<Witness>(), argc, argv.data()));
    // NOLINTEND(concurrency-mt-unsafe)
}

class WitnessClient {
  public:
    explicit WitnessClient(const std::string& endpoint) {
        cluster::ClusterClientContext context;
        context.ingress_endpoints = endpoint;
        context.message_timeout_ns = support::kPatienceNs;
        context.listener.on_message = [this](const cluster::EgressMessage& message) {
            reply_ = as_text(message.payload);
        };
        client_ = node::connect_with_embedded_driver(context);
    }
    std::string ask(std::string_view command) {
        reply_.clear();
        client_->send(command);
        client_->poll_until([&] { return !reply_.empty(); }, "a reply");
        return reply_;
    }
    void send(std::string_view command) { client_->send(command); }

    void run_timer(int round) {
        ask("timer");
        const std::string done = fmt::format(" {} ", round);
        client_->poll_until([&] { return ask("poll").contains(done); }, "the timer");
    }

  private:
    std::string reply_;
    decltype(node::connect_with_embedded_driver({})) client_;
};

std::string position_of(const std::string& reply) { return reply.substr(0, reply.find(' ')); }

class LogAndReplay : public ::testing::Test {
  protected:
    static std::unique_ptr<Process> witness(const Words& arguments) {
        std::string lines;
        for (const std::string& word : arguments) lines += word + '\n';
        auto options =
            support::own_test("WitnessProgram.DISABLED_Run", {{kWitnessArguments, lines}});
        options.output = platform::posix::Output::pipe;
        return std::make_unique<Process>(options);
    }
    void start_member() {
        Words arguments = support::as_defines(files_.settings());
        arguments.insert(arguments.begin(), "member");
        member_ = witness(arguments);
        await_line(*member_, "LEADER in leadership term");
    }
    void kill_member() {
        member_->kill();
        EXPECT_TRUE(member_->wait(support::kPatienceNs));
    }
    std::string replay(Words arguments, int exit_code = 0, const std::string& main = "member") {
        arguments.insert(arguments.begin(), {main, "--replay", data_});
        return expect_exit(*witness(arguments), exit_code);
    }
    static std::string tern(const Words& arguments, int exit_code = 0) {
        return expect_exit(*support::start_tern(arguments), exit_code);
    }
    std::vector<json> entries(Words arguments) {
        arguments.insert(arguments.begin(), {"log", data_, "--json"});
        std::istringstream lines(tern(arguments));
        std::vector<json> found;
        for (std::string line; std::getline(lines, line);) {
            if (!line.starts_with("tern: ")) found.push_back(json::parse(line));
        }
        return found;
    }
    /// The modification time and a digest of every file.
    [[nodiscard]] std::map<std::string, std::string> fingerprints() const {
        std::map<std::string, std::string> found;
        for (const auto& file : std::filesystem::recursive_directory_iterator(data_)) {
            std::ostringstream bytes;
            if (file.is_regular_file()) bytes << std::ifstream(file.path()).rdbuf();
            found[file.path()] =
                fmt::format("{} {}", file.last_write_time().time_since_epoch().count(),
                            archive::extend_digest(0, as_bytes(bytes.view())));
        }
        return found;
    }
    void damage(const std::string& segment, std::int64_t offset) {
        scratch_.expect_damage();
        platform_.storage.open(data_ + "/archive/" + segment, platform::Access::read_write)
            ->write_at(offset, as_bytes("?"));
    }
    void unpack(const std::string& name) {
        platform::posix::ProcessOptions options;
        options.arguments = {"tar", "-xJf", TERN_SOURCE_DIR "/tests/stored/" + name + ".tar.xz",
                             "-C", scratch_.path()};
        EXPECT_EQ(Process(options).wait(support::kPatienceNs), 0);
        data_ = scratch_.path() + "/" + name;
    }

    platform::Platform platform_ = platform::posix::make_platform();
    support::ScratchDirectory scratch_{platform_};
    std::string data_ = scratch_.path() + "/data";
    support::MemberFiles files_{platform_, data_};
    std::unique_ptr<Process> member_;
};

TEST_F(LogAndReplay, ARestoreBeforeEachEntryReplaysLikeItsSource) {
    std::map<std::string, std::string> replies;
    for (const bool has_snapshot : {false, true}) {
        start_member();
        WitnessClient client(files_.ingress_endpoint());
        for (const auto& command :
             {std::string(5000, 'x'), std::string("timer"), std::string("last")}) {
            const auto reply = client.ask(command);
            replies[position_of(reply)] = reply;
            if (has_snapshot && command == "timer")
                tern({"cluster-tool", files_.cluster_directory(), "snapshot"});
        }
        client.ask("omitted");
        kill_member();
    }
    const auto before = fingerprints();
    const auto all = entries({});
    const auto restored = scratch_.path() + "/restored";
    for (std::size_t i = 1; i < all.size(); ++i) {
        const auto last = all[i - 1]["position"].dump();
        EXPECT_THAT(tern({"restore", data_, restored, "--before", all[i]["position"].dump()}),
                    HasSubstr("up to position " + last + "."));
        // A snapshot takes the place of its own entry, and the next restore shows its state.
        if (all[i - 1]["type"] != "action") {
            const auto output =
                expect_exit(*witness({"member", "--replay", restored, "--until", last}), 0);
            EXPECT_THAT(output, HasSubstr(replies[last]));
        }
        platform_.storage.remove_all(restored);
    }
    EXPECT_EQ(fingerprints(), before);
}

TEST_F(LogAndReplay, ARestoreRemovesACommandThatStopsTheService) {
    start_member();
    {
        WitnessClient client(files_.ingress_endpoint());
        client.ask("be strict");
        client.send("throw");
        EXPECT_THAT(expect_exit(*member_, 1), HasSubstr("`tern restore DIR NEW --before "));
    }
    const auto all = entries({});
    const auto poison =
        std::ranges::find_if(all, [](const json& entry) { return entry.dump().contains("throw"); });
    platform_.storage.rename(data_, data_ + ".old");
    EXPECT_THAT(tern({"restore", data_ + ".old", data_, "--before", poison->at("position").dump()}),
                HasSubstr("\"throw\""));
    start_member();
    EXPECT_NE(WitnessClient(files_.ingress_endpoint()).ask("again"), "");
    kill_member();
}

TEST_F(LogAndReplay, TheToolsTreatEachCallOfABatchAsAnEntry) {
    start_member();
    Words replies;
    cluster::ClusterClientContext context;
    context.ingress_endpoints = files_.ingress_endpoint();
    const auto client = node::exactly_once_client(context, {.on_result = [&](const auto& result) {
                                                      replies.emplace_back(as_text(result.reply));
                                                  }});
    const Words commands{"one", "two", "three", "be strict", "kept", "throw", "omitted"};
    for (const std::string& command : commands) {
        ASSERT_TRUE(client->call_async(command));
        while (command == "three" && client->pending() > 0) client->wait();
    }
    const auto deadline_ns = platform_.clock.nano_time() + support::kPatienceNs;
    while (client->pending() > 0 && platform_.clock.nano_time() < deadline_ns) client->poll();
    kill_member();
    const auto logged_calls = [&] {
        std::vector<json> calls = entries({});
        std::erase_if(calls, [](const json& entry) { return !entry.contains("command"); });
        return calls;
    };
    const auto calls = logged_calls();
    ASSERT_GE(calls.size(), commands.size());  // The last is sent again after the restart.
    EXPECT_EQ(calls[2]["position"], calls[0]["position"].get<std::int64_t>() + 64);
    for (std::size_t i = 0; i < 3; ++i) {
        EXPECT_EQ(calls[i]["command"], commands[i]);
        EXPECT_EQ(calls[i]["position"].dump(), position_of(replies.at(i)));
        EXPECT_THAT(replay({"--until", position_of(replies[i])}), HasSubstr(replies[i]));
    }

    const std::string poison = calls[5]["position"].dump();
    EXPECT_THAT(tern({"errors", data_}), HasSubstr(poison + " has been undone"));
    EXPECT_THAT(replay({"--from-start"}), HasSubstr("undone the command at position " + poison));
    platform_.storage.rename(data_, data_ + ".old");
    EXPECT_THAT(tern({"restore", data_ + ".old", data_, "--before", poison}),
                HasSubstr("\"throw\""));
    const auto kept = logged_calls();
    ASSERT_EQ(kept.size(), 5U);
    EXPECT_EQ(kept[4]["payload_base64"], calls[4]["payload_base64"]);
    start_member();
    EXPECT_NE(WitnessClient(files_.ingress_endpoint()).ask("again"), "");
    kill_member();
}

TEST_F(LogAndReplay, AReplayReachesTheStateOfTheLiveServiceAndChangesNoFile) {
    start_member();
    WitnessClient client(files_.ingress_endpoint());
    client.run_timer(1);
    const std::string early = client.ask(std::string(5000, 'x'));  // in fragments
    tern({"cluster-tool", files_.cluster_directory(), "snapshot"});
    WitnessClient(files_.ingress_endpoint()).ask("from a session that closes");
    client.run_timer(2);
    const std::string late = client.ask("timer");
    const std::string thrown = client.ask("throw");
    await_line(*member_, "no such order");
    const std::string error =
        fmt::format("threw in on_session_message at log position {} (session 1): no such order",
                    position_of(thrown));
    EXPECT_THAT(tern({"errors", files_.cluster_directory()}), HasSubstr(error));
    EXPECT_THAT(replay({"--until", position_of(late)}), HasSubstr(late)) << "of a running member";
    kill_member();
    platform_.storage.remove_all(files_.aeron_directory());
    const auto before = fingerprints();

    EXPECT_THAT(replay({"--until", position_of(early)}),
                AllOf(HasSubstr("from the beginning"), HasSubstr(early)));
    EXPECT_THAT(replay({"--until", position_of(late)}, 0, "service-or-replay"),
                AllOf(HasSubstr("loading the snapshot"), HasSubstr("schedules timer 7"),
                      HasSubstr("replies to session 1: \"" + late), Not(HasSubstr(early))));
    EXPECT_THAT(replay({"--from-start", "--until=" + position_of(late)}),
                AllOf(HasSubstr("from the beginning"), HasSubstr(late)));
    EXPECT_THAT(replay({"--until", position_of(thrown)}, 3),
                AllOf(HasSubstr(thrown), HasSubstr(error)));
    EXPECT_THAT(replay({}, 3), HasSubstr("1 exception"));
    EXPECT_EQ(entries({"--to", position_of(thrown), "--last", "1"}).at(0)["payload"], "throw");
    EXPECT_THAT(replay({"--until", "97"}, 1), HasSubstr("the next one has position"));
    EXPECT_THAT(replay({"--until", "-1"}, 2), HasSubstr("--until needs a whole number"));
    EXPECT_THAT(replay({}, 1, "service"), HasSubstr("run_service_or_replay"));
    EXPECT_EQ(fingerprints(), before);

    const cluster::StoredLog log(platform_.storage,
                                 cluster::find_member_directories(platform_.storage, data_));
    damage(fmt::format("{}-0.rec", log.snapshots(0).at(0).recording_id), 40);
    EXPECT_THAT(replay({"--until", position_of(late)}),
                AllOf(HasSubstr("cannot be used"), HasSubstr(late)));
    damage("0-0.rec", 96 + 40);
    const auto names_it = HasSubstr("0-0.rec is damaged at offset 96");
    EXPECT_THAT(replay({"--until", position_of(late)}, 1), names_it);
    EXPECT_THAT(tern({"log", data_}, 1), AllOf(HasSubstr("new-term"), names_it));
}

TEST_F(LogAndReplay, TheLogIsFollowedAcrossARestartAndPrintedSafely) {
    start_member();
    const auto follower = support::start_tern({"log", data_, "--follow"});
    const std::string hostile("\x1b[2J\n\"\\\xff\xc2\x9b\0", 11);
    const std::string position = position_of(WitnessClient(files_.ingress_endpoint()).ask(hostile));
    EXPECT_THAT(await_line(*follower, " message "),
                AllOf(HasSubstr(position + "? "), HasSubstr(R"("\x1b[2J\n\"\\\xff\xc2\x9b\x00")")));
    const json entry = entries({"--from", position, "--to", position}).at(0);
    EXPECT_EQ(entry["payload_base64"], "G1sySgoiXP/CmwA=");
    EXPECT_EQ(entry["payload"], nullptr);
    EXPECT_EQ(entry["known_committed"], false);
    std::ofstream(data_ + "/member.conf")
        << "version=1\nid=0\nmembers=localhost:9000\nservice=program\n";
    EXPECT_EQ(entries({"--last", "1"}).at(0)["known_committed"], true) << "it is the only member";

    member_->terminate();
    expect_exit(*member_, 0);
    start_member();
    WitnessClient client(files_.ingress_endpoint());
    for (int i = 0; i < 40; ++i) client.ask(fmt::format("{} {}", i, std::string(5000, 'x')));
    for (int i = 0; i < 40; ++i) {
        EXPECT_THAT(await_line(*follower, " message "),
                    AllOf(HasSubstr(fmt::format("\"{} x", i)), HasSubstr("bytes)")));
    }
    follower->terminate();
    expect_exit(*follower, 0);

    const auto all = entries({});
    ASSERT_GT(all.size(), 40U);
    EXPECT_EQ(entries({"--last", "30"}), std::vector<json>(all.end() - 30, all.end()))
        << "which spans several term buffers";
    EXPECT_EQ(entries({"--session", "1", "--last", "9"}).size(), 3U);
    EXPECT_THAT(tern({"log", data_, "--from", "9", "--to", "8"}, 2), HasSubstr("is after"));
    kill_member();
}

TEST_F(LogAndReplay, FollowingWaitsForTheStoredCommitPosition) {
    unpack("kv-f184efb");
    cluster::MemberStateFile state(platform_.storage, data_ + "/cluster");
    state.save(cluster::MemberState{.member_id = 0});
    state.save(cluster::CommittedLog{0, 1792, 0});
    const auto follower =
        support::start_tern({"log", data_, "--follow", "--last", "1", "--to", "1888"});
    EXPECT_THAT(await_line(*follower, "message"), HasSubstr(" 1792 "));
    state.save(cluster::CommittedLog{0, 2432, 0});
    EXPECT_THAT(expect_exit(*follower, 0), AllOf(HasSubstr(" 1888 "), Not(HasSubstr("1984"))));
}

TEST_F(LogAndReplay, DirectoriesOfEarlierReleasesAreReadAndReplayed) {
    unpack("counter-f184efb");
    const auto before = fingerprints();
    const json add = entries({"--session", "2", "--last", "2"}).at(0);
    EXPECT_EQ(add["known_committed"], false);
    const Words replay{"service", "counter", "--replay", data_, "--until", add["position"].dump()};
    EXPECT_THAT(tern(replay), AllOf(HasSubstr("loading the snapshot"),
                                    HasSubstr(R"(session 2: "*\x00\x00)")));  // 42
    EXPECT_EQ(fingerprints(), before);

    unpack("kv3-e7b4c9e");
    EXPECT_THAT(tern({"log", data_ + "/member-1/cluster"}),
                AllOf(HasSubstr("städteZürich"), HasSubstr("SNAPSHOT"),
                      HasSubstr("not known to be committed")));
    EXPECT_THAT(tern({"service", "kv", "--replay", data_ + "/member-2"}),
                HasSubstr("0 exceptions"));
    EXPECT_THAT(
        tern({"service", "kv", "--replay", data_ + "/member-2", "--from-start", "--outcomes"}),
        AllOf(HasSubstr("städteZürich"), HasSubstr("the service replies")));
    EXPECT_THAT(tern({"log", data_}, 1), HasSubstr("it has no recording.log"));
}

}  // namespace
}  // namespace tern::log_and_replay
