#include "tern/node/runtime/buffer_room.hpp"

#include <fmt/format.h>

#include <array>
#include <span>
#include <string_view>

#include "tern/observe/driver_files.hpp"
#include "tern/observe/text.hpp"

namespace tern::node {
namespace {

constexpr std::int64_t kMegabyte = 1 << 20;
/// A driver's own files, most of it counters; and a log, of three terms and its metadata.
constexpr std::int64_t kOwnFiles = 48 * kMegabyte;
constexpr std::int64_t kUdpLog = (3 * 16 + 1) * kMegabyte;
constexpr std::int64_t kIpcLog = (3 * 64 + 1) * kMegabyte;

struct ShortBuffer {
    std::string_view name;
    std::string_view value;
    std::int64_t default_needs;
};

constexpr std::array kShortBuffers{
    ShortBuffer{"aeron.counters.buffer.length", "1m", kOwnFiles + kUdpLog},
    ShortBuffer{"aeron.term.buffer.length", "1m", kOwnFiles + kUdpLog},
    ShortBuffer{"aeron.ipc.term.buffer.length", "1m", kOwnFiles + kIpcLog},
};
constexpr std::array kShortClusterLog{
    ShortBuffer{"aeron.cluster.log.channel", "aeron:udp?term-length=1m", kOwnFiles + kIpcLog},
};

std::string choose(std::span<const ShortBuffer> buffers, Properties& properties,
                   std::int64_t room) {
    std::string text;
    for (const auto& [name, value, default_needs] : buffers) {
        if (room >= default_needs || properties.find(name)) continue;
        properties.set(name, value);
        text += fmt::format("{}{}={}", text.empty() ? "" : ", ", name, value);
    }
    return text;
}

std::int64_t size_of(const std::string& path, platform::Storage& storage) {
    if (!storage.exists(path)) return 0;
    // A dead driver's log buffer can be a link to anything.
    if (!storage.is_directory(path) || path.ends_with(".logbuffer"))
        return storage.allocated_size(path);
    std::int64_t size = 0;
    for (const std::string& name : storage.list(path)) {
        size += size_of(platform::join_path(path, name), storage);
    }
    return size;
}

}  // namespace

std::int64_t room_for_driver(const Properties& properties, platform::Platform platform) {
    const std::string directory = properties.get("aeron.dir", default_aeron_directory(platform));
    return platform.storage.free_space(directory) + size_of(directory, platform.storage);
}

std::string choose_driver_buffers(Properties& properties, std::int64_t room) {
    return choose(kShortBuffers, properties, room);
}

std::string choose_node_buffers(Properties& properties, std::int64_t room) {
    const std::string of_driver = choose_driver_buffers(properties, room);
    const std::string of_log = choose(kShortClusterLog, properties, room);
    return of_driver + (of_driver.empty() || of_log.empty() ? "" : ", ") + of_log;
}

void tell_of_short_buffers(const std::string& chosen) {
    if (!chosen.empty()) say("the driver's directory has little free space, so using {}", chosen);
}

}  // namespace tern::node
