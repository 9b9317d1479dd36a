// The member for http_test.py. It replies with its caller and a count, and emits each command.

#include <fmt/format.h>

#include <chrono>
#include <filesystem>
#include <string>
#include <thread>

#include "tern/base/error.hpp"
#include "tern/cluster/client/events.hpp"
#include "tern/cluster/service/state_machine.hpp"
#include "tern/node/run_member.hpp"

namespace {

class CallerEcho final : public tern::cluster::StateMachine {
  public:
    CallerEcho() {
        enable_queries();
        enable_events({.max_bytes = 256 << 10});
    }

  private:
    static void hold() {
        while (std::filesystem::exists("hold"))
            std::this_thread::sleep_for(std::chrono::milliseconds(10));
    }

    [[nodiscard]] bool throws_before_changes() const override { return true; }
    void on_message(tern::cluster::ClientSession* sender, tern::ConstBytes command) override {
        if (tern::as_text(command) == "throw" ||
            (tern::as_text(command) == "change" && std::filesystem::exists("changed")))
            throw tern::Error("as requested");
        if (tern::as_text(command) == "hold" || (tern::as_text(command) == "hold followers" &&
                                                 cluster().role() != tern::cluster::Role::leader))
            hold();
        emit(tern::as_text(command).substr(0, tern::cluster::kMaxEventLength));
        answer(sender, fmt::format("{}:{}", tern::as_text(sender->encoded_principal()), ++count_));
        set_metric("commands", count_);
    }
    /// A query that is not empty gives the length of its reply.
    void on_query(std::string_view caller, tern::ConstBytes query,
                  std::string& reply) const override {
        if (tern::as_text(query) == "hold") return hold();
        reply = fmt::format("{}:{}", caller, count_);
        if (!query.empty()) reply.resize(std::stoul(std::string(tern::as_text(query))));
    }
    void save(tern::cluster::SnapshotWriter& snapshot) override {
        hold();
        snapshot.write(std::to_string(count_));
    }
    void load(tern::ConstBytes record) override {
        count_ = std::stoll(std::string(tern::as_text(record)));
    }

    std::int64_t count_ = 0;
};

}  // namespace

int main(int argc, char** argv) { return tern::node::run_member<CallerEcho>(argc, argv); }
