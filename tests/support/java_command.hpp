#pragma once
// How tests start upstream's programs and those of tests/interop/java: in as little time of the
// processor as can be. `./dev java` fetches and makes what is needed, and says where it is in the
// environment variables TERN_AERON_JAR and TERN_JAVA_CLASSES.

#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <string>
#include <vector>

namespace tern::support {

inline constexpr int kPinnedAeronMinorVersion = 47;

/// Null where `./dev java` was not asked.
[[nodiscard]] inline const char* jar_path() {
    return std::getenv("TERN_AERON_JAR");  // NOLINT(concurrency-mt-unsafe)
}
[[nodiscard]] inline const char* classes_path() {
    return std::getenv("TERN_JAVA_CLASSES");  // NOLINT(concurrency-mt-unsafe)
}
[[nodiscard]] inline bool has_java() { return jar_path() != nullptr && classes_path() != nullptr; }

/// The minor version of the Aeron release in the jar: 47 for 1.47.4. `./dev java` provides it in
/// TERN_AERON_VERSION; without that variable the jar counts as the pinned release.
[[nodiscard]] inline int aeron_minor_version() {
    const char* version = std::getenv("TERN_AERON_VERSION");  // NOLINT(concurrency-mt-unsafe)
    const char* dot = version == nullptr ? nullptr : std::strchr(version, '.');
    return dot == nullptr ? kPinnedAeronMinorVersion : std::stoi(dot + 1);
}

/// Whether the jar is the pinned release, whose behaviour differs in places from later releases.
[[nodiscard]] inline bool is_aeron_147() {
    return aeron_minor_version() == kPinnedAeronMinorVersion;
}

/// A command line: java, its options, and these arguments: properties as -Dname=value, the class to
/// run, and what that is told. Needs has_java().
[[nodiscard]] inline std::vector<std::string> java_command(
    const std::vector<std::string>& arguments) {
    const std::string jar = jar_path();
    const std::string classes = classes_path();
    const auto archive = std::filesystem::path(classes).replace_extension("jsa").string();
    std::vector<std::string> command{
        "java", "-cp", jar + ":" + classes,
        // Upstream's own needs; the second is for its CRC-32.
        "--add-opens", "java.base/jdk.internal.misc=ALL-UNNAMED", "--add-opens",
        "java.base/java.util.zip=ALL-UNNAMED",
        // Aeron 1.47 refuses response channels without this.
        "-Daeron.enable.experimental.features=true",
        // Most live for seconds: a quick start is worth more than fast code.
        "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-XX:SharedArchiveFile=" + archive,
        "-Xlog:disable",  // without that archive it starts as well, and would say so
    };
    command.insert(command.end(), arguments.begin(), arguments.end());
    return command;
}

}  // namespace tern::support

/// Skips the current test if the jar is older than Aeron 1.`minor`, which introduced `feature`.
#define TERN_SKIP_BEFORE_AERON(minor, feature)                                   \
    if (::tern::support::aeron_minor_version() < (minor))                        \
    GTEST_SKIP() << "needs Aeron 1." << (minor) << " or newer for " << (feature) \
                 << "; set TERN_AERON_JAR to such a jar"
