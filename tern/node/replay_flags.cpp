#include "tern/node/replay_flags.hpp"

#include "tern/cluster/log/typed_number.hpp"
#include "tern/cluster/service/service_container_context.hpp"
#include "tern/node/event_text.hpp"

namespace tern::node {

ReplayOptions replay_options_from(const Properties& properties) {
    ReplayOptions options{
        .directory = properties.get("tern.replay.dir", ""),
        .archive_directory = properties.get("tern.replay.archive.dir", ""),
        .from_start = properties.get_bool("tern.replay.from.start", false),
        .service_id = cluster::ServiceContainerContext::from_properties(properties).service_id,
        .shows_outcomes = properties.get_bool("tern.replay.outcomes", false)};
    if (const auto until = properties.find("tern.replay.until"))
        options.until = cluster::parse_typed_number("--until", *until);
    if (const auto after = properties.find("tern.replay.events.after"))
        options.events_after = parse_typed_cursor("--events-after", *after);
    return options;
}

}  // namespace tern::node
