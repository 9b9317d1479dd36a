// A matching engine for one instrument, replicated: orders meet in the order of the cluster's log,
// so that every member comes to the same trades.
//
//   tern node --service none node.properties &           # on each member
//   example_order_book node.properties                   # beside each node
//   example_failover_client AERON_DIR ENDPOINTS ada      # then: buy 100 at 250
//
// Commands: buy QUANTITY at PRICE | sell QUANTITY at PRICE | cancel ORDER | book
// Best price first, the older order first among equals. Who has an order in the book hears of its
// trades as "* ..."; prices are whole ticks.
//
// Shown here: messages to clients other than the one who asks.

#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>
#include <list>
#include <map>
#include <memory>
#include <string>

#include "examples/numbered_requests.hpp"
#include "tern/cluster/service/run_service.hpp"
#include "tern/cluster/service/state_machine.hpp"

namespace {

using example::next_word;
using example::to_number;

struct Order {
    std::int64_t id;
    std::string client;
    std::int64_t quantity;  // what is left of it
};

constexpr std::int64_t kMostQuantity = 1'000'000'000;

/// One side of the book. Prices are negative where the highest is the best, so that the best one
/// always comes first.
using Side = std::map<std::int64_t, std::list<Order>>;

class OrderBook final : public tern::cluster::StateMachine {
  public:
    void on_message(tern::cluster::ClientSession* sender, tern::ConstBytes message) override {
        if (sender == nullptr) return;  // from another service of the node
        answer(sender,
               requests_.answer(tern::as_text(message), sender->id(),
                                [this](const std::string& client, std::string_view command) {
                                    return apply(client, command);
                                }));
    }

    void save(tern::cluster::SnapshotWriter& snapshot) override {
        requests_.save(snapshot);
        snapshot.write(fmt::format("last {}", last_id_));
        for (const auto* side : {&buys_, &sells_}) {
            for (const auto& [price, orders] : *side) {
                for (const Order& order : orders) {
                    snapshot.write(fmt::format("{} {} {} {} {}", side == &buys_ ? "buy" : "sell",
                                               price, order.id, order.client, order.quantity));
                }
            }
        }
    }
    void load(tern::ConstBytes record) override {
        std::string_view text = tern::as_text(record);
        const std::string_view kind = next_word(text);
        if (kind == "client") return requests_.load(text);
        const std::int64_t first = to_number(next_word(text)).value();
        if (kind == "last") {
            last_id_ = first;
            return;
        }
        const std::int64_t id = to_number(next_word(text)).value();
        const std::string client(next_word(text));
        side(kind)[first].push_back({id, client, to_number(text).value()});
    }

  private:
    Side& side(std::string_view kind) { return kind == "buy" ? buys_ : sells_; }

    std::string apply(const std::string& client, std::string_view command) {
        const std::string_view verb = next_word(command);
        if (verb == "book") return fmt::format("{} | {}", best(buys_), best(sells_));
        const auto number = to_number(next_word(command));
        if (verb == "cancel" && number) return cancel(client, *number);
        const bool has_price = next_word(command) == "at";
        const auto price = to_number(command);
        const bool is_order = (verb == "buy" || verb == "sell") && has_price && number && price;
        if (!is_order || *number <= 0 || *number > kMostQuantity || *price <= 0) {
            return "expected buy|sell QUANTITY at PRICE, cancel ORDER or book";
        }
        return place(client, verb, *number, *price);
    }

    std::string place(const std::string& client, std::string_view verb, std::int64_t quantity,
                      std::int64_t price) {
        const bool is_buy = verb == "buy";
        Order order{++last_id_, client, quantity};
        Side& others = is_buy ? sells_ : buys_;
        const std::int64_t limit = is_buy ? price : -price;
        while (order.quantity > 0 && !others.empty() && others.begin()->first <= limit) {
            trade(order, others, others.begin());
        }
        const std::int64_t traded = quantity - order.quantity;
        if (order.quantity > 0) side(verb)[is_buy ? -price : price].push_back(order);
        return fmt::format("order {}: {} traded, {} in the book", order.id, traded, order.quantity);
    }

    /// With the oldest order of the best price.
    void trade(Order& order, Side& others, Side::iterator level) {
        Order& other = level->second.front();
        const std::int64_t quantity = std::min(order.quantity, other.quantity);
        order.quantity -= quantity;
        other.quantity -= quantity;
        answer(cluster().session(requests_.session_of(other.client)),
               fmt::format("* order {}: {} traded at {}, {} in the book", other.id, quantity,
                           std::abs(level->first), other.quantity));
        if (other.quantity == 0) level->second.pop_front();
        if (level->second.empty()) others.erase(level);
    }

    std::string cancel(const std::string& client, std::int64_t id) {
        for (Side* const side : {&buys_, &sells_}) {
            for (auto level = side->begin(); level != side->end(); ++level) {
                const auto order = std::ranges::find(level->second, id, &Order::id);
                if (order == level->second.end() || order->client != client) continue;
                level->second.erase(order);
                if (level->second.empty()) side->erase(level);
                return fmt::format("order {} was cancelled", id);
            }
        }
        return fmt::format("you have no order {} in the book", id);
    }

    static std::string best(const Side& side) {
        if (side.empty()) return "none";
        std::int64_t quantity = 0;
        for (const Order& order : side.begin()->second) quantity += order.quantity;
        return fmt::format("{} at {}", quantity, std::abs(side.begin()->first));
    }

    example::NumberedRequests requests_;
    Side buys_;  // by negative price
    Side sells_;
    std::int64_t last_id_ = 0;
};

}  // namespace

int main(int argc, char** argv) {
    return tern::cluster::run_service(std::make_shared<OrderBook>(), argc, argv);
}
