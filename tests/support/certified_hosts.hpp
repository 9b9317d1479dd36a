#pragma once
// A fixture for members with certificates, as real processes on a private network.

#include <string>

#include "tests/support/member_hosts.hpp"

namespace tern::support {

class CertifiedHosts : public MemberHosts {
  protected:
    static constexpr const char* kMembers = "10.77.0.1:9000,10.77.0.2:9000,10.77.0.3:9000";

    CertifiedHosts() : MemberHosts(4) { certs({"init"}); }

    [[nodiscard]] std::string path(const std::string& name) const {
        return scratch_.path() + "/" + name;
    }
    /// Runs `tern certs COMMAND DIR ...`.
    std::string certs(Words words, int exit_code = 0) const {
        words.insert(words.begin() + 1, path("certs"));
        words.insert(words.begin(), {"tern", "certs"});
        return expect_exit(*spawn(words), exit_code);
    }
    /// Returns the new certificate directory.
    std::string issue(const std::string& name, const std::string& role) const {
        certs({"issue", name, role});
        return path("certs/" + name);
    }
    std::string write_secret(const std::string& name, const std::string& text) const {
        platform_.storage
            .create(path(name),
                    {.exclusive = false, .visibility = platform::Visibility::owner_only})
            ->write_at(0, as_bytes(text));
        return path(name);
    }
    void start_members(const std::string& service, const Words& more = {}) {
        for (const int id : {0, 1, 2}) issue(fmt::format("m{}", id), fmt::format("member:{}", id));
        for (const int id : {0, 1, 2}) {
            Words flags{"--members", kMembers,  "--service",
                        service,     "--certs", path(fmt::format("certs/m{}", id))};
            flags.insert(flags.end(), more.begin(), more.end());
            start(id, flags);
        }
    }
    static std::string ask(Words words, const Words& identity, int exit_code = 0) {
        words.insert(words.begin(), "tern");
        words.insert(words.end(), {"--endpoints", kMembers});
        words.insert(words.end(), identity.begin(), identity.end());
        return expect_exit(*spawn(words), exit_code);
    }
};

}  // namespace tern::support
