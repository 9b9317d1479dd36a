// An archive client: publishes lines of text that the archive records, and reads them back from it.
//
//   tern archive archive.properties &
//   example_recorder AERON_DIR "aeron:udp?endpoint=localhost:8010" hello world

#include <fmt/format.h>

#include "tern/archive/client/archive_client.hpp"
#include "tern/client/aeron.hpp"
#include "tern/platform/idle_strategy.hpp"

namespace {

constexpr std::string_view kChannel = "aeron:ipc";
constexpr std::int32_t kLiveStream = 1001;
constexpr std::int32_t kReplayStream = 1002;

/// Returns the recording's id when the archive has all of the lines.
std::int64_t record(tern::archive::ArchiveClient& archive, const std::vector<std::string>& lines,
                    tern::platform::IdleStrategy& idle) {
    const auto publication = archive.add_recorded_exclusive_publication(kChannel, kLiveStream);
    for (const std::string& line : lines) {
        while (publication->offer(line) < 0) idle.idle(0);
    }
    std::int64_t id = -1;
    while (id < 0) {
        id = archive.find_last_matching_recording(0, kChannel, kLiveStream,
                                                  publication->session_id());
    }
    while (archive.get_recording_position(id) < publication->position()) idle.idle(0);
    return id;
}

void run(const std::string& aeron_directory, const std::string& control_channel,
         const std::vector<std::string>& lines) {
    const auto idle = tern::platform::make_idle_strategy("backoff");
    tern::archive::ArchiveClientContext context;
    context.aeron_directory = aeron_directory;
    context.control_request_channel = control_channel;
    context.control_response_channel = "aeron:udp?endpoint=localhost:0";
    const auto archive = tern::archive::ArchiveClient::connect(context);

    const std::int64_t id = record(*archive, lines, *idle);
    fmt::print("recording {} has {} lines\n", id, lines.size());
    const auto replay = archive->replay(id, kChannel, kReplayStream);
    std::size_t heard = 0;
    const auto print = [&](tern::ConstBytes line, const tern::client::Header&) {
        fmt::print("{}\n", tern::as_text(line));
        ++heard;
    };
    while (heard < lines.size()) idle->idle(replay->poll(print, 10));
}

}  // namespace

int main(int argc, char** argv) {
    if (argc < 4) {
        fmt::print(stderr, "usage: {} AERON_DIR CONTROL_CHANNEL LINE...\n", argv[0]);
        return 2;
    }
    try {
        run(argv[1], argv[2], {argv + 3, argv + argc});
        return 0;
    } catch (const std::exception& error) {
        fmt::print(stderr, "{}\n", error.what());
        return 1;
    }
}
