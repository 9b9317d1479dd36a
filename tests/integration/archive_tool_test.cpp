// tern archive-tool: what it prints on upstream's directories, what it does with damaged ones, what
// it refuses, and its command line.

#include "tern/tools/archive_tool/archive_tool.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <deque>
#include <filesystem>
#include <random>
#include <regex>

#include "tern/archive/catalog.hpp"
#include "tern/base/duration.hpp"
#include "tern/memory/owner.hpp"
#include "tern/platform/posix/platform.hpp"
#include "tern/platform/testing/counted_storage.hpp"
#include "tern/test_paths.hpp"
#include "tests/support/golden_archive.hpp"
#include "tests/support/scratch_directory.hpp"
#include "tests/support/tern_process.hpp"

namespace tern {
namespace {

using nlohmann::json;
using support::read_text_file;
using support::write_text_file;
using testing::AllOf;
using testing::HasSubstr;
using testing::StartsWith;
using Words = std::vector<std::string>;

struct Outcome {
    int exit_code = 0;
    std::string out;
    std::string err;
};

Words split(const std::string& text) {
    std::istringstream in(text);
    return {std::istream_iterator<std::string>(in), {}};
}

class ArchiveTool : public testing::Test {
  protected:
    void unpack(const std::string& name) {
        path_ = support::unpack_golden_archive(name, scratch_.path());
    }
    Outcome run(const Words& words, bool as_json = false, std::deque<std::string> answers = {},
                bool yes = false) {
        Outcome outcome;
        tools::ArchiveTool tool(
            {.directory = path_, .json = as_json, .yes = yes, .mark_timeout_ns = 10'000'000},
            platform_,
            {.out = [&](std::string_view text) { outcome.out += text; },
             .err = [&](std::string_view text) { outcome.err += text; },
             .flush = [] {},
             .answer = [&]() -> std::optional<std::string> {
                 if (answers.empty()) return std::nullopt;
                 auto answer = answers.front();
                 answers.pop_front();
                 return answer;
             }});
        outcome.exit_code = tool.run(words);
        return outcome;
    }
    json run_json(const Words& words) {
        const auto outcome = run(words, true, {}, true);
        return json::parse(outcome.out);
    }
    [[nodiscard]] std::string file(const std::string& name) const { return path_ + "/" + name; }

