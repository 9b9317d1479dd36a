#include "tern/tools/stat/streams_report.hpp"

#include <fmt/format.h>

#include <nlohmann/json.hpp>

#include "tern/base/append_format.hpp"
#include "tern/observe/text.hpp"

namespace tern::tools {

std::string streams_text(std::span<const Stream> streams) {
    std::string text;
    for (const Stream& stream : streams) {
        append_format(text, "{}stream {}  session {}  {}{}\n", text.empty() ? "" : "\n",
                      stream.name.stream_id, stream.name.session_id, printable(stream.channel()),
                      stream.is_connected.value_or(true) ? "" : "  (no subscribers)");
        for (const StreamCounter& counter : stream.counters) {
            append_format(text, "    {:<22}{:>6}{:>26}\n", printable(counter.name),
                          counter.registration_id, group_thousands(counter.value));
        }
    }
    return text;
}

nlohmann::ordered_json streams_json(std::span<const Stream> streams) {
    auto list = nlohmann::ordered_json::array();
    for (const Stream& stream : streams) {
        auto counters = nlohmann::ordered_json::array();
        for (const StreamCounter& counter : stream.counters) {
            counters.push_back({{"name", counter.name},
                                {"type", counter.type_id},
                                {"id", counter.counter_id},
                                {"registration_id", counter.registration_id},
                                {"value", counter.value}});
        }
        list.push_back({{"session_id", stream.name.session_id},
                        {"stream_id", stream.name.stream_id},
                        {"channel", stream.channel()},
                        {"counters", std::move(counters)}});
        if (stream.is_connected) list.back()["connected"] = *stream.is_connected;
    }
    return list;
}

}  // namespace tern::tools
