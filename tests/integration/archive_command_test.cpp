// `tern archive` as an operator meets it: settings, directories, threads, signals, exit codes.

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/stat.h>

#include "tern/archive/client/archive_client.hpp"
#include "tern/memory/archive_mark_file.hpp"
#include "tern/memory/distinct_error_log.hpp"
#include "tern/platform/idle_strategy.hpp"
#include "tern/platform/posix/platform.hpp"
#include "tern/test_paths.hpp"
#include "tests/support/free_endpoint.hpp"
#include "tests/support/private_network.hpp"
#include "tests/support/recording_steps.hpp"
#include "tests/support/scratch_directory.hpp"
#include "tests/support/tern_process.hpp"

namespace tern {
namespace {

using support::await_line;
using support::expect_exit;
using support::Settings;
using ::testing::AllOf;
using ::testing::ContainsRegex;
using ::testing::HasSubstr;

class ArchiveCommand : public ::testing::Test, protected testing_support::RecordingSteps {
  protected:
    [[nodiscard]] Settings settings(const Settings& more = {}) const {
        Settings all{{"aeron.dir", aeron_directory()},
                     {"aeron.archive.dir", archive_directory()},
                     {"aeron.archive.control.channel", "aeron:udp?endpoint=" + endpoint_},
                     {"aeron.archive.replication.channel", "aeron:udp?endpoint=localhost:0"},
                     {"aeron.term.buffer.length", "64k"},
                     {"aeron.ipc.term.buffer.length", "64k"},
                     {"aeron.archive.segment.file.length", "128k"},
                     {"aeron.archive.low.storage.space.threshold", "0"}};
        all.insert(all.end(), more.begin(), more.end());
        return all;
    }
    [[nodiscard]] std::string aeron_directory() const { return scratch_.path() + "/aeron"; }
    [[nodiscard]] std::string archive_directory() const { return scratch_.path() + "/archive"; }
    [[nodiscard]] std::string write_file(const std::string& name, std::string_view text) {
        const std::string path = scratch_.path() + "/" + name;
        platform_.storage.create(path, {.visibility = platform::Visibility::owner_only})
            ->write_at(0, as_bytes(text));
        return path;
    }

    void start(const Settings& settings, std::vector<std::string> arguments = {"archive"}) {
        for (auto& define : support::as_defines(settings)) arguments.push_back(define);
        process_ = support::start_tern(arguments);
    }
    void start_and_connect(const Settings& settings) {
        start(settings);
        await_line(*process_, "is running");
        connect(aeron_directory());
    }
    void connect(const std::string& aeron_directory) {
        client::Context context;
        context.aeron_directory = aeron_directory;
        aeron_ = client::Aeron::connect(context, platform_);
        client_ = archive::ArchiveClient::connect({}, *aeron_, platform_);
    }
    std::string stop() {
        client_.reset();
        aeron_.reset();
        process_->terminate();
        return expect_exit(*process_, 0);
    }
    /// What a start with these settings says; it has to be refused as a mistake.
    std::string refusal(const Settings& settings) {
        start(settings);
        return expect_exit(*process_, 2);
    }

    std::string archive_error_log() {
        return memory::error_report(
            memory::ArchiveMarkFile::open(
                platform_.storage,
                platform::join_path(archive_directory(), memory::kArchiveMarkFileName))
                .error_log());
    }

    client::Aeron& aeron() override { return *aeron_; }
    archive::ArchiveClient& archive_client() override { return *client_; }
    void step() override { idle_->idle(client_->async().do_work()); }
    [[nodiscard]] std::int64_t now_ns() const override { return platform_.clock.nano_time(); }

