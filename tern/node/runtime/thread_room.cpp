#include "tern/node/runtime/thread_room.hpp"

#include <string_view>

namespace tern::node {
namespace {

void set_if_unset(Properties& properties, std::string_view name, std::string_view value) {
    if (!properties.find(name)) properties.set(name, value);
}

std::string_view agents_mode(int cpus) { return cpus < kCpusForThreads ? "SHARED" : "DEDICATED"; }

}  // namespace

void choose_driver_threads(Properties& properties, int cpus) {
    set_if_unset(properties, "aeron.threading.mode", agents_mode(cpus));
}

void choose_archive_threads(Properties& properties, int cpus) {
    choose_driver_threads(properties, cpus);
    set_if_unset(properties, "aeron.archive.threading.mode", agents_mode(cpus));
}

void choose_node_threads(Properties& properties, int cpus) {
    const bool are_wanted = properties.find("aeron.threading.mode").has_value() ||
                            properties.find("aeron.archive.threading.mode").has_value();
    const bool is_single = cpus < kCpusForThreads && !are_wanted;
    if (properties.find("tern.node.threading")) return;
    properties.set("tern.node.threading", is_single ? "single" : "shared");
    const bool is_pinned = properties.find("aeron.conductor.cpu.affinity").has_value();
    if (is_single && cpus > 1 && !is_pinned) {
        set_if_unset(properties, "tern.archive.replayer.borrows.thread", "true");
    }
}

}  // namespace tern::node
