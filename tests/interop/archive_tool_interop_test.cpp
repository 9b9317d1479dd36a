// Upstream's ArchiveTool and ours on copies of the same directory, made by upstream's archive and
// by ours: they print the same, and leave the same files behind.

#include <fmt/ranges.h>

#include <cstring>
#include <filesystem>
#include <map>
#include <set>
#include <sstream>

#include "archive_interop.hpp"
#include "tern/archive/catalog_layout.hpp"
#include "tern/archive/known_zeros.hpp"
#include "tern/archive/tool/catalog_file.hpp"
#include "tern/test_paths.hpp"
#include "tests/support/golden_archive.hpp"

namespace tern::interop {
namespace {

using Words = std::vector<std::string>;
namespace layout = archive::catalog_layout;

struct Result {
    int exit_code = -1;
    std::string text;
    bool operator==(const Result&) const = default;
};
std::ostream& operator<<(std::ostream& out, const Result& result) {
    return out << "exit code " << result.exit_code << ":\n" << result.text;
}

/// Without the time of day that lines may begin with; who says what went wrong; and Java's traces.
std::string comparable(const std::string& text) {
    constexpr std::size_t kTimeLength = std::string_view("12:34:56").size();
    std::istringstream lines(text);
    std::string result;
    for (std::string line; std::getline(lines, line);) {
        const bool is_error = line.starts_with("Exception in thread ") ||
                              line.starts_with("\tat ") || line.starts_with("tern: ");
        // Each tool words the warnings before its prompts in its own way.
        if (is_error || line.starts_with("WARNING: ")) continue;
        if (line.find(" (start") == kTimeLength) line.replace(0, kTimeLength, "#");
        result += line + "\n";
    }
    return result;
}

/// Tern's tool uses the wording of Aeron 1.52. This converts the output of Aeron 1.47 to it.
std::string in_current_wording(std::string text) {
    constexpr std::pair<std::string_view, std::string_view> kChanges[] = {
        {"INFO: Mark file exists", "INFO: mark file exists"},
        {"sbeSchemaId=101|sbeSchemaVersion=10|", "sbeSchemaId=101|sbeSchemaVersion=13|"}};
    if (!support::is_aeron_147()) return text;
    for (const auto& [then, now] : kChanges) {
        for (auto at = text.find(then); at != std::string::npos; at = text.find(then, at)) {
            text.replace(at, then.size(), now);
        }
    }
    return text;
}

const std::set<std::string> kAsking{"compact", "delete-orphaned-segments", "migrate"};

class ArchiveToolInterop : public ArchiveFixture {
  protected:
    Result ours(const Words& words) {
        platform::posix::ProcessOptions options;
        options.arguments = {TERN_BINARY, "archive-tool", "archive"};
        options.arguments.insert(options.arguments.end(), words.begin(), words.end());
        options.working_directory = side("tern");
        options.output = platform::posix::Output::pipe;
        options.piped_input = true;
        platform::posix::Process process(options);
        if (kAsking.contains(words.front())) process.write_line("y");
        process.close_input();
        auto text = comparable(process.read_all(kPatienceNs));
        return {process.wait(kPatienceNs).value_or(-1), std::move(text)};
    }
    /// All in one process: a Java machine takes longer to start than the tool to run.
    Result java(const Words& words) {
        if (java_tool_ == nullptr) start_java_tool();
        java_tool_->write_line(fmt::format("archive\t{}", fmt::join(words, "\t")));
        std::string text;
        while (const auto line = java_tool_->read_line(kPatienceNs)) {
            constexpr std::string_view kEnd = "exit code: ";
            if (line->starts_with(kEnd)) {
                text.pop_back();  // the line feed before it
                return {std::stoi(line->substr(kEnd.size())), in_current_wording(comparable(text))};
            }
            text += *line + "\n";
        }
        return {-1, text};
    }
    void start_java_tool() {
        java_tool_ = start_java_program("ArchiveToolSession", {}, {"java.security.manager=allow"},
                                        true, side("java"));
        while (java_tool_->read_line(kPatienceNs).value_or("ready") != "ready") {
        }
    }

