#include "tern/tools/log/bucket_source.hpp"

#include "tern/node/bucket/s3_store.hpp"
#include "tern/observe/text.hpp"
#include "tern/platform/posix/signals.hpp"
#include "tern/platform/posix/terminal.hpp"

namespace tern::tools {
namespace {

/// With their growing delays, these take about 20 s.
constexpr int kDownloadAttempts = 10;

node::bucket::SealedBucket open_bucket(const BucketOptions& options,
                                       const platform::Platform& platform) {
    Properties properties;
    properties.set_from_environment(platform.system.environment());
    options.apply(properties);
    const auto settings = node::BucketSettings::read(properties, platform).value();
    const auto& signal = platform::posix::ShutdownSignal::of_process();
    return {node::bucket::make_s3_store(settings.address, platform, kDownloadAttempts,
                                        [&signal] { return signal.is_raised(); }),
            node::bucket::read_bucket_key(platform.storage, settings.key_file)};
}

}  // namespace

BucketSource::BucketSource(const std::string& url, BucketOptions options,
                           const platform::Platform& platform, std::vector<std::string>* damage)
    : bucket_(open_bucket({url, std::move(options.key_file)}, platform)),
      head_(read_head(bucket_, {}, damage)) {
    if (head_.manifest.number == 0)
        throw Error(fmt::format("{} holds no backup. Check the prefix", url));
}

StepProgress::StepProgress(platform::Clock& clock)
    : bar_(platform::posix::stderr_is_terminal() ? ProgressStyle::terminal : ProgressStyle::lines,
           clock, [](std::string_view text) { write_text(stderr, text); }) {}

void StepProgress::operator()(std::string_view step, std::int64_t done, std::int64_t total) {
    if (platform::posix::ShutdownSignal::of_process().is_raised()) throw Error("interrupted");
    if (std::exchange(shown_, {step, total}) != std::pair(step, total)) {
        bar_.clear();
        bar_.begin(step, total, Progress::Unit::bytes);
    }
    bar_.set(done);
}

}  // namespace tern::tools
