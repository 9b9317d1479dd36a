// The README's service: a whole cluster member with one named command.
//
//   example_guest_book --data DIR --members localhost:9000 --http 8080

#include <cstdint>
#include <string>

#include "tern/cluster/service/handlers.hpp"
#include "tern/node/run_member.hpp"

namespace {

struct Visit {
    std::string name;
    TERN_FIELDS(name)
};

struct Welcome {
    std::string name;
    std::int64_t visitor = 0;
    TERN_FIELDS(name, visitor)
};

class GuestBook final : public tern::cluster::StateMachine {
  public:
    GuestBook() { add_handler(tern::cluster::as_command("visit", this, &GuestBook::visit)); }

  private:
    Welcome visit(const Visit& visit) { return {visit.name, ++count_}; }

    void save(tern::cluster::SnapshotWriter& snapshot) override {
        snapshot.write(std::to_string(count_));
    }
    void load(tern::ConstBytes record) override {
        count_ = std::stoll(std::string(tern::as_text(record)));
    }

    std::int64_t count_ = 0;
};

}  // namespace

int main(int argc, char** argv) { return tern::node::run_member<GuestBook>(argc, argv); }
