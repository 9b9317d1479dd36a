#include "tern/tools/saved_errors.hpp"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "tern/base/timestamp.hpp"
#include "tern/cluster/testing/temporary_directory.hpp"
#include "tern/memory/distinct_error_log.hpp"
#include "tern/platform/posix/platform.hpp"
#include "tern/tools/error_text.hpp"

namespace tern::tools {
namespace {

class SavedErrors : public ::testing::Test {
  protected:
    void save(const std::string& prefix, std::int64_t time_ms, std::string_view report) {
        const auto name = fmt::format("{}-{}-error.log", prefix, format_file_timestamp(time_ms));
        platform_.storage.create(path_of(name), {})->write_at(0, as_bytes(report));
    }
    std::vector<ErrorLogFile> saved_beside(const std::string& name, const std::string& component) {
        const std::vector logs(2, ErrorLogFile{path_of(name), component, nullptr, {}});
        return saved_error_logs(platform_.storage, logs);
    }

  private:
    std::string path_of(const std::string& name) const {
        return platform::join_path(directory_.path(), name);
    }

    cluster::testing::TemporaryDirectory directory_;
    platform::Platform platform_ = platform::posix::make_platform();
};

TEST_F(SavedErrors, AreReadBackAsTheyWereLogged) {
    std::vector<std::byte> bytes(4096);
    memory::DistinctErrorLog log(bytes);
    log.record(1'800'000'000'001, "the disk has failed");
    log.record(1'800'000'000'002, "two\n\n3 observations from lines");
    log.record(1'800'086'400'999, "the disk has failed");
    for (const char* prefix : {"archive", "CONTAINER", "aeron", "aeron-2"})
        save(prefix, 0, memory::error_report(bytes));
    for (const auto& saved : {saved_beside("archive-mark.dat", "ARCHIVE"),
                              saved_beside("cluster-mark-service-0.dat", "CONTAINER"),
                              saved_beside("aeron/cnc.dat", "MEDIA_DRIVER")}) {
        ASSERT_EQ(saved.size(), 1U);
        EXPECT_EQ(errors_json(saved[0].bytes), errors_json(bytes));
    }
    EXPECT_TRUE(saved_beside("cluster-mark.dat", "CONSENSUS_MODULE").empty());
}

TEST_F(SavedErrors, AreTheNewestAndMayBeCutOffAnywhere) {
    const std::string report =
        "\n2 observations from 1970-01-01 01:00:00.005+0100 to 1969-12-31 23:30:00.007-0030 for:\n"
        "fatal\n\n1 distinct errors observed.\n";
    for (std::size_t length = 0; length < report.size(); ++length) {
        save("archive", static_cast<std::int64_t>(length), report.substr(0, length));
        ASSERT_FALSE(saved_beside("archive-mark.dat", "ARCHIVE").empty());
    }
    save("archive", 1000, std::string(kMaxSavedErrorLength, 'x') + report);
    const auto saved = saved_beside("archive-mark.dat", "ARCHIVE");
    ASSERT_EQ(saved.size(), kMaxSavedErrorFiles);
    EXPECT_EQ(errors_json(saved[0].bytes).dump(),
              R"([{"count":2,"first_timestamp_ms":5,"last_timestamp_ms":7,"text":"fatal"}])");
}

}  // namespace
}  // namespace tern::tools
