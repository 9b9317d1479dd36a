// The list of `tern bench cluster --hosts`: ssh must not take an accepted host for an option or a
// command.

#include "lab/bench/remote_host.hpp"
#include "tests/fuzz/target.hpp"

using namespace tern;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    std::vector<tools::bench::HostEntry> hosts;
    fuzz::allow_errors(
        [&] { hosts = tools::bench::parse_hosts(as_text(fuzz::input(data, size))); });
    fuzz::require(hosts.empty() || hosts.size() == 3);
    for (const auto& [destination, address] : hosts) {
        fuzz::require(!destination.empty() && !destination.starts_with('-'));
        fuzz::require((destination + address).find_first_of(" \t\n'\"`$;|&%\\") ==
                      std::string::npos);
    }
    return 0;
}