    [[nodiscard]] std::string side(const std::string& name) const {
        return scratch_.path() + "/" + name;
    }
    /// Each side gets a copy.
    void take(const std::string& directory) {
        for (const auto* name : {"java", "tern"}) {
            std::filesystem::remove_all(side(name) + "/archive");
            std::filesystem::create_directories(side(name));
            std::filesystem::copy(directory, side(name) + "/archive",
                                  std::filesystem::copy_options::recursive);
        }
    }
    /// Names and bytes; of the catalog without the times at which the tools set stop positions.
    std::map<std::string, std::string> files(const std::string& name) {
        const auto directory = side(name) + "/archive";
        std::map<std::string, std::string> found;
        for (const auto& entry : platform_.storage.list(directory)) {
            found[entry] = read_text(directory + "/" + entry);
        }
        const archive::CatalogFile catalog(platform_.storage, directory,
                                           platform::Access::read_only);
        for (const auto& entry : catalog.entries()) {
            found["archive.catalog"].replace(
                static_cast<std::size_t>(entry.offset + layout::kStopTimestamp), 8, 8, '#');
        }
        return found;
    }
    void expect_the_same(const Words& words) {
        SCOPED_TRACE(testing::PrintToString(words));
        EXPECT_EQ(ours(words), java(words));
        const auto tern_files = files("tern");
        const auto java_files = files("java");
        for (const auto& [name, bytes] : java_files) {
            EXPECT_TRUE(tern_files.contains(name) && tern_files.at(name) == bytes) << name;
        }
        EXPECT_EQ(tern_files.size(), java_files.size());
        // From here on with the same times.
        std::filesystem::copy_file(side("java") + "/archive/archive.catalog",
                                   side("tern") + "/archive/archive.catalog",
                                   std::filesystem::copy_options::overwrite_existing);
    }
    void compare_all(const std::string& directory) {
        take(directory);
        for (const Words& words : std::vector<Words>{{"describe"},
                                                     {"describe", "1"},
                                                     {"describe", "77"},
                                                     {"dump"},
                                                     {"errors"},
                                                     {"pid"},
                                                     {"verify"},
                                                     {"verify", "0", "-a"},
                                                     {"verify", "77"},
                                                     {"mark-invalid", "0"},
                                                     {"mark-valid", "1"},
                                                     {"describe-all"},
                                                     {"count-entries"},
                                                     {"mark-valid", "0"},
                                                     {"checksum", "CRC-32"},
                                                     {"checksum", "CRC-32C", "1"},
                                                     {"verify", "1", "-checksum", "CRC-32C"},
                                                     {"checksum", "CRC-32C", "-a"},
                                                     {"verify", "-a", "-checksum", "CRC-32C"},
                                                     {"verify", "-checksum", "CRC-32"},
                                                     {"verify", "-a"},
                                                     {"delete-orphaned-segments"},
                                                     {"mark-invalid", "1"},
                                                     {"compact"},
                                                     {"migrate"},
                                                     {"describe-all"}}) {
            expect_the_same(words);
        }
    }
    /// A few recordings; the last one is still live. Its archive goes on.
    void record_some() {
        (void)record(150);
        auto extended = record(40);
        extended.stop = extend(extended, 40, 100);
        (void)record(700);
        live_.emplace(start_recording());
        offer(*live_->publication, 0, 30);
        await_recorded(live_->id, live_->publication->position());
    }
    std::optional<Live> live_;
    std::unique_ptr<platform::posix::Process> java_tool_;
};

TEST_F(ArchiveToolInterop, OnADirectoryOfUpstreams) {
    JavaArchive java(platform_, archive_directory());
    aeron_directory_ = java.aeron_directory();
    client::Context context;
    context.aeron_directory = aeron_directory_;
    aeron_ = client::Aeron::connect(context, platform_);
    client_ = connect();
    record_some();
    take(archive_directory());
    for (const Words& words : {Words{"describe"}, {"dump"}, {"count-entries"}, {"pid"}}) {
        EXPECT_EQ(ours(words), this->java(words)) << words.front() << " while it runs";
    }
    live_.reset();
    client_.reset();
    aeron_.reset();
    (void)java.stop();
    compare_all(archive_directory());
}

TEST_F(ArchiveToolInterop, OnADirectoryOfOurs) {
    start({.stack = Stack::tern});
    record_some();
    live_.reset();
    stop();
    compare_all(archive_directory());
}

TEST_F(ArchiveToolInterop, OnOneThatWasKilled) {
    compare_all(support::unpack_golden_archive("archive", side("golden")));
}

TEST_F(ArchiveToolInterop, OnFaultyFiles) {
    const auto golden = support::unpack_golden_archive("archive-crc32c", side("golden"));
    take(golden);
    const auto damage = [&](const std::string& name, std::size_t offset, char value) {
        auto bytes = read_text(golden + "/" + name);
        bytes[offset] = value;
        support::write_text_file(golden + "/" + name, bytes);
        take(golden);
    };
    expect_the_same({"max-entries"});
    EXPECT_EQ(ours({"bogus"}).exit_code, java({"bogus"}).exit_code);
    damage("1-262144.rec", 16, 'x');  // stream id
    expect_the_same({"verify", "1", "-a"});
    expect_the_same({"describe-all"});
    support::unpack_golden_archive("archive-crc32c", side("golden"));
    damage("1-393216.rec", 100, 'x');  // payload
    expect_the_same({"verify", "1", "-checksum", "CRC-32C"});
    support::unpack_golden_archive("archive", side("golden"));
    damage("archive.catalog", 288 + layout::kStartPosition, 1);
    expect_the_same({"verify"});
    damage("archive.catalog", 288 + layout::kStartPosition + 7, '\x80');
    expect_the_same({"verify", "1"});
    damage("archive.catalog", 288 + layout::kRecordState, 2);
    expect_the_same({"verify"});
    expect_the_same({"mark-valid", "1"});
    expect_the_same({"compact"});
}

/// Pains 1900 and 1812: where upstream gives up or asks, ours decides, and upstream's tool is
/// content with what it leaves.
TEST_F(ArchiveToolInterop, WhatOursRepairsUpstreamAccepts) {
    const auto directory = support::unpack_golden_archive("archive", side("tern"));
    std::filesystem::create_directories(side("java"));
    std::filesystem::remove(directory + "/1-393216.rec");
    std::filesystem::resize_file(directory + "/0-0.rec", 40'000);
    const auto killed = directory + "/2-131072.rec";
    constexpr std::size_t offset = 182'912 - 131'072;  // behind its last frame
    const auto bytes = read_text(killed).substr(0, offset);
    std::string frame(32, '\0');
    const auto put = [&](std::size_t at, std::int32_t value) {
        std::memcpy(frame.data() + at, &value, sizeof(value));
    };
    put(0, 9'000);
    frame[5] = '\xc0';
    frame[6] = 1;
    put(8, static_cast<std::int32_t>(offset));
    put(12, 333);
    put(16, 1003);
    put(20, 12);
    support::write_text_file(killed, bytes + frame);
    std::filesystem::resize_file(killed, 131'072);  // the rest of the frame was never written
    const platform::Platform platform = platform::posix::make_platform();
    archive::KnownZeros(platform.storage, directory, 2, false).begin(182'912, 333);
    EXPECT_EQ(ours({"verify"}),
              (Result{255, "(recordingId=0) OK\n(recordingId=1) OK\n(recordingId=2) OK\n"}));
    std::filesystem::copy(directory, side("java") + "/archive");
    EXPECT_EQ(java({"verify", "-a"}),
              (Result{0, "(recordingId=0) OK\n(recordingId=1) OK\n(recordingId=2) OK\n"}));
    EXPECT_THAT(ours({"describe", "2"}).text, testing::HasSubstr("|stopPosition=182912|"));
}

TEST_F(ArchiveToolInterop, OnADirectoryOfLongAgo) {
    scratch_.expect_damage();  // of a version that upstream does not read any more
    const auto golden = support::unpack_golden_archive("archive", side("golden"));
    std::string old(1024, '\0');
    old[2] = 2;  // version 2.0.0
    old[5] = 4;  // length 1024
    {
        const archive::CatalogFile catalog(platform_.storage, golden, platform::Access::read_only);
        for (const auto& entry : catalog.entries()) {
            std::string record(as_text(catalog.record(entry)));
            record.resize(1024);
            record[0] = '\xe0';  // 1024 - 32
            record[1] = '\x03';
            old += record;
        }
    }
    old.resize(64 * 1024);
    support::write_text_file(golden + "/archive.catalog", old);
    auto mark = read_text(golden + "/archive-mark.dat");
    mark[8] = mark[9] = 0;
    mark[10] = 2;
    support::write_text_file(golden + "/archive-mark.dat", mark);
    take(golden);
    EXPECT_EQ(ours({"migrate"}), java({"migrate"}));
    EXPECT_EQ(files("tern"), files("java"));
    expect_the_same({"describe-all"});
}

}  // namespace
}  // namespace tern::interop
