#pragma once
// A fixture for members that are started with --data, as real processes on a private network.

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "tern/cluster/service/data_directory.hpp"
#include "tern/platform/posix/platform.hpp"
#include "tern/platform/property_text.hpp"
#include "tern/test_paths.hpp"
#include "tests/support/private_network.hpp"
#include "tests/support/scratch_directory.hpp"
#include "tests/support/tern_process.hpp"

namespace tern::support {

class MemberHosts : public ::testing::Test {
  protected:
    using Words = std::vector<std::string>;
    using Child = std::unique_ptr<platform::posix::Process>;

    explicit MemberHosts(int hosts) : hosts_(hosts) {}

    void SetUp() override {
        if (const auto reason = PrivateNetwork::why_not(); !reason.empty()) {
            GTEST_SKIP() << "this machine permits no network namespaces: " << reason;
        }
        network_.emplace(hosts_);
    }
    void TearDown() override {
        for (int host = 0; host < hosts_; ++host) {
            members_.erase(host);
            platform_.storage.remove_all(driver_directory(host));
        }
    }

    [[nodiscard]] std::string data(int host) const {
        return fmt::format("{}/{}/data", scratch_.path(), host);
    }
    [[nodiscard]] std::string driver_directory(int host) const {
        Properties properties;
        properties.set(cluster::kDataDirectorySetting, data(host));
        cluster::apply_data_directory(properties, platform_);
        return properties.get("aeron.dir", "");
    }
    [[nodiscard]] std::string member_file(int host) const {
        return platform::read_property_text(data(host) + "/member.conf", platform_.storage);
    }

    /// The first word is `tern` or an example. It runs on the clients' host, unless on_host() says
    /// otherwise.
    [[nodiscard]] static Child spawn(Words words) {
        const std::string tern = TERN_BINARY;
        words.front() = tern.substr(0, tern.rfind('/') + 1) + words.front();
        platform::posix::ProcessOptions options;
        options.arguments = std::move(words);
        options.output = platform::posix::Output::pipe;
        return std::make_unique<platform::posix::Process>(options);
    }
    [[nodiscard]] Child spawn_on(int host, const Words& words) const {
        Child child;
        network_->on_host(host, [&] { child = spawn(words); });
        return child;
    }
    static std::string run(const Words& words) { return expect_exit(*spawn(words), 0); }
    std::string run_on(int host, const Words& words, int exit_code = 0) const {
        return expect_exit(*spawn_on(host, words), exit_code);
    }

    void start(int host, const Words& flags, Words program = {"tern", "node"}) {
        program.insert(program.end(), {"--data", data(host)});
        if (std::ranges::any_of(flags, [](auto& flag) { return flag.starts_with("--members"); }))
            program.insert(program.end(), network_flags_.begin(), network_flags_.end());
        program.insert(program.end(), flags.begin(), flags.end());
        members_[host] = spawn_on(host, program);
    }
    void await_log(int host, std::string_view text) { await_line(*members_.at(host), text); }
    void await_health(int host) const {
        run({"tern", "health", data(host), "--wait", "--timeout", "100"});
    }
    void stop(int host) {
        members_.at(host)->terminate();
        expect_exit(*members_.at(host), 0);
        members_.erase(host);
    }
    void stop_all() {
        while (!members_.empty()) stop(members_.begin()->first);
    }
    [[nodiscard]] int leader() const {
        const std::int64_t deadline_ns = platform_.clock.nano_time() + kPatienceNs;
        while (platform_.clock.nano_time() < deadline_ns) {
            for (const auto& [host, process] : members_) await_health(host);
            for (const auto& [host, process] : members_) {
                const auto tool = spawn({"tern", "cluster-tool", data(host), "is-leader"});
                if (tool->wait(kPatienceNs) == 0) return host;
            }
        }
        throw Error("no member is the leader");
    }

    /// They go with `--members`. With these, empty members found their cluster by themselves.
    Words network_flags_{"--trusted-network", "-Dtern.cluster.join=false"};
    int hosts_;
    platform::Platform platform_ = platform::posix::make_platform();
    ScratchDirectory scratch_{platform_};
    std::optional<PrivateNetwork> network_;
    std::map<int, Child> members_;
};

}  // namespace tern::support
