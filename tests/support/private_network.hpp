#pragma once
// Hosts on this machine with an address each: network namespaces behind a bridge, for tests that
// cut some of them off from others. Nobody else reaches them, nor do they reach anybody.
//
// The thread that makes the network is on it until the end: threads and processes that it starts
// are, too. The namespaces go when the last of their processes has ended, whatever ended it.
//
// It takes the rights of root, and the programs ip (iproute2) and nft (nftables).
// Errors: tern::Error with what a program said. Thread safety: none; one thread makes and ends it.

#include <functional>
#include <string>
#include <vector>

#include "tern/platform/posix/file_descriptor.hpp"

namespace tern::support {

class PrivateNetwork {
  public:
    /// Why this machine cannot have one; empty when it can.
    [[nodiscard]] static std::string why_not();

    /// `queues`: of each network card, each way.
    explicit PrivateNetwork(int hosts, int queues = 1);
    ~PrivateNetwork();
    PrivateNetwork(const PrivateNetwork&) = delete;
    PrivateNetwork& operator=(const PrivateNetwork&) = delete;

    /// Of the thread that has made the network.
    [[nodiscard]] static std::string own_address();
    [[nodiscard]] static std::string address(int host);

    /// What `action` starts runs on that host.
    void on_host(int host, const std::function<void()>& action) const;

    /// A script of sh, run on that host. Its own interface is eth0.
    void run_on_host(int host, const std::string& script) const;

    /// A script of sh, run beside the bridge `hub`, whose port to host N is portN.
    void run_on_hub(const std::string& script) const;

    /// From here on all packets from one address to a host are lost.
    void drop(const std::string& from_address, int to_host) const;
    /// Of two hosts, both ways.
    void cut(int host, int other) const;
    /// Nothing is dropped any more.
    void heal() const;

  private:
    platform::posix::FileDescriptor before_;
    platform::posix::FileDescriptor hub_;
    std::vector<platform::posix::FileDescriptor> hosts_;
};

}  // namespace tern::support
