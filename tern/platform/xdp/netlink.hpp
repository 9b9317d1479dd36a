#pragma once
// Netlink requests, replies and notifications (netlink(7)): how the kernel's network configuration
// is read. Nothing here blocks, because the kernel replies within the system call.
//
// Thread safety: a socket is used by one thread at a time.

#include <linux/netlink.h>

#include <algorithm>
#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "tern/base/bytes.hpp"
#include "tern/platform/posix/file_descriptor.hpp"

namespace tern::platform::xdp {

/// A view of a list of attributes. A truncated attribute ends the list.
class NetlinkAttributes {
  public:
    explicit NetlinkAttributes(ConstBytes bytes) noexcept : bytes_(bytes) {}

    /// The payload of the first attribute of this type.
    [[nodiscard]] std::optional<ConstBytes> find(int type) const noexcept;
    [[nodiscard]] bool has(int type) const noexcept { return find(type).has_value(); }
    /// Empty if the attribute is absent.
    [[nodiscard]] std::string_view text(int type) const noexcept;
    [[nodiscard]] NetlinkAttributes nested(int type) const noexcept {
        return NetlinkAttributes(find(type).value_or(ConstBytes()));
    }
    /// Nullopt if the attribute is absent or shorter than a Value.
    template <typename Value>
    [[nodiscard]] std::optional<Value> value(int type) const noexcept {
        const auto payload = find(type);
        if (!payload || payload->size() < sizeof(Value)) return std::nullopt;
        return load<Value>(payload->data());
    }

  private:
    ConstBytes bytes_;
};

/// A view of one message. Its body is a Header, which depends on the type, and then attributes.
struct NetlinkMessage {
    int type;
    ConstBytes body;

    /// All zeros if the body is too short.
    template <typename Header>
    [[nodiscard]] Header header() const noexcept {
        return body.size() < sizeof(Header) ? Header{} : load<Header>(body.data());
    }
    template <typename Header>
    [[nodiscard]] NetlinkAttributes attributes() const noexcept {
        return NetlinkAttributes(
            body.subspan(std::min<std::size_t>(body.size(), NLMSG_ALIGN(sizeof(Header)))));
    }
};

class NetlinkRequest {
  public:
    /// `flags` is 0 for one object and NLM_F_DUMP for all.
    template <typename Header>
    NetlinkRequest(int type, int flags, const Header& header) {
        begin(type, flags);
        append(std::as_bytes(std::span(&header, 1)));
    }

    void add(int type, ConstBytes payload);
    template <typename Value>
    void add_value(int type, Value value) {
        add(type, std::as_bytes(std::span(&value, 1)));
    }

    [[nodiscard]] ConstBytes bytes() const noexcept { return bytes_; }

  private:
    void begin(int type, int flags);
    void append(ConstBytes bytes);

    std::vector<std::byte> bytes_;
};

/// Every function that returns an int returns 0 or an errno.
class NetlinkSocket {
  public:
    /// The message is valid during the call only.
    using Handler = std::function<void(const NetlinkMessage&)>;

    /// `groups` are the multicast groups whose notifications the socket receives.
    [[nodiscard]] int open(int protocol, std::span<const int> groups = {});
    /// Negative unless the socket is open.
    [[nodiscard]] int descriptor() const noexcept { return socket_.get(); }

    /// Passes the replies to `handler`, along with any notifications that are waiting.
    [[nodiscard]] int ask(const NetlinkRequest& request, const Handler& handler);
    /// Passes all waiting messages to `handler`. ENOBUFS means that some were lost.
    [[nodiscard]] int receive(const Handler& handler);

  private:
    posix::FileDescriptor socket_;
    std::vector<std::byte> buffer_;
};

}  // namespace tern::platform::xdp
