// The cluster tool's command for a running backup: when it looks for new snapshots next.

#include <fmt/format.h>

#include "tern/base/duration.hpp"
#include "tern/memory/cnc_file.hpp"
#include "tern/memory/counter.hpp"
#include "tern/memory/counter_types.hpp"
#include "tern/observe/text.hpp"
#include "tern/platform/try_open_mapped.hpp"
#include "tern/tools/cluster_tool.hpp"
#include "tern/tools/command_line.hpp"

namespace tern::tools {

namespace {

/// The backup's own counter of that, epoch ms; null counter id when there is none.
std::int32_t find_query_deadline(const memory::CountersReader& counters, std::int32_t cluster_id) {
    std::int32_t found = memory::kNullCounterId;
    counters.for_each([&](std::int32_t id) {
        if (counters.type_id(id) == memory::counter_type::kClusterBackupQueryDeadline &&
            load<std::int32_t>(counters.key(id).data()) == cluster_id) {
            found = id;
        }
    });
    return found;
}

}  // namespace

int ClusterTool::backup_query(std::span<const std::string> arguments) {
    if (!await_mark_file()) return refuse_without_mark_file();
    const auto mark = directory_.open_module();
    if (mark.component() != memory::ClusterComponent::backup) {
        return fail("not a cluster backup node");
    }
    if (!is_node_running()) {
        return fail(fmt::format("the backup in {} is not running", directory_.path()));
    }
    const auto node = mark.fields();
    const auto path = platform::join_path(node.aeron_directory, memory::kCncFileName);
    const auto mapping =
        platform::try_open_mapped(platform_.storage, path, platform::Access::read_write);
    if (!mapping) {
        return fail(fmt::format("the backup is not running: there is no {}", path));
    }
    const memory::CncFile cnc(mapping->bytes());
    const auto id = find_query_deadline(cnc.counters(), node.cluster_id);
    if (id == memory::kNullCounterId) {
        return fail("the backup is not running: its counters were not found in the media driver");
    }
    const memory::Counter deadline(cnc.counters_values(), id);
    const auto now_ms = platform_.clock.epoch_ms();
    if (!arguments.empty()) {
        Properties delay;
        delay.set("aeron.cluster.tool.delay", arguments.front());
        deadline.set(now_ms +
                     delay.get_duration_ns("aeron.cluster.tool.delay", 0) / kNanosPerMilli);
    }
    const auto next_ms = deadline.get();
    print(fmt::format("{} {}: {}", format_date_time(now_ms),
                      arguments.empty() ? "next" : "setting next", format_date_time(next_ms)));
    json_["now_ms"] = now_ms;
    json_["next_query_ms"] = next_ms;
    return kExitSuccess;
}

}  // namespace tern::tools
