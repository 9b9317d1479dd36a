#include "lab/sim/actors/live_streamer.hpp"

#include <fmt/format.h>

#include <utility>

#include "tern/client/exclusive_publication.hpp"
#include "tern/client/offer_result.hpp"

namespace tern::sim {
namespace {

constexpr std::int64_t kStartNs = 8'000'000'000;
constexpr std::int64_t kRecordingLookNs = 10'000'000;
constexpr int kPortOfFirstStream = 20'000;

}  // namespace

LiveStreamer::LiveStreamer(Run& run, virtual_world::Host& host, ArchiveUse& use,
                           std::vector<LiveStream>& streams, ArchiveUserOptions options)
    : ArchiveUser(run, host, "live-streamer" + std::to_string(options.number), use, options),
      streams_(streams) {}

void LiveStreamer::work() {
    LiveStream stream;
    stream.stream_id = use().next_stream_id++;
    stream.control = fmt::format("{}:{}", host().name(), kPortOfFirstStream + stream.stream_id);
    const auto channel = fmt::format(
        "aeron:udp?control={}|control-mode=dynamic|ssc=true|term-length=64k", stream.control);
    use().book.announce(stream.stream_id);
    const auto publication = publish(channel, stream.stream_id);
    if (!publication || !announce(stream, channel, *publication)) return;
    streams_.push_back(stream);
    for (std::int64_t messages = draw(200, 3'000); messages > 0 && can_go_on();) {
        messages -= draw(1, 20);
        if (!offer_some(stream, *publication)) break;
        pass(draw(1, 40) * 1'000'000);
    }
    if (is_alive()) stream.writer->reached(publication->position());
}

/// It is recorded, and the book knows it.
bool LiveStreamer::announce(LiveStream& stream, const std::string& channel,
                            const client::ExclusivePublication& publication) {
    stream.session_id = publication.session_id();
    stream.writer = std::make_shared<StreamWriter>(use().next_stream_key++,
                                                   static_cast<std::uint32_t>(stream.stream_id));
    use().book.add_stream(stream.stream_id, stream.session_id, stream.writer);
    if (!ask_for(archive().start_recording(channel, stream.stream_id,
                                           archive::SourceLocation::local, true),
                 "a request to start recording")) {
        return false;
    }
    const std::int64_t deadline_ns = the_run().now_ns() + kStartNs;
    while (can_go_on() && the_run().now_ns() < deadline_ns) {
        const auto id = ask_for(
            archive().find_last_matching_recording(0, "aeron", stream.stream_id, stream.session_id),
            "a request to find the recording");
        if (!id) return false;
        if (*id >= 0) {
            stream.recording_id = *id;
            const auto descriptor = describe(*id);
            if (descriptor) found(use().book.seen(*descriptor));
            return descriptor && publication.is_connected();
        }
        pass(kRecordingLookNs);
    }
    return false;
}

/// False: nobody records it any more.
bool LiveStreamer::offer_some(LiveStream& stream, client::ExclusivePublication& publication) {
    for (std::int64_t i = draw(1, 20); i > 0; --i) {
        const std::int64_t result =
            publication.offer(stream.writer->next(static_cast<std::size_t>(draw(32, 3'000))));
        if (result > 0) {
            stream.writer->accepted(result);
            ++use().messages;
        } else {
            stream.writer->reached(publication.position());
            if (result != client::kAdminAction) return result == client::kBackPressured;
        }
    }
    return true;
}

}  // namespace tern::sim
