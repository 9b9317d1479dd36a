#include "tern/tools/samples/archive_session.hpp"

#include <fmt/format.h>

#include <utility>
#include <vector>

#include "tern/archive/error_codes.hpp"
#include "tern/base/duration.hpp"
#include "tern/node/security_settings.hpp"
#include "tern/observe/text.hpp"
#include "tern/platform/posix/platform.hpp"
#include "tern/tools/command_line.hpp"

namespace tern::tools {
namespace {

constexpr std::int64_t kArchivePatienceNs = 5 * kNanosPerSecond;

[[noreturn]] void explain_rejection(const archive::ArchiveError& error,
                                    const ArchiveOptions& options) {
    if (error.code() != archive::error_code::kAuthenticationRejected) throw error;
    throw Error(options.credentials_file.empty()
                    ? "the archive requires credentials: use --credentials with a file that "
                      "contains the line name:secret"
                    : "the archive rejected the credentials in " + options.credentials_file,
                error.code());
}

}  // namespace

void add_archive_options(Command& command, ArchiveOptions& options) {
    add_channel_option(command, "--control", options.control_channel,
                       "Control channel of the archive")
        .show_default();
    command
        .add_option("--control-stream", options.control_stream, "Stream id of the control channel")
        .show_default();
    add_channel_option(command, "--response", options.response_channel,
                       "Channel for the archive's responses; default: aeron:ipc if --control is "
                       "IPC, otherwise aeron:udp?endpoint=localhost:0");
    command
        .add_option("--credentials", options.credentials_file,
                    "File with the line name:secret, for an archive that requires authentication")
        .value_name("FILE");
    add_client_options(command, options.sample);
}

ArchiveSession::ArchiveSession(const ArchiveOptions& options, SignalConsumer on_signal)
    : options_(options), sample_(options.sample) {
    archive::ArchiveClientContext context;
    context.client_name = "tern-sample";
    context.message_timeout_ns = kArchivePatienceNs;
    context.control_request_channel = options.control_channel;
    context.control_request_stream_id = options.control_stream;
    context.control_response_channel = options.response_channel;
    if (context.control_response_channel.empty()) {
        context.control_response_channel =
            is_ipc() ? "aeron:ipc" : "aeron:udp?endpoint=localhost:0";
    }
    context.on_signal = std::move(on_signal);
    context.error_handler = [this](const std::exception& error) { failure_ = error.what(); };
    const auto platform = platform::posix::make_platform();
    if (!options.credentials_file.empty()) {
        context.credentials.encoded_credentials =
            [bytes = node::read_credentials_file(options.credentials_file, platform.storage)] {
                return bytes;
            };
    }
    try {
        archive_ = archive::ArchiveClient::connect(std::move(context), sample_.aeron(), platform);
    } catch (const archive::ArchiveError& error) {
        explain_rejection(error, options);
    } catch (const TimeoutError& error) {
        throw Error(
            fmt::format("no archive responds on {} stream {} of the driver in {}. Start one with "
                        "`tern archive`, or specify its control channel with --control{} ({})",
                        options.control_channel, options.control_stream,
                        sample_.aeron().context().aeron_directory,
                        is_ipc() ? ""
                                 : "; an archive on another host also needs --response "
                                   "aeron:udp?endpoint=THIS-HOST:0",
                        error.what()));
    }
}

bool ArchiveSession::is_ipc() const { return options_.control_channel.starts_with("aeron:ipc"); }

int ArchiveSession::poll() {
    const int work = archive_->async().do_work();
    sample_.check_driver();
    if (archive_->async().is_failed()) {
        throw Error("the archive has disconnected: " + archive_->async().error());
    }
    if (!failure_.empty()) throw Error("the archive reports: " + printable(failure_));
    return work;
}

}  // namespace tern::tools
