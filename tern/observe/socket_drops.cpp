#include "tern/observe/socket_drops.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cstring>
#include <optional>
#include <span>
#include <string>

#include "tern/base/bytes.hpp"
#include "tern/observe/text_values.hpp"

namespace tern::observe {
namespace {

constexpr std::size_t kPiece = 64 * 1024;
constexpr std::size_t kMaxTable = 16 * 1024 * 1024;

/// Of a file that says that it is empty, as those of /proc do.
std::string read_table(platform::Storage& storage, const std::string& path) {
    std::string text;
    if (!storage.exists(path)) return text;
    const auto file = storage.open(path, platform::Access::read_only);
    std::array<std::byte, kPiece> piece{};
    while (const std::size_t length =
               file->read_at(static_cast<std::int64_t>(text.size()), piece)) {
        text += as_text(std::span(piece).first(length));
        if (text.size() >= kMaxTable) break;
    }
    return text;
}

std::string_view next_word(std::string_view& line) {
    line.remove_prefix(std::min(line.find_first_not_of(' '), line.size()));
    const std::string_view word = line.substr(0, line.find(' '));
    line.remove_prefix(word.size());
    return word;
}

/// "0100007F:1F90": words of 32 bits, each as this machine stores it, and the port.
std::optional<platform::SocketAddress> parse_address(std::string_view text) {
    constexpr std::size_t kWordDigits = 8;
    const std::size_t colon = std::min(text.find(':'), text.size());
    const auto port = number<std::uint16_t>(text.substr(std::min(colon + 1, text.size())), 16);
    const std::size_t words = colon / kWordDigits;
    if (!port || colon % kWordDigits != 0 || (words != 1 && words != 4)) return std::nullopt;
    std::array<std::uint8_t, 16> bytes{};
    for (std::size_t i = 0; i < words; ++i) {
        const auto word = number<std::uint32_t>(text.substr(i * kWordDigits, kWordDigits), 16);
        if (!word) return std::nullopt;
        std::memcpy(bytes.data() + i * sizeof(*word), &*word, sizeof(*word));
    }
    if (words == 4) return platform::SocketAddress::ipv6(bytes, *port);
    return platform::SocketAddress::ipv4({bytes[0], bytes[1], bytes[2], bytes[3]}, *port);
}

}  // namespace

void add_socket_table(SocketDrops& drops, std::string_view table) {
    while (!table.empty()) {
        std::string_view line = table.substr(0, table.find('\n'));
        table.remove_prefix(std::min(line.size() + 1, table.size()));
        next_word(line);  // its number
        const auto address = parse_address(next_word(line));
        std::string_view last;
        for (std::string_view word = next_word(line); !word.empty(); word = next_word(line)) {
            last = word;
        }
        const auto count = number<std::int64_t>(last, 10);
        if (address && count) drops[*address] += *count;
    }
}

SocketDrops socket_drops(platform::Storage& storage, std::int64_t process_id) {
    SocketDrops drops;
    for (const char* name : {"udp", "udp6"}) {
        try {
            add_socket_table(drops,
                             read_table(storage, fmt::format("/proc/{}/net/{}", process_id, name)));
        } catch (const Error&) {  // of another user
        }
    }
    return drops;
}

}  // namespace tern::observe
