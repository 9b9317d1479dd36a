#pragma once
// An archive of either kind on a driver of its own, and our clients on it: one side of a
// replication.

#include "archive_interop.hpp"
#include "tests/support/free_endpoint.hpp"

namespace tern::interop {

class ArchiveSide {
  public:
    static constexpr std::int64_t kTernArchiveId = 78;

    ArchiveSide(Stack stack, platform::Platform platform,
                const std::vector<std::string>& java_defines = {})
        : platform_(platform) {
        if (stack == Stack::java) {
            java_ = std::make_unique<JavaArchive>(platform, archive_directory(), java_defines);
            aeron_directory_ = java_->aeron_directory();
            control_channel_ = java_->control_channel();
        } else {
            launch_tern();
        }
        client::Context context;
        context.aeron_directory = aeron_directory_;
        aeron_ = client::Aeron::connect(context, platform_);
        archive::ArchiveClientContext client;
        client.on_signal = [this](const archive::RecordingSignal& s) { signals.push_back(s); };
        client.error_handler = [this](const std::exception& error) {
            errors.emplace_back(error.what());
        };
        client_ = archive::ArchiveClient::connect(client, *aeron_, platform_);
    }
    ~ArchiveSide() {
        client_.reset();
        aeron_.reset();
        archive_.reset();
        driver_.reset();
    }

    [[nodiscard]] client::Aeron& aeron() const { return *aeron_; }
    [[nodiscard]] archive::ArchiveClient& client() const { return *client_; }
    [[nodiscard]] const std::string& aeron_directory() const { return aeron_directory_; }
    [[nodiscard]] const std::string& control_channel() const { return control_channel_; }
    [[nodiscard]] std::string archive_directory() const { return scratch_.path() + "/archive"; }

    std::vector<archive::RecordingSignal> signals;
    std::vector<std::string> errors;  // that no request of the client's was answered with

  private:
    void launch_tern() {
        aeron_directory_ = scratch_.path() + "/aeron";
        control_channel_ = "aeron:udp?endpoint=" + free_endpoint(platform_);
        driver::DriverContext driver;
        driver.aeron_directory = aeron_directory_;
        driver.term_buffer_length = driver.ipc_term_buffer_length = testing_support::kTermLength;
        driver_ = driver::MediaDriver::launch(driver, platform_);
        archive::ArchiveContext context;
        context.aeron_directory = aeron_directory_;
        context.archive_directory = archive_directory();
        context.control_channel = control_channel_;
        context.replication_channel = "aeron:udp?endpoint=localhost:0";
        context.segment_file_length = 128 * 1024;
        context.archive_id = kTernArchiveId;
        context.low_storage_space_threshold = 0;
        archive_ = archive::Archive::launch(context, platform_);
    }

    platform::Platform platform_;
    ScratchDirectory scratch_{platform_};
    std::string aeron_directory_;
    std::string control_channel_;
    std::unique_ptr<JavaArchive> java_;
    std::unique_ptr<driver::MediaDriver> driver_;
    std::unique_ptr<archive::Archive> archive_;
    std::unique_ptr<client::Aeron> aeron_;
    std::unique_ptr<archive::ArchiveClient> client_;
};

}  // namespace tern::interop
