// What an operator sees of a node's threads in /proc: their names (VER-9 of chapter 05, TLG-16 of
// chapter 60) and the CPUs they are bound to.

#include <gmock/gmock.h>

#include <filesystem>
#include <fstream>
#include <map>
#include <string>

#include "tern/platform/posix/thread.hpp"
#include "tests/support/test_node.hpp"

namespace tern {
namespace {

using ::testing::IsSupersetOf;

std::string first_line(const std::filesystem::path& file) {
    std::ifstream stream(file);
    std::string line;
    std::getline(stream, line);
    return line;
}

std::string allowed_cpus(const std::filesystem::path& task) {
    constexpr std::string_view kKey = "Cpus_allowed_list:\t";
    std::ifstream status(task / "status");
    for (std::string line; std::getline(status, line);) {
        if (line.starts_with(kKey)) return line.substr(kKey.size());
    }
    return {};
}

/// Of this process: the CPUs that each thread may run on, by name.
std::map<std::string, std::string> threads() {
    std::map<std::string, std::string> found;
    for (const auto& task : std::filesystem::directory_iterator("/proc/self/task")) {
        found[first_line(task.path() / "comm")] = allowed_cpus(task.path());
    }
    return found;
}

std::vector<std::string> names_in(node::NodeThreading threading, std::string_view naming) {
    const auto platform = platform::posix::make_platform();
    support::TestNode node(platform, threading);
    node.properties().set("aeron.thread.naming", naming);
    // A member that syncs runs its parts on one thread while it is idle.
    node.properties().set("aeron.archive.file.sync.level", "0");
    node.start();
    node.await_leader();
    std::vector<std::string> names;
    for (const auto& [name, cpus] : threads()) names.push_back(name);
    node.close();
    return names;
}

TEST(ThreadNames, TellWhatAThreadBelongsToWhereAskedTo) {
    EXPECT_THAT(names_in(node::NodeThreading::dedicated, "new"),
                IsSupersetOf({"aeron-md-snd", "aeron-md-rcv", "aeron-md-cnd", "aeron-ar-rec",
                              "aeron-ar-rep", "aeron-ar-cnd", "aeron-cl-cm", "aeron-cl-cs-0"}));
    EXPECT_THAT(names_in(node::NodeThreading::shared, "new"),
                IsSupersetOf({"aeron-md-shd", "aeron-ar-shd", "aeron-cl-cm", "aeron-cl-cs-0"}));
}

TEST(ThreadNames, AreUpstreamsOtherwise) {
    EXPECT_THAT(names_in(node::NodeThreading::dedicated, "classic"),
                IsSupersetOf({"sender", "receiver", "driver-conducto", "archive-recorde",
                              "archive-replaye", "archive-conduct", "consensus-modul"}));
}

TEST(ThreadPlaces, AreTheCpusOfTheSettings) {
    const auto cpus = platform::posix::cpus_at_start();
    const auto platform = platform::posix::make_platform();
    support::TestNode node(platform, node::NodeThreading::dedicated);
    node.properties().set("aeron.thread.naming", "new");
    node.properties().set("aeron.thread.affinity.use.cpuset.offsets", "true");
    const std::string last = std::to_string(cpus.size() - 1);
    for (const auto* name : {"aeron.receiver.cpu.affinity", "aeron.archive.recorder.cpu.affinity",
                             "aeron.cluster.cpu.affinity", "aeron.cluster.service.cpu.affinity"}) {
        node.properties().set(name, last);
    }
    node.start();
    node.await_leader();
    const auto found = threads();
    for (const auto* name : {"aeron-md-rcv", "aeron-ar-rec", "aeron-cl-cm", "aeron-cl-cs-0"}) {
        EXPECT_EQ(found.at(name), std::to_string(cpus.back())) << name;
    }
    EXPECT_EQ(found.at("aeron-md-snd"), allowed_cpus("/proc/self"));
    node.close();
}

}  // namespace
}  // namespace tern
