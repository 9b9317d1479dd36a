#include "tern/observe/host_names.hpp"

#include <algorithm>

#include "tern/observe/text.hpp"
#include "tern/observe/web/http_message.hpp"
#include "tern/platform/socket_address.hpp"

namespace tern::observe {
namespace {

/// Removes the port, and the dot that ends an absolute name.
std::string name_of_host(std::string_view host) {
    host = host.substr(0, host.find(':', host.starts_with('[') ? host.find(']') : 0));
    if (host.ends_with('.')) host.remove_suffix(1);
    return web::lower_case(host);
}

bool is_ip_address(const std::string& name) {
    return platform::SocketAddress::parse(name + ":0").has_value();
}

}  // namespace

std::vector<std::string> listed_words(std::string_view list) {
    std::vector<std::string> words;
    while (!list.empty()) {
        const auto word = list.substr(0, list.find_first_of(", \t\"'"));
        list.remove_prefix(std::min(word.size() + 1, list.size()));
        if (!word.empty()) words.emplace_back(word);
    }
    return words;
}

std::vector<std::string> host_patterns(const std::vector<std::string>& words) {
    std::vector<std::string> patterns;
    for (std::string_view word : words) {
        if (word.contains("://")) word.remove_prefix(word.find("://") + 3);
        const std::string name = name_of_host(word.substr(0, word.find('/')));
        const auto other = name.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789.-_",
                                                  name.starts_with("*.") ? 1 : 0);
        if (name == "*" || (!name.empty() && other == std::string::npos)) {
            patterns.push_back(name);
        } else if (!is_ip_address(name)) {
            warn(
                "ignoring the host name '{}': expected a name such as api.example.com or "
                "*.example.com, separated from the next by a comma",
                one_line(word));
        }
    }
    return patterns;
}

bool is_own_host(std::string_view host, const std::vector<std::string>& patterns) {
    const std::string name = name_of_host(host);
    const auto matches = [&](std::string_view pattern) {
        return pattern.starts_with('*') ? name.ends_with(pattern.substr(1))
                                        : name == web::lower_case(pattern);
    };
    return is_ip_address(name) || name == "localhost" || std::ranges::any_of(patterns, matches);
}

}  // namespace tern::observe
