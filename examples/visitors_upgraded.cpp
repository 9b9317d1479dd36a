// The service of visitors_member.cpp after an upgrade (docs/service-versions.md). Version 0 counts
// every visit. Version 1 gives a returning visitor the same number again.
//
//     example_visitors_upgraded --data data

#include <fmt/format.h>

#include <map>
#include <optional>
#include <string>

#include "tern/cluster/service/state_machine.hpp"
#include "tern/node/run_member.hpp"

using namespace tern;

namespace {

class ReturningVisitors final : public cluster::StateMachine {
  public:
    ReturningVisitors() { enable_exactly_once(); }

  private:
    [[nodiscard]] std::optional<cluster::ServiceVersions> implemented_versions() const override {
        return cluster::ServiceVersions{.oldest = 0, .newest = 1};
    }
    void on_message(cluster::ClientSession* sender, ConstBytes message) override {
        const std::string name(as_text(message));
        answer(sender, fmt::format("Hello {}, you are visitor {}", name, number_of(name)));
    }
    // Under version 0 there are no names, so the earlier program can load the snapshot.
    void save(cluster::SnapshotWriter& snapshot) override {
        snapshot.write(std::to_string(count_));
        for (const auto& [name, number] : numbers_) {
            snapshot.write(fmt::format("{} {}", number, name));
        }
    }
    void load(ConstBytes record) override {
        const std::string text(as_text(record));
        const auto space = text.find(' ');
        (space == std::string::npos ? count_ : numbers_[text.substr(space + 1)]) = std::stoll(text);
    }

    std::int64_t number_of(const std::string& name) {
        if (cluster().service_version() == 0) return ++count_;
        std::int64_t& number = numbers_[name];
        if (number == 0) number = ++count_;
        return number;
    }

    std::int64_t count_ = 0;
    std::map<std::string, std::int64_t> numbers_;
};

}  // namespace

int main(int argc, char** argv) { return node::run_member<ReturningVisitors>(argc, argv); }
