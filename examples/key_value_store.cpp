// A replicated key-value store: every member of the cluster holds all of it, and what was answered
// is lost with none of them.
//
//   tern node --service none node.properties &           # on each member
//   example_key_value_store node.properties              # beside each node
//   example_failover_client AERON_DIR ENDPOINTS ada      # then: put colour green
//
// Commands: put KEY VALUE | get KEY | delete KEY | add KEY NUMBER | size
//
// Shown here: a state of any size with its snapshot, and requests that take effect once, though
// clients repeat them after a failover (numbered_requests.hpp).

#include <fmt/format.h>

#include <map>
#include <memory>
#include <string>

#include "examples/numbered_requests.hpp"
#include "tern/cluster/service/run_service.hpp"
#include "tern/cluster/service/state_machine.hpp"

namespace {

using example::next_word;
using example::to_number;

class KeyValueStore final : public tern::cluster::StateMachine {
  public:
    KeyValueStore() { enable_exactly_once(); }

    void on_message(tern::cluster::ClientSession* sender, tern::ConstBytes message) override {
        if (sender == nullptr) return;  // from another service of the node
        answer(sender, requests_.answer(tern::as_text(message), sender->id(),
                                        [this](const std::string&, std::string_view command) {
                                            return apply(command);
                                        }));
    }

    // One record for each key, "value KEY VALUE", and those of the requests.
    void save(tern::cluster::SnapshotWriter& snapshot) override {
        requests_.save(snapshot);
        for (const auto& [key, value] : values_) {
            snapshot.write(fmt::format("value {} {}", key, value));
        }
    }
    void load(tern::ConstBytes record) override {
        std::string_view text = tern::as_text(record);
        if (next_word(text) == "client") return requests_.load(text);
        const std::string key(next_word(text));
        values_[key] = text;
    }

  private:
    std::string apply(std::string_view command) {
        const std::string_view verb = next_word(command);
        const std::string key(next_word(command));
        if (verb == "size") return std::to_string(values_.size());
        if (key.empty())
            return "expected put KEY VALUE, get KEY, delete KEY, add KEY NUMBER or size";
        if (verb == "put") {
            values_[key] = command;
            return "done";
        }
        if (verb == "add") return add(key, command);
        const auto found = values_.find(key);
        if (found == values_.end()) return "not found";
        if (verb == "get") return found->second;
        if (verb != "delete") return fmt::format("unknown command: {}", verb);
        values_.erase(found);
        return "done";
    }

    std::string add(const std::string& key, std::string_view number) {
        const auto before = to_number(values_.contains(key) ? values_[key] : "0");
        const auto more = to_number(number);
        std::int64_t sum = 0;
        if (!before || !more || __builtin_add_overflow(*before, *more, &sum)) {
            return "both values must be integers, and their sum must fit in 64 bits";
        }
        return values_[key] = std::to_string(sum);
    }

    example::NumberedRequests requests_;
    std::map<std::string, std::string> values_;  // in the same order on every member
};

}  // namespace

int main(int argc, char** argv) {
    return tern::cluster::run_service(std::make_shared<KeyValueStore>(), argc, argv);
}