    platform::Platform platform_ = platform::posix::make_platform();
    support::ScratchDirectory scratch_{platform_};
    std::string endpoint_ = support::free_endpoint(platform_);
    std::unique_ptr<platform::IdleStrategy> idle_ = platform::make_idle_strategy("backoff");
    std::unique_ptr<platform::posix::Process> process_;
    std::unique_ptr<client::Aeron> aeron_;
    std::unique_ptr<archive::ArchiveClient> client_;
};

struct Modes {
    const char* driver;
    const char* archive;
};

class ArchiveThreading : public ArchiveCommand, public ::testing::WithParamInterface<Modes> {};

/// Recorded, stopped by a signal while a stream is live, started again at once on the same
/// directories, and all of it is there.
TEST_P(ArchiveThreading, RecordsEndsBySignalAndStartsAgain) {
    const Settings modes = settings({{"aeron.threading.mode", GetParam().driver},
                                     {"aeron.archive.threading.mode", GetParam().archive}});
    start_and_connect(modes);
    const auto recorded = record(50);
    replay(recorded.id, 50);
    auto live = start_recording();
    offer(*live.publication, 0, 20);
    const auto position = live.publication->position();
    await_recorded(live.id, position);
    live.publication.reset();
    const auto output = stop();
    EXPECT_THAT(output, HasSubstr("Shutdown Archive..."));
    EXPECT_THAT(output, HasSubstr("archive closed"));

    start_and_connect(modes);
    EXPECT_EQ(client_->get_stop_position(live.id), position);
    replay(recorded.id, 50);
    replay(live.id, 20);
    stop();
    EXPECT_EQ(archive_error_log(), "");
    EXPECT_EQ(support::driver_error_log(platform_, aeron_directory()), "");
}

INSTANTIATE_TEST_SUITE_P(Modes, ArchiveThreading,
                         testing::Values(Modes{"SHARED", "SHARED"}, Modes{"DEDICATED", "DEDICATED"},
                                         Modes{"INVOKER", "INVOKER"}, Modes{"SHARED", "INVOKER"}),
                         [](const auto& modes) {
                             return fmt::format("Driver{}Archive{}", modes.param.driver,
                                                modes.param.archive);
                         });

/// As upstream's main class takes its settings: property files as arguments, and variables.
TEST_F(ArchiveCommand, TakesFilesAndVariablesAndUpstreamsDefaultNames) {
    const auto file =
        write_file("archive.properties",
                   "aeron.archive.control.channel=aeron:udp?endpoint=" + endpoint_ +
                       "\naeron.archive.replication.channel=aeron:udp?endpoint=localhost:0"
                       "\naeron.archive.low.storage.space.threshold=0\n");
    platform::posix::ProcessOptions options;
    options.arguments = {TERN_BINARY, "archive", "-Daeron.archive.id=4711", file};
    options.environment = {{"AERON_DIR", aeron_directory()},
                           {"AERON_ARCHIVE_THREADING_MODE", "SHARED"}};
    options.working_directory = scratch_.path();
    options.output = platform::posix::Output::pipe;
    process_ = std::make_unique<platform::posix::Process>(options);
    // One line is the archive's, the other of whoever started it: they come in any order.
    std::string said;
    while (said.find("is running") == std::string::npos ||
           said.find("  archive   ") == std::string::npos) {
        const auto line = process_->read_line(support::kPatienceNs);
        ASSERT_TRUE(line) << said;
        said += *line + "\n";
    }
    EXPECT_THAT(said, HasSubstr("archive 4711 is running in "));
    EXPECT_THAT(said, HasSubstr("/aeron-archive (SHARED)"));
    connect(aeron_directory());
    EXPECT_EQ(client_->archive_id(), 4711);
    stop();
    EXPECT_THAT(platform_.storage.list(scratch_.path() + "/aeron-archive"),
                testing::ElementsAre("archive-mark.dat", "archive.catalog"));
}

TEST_F(ArchiveCommand, NeedsNoSettingsOnOneMachine) {
    if (const std::string reason = support::PrivateNetwork::why_not(); !reason.empty()) {
        GTEST_SKIP() << "this machine permits no network namespaces: " << reason;
    }
    const support::PrivateNetwork network(1);  // whose port 8010 is nobody's
    platform::posix::ProcessOptions options;
    options.arguments = {TERN_BINARY, "archive"};
    options.environment = {{"AERON_DIR", aeron_directory()}};
    options.working_directory = scratch_.path();
    options.output = platform::posix::Output::pipe;
    process_ = std::make_unique<platform::posix::Process>(options);
    support::await_line(*process_, "aeron:udp?endpoint=localhost:8010");
    connect(aeron_directory());
    replay(record(5).id, 5);
    stop();
}

TEST_F(ArchiveCommand, AMistakeIsOneLineAndExitCode2) {
    EXPECT_THAT(refusal(settings({{"aeron.threading.mode", "INVOKER"}})),
                HasSubstr("aeron.archive.threading.mode must be INVOKER"));
    EXPECT_THAT(refusal(settings({{"tern.archive.no.such", "1"}})),
                HasSubstr("tern.archive.no.such is not a setting of this command"));
    EXPECT_THAT(refusal(settings({{"aeron.fallback.logger", "syslog"}})),
                HasSubstr("expected stderr, stdout or no_op"));
    EXPECT_THAT(refusal(settings({{"aeron.archive.authenticator.supplier", "com.acme.Auth"}})),
                HasSubstr("set tern.archive.auth.file to its path"));
    process_ = support::start_tern({"archive"}, {{"TERN_ARCHIVE_AUTHFILE", "users"}});
    EXPECT_THAT(expect_exit(*process_, 2),
                HasSubstr("TERN_ARCHIVE_AUTHFILE is not a setting of this command"));
    EXPECT_FALSE(platform_.storage.exists(archive_directory())) << "nothing was begun";

    const auto users = write_file("users", "alice s3cret all\n");
    ASSERT_EQ(::chmod(users.c_str(), 0640), 0);
    const auto output = refusal(settings({{"tern.archive.auth.file", users}}));
    EXPECT_THAT(output, HasSubstr("users: other users have access to it (mode 0640)"));
    EXPECT_THAT(output, testing::Not(HasSubstr("s3cret")));
}

TEST_F(ArchiveCommand, NamesSettingsThatNobodyHas) {
    start(settings({{"aeron.archive.no.such", "1"}, {"aeron.archive.client.name", "me"}}));
    EXPECT_THAT(await_line(*process_, "warning: "),
                HasSubstr("aeron.archive.no.such is not a setting of an archive"));
    await_line(*process_, "is running");
    process_->terminate();
    EXPECT_THAT(expect_exit(*process_, 0), testing::Not(HasSubstr("warning")));
}

/// As on a full disk, or when who read it has gone.
TEST_F(ArchiveCommand, RunsWithoutAStandardErrorThatTakesAnything) {
    platform::posix::ProcessOptions options;
    options.arguments = {"sh", "-c", "exec \"$0\" \"$@\" 2>/dev/full", TERN_BINARY, "archive"};
    for (auto& define : support::as_defines(settings({{"aeron.archive.no.such", "1"}}))) {
        options.arguments.push_back(define);
    }
    options.output = platform::posix::Output::pipe;
    process_ = std::make_unique<platform::posix::Process>(options);
    await_line(*process_, "is running");
    process_->terminate();
    expect_exit(*process_, 0);

    options.arguments.emplace_back("-Dnonsense");
    process_ = std::make_unique<platform::posix::Process>(options);
    expect_exit(*process_, 2);
}

TEST_F(ArchiveCommand, LetsInWhoIsInItsFile) {
    start(settings({{"tern.archive.auth.file", write_file("users", "alice s3cret read\n")}}));
    await_line(*process_, "is running");
    EXPECT_THROW(connect(aeron_directory()), archive::ArchiveError);
    await_line(*process_, "authentication rejected: controlSessionId=");
    archive::ArchiveClientContext context;
    context.credentials.encoded_credentials = [] {
        const auto bytes = as_bytes("alice:s3cret");
        return std::vector<std::byte>(bytes.begin(), bytes.end());
    };
    client_ = archive::ArchiveClient::connect(context, *aeron_, platform_);
    EXPECT_EQ(client_->list_recordings(0, 10, [](const auto&) {}), 0);
    EXPECT_THAT(stop(), testing::Not(HasSubstr("s3cret")));
}

TEST_F(ArchiveCommand, RunsOnADriverThatSomebodyElseHasStarted) {
    const auto driver = support::start_tern(
        {"driver", "-Daeron.threading.mode=SHARED", "-Daeron.dir=" + aeron_directory()});
    await_line(*driver, "ready");
    const std::vector<std::string> alone{"archive", "--no-driver"};
    start(settings(), alone);
    await_line(*process_, "is running");
    connect(aeron_directory());
    EXPECT_EQ(client_->list_recordings(0, 10, [](const auto&) {}), 0);
    stop();

    // The driver has stayed.
    start(settings(), alone);
    await_line(*process_, "is running");
    driver->terminate();
    expect_exit(*driver, 0);
    EXPECT_THAT(expect_exit(*process_, 1), HasSubstr("the archive failed: "));
}

/// As upstream's agent, with a driver beside it and without.
TEST_F(ArchiveCommand, TellsWhatItIsAskedAndDoesInAnEventLog) {
    const std::string name = scratch_.path() + "/events.log";
    const Settings logging =
        settings({{"aeron.event.archive.log", "all"}, {"aeron.event.log.filename", name}});
    const auto expect_events = [&](const std::string& whose) {
        const auto recorded = record(50);
        replay(recorded.id, 50);
        stop();
        const auto file = platform_.storage.open(name, platform::Access::read_only);
        std::string log(static_cast<std::size_t>(file->size()), '\0');
        file->read_at(0, std::as_writable_bytes(std::span(log)));
        const std::string recording = fmt::format("recordingId={} ", recorded.id);
        const std::string state = "SESSION_STATE_CHANGE .[0-9]+/[0-9]+.: ";
        EXPECT_THAT(log,
                    AllOf(HasSubstr("enabled loggers: {DRIVER: version="),
                          ContainsRegex("ARCHIVE: CMD_IN_AUTH_CONNECT .*Length=0 clientInfo="),
                          ContainsRegex("ARCHIVE: CMD_IN_START_RECORDING2? .*controlSessionId=.*"
                                        " sourceLocation=LOCAL .*channel=aeron:ipc"),
                          ContainsRegex("ARCHIVE: CMD_IN_REPLAY .*" + recording + "position="),
                          ContainsRegex("ARCHIVE: CMD_OUT_RESPONSE .* code=OK version="),
                          ContainsRegex("ARCHIVE: RECORDING_SIGNAL .* signal=START\n")))
            << whose;
        EXPECT_THAT(log,
                    AllOf(ContainsRegex("CONTROL_" + state +
                                        "controlSessionId=[0-9]+ "
                                        "AUTHENTICATED -> ACTIVE reason=\"active\"\n"),
                          ContainsRegex("RECORDING_" + state + recording + ".*INIT -> RECORDING"),
                          ContainsRegex("REPLAY_" + state + "replaySessionId=.*REPLAY -> DONE")))
            << whose;
        platform_.storage.remove(name);
    };
    start_and_connect(logging);
    expect_events("with its driver");

    const auto driver = support::start_tern({"driver", "-Daeron.dir=" + aeron_directory()});
    await_line(*driver, "ready");
    start(logging, {"archive", "--no-driver"});
    await_line(*process_, "is running");
    connect(aeron_directory());
    expect_events("without");
    driver->terminate();
    expect_exit(*driver, 0);
}

/// The process ends, and says why, when its archive cannot do its work.
TEST_F(ArchiveCommand, EndsWithItsArchive) {
    start(settings({{"aeron.archive.control.channel", "aeron:udp?endpoint=no.such.host.invalid:1"},
                    {"tern.host.resolve.timeout", "0"}}));
    EXPECT_THAT(expect_exit(*process_, 1), HasSubstr("the archive failed: "));
    EXPECT_THAT(support::driver_error_log(platform_, aeron_directory()),
                HasSubstr("archive could not start"));
}

}  // namespace
}  // namespace tern
