#include "tests/support/private_network.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <sched.h>
#include <unistd.h>

#include <cerrno>
#include <system_error>
#include <thread>

#include "tern/base/error.hpp"
#include "tern/platform/posix/process.hpp"
#include "tests/support/patience.hpp"

namespace tern::support {
namespace {

using platform::posix::FileDescriptor;

constexpr int kHubHost = 254;

std::string address_of(int last) { return fmt::format("10.77.0.{}", last); }

void run(const std::string& script) {
    platform::posix::ProcessOptions options;
    options.arguments = {"sh", "-ec", script};
    options.output = platform::posix::Output::pipe;
    platform::posix::Process process(options);
    const std::string said = process.read_all(kPatienceNs);
    if (process.wait(kPatienceNs) != 0) throw Error(fmt::format("{}\nsays: {}", script, said));
}

FileDescriptor current_namespace() {
    return FileDescriptor(::open("/proc/thread-self/ns/net", O_RDONLY | O_CLOEXEC));
}

void enter(const FileDescriptor& network) {
    if (::setns(network.get(), CLONE_NEWNET) != 0) {
        throw Error("setns: " + std::generic_category().message(errno));
    }
}

FileDescriptor enter_new_namespace() {
    if (::unshare(CLONE_NEWNET) != 0) {
        throw Error("unshare: " + std::generic_category().message(errno));
    }
    run("ip link set lo up");
    return current_namespace();
}

}  // namespace

std::string PrivateNetwork::why_not() {
    std::string reason;
    std::thread([&] {  // its namespace ends with it
        try {
            enter_new_namespace();
            run("ip link add hub type bridge; ip link add port type veth peer name eth0");
            run("nft add table inet cuts");
        } catch (const Error& error) {
            reason = error.what();
        }
    })
        .join();
    return reason;
}

std::string PrivateNetwork::own_address() { return address_of(kHubHost); }

std::string PrivateNetwork::address(int host) { return address_of(host + 1); }

PrivateNetwork::PrivateNetwork(int hosts, int queues) : before_(current_namespace()) {
    hub_ = enter_new_namespace();
    // Without snooping the bridge passes multicast to all, as a switch without a querier.
    run(
        fmt::format("ip link add hub type bridge mcast_snooping 0; ip link set hub up;"
                    "ip address add {}/24 dev hub",
                    own_address()));
    for (int host = 0; host < hosts; ++host) {
        hosts_.push_back(enter_new_namespace());
        enter(hub_);
        run(fmt::format(
            "ip link add port{0} {3} type veth peer name eth0 {3} netns /proc/{1}/fd/{2};"
            "ip link set port{0} master hub up",
            host, ::getpid(), hosts_.back().get(),
            fmt::format("numrxqueues {0} numtxqueues {0}", queues)));
        on_host(host, [&] {
            run(
                fmt::format("ip address add {}/24 dev eth0; ip link set eth0 up;"
                            "nft 'add table inet cuts;"
                            "add chain inet cuts in {{ type filter hook input priority 0; }}'",
                            address(host)));
        });
    }
}

PrivateNetwork::~PrivateNetwork() { (void)::setns(before_.get(), CLONE_NEWNET); }

void PrivateNetwork::on_host(int host, const std::function<void()>& action) const {
    enter(hosts_.at(static_cast<std::size_t>(host)));
    try {
        action();
    } catch (...) {
        enter(hub_);
        throw;
    }
    enter(hub_);
}

void PrivateNetwork::run_on_host(int host, const std::string& script) const {
    on_host(host, [&] { run(script); });
}

void PrivateNetwork::run_on_hub(const std::string& script) const {
    enter(hub_);
    run(script);
}

void PrivateNetwork::drop(const std::string& from_address, int to_host) const {
    run_on_host(to_host, fmt::format("nft add rule inet cuts in ip saddr {} drop", from_address));
}

void PrivateNetwork::cut(int host, int other) const {
    drop(address(host), other);
    drop(address(other), host);
}

void PrivateNetwork::heal() const {
    for (std::size_t host = 0; host < hosts_.size(); ++host) {
        on_host(static_cast<int>(host), [] { run("nft flush chain inet cuts in"); });
    }
}

}  // namespace tern::support