    platform::Platform platform_ = platform::posix::make_platform();
    support::ScratchDirectory scratch_{platform_};
    std::string path_ = support::unpack_golden_archive("archive", scratch_.path());
};

/// Times, and the directory, become '#'.
std::string without_times(std::string text, const std::string& directory) {
    for (auto at = text.find(directory); at != std::string::npos; at = text.find(directory)) {
        text.replace(at, directory.size(), "#");
    }
    static const std::regex kNow("(^|\n)[0-9:]{8} \\(start");
    static const std::regex kDates("[0-9]{4}-[0-9]{2}-[0-9]{2} [0-9:]{8}");
    static const std::regex kStop("(recordingId=2\\|.*stopTimestamp=)[0-9]+");
    text = std::regex_replace(text, kNow, "$1#(start");
    text = std::regex_replace(text, kDates, "#");
    return std::regex_replace(text, kStop, "$1#");
}

std::string trimmed(std::string text) {
    text.resize(text.find_last_not_of('\n') + 1);
    return text;
}

/// Ten thousand recordings that are as they should be are not ten thousand waits for the disk.
TEST(ArchiveToolVerify, SyncsWhatItHasChanged) {
    const platform::Platform real = platform::posix::make_platform();
    const support::ScratchDirectory scratch(real);
    {
        archive::Catalog catalog({.archive_directory = scratch.path()}, real);
        for (const std::int64_t stop : {0, 0, -1}) {
            catalog.add_recording({.stop_position = stop,
                                   .segment_file_length = 128 * 1024,
                                   .term_buffer_length = 64 * 1024,
                                   .mtu_length = 1408,
                                   .stream_id = 1001,
                                   .stripped_channel = "aeron:ipc",
                                   .original_channel = "aeron:ipc",
                                   .source_identity = "aeron:ipc"});
        }
    }
    testing_support::CountedStorage storage(real.storage);
    const auto syncs_of_verify = [&] {
        tools::ArchiveTool tool({.directory = scratch.path(), .yes = true},
                                {real.clock, real.network, storage, real.random, real.system},
                                {.out = [](std::string_view) {},
                                 .err = [](std::string_view) {},
                                 .flush = [] {},
                                 .answer = [] { return std::nullopt; }});
        EXPECT_EQ(tool.run(Words{"verify"}), 0);
        return std::exchange(storage.mapping_syncs, 0);
    };
    EXPECT_EQ(syncs_of_verify(), 1) << "the one without an end gets it";
    EXPECT_EQ(syncs_of_verify(), 0);
}

/// What upstream's tool has printed, command by command, on directories of the same content.
TEST_F(ArchiveTool, PrintsWhatUpstreamPrints) {
    for (const std::string name : {"archive", "archive-crc32c"}) {
        std::istringstream lines(read_text_file(support::golden_archive_path(name + ".tool.txt")));
        std::vector<std::pair<std::string, std::string>> blocks;
        for (std::string line; std::getline(lines, line);) {
            if (line.starts_with("# fresh copy") || line.starts_with("$ ArchiveTool archive ")) {
                blocks.emplace_back(line, "");
            } else if (!blocks.empty() && !line.starts_with("\tat ") &&
                       !line.starts_with("Exception in thread")) {
                blocks.back().second += line + "\n";
            }
        }
        int compared = 0;
        for (const auto& [command, expected] : blocks) {
            if (command.starts_with("#")) {
                unpack(name);
                continue;
            }
            const auto words = split(command.substr(std::string("$ ArchiveTool archive ").size()));
            if (words == Words{"capacity"}) continue;  // which upstream has in its help only
            SCOPED_TRACE(name + ": " + command);
            EXPECT_EQ(trimmed(without_times(run(words).out, path_)),
                      trimmed(without_times(expected, "/tmp/golden/work/archive")));
            ++compared;
        }
        EXPECT_GE(compared, 12) << name;
    }
}

TEST_F(ArchiveTool, DumpsWhatUpstreamDumps) {
    for (const std::string name : {"archive", "archive-crc32c"}) {
        auto expected = read_text_file(support::golden_archive_path(name + ".dump.txt"));
        expected.erase(0, expected.find('\n') + 1);  // the command
        expected.resize(expected.find("Exception in thread"));
        // The number that is left is upstream's for recordings from position 0 only.
        static const std::regex kLeft(
            "[0-9-]+( bytes of \\(from [0-9]+\\) remaining in recording "
            "id 1)");
        const auto comparable = [&](const std::string& text, const std::string& directory) {
            return std::regex_replace(without_times(text, directory), kLeft, "#$1");
        };
        unpack(name);
        const auto dumped = run({"dump", "4"}, false, std::deque<std::string>(1000, "y")).out;
        expected = trimmed(comparable(expected, "/tmp/golden/work/archive"));
        EXPECT_GT(expected.size(), 10'000U);
        const auto as_far = dumped.substr(0, 2 * expected.size());  // as upstream's, and some more
        EXPECT_EQ(comparable(as_far, path_).substr(0, expected.size()), expected);
        EXPECT_THAT(dumped,
                    HasSubstr("\n308352 bytes of (from 313984) remaining in recording id 1"));
    }
}

TEST_F(ArchiveTool, StopsADumpWhereItIsToldTo) {
    EXPECT_THAT(run({"dump", "1"}, false, {"no", "n", "N"}).out,
                AllOf(HasSubstr("Recording 2\n"), HasSubstr("Frame at position [0] data at"),
                      testing::Not(HasSubstr("Frame at position [32]"))));
    EXPECT_THROW(run({"dump", "1"}), Error) << "nobody answers";
    EXPECT_THROW(run({"dump", "0"}), ConfigurationError);
    std::filesystem::remove(file("1-262144.rec"));
    const auto outcome = run({"dump"});
    EXPECT_EQ(outcome.exit_code, 1);
    EXPECT_THAT(outcome.err,
                HasSubstr("(recordingId=1) missing segment file " + file("1-262144.rec")));
    EXPECT_THAT(outcome.out, HasSubstr("Recording 2\n")) << "the others are dumped";
}

TEST_F(ArchiveTool, SaysTheSameToMachines) {
    const auto described = run_json({"describe-all"});
    EXPECT_EQ(described["mark"]["archive_id"], 99);
    EXPECT_EQ(described["catalog_capacity"], 1048576);
    ASSERT_EQ(described["recordings"].size(), 3U);
    EXPECT_EQ(described["recordings"][1]["stop_position"], 445056);
    EXPECT_EQ(run_json({"describe", "2"})["stream_id"], 1003);
    EXPECT_EQ(run_json({"count-entries"})["entries"], 3);
    EXPECT_EQ(run_json({"pid"})["pid"], 3392);
    EXPECT_EQ(run_json({"mark-invalid", "0"})["state"], "INVALID");
    EXPECT_EQ(run_json({"compact"})["deleted_files"], json::array({"0-0.rec"}));
    EXPECT_EQ(run_json({"checksum", "CRC-32C", "-a"})["recordings"].size(), 2U);
    const auto verified = run_json({"verify", "-a", "-checksum", "CRC-32C"});
    EXPECT_EQ(verified["ok"], true);
    EXPECT_EQ(verified["recordings"][1]["result"], "ok");
    EXPECT_EQ(verified["recordings"][1]["stop_position"], 182912);
    const auto lines = run({"dump", "2"}, true).out;
    std::istringstream in(lines);
    std::string line;
    std::getline(in, line);
    EXPECT_EQ(json::parse(line)["recording"]["recording_id"], 1);
    std::getline(in, line);
    EXPECT_EQ(json::parse(line)["position"], 131072);
    EXPECT_EQ(std::ranges::count(lines, '\n'), 2 * 3);
}

TEST_F(ArchiveTool, CapacityIsToldAndGrows) {
    EXPECT_EQ(run({"capacity"}).out, "1048576\n");
    EXPECT_EQ(run({"capacity", "100"}).out, "1048576\n");
    EXPECT_EQ(run({"capacity", "3000000"}).out, "3000000\n");
    EXPECT_EQ(std::filesystem::file_size(file("archive.catalog")), 3'000'000U);
    EXPECT_EQ(run({"count-entries"}).out, "3\n");
    EXPECT_THROW(run({"capacity", "2147483648"}), ConfigurationError);
    EXPECT_THROW(run({"capacity", "1m"}), ConfigurationError);
    EXPECT_EQ(run({"max-entries", "100000"}).exit_code, 255) << "it resizes nothing";
}

TEST_F(ArchiveTool, AsksBeforeWhatCannotBeUndone) {
    const auto before = read_text_file(file("archive.catalog"));
    for (const auto* command : {"compact", "delete-orphaned-segments", "migrate"}) {
        const auto refused = run({command}, false, {"n"});
        EXPECT_EQ(refused.exit_code, 0);
        EXPECT_THAT(refused.out, AllOf(StartsWith("WARNING: "), HasSubstr("\nContinue? (y/n): ")));
        EXPECT_THROW(run({command}), Error);
    }
    EXPECT_EQ(read_text_file(file("archive.catalog")), before);
    for (const auto* answer : {"", "Y", "yEs"}) {
        EXPECT_THAT(run({"compact"}, false, {answer}).out,
                    HasSubstr("Compaction result: deleted 0 records and reclaimed 0 bytes\n"));
    }
    EXPECT_THAT(run({"compact"}, false, {}, true).out, HasSubstr("Compaction result"));
}

TEST_F(ArchiveTool, AnIdThatIsNotThereIsAnError) {
    for (const Words& words : {Words{"describe", "7"},
                               {"verify", "7"},
                               {"mark-valid", "7"},
                               {"checksum", "CRC-32", "7"}}) {
        try {
            (void)run(words);
            ADD_FAILURE() << words.front();
        } catch (const Error& error) {
            EXPECT_STREQ(error.what(), "ERROR - no recording found with recordingId: 7");
        }
    }
    EXPECT_THROW(run({"describe", "x"}), ConfigurationError);
    EXPECT_THROW(run({"verify", "-checksum"}), ConfigurationError);
    EXPECT_THROW(run({"verify", "-checksum", " "}), ConfigurationError);
    EXPECT_THROW(run({"verify", "-checksum", "MD5"}), ConfigurationError);
    EXPECT_THROW(run({"verify", "-checksum", "CRC-32", "-a"}), ConfigurationError);
    EXPECT_EQ(run({"verify", "1", "-a", "-checksum", "CRC-32", "more"}).exit_code, 255);
    EXPECT_EQ(run({"bogus"}).err, "ERR: Invalid command\n");
}

/// Whatever is in the directory: an answer or an error that says why, and never more.
TEST_F(ArchiveTool, DamagedDirectoriesAreToldOf) {
    const std::vector<Words> commands{{"describe"},
                                      {"describe-all"},
                                      {"describe", "1"},
                                      {"dump", "9"},
                                      {"errors"},
                                      {"pid"},
                                      {"count-entries"},
                                      {"capacity"},
                                      {"verify", "-a", "-checksum", "CRC-32C"},
                                      {"verify", "-a"},
                                      {"checksum", "CRC-32C", "-a"},
                                      {"mark-invalid", "1"},
                                      {"delete-orphaned-segments"},
                                      {"compact"},
                                      {"migrate"}};
    bool as_json = false;  // every other time
    const auto run_all = [&](const std::string& what) {
        SCOPED_TRACE(what);
        for (const auto& words : commands) {
            as_json = !as_json;
            try {
                (void)run(words, as_json, {}, true);
            } catch (const Error& error) {
                EXPECT_STRNE(error.what(), "") << words.front();
            }
        }
    };
    for (const std::string name : {"archive.catalog", "archive-mark.dat", "1-393216.rec"}) {
        unpack("archive-crc32c");
        std::filesystem::remove(file(name));
        run_all("without " + name);
        for (const std::uintmax_t length :
             {0UL, 1UL, 33UL, 100UL, 700UL, 8192UL, 8300UL, 70'000UL}) {
            unpack("archive-crc32c");
            std::filesystem::resize_file(file(name), length);
            run_all(name + " of " + std::to_string(length) + " bytes");
        }
        std::mt19937 random(17);
        for (int i = 0; i < 12; ++i) {
            unpack("archive-crc32c");
            auto bytes = read_text_file(file(name));
            for (int n = 0; n < 4; ++n) {
                bytes.at(random() % (i % 2 == 0 ? 900 : bytes.size())) ^= char(1 << random() % 8);
            }
            write_text_file(file(name), bytes);
            run_all(name + " with rot " + std::to_string(i));
        }
    }
    std::filesystem::remove_all(path_);
    std::filesystem::create_directories(path_);
    run_all("an empty directory");
    write_text_file(file("archive-mark.lnk"), "/no/where\n");
    run_all("a link to nowhere");
}

/// The archive died while it renamed files, and finishes that at its next start.
TEST_F(ArchiveTool, LeavesHalfMovedSegmentsToTheArchive) {
    scratch_.expect_damage();
    write_text_file(file("archive.migration"), "from 1 to 0 start 131072 stop 445056\n");
    std::filesystem::rename(file("1-131072.rec"), file("0-131072.rec"));
    const auto before = read_text_file(file("archive.catalog"));
    for (const Words& words :
         {Words{"verify"}, {"checksum", "CRC-32"}, {"compact"}, {"delete-orphaned-segments"}}) {
        try {
            (void)run(words, false, {}, true);
            ADD_FAILURE() << words.front();
        } catch (const Error& error) {
            EXPECT_THAT(error.what(), HasSubstr("Start the archive once")) << words.front();
        }
    }
    EXPECT_EQ(read_text_file(file("archive.catalog")), before);
    EXPECT_TRUE(std::filesystem::exists(file("0-131072.rec")));
}

TEST_F(ArchiveTool, ShowsWhatIsLeftOfADamagedCatalog) {
    scratch_.expect_damage();
    auto bytes = read_text_file(file("archive.catalog"));
    bytes[288 + 4] = 9;  // the state of the second record
    write_text_file(file("archive.catalog"), bytes);
    std::string shown;
    try {
        shown = run({"describe-all"}).out;
        ADD_FAILURE() << shown;
    } catch (const Error& error) {
        EXPECT_THAT(error.what(), HasSubstr("record at offset 288: bad state"));
    }
    EXPECT_THROW(run({"verify"}), Error);
    EXPECT_EQ(read_text_file(file("archive.catalog")), bytes);
}

TEST_F(ArchiveTool, FollowsTheLinkToTheMarkFile) {
    const auto elsewhere = scratch_.path() + "/marks";
    std::filesystem::create_directories(elsewhere);
    std::filesystem::rename(file("archive-mark.dat"), elsewhere + "/archive-mark.dat");
    EXPECT_THROW(run({"pid"}), Error);
    write_text_file(file("archive-mark.lnk"), elsewhere + "\n");
    EXPECT_EQ(run({"pid"}).out, "3392\n");
    EXPECT_THAT(run({"describe"}).out,
                StartsWith("INFO: mark file exists: " + elsewhere + "/archive-mark.dat\n"));
}

// --- a running archive

class ArchiveToolOnNode : public ArchiveTool {
  protected:
    void SetUp() override {
        path_ = member_.archive_directory();
        auto arguments = support::as_defines(member_.settings());
        arguments.insert(arguments.begin(), {"node", "--service", "counter"});
        node_ = support::start_tern(arguments);
        support::await_line(*node_, "LEADER in leadership term");
    }
    support::MemberFiles member_{platform_, scratch_.path()};
    std::unique_ptr<platform::posix::Process> node_;
};

TEST_F(ArchiveToolOnNode, ReadsARunningArchiveAndRefusesToWrite) {
    const auto pid = std::to_string(node_->pid());
    EXPECT_EQ(run({"pid"}).out, pid + "\n");
    EXPECT_NE(run({"count-entries"}).out, "0\n");
    EXPECT_THAT(run({"describe"}).out, HasSubstr("stopPosition=-1"));
    EXPECT_THAT(run({"dump", "1"}, false, std::deque<std::string>(9, "n")).out,
                HasSubstr("Frame at position [0] data"));
    EXPECT_EQ(run({"errors"}).exit_code, 0);
    const auto before = read_text_file(file("archive.catalog"));
    for (const Words& words : {Words{"verify"},
                               {"checksum", "CRC-32"},
                               {"compact"},
                               {"migrate"},
                               {"delete-orphaned-segments"},
                               {"mark-invalid", "0"},
                               {"mark-valid", "0"},
                               {"capacity", "9000000"}}) {
        try {
            (void)run(words, false, {}, true);
            ADD_FAILURE() << words.front();
        } catch (const memory::OwnerActiveError& error) {
            EXPECT_THAT(error.what(), AllOf(HasSubstr("is running: process " + pid),
                                            HasSubstr("Stop it (kill " + pid)));
        }
    }
    EXPECT_EQ(read_text_file(file("archive.catalog")), before);
    node_->terminate();
    support::expect_exit(*node_, 0);
    EXPECT_EQ(run({"verify", "-a"}).exit_code, 0);
}

TEST_F(ArchiveToolOnNode, WaitsForTheMarkOfOneThatWasKilled) {
    node_->kill();
    EXPECT_EQ(node_->wait(support::kPatienceNs), 128 + 9);
    const auto outcome = run({"verify", "-a"});
    EXPECT_EQ(outcome.exit_code, 0) << outcome.out;
    EXPECT_THAT(outcome.out, HasSubstr("(recordingId=0) OK\n"));
}

/// Each look at it takes 10 ms.
class HastyClock final : public platform::Clock {
  public:
    explicit HastyClock(const platform::Clock& real) : real_(real) {}
    std::int64_t nano_time() const noexcept override { return now_ns_ += 10 * kNanosPerMilli; }
    std::int64_t epoch_ns() const noexcept override { return real_.epoch_ns(); }

  private:
    const platform::Clock& real_;
    mutable std::int64_t now_ns_ = 0;
};

TEST_F(ArchiveToolOnNode, DoesNotWaitForAsLongAsTheClockWasSetBackSinceAKill) {
    constexpr std::int64_t kActivityOffset = 16;
    node_->kill();
    EXPECT_EQ(node_->wait(support::kPatienceNs), 128 + 9);
    const auto mark =
        platform_.storage.open_mapped(file("archive-mark.dat"), platform::Access::read_write);
    store(mark->bytes().data() + kActivityOffset, platform_.clock.epoch_ms() + 3'600'000);
    EXPECT_THAT(
        support::expect_exit(*support::start_tern({"health", member_.archive_directory()}), 1),
        HasSubstr("NOT healthy: ARCHIVE"));
    EXPECT_EQ(run({"verify", "-a"}).exit_code, 0);

    // A tool looks again before each of its changes, which may be thousands.
    HastyClock clock(platform_.clock);
    const archive::ArchiveDirectory directory(
        {clock, platform_.network, platform_.storage, platform_.random, platform_.system},
        member_.archive_directory());
    for (int i = 0; i < 100; ++i) directory.refuse_while_running();
    EXPECT_LT(clock.nano_time(), 10 * kNanosPerSecond);
}

// --- the command line

class ArchiveToolCommand : public ArchiveTool {
  protected:
    /// Standard output and error together.
    Outcome tern(Words words, const Words& answers = {}, const std::string& name = "archive-tool") {
        platform::posix::ProcessOptions options;
        words.insert(words.begin(), {TERN_BINARY, name});
        options.arguments = std::move(words);
        options.output = platform::posix::Output::pipe;
        options.piped_input = true;
        platform::posix::Process process(options);
        for (const auto& answer : answers) process.write_line(answer);
        process.close_input();
        Outcome outcome;
        outcome.out = process.read_all(support::kPatienceNs);
        outcome.exit_code = process.wait(support::kPatienceNs).value_or(-1);
        return outcome;
    }
};

TEST_F(ArchiveToolCommand, TakesUpstreamsWordsAndOurOptionsAmongThem) {
    EXPECT_EQ(tern({path_, "checksum", "CRC-32C", "1", "-a"}).exit_code, 0);
    EXPECT_EQ(
        tern({path_, "verify", "1", "-a", "-checksum", "io.aeron.archive.checksum.Crc32c"}).out,
        "(recordingId=1) OK\n");
    EXPECT_EQ(json::parse(tern({"--json", path_, "count-entries"}).out)["entries"], 3);
    EXPECT_EQ(
        json::parse(tern({path_, "count-entries", "--json"}, {}, "catalog-tool").out)["entries"],
        3);
    EXPECT_THAT(tern({path_, "verify", "--progress"}).out,
                HasSubstr("verify: 384.0 KiB of 384.0 KiB (100 %)\n"));
    EXPECT_THAT(tern({path_, "compact"}, {"y"}).out, HasSubstr("Compaction result"));
    EXPECT_THAT(tern({path_, "compact", "--yes"}).out, HasSubstr("Compaction result"));
    EXPECT_THAT(tern({"--help"}).out,
                AllOf(HasSubstr("DIR COMMAND"), HasSubstr("delete-orphaned-segments")));
    EXPECT_EQ(tern({path_, "--help"}).exit_code, 0);
}

TEST_F(ArchiveToolCommand, ExitCodesAreUpstreams) {
    const auto exit_code = [&](const Words& words) { return tern(words).exit_code; };
    EXPECT_EQ(exit_code({}), 255);
    EXPECT_EQ(exit_code({path_}), 255);
    EXPECT_EQ(exit_code({path_, "bogus"}), 255);
    EXPECT_EQ(exit_code({path_, "pid", "x"}), 255);
    EXPECT_EQ(exit_code({"1", "2", "3", "4", "5", "6", "7"}), 255);
    EXPECT_EQ(exit_code({path_, "describe", "7"}), 1);
    EXPECT_EQ(exit_code({path_, "compact"}), 1) << "nobody answers";
    EXPECT_EQ(exit_code({path_, "describe", "x"}), 2);
    EXPECT_EQ(exit_code({path_, "describe", "--bogus"}), 2);
    EXPECT_EQ(exit_code({path_, "verify", "-checksum", "CRC-32"}), 255);
    const auto missing = tern({path_ + "/none", "describe"});
    EXPECT_EQ(missing.exit_code, 255);
    EXPECT_THAT(missing.out, HasSubstr("ERR: Archive folder not found: " + path_ + "/none\n"));
}

}  // namespace
}  // namespace tern
