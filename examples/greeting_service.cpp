// A clustered service in a process of its own: it greets whoever sends a name, and counts the
// visitors. Every member runs it, and all of them count the same, because they see the same log.
//
//   tern node --data DIR --members LIST &    # on each member
//   example_greeting_service --data DIR      # beside each node

#include <fmt/format.h>

#include <memory>
#include <string>

#include "tern/cluster/service/run_service.hpp"
#include "tern/cluster/service/state_machine.hpp"

namespace {

class GreetingService final : public tern::cluster::StateMachine {
  public:
    GreetingService() { enable_exactly_once(); }

  private:
    void on_message(tern::cluster::ClientSession* sender, tern::ConstBytes name) override {
        answer(sender,
               fmt::format("Hello {}, you are visitor {}", tern::as_text(name), ++visitors_));
    }
    void save(tern::cluster::SnapshotWriter& snapshot) override {
        snapshot.write(std::to_string(visitors_));
    }
    void load(tern::ConstBytes record) override {
        visitors_ = std::stoll(std::string(tern::as_text(record)));
    }

    std::int64_t visitors_ = 0;
};

}  // namespace

int main(int argc, char** argv) {
    return tern::cluster::run_service(std::make_shared<GreetingService>(), argc, argv);
}
