#pragma once
// Ends of streams that have no other end: a publisher that nobody listens to, a subscriber that
// hears nobody. Their positions stand still, as those of a stream do on which nothing is said.
//
// A subscriber over IPC leaves no trace with the driver until a publisher comes, and is not found.
// Thread safety: none.

#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "tern/observe/driver_files.hpp"
#include "tern/observe/stream_counters.hpp"

namespace tern::tools {

/// group_by_stream; and of each that is published here, whether it is connected, as its log says.
[[nodiscard]] std::vector<Stream> connected_streams(std::span<const CounterSample> counters,
                                                    bool (*wanted)(std::int32_t type_id) noexcept,
                                                    const DriverFiles& files);

struct SilentChannel {
    std::int32_t counter_id = 0;  ///< of its status
    std::string channel;
};

/// Channels on which subscribers listen, but no stream arrives; each once.
[[nodiscard]] std::vector<SilentChannel> silent_channels(std::span<const CounterSample> counters);

}  // namespace tern::tools
