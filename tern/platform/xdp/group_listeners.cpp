#include "tern/platform/xdp/group_listeners.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <cstring>
#include <fstream>
#include <sstream>

namespace tern::platform::xdp {
namespace {

/// IPv4 is one number in the machine's order, IPv6 byte after byte.
std::string kernels_spelling(const SocketAddress& group) {
    if (group.family() == SocketAddress::Family::ipv6) {
        return fmt::format("{:02x}", fmt::join(group.bytes(), ""));
    }
    std::uint32_t number = 0;
    std::memcpy(&number, group.bytes().data(), sizeof(number));
    return fmt::format("{:08X}", number);
}

}  // namespace

GroupListeners GroupListeners::of_this_host() {
    std::ifstream ipv4("/proc/thread-self/net/igmp");
    std::ifstream ipv6("/proc/thread-self/net/igmp6");
    return {ipv4, ipv6};
}

GroupListeners::GroupListeners(std::istream& ipv4, std::istream& ipv6) {
    std::uint32_t interface = 0;
    std::string name;
    std::string group;
    int count = 0;
    for (std::string line; std::getline(ipv4, line);) {  // an interface, and below it its groups
        std::istringstream words(line);
        if (!line.starts_with('\t')) {
            words >> interface;
        } else if (words >> group >> count) {
            counts_[{interface, SocketAddress::Family::ipv4}][group] = count;
        }
    }
    for (std::string line; std::getline(ipv6, line);) {
        if (std::istringstream(line) >> interface >> name >> group >> count) {
            counts_[{interface, SocketAddress::Family::ipv6}][group] = count;
        }
    }
}

/// An interface that is up is in the group of all hosts at least.
int GroupListeners::count(std::uint32_t interface_index, const SocketAddress& group) const {
    const auto groups = counts_.find({interface_index, group.family()});
    if (groups == counts_.end()) return kUnknownListeners;
    const auto found = groups->second.find(kernels_spelling(group));
    return found == groups->second.end() ? 0 : found->second;
}

}  // namespace tern::platform::xdp
