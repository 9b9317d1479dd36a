#include "tern/platform/xdp/netlink.hpp"

#include <sys/socket.h>

#include <cerrno>
#include <utility>

namespace tern::platform::xdp {
namespace {

/// The kernel puts at most 32 KiB into a datagram of a dump.
constexpr std::size_t kNetlinkBufferLength = 64 * 1024;
/// Datagrams that one receive() reads, so that a flood of notifications cannot hold it for ever.
constexpr int kMaxNetlinkDatagrams = 65'536;
constexpr int kAttributeTypeMask = 0x3fff;  // without the flags for nesting and byte order

/// What follows an item of this length and its padding.
ConstBytes after_item(ConstBytes bytes, std::size_t length) noexcept {
    return bytes.subspan(std::min<std::size_t>(bytes.size(), NLMSG_ALIGN(length)));
}

/// Returns the last error that the datagram reports, or 0.
int dispatch_messages(ConstBytes datagram, const NetlinkSocket::Handler& handler) {
    int error = 0;
    while (datagram.size() >= sizeof(nlmsghdr)) {
        const auto header = load<nlmsghdr>(datagram.data());
        if (header.nlmsg_len < sizeof(header) || header.nlmsg_len > datagram.size()) return EBADMSG;
        const NetlinkMessage message{header.nlmsg_type,
                                     datagram.first(header.nlmsg_len).subspan(sizeof(header))};
        if ((header.nlmsg_flags & NLM_F_DUMP_INTR) != 0) error = EINTR;  // the dump may have gaps
        if (message.type != NLMSG_ERROR && message.type != NLMSG_DONE) {
            handler(message);
        } else if (const int status = message.header<int>(); status < 0) {
            error = -status;
        }
        datagram = after_item(datagram, header.nlmsg_len);
    }
    return error;
}

}  // namespace

std::optional<ConstBytes> NetlinkAttributes::find(int type) const noexcept {
    for (ConstBytes rest = bytes_; rest.size() >= sizeof(nlattr);) {
        const auto header = load<nlattr>(rest.data());
        if (header.nla_len < sizeof(header) || header.nla_len > rest.size()) break;
        if ((header.nla_type & kAttributeTypeMask) == type) {
            return rest.first(header.nla_len).subspan(sizeof(header));
        }
        rest = after_item(rest, header.nla_len);
    }
    return std::nullopt;
}

std::string_view NetlinkAttributes::text(int type) const noexcept {
    const std::string_view text = as_text(find(type).value_or(ConstBytes()));
    return text.substr(0, text.find('\0'));
}

void NetlinkRequest::begin(int type, int flags) {
    nlmsghdr header{};
    header.nlmsg_type = static_cast<std::uint16_t>(type);
    header.nlmsg_flags = static_cast<std::uint16_t>(NLM_F_REQUEST | flags);
    append(std::as_bytes(std::span(&header, 1)));
}

void NetlinkRequest::add(int type, ConstBytes payload) {
    const nlattr header{.nla_len = static_cast<std::uint16_t>(sizeof(nlattr) + payload.size()),
                        .nla_type = static_cast<std::uint16_t>(type)};
    append(std::as_bytes(std::span(&header, 1)));
    append(payload);
}

void NetlinkRequest::append(ConstBytes bytes) {
    bytes_.insert(bytes_.end(), bytes.begin(), bytes.end());
    bytes_.resize(NLMSG_ALIGN(bytes_.size()));
    store(bytes_.data(), static_cast<std::uint32_t>(bytes_.size()));  // nlmsg_len
}

int NetlinkSocket::open(int protocol, std::span<const int> groups) {
    posix::FileDescriptor socket(
        ::socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, protocol));
    if (!socket.valid()) return errno;
    sockaddr_nl address{};
    address.nl_family = AF_NETLINK;
    for (const int group : groups) address.nl_groups |= 1U << (group - 1);
    if (::bind(socket.get(), reinterpret_cast<const sockaddr*>(&address), sizeof(address)) != 0) {
        return errno;
    }
    socket_ = std::move(socket);
    buffer_.resize(kNetlinkBufferLength);
    return 0;
}

int NetlinkSocket::ask(const NetlinkRequest& request, const Handler& handler) {
    const ConstBytes bytes = request.bytes();
    if (::send(socket_.get(), bytes.data(), bytes.size(), 0) < 0) return errno;
    return receive(handler);
}

int NetlinkSocket::receive(const Handler& handler) {
    int error = 0;
    for (int i = 0; i < kMaxNetlinkDatagrams; ++i) {
        const ssize_t length = ::recv(socket_.get(), buffer_.data(), buffer_.size(), MSG_TRUNC);
        if (length < 0 && errno != ENOBUFS) return errno == EAGAIN ? error : errno;
        if (length < 0 || length > std::ssize(buffer_)) {
            error = ENOBUFS;
            continue;
        }
        const auto datagram = ConstBytes(buffer_).first(static_cast<std::size_t>(length));
        const int reported = dispatch_messages(datagram, handler);
        if (error == 0) error = reported;
    }
    return ENOBUFS;
}

}  // namespace tern::platform::xdp
