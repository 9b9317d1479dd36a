#pragma once
// The names by which callers may address a server. Any other name may be a stranger's, who has
// pointed it at this machine to reach the server from a web page (OBS-10).

#include <string>
#include <string_view>
#include <vector>

namespace tern::observe {

/// Splits a setting at commas and blanks, and removes quotes around the words.
[[nodiscard]] std::vector<std::string> listed_words(std::string_view list);

/// Takes names, also with a port or as URLs, and the wildcards `*.example.com` and `*`. It warns of
/// any other word.
[[nodiscard]] std::vector<std::string> host_patterns(const std::vector<std::string>& words);

/// Whether the value of a Host header is an IP address or localhost, or matches a pattern.
[[nodiscard]] bool is_own_host(std::string_view host, const std::vector<std::string>& patterns);

}  // namespace tern::observe
