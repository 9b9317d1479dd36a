#include "tern/node/runtime/thread_room.hpp"

#include <algorithm>
#include <array>
#include <string_view>

namespace tern::node {
namespace {

/// An archive with one of these is meant to have a thread for each agent.
constexpr std::array kArchiveThreadSettings{
    "aeron.archive.idle.strategy",          "aeron.archive.recorder.idle.strategy",
    "aeron.archive.replayer.idle.strategy", "aeron.archive.conductor.cpu.affinity",
    "aeron.archive.recorder.cpu.affinity",  "aeron.archive.replayer.cpu.affinity"};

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
    if (properties.find("aeron.archive.threading.mode")) return;
    const auto is_set = [&](const char* name) { return properties.find(name).has_value(); };
    const bool wants_threads =
        cpus >= kCpusForThreads && std::ranges::any_of(kArchiveThreadSettings, is_set);
    properties.set("aeron.archive.threading.mode", wants_threads ? "DEDICATED" : "SHARED");
    if (cpus >= kCpusForThreads && !wants_threads)
        set_if_unset(properties, "tern.archive.replayer.borrows.thread", "true");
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
