#include "tern/tools/samples/sample_session.hpp"

#include <fmt/format.h>

#include <utility>

#include "tern/base/duration.hpp"
#include "tern/driver/configuration.hpp"
#include "tern/memory/cnc_file.hpp"
#include "tern/observe/driver_files.hpp"
#include "tern/observe/text.hpp"
#include "tern/platform/posix/platform.hpp"

namespace tern::tools {
namespace {

constexpr std::int64_t kDriverPatienceNs = 2 * kNanosPerSecond;
constexpr std::int64_t kDriverTimeoutMs = 10'000;

}  // namespace

void check_length(std::size_t length, const client::PublicationBase& publication) {
    const auto longest = static_cast<std::size_t>(publication.max_message_length());
    if (length <= longest) return;
    throw ConfigurationError(
        fmt::format("--length {}: the maximum message length on {} is {} bytes; to send longer "
                    "messages, increase the channel's term-length",
                    length, publication.channel(), longest));
}

SampleSession::SampleSession(const SampleOptions& options)
    : platform_(platform::posix::make_platform()),
      stop_(platform::posix::ShutdownSignal::of_process()),
      json_(options.json),
      idle_(platform::make_idle_strategy(options.idle_strategy)) {
    const std::string directory = driver_directory(options.where, platform_);
    options.embed_driver ? start_driver(directory) : await_driver(directory);
    client::Context context;
    context.aeron_directory = directory;
    context.client_name = "tern-sample";
    context.error_handler = [](const std::exception& error) {
        complain("{}", printable(error.what()));
    };
    if (is_invoked_) {
        context.use_conductor_invoker = true;
        context.await_idle = [this] { driver_->invoke(); };
    }
    aeron_ = client::Aeron::connect(std::move(context), platform_);
}

SampleSession::~SampleSession() = default;

void SampleSession::start_driver(const std::string& directory) {
    Properties properties;
    properties.set_from_environment(platform_.system.environment());
    properties.set("aeron.dir", directory);
    if (!properties.find("aeron.threading.mode")) properties.set("aeron.threading.mode", "SHARED");
    network_ = std::make_unique<node::DriverNetwork>(properties);
    const driver::DriverContext context = driver::driver_context_from(properties, platform_);
    is_invoked_ = context.threading_mode == driver::ThreadingMode::invoker;
    driver_ = driver::MediaDriver::launch(context, network_->start(platform_));
    note("media driver in {}, pid {}", directory, platform_.system.process_id());
}

void SampleSession::await_driver(const std::string& directory) {
    using memory::DriverPresence;
    const std::int64_t deadline_ns = now_ns() + kDriverPatienceNs;
    const auto idle = platform::make_idle_strategy("sleep-ms");
    while (true) {
        const auto presence = memory::check_driver_presence(
            platform_.storage, directory, platform_.clock.epoch_ms(), kDriverTimeoutMs);
        if (presence == DriverPresence::active) return;
        if (now_ns() > deadline_ns || stop_.is_raised()) {
            throw Error((presence == DriverPresence::absent ? no_driver_text(directory)
                                                            : dead_driver_text(directory)) +
                        "; or add --driver");
        }
        idle->idle(0);
    }
}

void SampleSession::check_driver() const {
    if (aeron_->is_closed()) throw Error("the media driver has disconnected");
}

client::ImageHandlers SampleSession::image_notes(std::string channel) const {
    if (json_) return {};
    return {[this, channel](const std::shared_ptr<client::Image>& image) {
                tell("Available image on {} streamId={} sessionId={} mtu={} term-length={} from {}",
                     channel, image->stream_id(), image->session_id(), image->mtu_length(),
                     image->term_buffer_length(), printable(image->source_identity()));
            },
            [this, channel](const std::shared_ptr<client::Image>& image) {
                tell("Unavailable image on {} streamId={} sessionId={}", channel,
                     image->stream_id(), image->session_id());
            }};
}

}  // namespace tern::tools
