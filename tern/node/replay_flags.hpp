// The flags of a replay, which member programs and `tern service` share.
#pragma once

#include <array>
#include <string_view>

#include "tern/cluster/service/program_arguments.hpp"
#include "tern/node/service_replay.hpp"

namespace tern::node {

struct ReplayFlag {
    cluster::SettingFlag flag;
    const char* value_name;
    const char* help;
};

/// The first one asks for a replay, and the others need it.
inline constexpr std::array kReplayFlags{
    ReplayFlag{{"--replay", "tern.replay.dir"},
               "DIR",
               "The member's data directory or cluster directory, or a copy of it"},
    ReplayFlag{{"--until", "tern.replay.until"},
               "POSITION",
               "The last entry to apply; default: the last one in the log"},
    ReplayFlag{{"--from-start", "tern.replay.from.start", true},
               "",
               "Ignore snapshots; default: load the latest one before that entry"},
    ReplayFlag{{"--outcomes", "tern.replay.outcomes", true},
               "",
               "Print what each entry produces, to compare two programs with diff"},
    ReplayFlag{{"--events-after", "tern.replay.events.after"},
               "CURSOR",
               "Print the service's events after this cursor, as lines of JSON"},
    ReplayFlag{{"--archive", "tern.replay.archive.dir"},
               "DIR",
               "The archive directory; default: the one beside the cluster directory"}};

inline constexpr std::string_view kReplayExitCodes =
    "Exit codes of a replay: 0 success, 1 failure, 2 usage error, 3 the service threw,\n"
    "4 its outcomes differ from those that the log records.\n";

/// Reads the properties that the flags have set. Throws ConfigurationError.
[[nodiscard]] ReplayOptions replay_options_from(const Properties& properties);

}  // namespace tern::node
