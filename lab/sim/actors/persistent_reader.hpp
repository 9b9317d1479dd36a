#pragma once
// Programs that read a published stream from its recording and live: by a persistent subscription,
// or by a replay merge, again and again.

#include <memory>
#include <optional>
#include <string>

#include "lab/sim/actors/live_publisher.hpp"
#include "tern/archive/client/persistent_subscription.hpp"

namespace tern::sim {

struct StreamReaderOptions {
    std::string aeron_directory;
    bool is_local = false;       ///< on the archive's host
    std::string live_channel;    ///< what it subscribes to
    std::string replay_channel;  ///< or destination, of a merge
    int number = 0;
};

/// What both are.
class RecordedStreamReader : public Actor {
  public:
    RecordedStreamReader(Run& run, virtual_world::Host& host, std::string name, LiveStreamUse& use,
                         StreamReaderOptions options)
        : Actor(run, host, std::move(name)), use_(use), options_(std::move(options)) {}

    /// It has had the whole stream.
    [[nodiscard]] bool is_complete() const {
        return has_joined_ && reader_ && reader_->is_complete();
    }
    [[nodiscard]] std::string progress() const;

  protected:
    /// With a client; returns to leave it.
    virtual void visit(platform::Platform platform, client::Aeron& aeron) = 0;
    void live(platform::Platform platform) override;

    [[nodiscard]] std::int64_t draw(std::int64_t min, std::int64_t max) {
        return the_run().prng().between({min, max});
    }
    [[nodiscard]] bool draw_chance(std::uint32_t percent) {
        return the_run().prng().chance(percent * 10'000);
    }
    void on_message(ConstBytes message, const client::Header& header);
    [[nodiscard]] archive::ArchiveClientContext archive_context() const;

    LiveStreamUse& use_;
    StreamReaderOptions options_;
    std::optional<PublishedStreamReader> reader_;
    bool has_joined_ = false;  // the live stream, in this visit
};

class PersistentReader final : public RecordedStreamReader {
  public:
    using RecordedStreamReader::RecordedStreamReader;
    ~PersistentReader() override { kill(); }

  private:
    void visit(platform::Platform platform, client::Aeron& aeron) override;
    [[nodiscard]] archive::PersistentSubscriptionContext make_context();
    void read(archive::PersistentSubscription& subscription, client::Aeron& aeron);
    int poll(archive::PersistentSubscription& subscription);
    void on_failure(const archive::PersistentSubscriptionError& failure);
    bool is_from_live_ = false;
};

class MergeReader final : public RecordedStreamReader {
  public:
    using RecordedStreamReader::RecordedStreamReader;
    ~MergeReader() override { kill(); }

  private:
    void visit(platform::Platform platform, client::Aeron& aeron) override;
    void merge(client::Aeron& aeron, archive::AsyncArchiveClient& archive,
               platform::Platform platform);
};

}  // namespace tern::sim
