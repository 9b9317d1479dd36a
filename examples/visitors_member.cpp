// A whole cluster member in one process, with a service that counts its visitors.
//
//   example_visitors_member --data DIR --members localhost:9000

#include <fmt/format.h>

#include <cstdint>
#include <string>

#include "tern/cluster/service/state_machine.hpp"
#include "tern/node/run_member.hpp"

namespace {

class Visitors final : public tern::cluster::StateMachine {
    void on_message(tern::cluster::ClientSession* sender, tern::ConstBytes name) override {
        answer(sender, fmt::format("Hello {}, you are visitor {}", tern::as_text(name), ++count_));
    }
    void save(tern::cluster::SnapshotWriter& snapshot) override {
        snapshot.write(std::to_string(count_));
    }
    void load(tern::ConstBytes record) override {
        count_ = std::stoll(std::string(tern::as_text(record)));
    }

    std::int64_t count_ = 0;
};

}  // namespace

int main(int argc, char** argv) { return tern::node::run_member<Visitors>(argc, argv); }
