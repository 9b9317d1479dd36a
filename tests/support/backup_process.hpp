#pragma once
// `tern backup` as a process, and the directories that it keeps: of a cluster that the test runs.
//
// Errors: tern::Error, which fails the test. Thread safety: none.

#include <fmt/format.h>
#include <gmock/gmock.h>

#include <charconv>
#include <csignal>
#include <filesystem>
#include <memory>
#include <string>

#include "tern/cluster/cluster_member.hpp"
#include "tern/memory/counter_types.hpp"
#include "tern/platform/posix/process.hpp"
#include "tests/support/cluster_rig.hpp"
#include "tests/support/free_endpoint.hpp"
#include "tests/support/tern_process.hpp"

namespace tern::support {

class BackupProcess {
  public:
    /// `directory` is of its own.
    BackupProcess(ClusterRig& rig, std::string directory)
        : rig_(rig), files_(rig.platform(), std::move(directory)) {
        std::string members;
        auto all = cluster::parse_cluster_members(rig.member(0).members);
        for (const auto& member : all) {
            members += (members.empty() ? "" : ",") + member.endpoints.consensus;
        }
        settings_ = {{"aeron.dir", files_.aeron_directory()},
                     {"aeron.dir.delete.on.start", "true"},
                     {"aeron.term.buffer.length", "64k"},
                     {"aeron.ipc.term.buffer.length", "64k"},
                     {"aeron.threading.mode", "SHARED"},
                     {"aeron.archive.dir", files_.archive_directory()},
                     {"aeron.archive.threading.mode", "SHARED"},
                     {"aeron.archive.segment.file.length", "1m"},
                     {"aeron.archive.control.channel", "aeron:udp?endpoint=localhost:0"},
                     {"aeron.archive.replication.channel", "aeron:udp?endpoint=localhost:0"},
                     {"aeron.cluster.dir", files_.cluster_directory()},
                     {"aeron.cluster.consensus.endpoints", members},
                     {"aeron.cluster.consensus.channel",
                      "aeron:udp?endpoint=" + free_endpoint(rig.platform())},
                     {"aeron.archive.control.response.channel", "aeron:udp?endpoint=localhost:0"},
                     {"aeron.cluster.backup.catchup.endpoint", "localhost:0"},
                     {"aeron.cluster.backup.cool.down.interval", "500ms"}};
    }

    [[nodiscard]] const Settings& settings() const noexcept { return settings_; }

    /// Takes effect at its next start.
    void set(const std::string& name, const std::string& value) {
        settings_.emplace_back(name, value);
    }

    /// Another backup with the same settings, and its output on a pipe.
    void adopt(std::unique_ptr<platform::posix::Process> process) { process_ = std::move(process); }
    [[nodiscard]] platform::posix::Process& process() noexcept { return *process_; }
    void start() {
        auto arguments = as_defines(settings_);
        arguments.insert(arguments.begin(), "backup");
        process_ = start_tern(arguments);
    }
    /// The next line with this text; the rig's client counts on meanwhile.
    std::string await_line(std::string_view text) {
        std::string found;
        rig_.await(fmt::format("a backup's line with '{}'", text), [&] {
            while (const auto line = process_->read_line(0)) {
                if (line->find(text) == std::string::npos) continue;
                found = *line;
                return true;
            }
            return false;
        });
        return found;
    }
    /// Whom it copies from, as its next such line says.
    std::int32_t await_supplier() {
        constexpr std::string_view kText = "copying from member ";
        const std::string line = await_line(kText);
        std::int32_t id = -1;
        const auto at = line.find(kText) + kText.size();
        std::from_chars(line.data() + at, line.data() + line.size(), id);
        return id;
    }
    /// SIGTERM; expects an orderly end.
    void end() {
        process_->signal(SIGTERM);
        EXPECT_THAT(expect_exit(*process_, 0), ::testing::HasSubstr("backup closed"));
        process_.reset();
    }

    /// How far the log is copied; -1 while it is not.
    [[nodiscard]] std::int64_t live_position() const {
        return files_.counter(memory::counter_type::kClusterBackupLiveLogPosition);
    }
    [[nodiscard]] const MemberFiles& files() const noexcept { return files_; }

    /// As an operator does it, of a member that does not run.
    void restore_to(const MemberFiles& member) const {
        constexpr auto kAll = std::filesystem::copy_options::recursive;
        std::filesystem::copy(files_.archive_directory(), member.archive_directory(), kAll);
        std::filesystem::copy(files_.cluster_directory(), member.cluster_directory(), kAll);
    }

  private:
    ClusterRig& rig_;
    MemberFiles files_;
    Settings settings_;
    std::unique_ptr<platform::posix::Process> process_;
};

}  // namespace tern::support
