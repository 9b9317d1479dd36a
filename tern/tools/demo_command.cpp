// tern demo: what a cluster is for, in seconds: commands are answered, and whatever happens to a
// member, what was answered is there.

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <memory>
#include <string>

#include "tern/base/duration.hpp"
#include "tern/base/error.hpp"
#include "tern/observe/text.hpp"
#include "tern/platform/idle_strategy.hpp"
#include "tern/platform/posix/platform.hpp"
#include "tern/platform/posix/signals.hpp"
#include "tern/tools/command.hpp"
#include "tern/tools/demo/demo_client.hpp"
#include "tern/tools/demo/demo_cluster.hpp"

namespace tern::tools {
namespace {

/// Whatever it is called and wherever it is installed.
constexpr const char* kThisProgram = "/proc/self/exe";
constexpr std::int64_t kFirstCommands = 10'000;
constexpr std::int64_t kSentBeforeTheKill = 12'500;
constexpr std::int64_t kSentInAll = 15'000;
constexpr std::int64_t kSentAfterTheRestart = 16'000;
constexpr std::int64_t kPatienceNs = 30 * kNanosPerSecond;

class Demo {
  public:
    Demo(platform::Platform platform, DemoCluster& cluster)
        : platform_(platform),
          cluster_(cluster),
          client_(platform, cluster.directory() + "/client", cluster.ingress_endpoints(),
                  [this](int work_count) {
                      pause(work_count);
                      if (work_count == 0) cluster_.check();
                  }) {}

    void run() {
        const std::int64_t begin_ns = now_ns();
        start();
        send_first_commands();
        kill_leader();
        bring_back();
        shut_down();
        restart();
        say("\nDone in {}: no acknowledged command was lost.", since(begin_ns));
    }
    [[nodiscard]] bool is_interrupted() const noexcept { return stop_.is_raised(); }

  private:
    [[nodiscard]] std::int64_t now_ns() const { return platform_.clock.nano_time(); }
    [[nodiscard]] std::string since(std::int64_t begin_ns) const {
        return fmt::format("{:.2f} s", static_cast<double>(now_ns() - begin_ns) / kNanosPerSecond);
    }
    [[nodiscard]] std::string total() const { return group_thousands(client_.total()); }

    void start() {
        say("1. Starting three members as separate processes. Each runs the same service, a\n"
            "   counter: a command is a number, which the service adds to its total before it\n"
            "   replies with the total. The members elect a leader, which orders the commands.");
        start_and_connect();
        for (DemoMember& member : cluster_.members()) {
            say("      member {}: process {}{}", member.id(), member.pid(),
                member.id() == client_.leader() ? ", the leader" : "");
        }
    }

    void start_and_connect() {
        const std::int64_t begin_ns = now_ns();
        cluster_.start_all();
        client_.connect();
        await([&] { return std::ranges::all_of(cluster_.members(), &DemoMember::is_ready); },
              "all members to be ready");
        say("   -> after {} member {} is the leader, and the others are followers", since(begin_ns),
            client_.leader());
    }

    void send_first_commands() {
        say("\n2. Sending the numbers 1 to {} as commands. A command is acknowledged once two\n"
            "   of the three members have stored it.",
            group_thousands(kFirstCommands));
        send_up_to(kFirstCommands);
    }

    void send_up_to(std::int64_t last) {
        const std::int64_t begin_ns = now_ns();
        client_.send_up_to(last);
        client_.await_answers();
        say("   -> all acknowledged after {}; the total is {}, which is correct", since(begin_ns),
            total());
    }

    void kill_leader() {
        client_.send_up_to(kSentBeforeTheKill);
        killed_ = client_.leader();
        say("\n3. Killing the leader with kill -9, while more commands are in flight.");
        const std::int64_t begin_ns = now_ns();
        cluster_.member(killed_).kill();
        client_.await_new_leader();
        const std::string duration = since(begin_ns);
        const std::int64_t sent = client_.sent();
        const std::int64_t answered = client_.answered();
        client_.ask_for_total();
        say("   -> after {} member {} is the leader. It has all {} acknowledged commands,\n"
            "      and {} of the {} that were in flight. The client resends the rest.",
            duration, client_.leader(), group_thousands(answered), client_.answered() - answered,
            sent - answered);
        send_up_to(kSentInAll);
    }

