#pragma once
// A fixture for three real members with the counter service, and a fourth host to spare.

#include "tests/support/certified_hosts.hpp"

namespace tern::support {

class CounterHosts : public CertifiedHosts {
  protected:
    void start_counter(int host, const std::string& list = kMembers, Words flags = {}) {
        flags.insert(flags.end(), {"--members", list, "--service", "counter"});
        start(host, flags);
    }
    void start_three(const Words& flags = {}) {
        for (const int host : {0, 1, 2}) start_counter(host, kMembers, flags);
        for (const int host : {0, 1, 2}) await_health(host);
    }

    static std::string add(int number, const std::string& list = kMembers) {
        return run({"tern", "counter", "add", std::to_string(number), "--endpoints", list,
                    "--timeout", "60"});
    }
    std::string tool(int host, Words words, int exit_code = 0) const {
        words.insert(words.begin(), {"tern", "cluster-tool", data(host)});
        return expect_exit(*spawn(words), exit_code);
    }
    /// It runs in the directory that holds each host's `N/data`.
    void shell(const std::string& command, int host = 0) const {
        network_->run_on_host(host, fmt::format("cd '{}' && {}", scratch_.path(), command));
    }
};

}  // namespace tern::support
