#include "tern/tools/demo/demo_cluster.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <memory>

#include "tern/base/error.hpp"
#include "tern/observe/text.hpp"
#include "tern/platform/network.hpp"

namespace tern::tools {
namespace {

/// Linux gives out ports from 32768 on.
constexpr std::uint64_t kFirstPort = 12'000;
constexpr std::uint64_t kPortCount = 20'000;

/// Ports that nobody uses. All are held until the last is known, so that they differ.
class FreePorts {
  public:
    explicit FreePorts(platform::Platform platform) : platform_(platform) {}

    std::string next() {
        for (std::uint64_t attempt = 0; attempt < kPortCount; ++attempt) {
            const auto port =
                static_cast<std::uint16_t>(kFirstPort + platform_.random.next_u64() % kPortCount);
            platform::UdpSocketOptions options;
            options.bind_address = platform::SocketAddress::ipv4({127, 0, 0, 1}, port);
            auto socket = platform_.network.open(options);
            if (!socket) continue;
            sockets_.push_back(std::move(*socket));
            return options.bind_address.to_string();
        }
        throw Error("no UDP socket could be opened on 127.0.0.1");
    }

  private:
    platform::Platform platform_;
    std::vector<std::unique_ptr<platform::UdpSocket>> sockets_;
};

}  // namespace

DemoCluster::DemoCluster(platform::Platform platform, const std::string& tern)
    : platform_(platform),
      directory_(fmt::format("{}/tern-demo-{}-{:08x}", platform.system.temporary_directory(),
                             platform.system.process_id(),
                             static_cast<std::uint32_t>(platform.random.next_u64()))) {
    FreePorts ports(platform);
    for (int id = 0; id < kSize; ++id) {
        members_.emplace_back(platform, tern, id, fmt::format("{}/member-{}", directory_, id),
                              DemoMember::Endpoints{.ingress = ports.next(),
                                                    .consensus = ports.next(),
                                                    .log = ports.next(),
                                                    .archive = ports.next()});
        members_text_ += (id == 0 ? "" : "|") + members_.back().member_text();
    }
}

DemoCluster::~DemoCluster() {
    members_.clear();
    if (is_kept_) return;
    try {
        platform_.storage.remove_all(directory_);
    } catch (const std::exception& error) {
        complain("{} could not be removed: {}", directory_, error.what());
    }
}

std::string DemoCluster::ingress_endpoints() const {
    std::string text;
    for (const DemoMember& member : members_) {
        text += fmt::format("{}{}={}", text.empty() ? "" : ",", member.id(),
                            member.endpoints().ingress);
    }
    return text;
}

void DemoCluster::start(DemoMember& member) const { member.start(members_text_); }

void DemoCluster::start_all() {
    for (DemoMember& member : members_) start(member);
}

void DemoCluster::check() {
    for (DemoMember& member : members_) member.check();
}

bool DemoCluster::shut_down() const {
    return std::ranges::any_of(
        members_, [](const DemoMember& member) { return member.cluster_tool("shutdown"); });
}

bool DemoCluster::has_missed_a_port() const {
    return std::ranges::any_of(members_, &DemoMember::has_missed_a_port);
}

}  // namespace tern::tools
