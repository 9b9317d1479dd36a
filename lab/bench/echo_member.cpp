// tern bench echo-member: the member that several benchmarks measure.

#include <array>
#include <memory>
#include <string>
#include <vector>

#include "lab/bench/benches.hpp"
#include "tern/cluster/service/handlers.hpp"
#include "tern/node/run_member.hpp"
#include "tern/platform/posix/platform.hpp"
#include "tern/tools/command_line.hpp"

namespace tern::tools::bench {
namespace {

struct EchoText {
    std::string text;
    TERN_FIELDS(text)
};

class EchoMachine final : public cluster::StateMachine {
  public:
    EchoMachine() { add_handler(cluster::as_command("echo", this, &EchoMachine::echo)); }
    EchoText echo(EchoText text) { return text; }  // NOLINT(*-to-static): A handler is a method.
    void on_message(cluster::ClientSession* sender, ConstBytes message) override {
        answer(sender, message);
    }
    void save(cluster::SnapshotWriter& /*snapshot*/) override {}
    void load(ConstBytes /*record*/) override {}
};

}  // namespace

void add_echo_member(Command& bench) {
    auto flags = std::make_shared<std::array<std::string, 3>>();
    Command command =
        bench.add_command("echo-member", "Run the C++ member that other benchmarks measure");
    command.add_option("--data", flags->at(0), "Directory for the member's data").required();
    command.add_option("--members", flags->at(1), "The members' endpoints").required();
    command.add_option("--id", flags->at(2), "The member's place in that list");
    command.footer("Example: tern bench echo-member --data echo --members localhost:9000");
    auto settings = std::make_shared<std::vector<std::string>>();
    command.add_option("-D", *settings, "Set one property; may be repeated")
        .value_name("NAME=VALUE")
        .one_at_a_time();
    command.run([flags, settings] {
        std::vector argv{"tern", "--data", flags->at(0).c_str(), "--members", flags->at(1).c_str()};
        if (!flags->at(2).empty()) argv.insert(argv.end(), {"--id", flags->at(2).c_str()});
        for (std::string& setting : *settings) argv.push_back(setting.insert(0, "-D").c_str());
        if (node::run_member<EchoMachine>(static_cast<int>(argv.size()), argv.data()) != 0) {
            throw Error("the echo member failed");
        }
    });
}

}  // namespace tern::tools::bench