    void bring_back() {
        say("\n4. Restarting member {} from the files on its disk.", killed_);
        const std::int64_t begin_ns = now_ns();
        DemoMember& member = cluster_.member(killed_);
        cluster_.start(member);
        const std::int64_t goal = cluster_.member(client_.leader()).commit_position();
        await([&] { return member.is_ready() && member.commit_position() >= goal; },
              "the member to catch up");
        say("   -> after {} it has caught up and is a follower", since(begin_ns));
    }

    void shut_down() {
        say("\n5. Shutting down as an operator would: tern cluster-tool DIR shutdown");
        end_all();
    }

    void end_all() {
        const std::int64_t begin_ns = now_ns();
        client_.disconnect();
        await([&] { return cluster_.shut_down(); }, "a leader to accept the shutdown request");
        await([&] { return std::ranges::all_of(cluster_.members(), &DemoMember::has_ended); },
              "all members to exit");
        say("   -> after {} all members have exited, each with a snapshot of its service",
            since(begin_ns));
        for (const DemoMember& member : cluster_.members()) check_disk(member);
        say("   -> in each of the three snapshots the total is {}", total());
    }

    void check_disk(const DemoMember& member) const {
        const std::int64_t found = member.total_on_disk();
        if (found == client_.total()) return;
        throw Error(fmt::format("the total in the snapshot of member {} is {}; expected {}",
                                member.id(), group_thousands(found), total()));
    }

    void restart() {
        const std::int64_t before = client_.total();
        say("\n6. Restarting all three from their snapshots.");
        start_and_connect();
        client_.ask_for_total();
        if (client_.total() != before) {
            throw Error(fmt::format("the total is {} after the restart; it was {} before", total(),
                                    group_thousands(before)));
        }
        say("   -> the total is {}, as before; sending {} more commands, and shutting down",
            total(), group_thousands(kSentAfterTheRestart - kSentInAll));
        send_up_to(kSentAfterTheRestart);
        end_all();
    }

    void await(const std::function<bool()>& condition, const char* what) {
        const std::int64_t deadline_ns = now_ns() + kPatienceNs;
        while (!condition()) {
            if (now_ns() > deadline_ns) {
                throw TimeoutError(fmt::format("timed out waiting for {} after {}", what,
                                               format_duration_ns(kPatienceNs)));
            }
            pause(0);
        }
    }

    /// While anything is awaited.
    void pause(int work_count) {
        idle_->idle(work_count);
        if (is_interrupted()) throw Error("interrupted");
    }

    platform::Platform platform_;
    DemoCluster& cluster_;
    platform::posix::ShutdownSignal stop_;
    std::unique_ptr<platform::IdleStrategy> idle_ = platform::make_idle_strategy("backoff");
    DemoClient client_;
    int killed_ = -1;
};

/// A port is free until it is used; between the two somebody else may have taken it.
std::string advice(const DemoCluster& cluster) {
    return cluster.has_missed_a_port() ? "\ntern: another program took a member's port after the "
                                         "demo had chosen it; run the demo again"
                                       : "";
}

void run(bool keep) {
    const platform::Platform platform = platform::posix::make_platform();
    DemoCluster cluster(platform, kThisProgram);
    if (keep) cluster.keep();
    say("Tern demo: a cluster of three members on this machine, one of which is killed.\n"
        "Directory: {}\n"
        "The demo shortens the leader heartbeat timeout from the default of 10 s to 0.5 s.\n",
        cluster.directory());
    Demo demo(platform, cluster);
    try {
        demo.run();
    } catch (const std::exception& error) {
        if (demo.is_interrupted()) throw Error("interrupted");
        cluster.keep();
        throw Error(fmt::format("the demo failed: {}{}\ntern: logs and files are in {}",
                                error.what(), advice(cluster), cluster.directory()));
    }
}

}  // namespace

void add_demo_command(Command& tern) {
    auto keep = std::make_shared<bool>(false);
    Command command = tern.add_command(
        "demo", "Run a three-member cluster, kill its leader and watch it recover");
    command.add_flag("--keep", *keep, "Keep the demo's directory for inspection");
    command.footer(
        "Runs in a temporary directory, which is removed at the end unless the demo\n"
        "fails. It uses free ports and takes less than twenty seconds.\n\n"
        "Examples:\n"
        "  tern demo\n"
        "  tern demo --keep    # then, with the directory that it names:\n"
        "  tern cluster-tool DIR/member-0/cluster recording-log\n");
    command.run([keep] { run(*keep); });
}

}  // namespace tern::tools
