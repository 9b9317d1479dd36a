#pragma once
// A replicated matching engine for one instrument. The best price trades first, and the older order
// first among equals. Prices are whole ticks. The service trusts the trader's name in a request.
//
// Requests  TRADER COMMAND, or TRADER NUMBER COMMAND from a plain client (numbered_requests.hpp)
// Commands  buy QUANTITY at PRICE | sell QUANTITY at PRICE | cancel ORDER | book
// Queries   book (the best prices) | state (every price level and the recent trades, as JSON)
// Events    JSON objects that each describe an order in the book. The type "add" puts a quantity
//           into the book, and the types "trade" and "cancel" take one out.

#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>
#include <deque>
#include <list>
#include <map>
#include <nlohmann/json.hpp>
#include <stdexcept>
#include <string>

#include "examples/numbered_requests.hpp"
#include "tern/cluster/service/state_machine.hpp"

namespace example {

struct Order {
    std::int64_t id;
    std::string client;
    std::int64_t quantity;  // what is left of it
};

inline constexpr std::int64_t kMostQuantity = 1'000'000'000;
inline constexpr std::size_t kRecentTrades = 16;
inline constexpr std::size_t kShownNameLength = 32;

/// One side of the book. Prices are negative where the highest is the best, so that the best one
/// always comes first.
using Side = std::map<std::int64_t, std::list<Order>>;

class OrderBook final : public tern::cluster::StateMachine {
  public:
    OrderBook() {
        enable_queries();
        enable_events({.consumers = {"trades"}, .since_version = 1});
    }

    /// Version 0 has only numbered requests and no events. A new cluster starts at version 1.
    [[nodiscard]] std::optional<tern::cluster::ServiceVersions> implemented_versions()
        const override {
        return {{.oldest = 0, .newest = 1}};
    }

    void on_message(tern::cluster::ClientSession* sender, tern::ConstBytes message) override {
        if (sender == nullptr) return;  // from another service of the node
        std::string_view rest = tern::as_text(message);
        const std::string trader(next_word(rest));
        const bool is_numbered = to_number(rest.substr(0, rest.find(' '))).has_value();
        if (!trader.empty() && !is_numbered && cluster().service_version() > 0) {
            return answer(sender, apply(trader, rest));
        }
        answer(sender,
               requests_.answer(tern::as_text(message), sender->id(),
                                [this](const std::string& client, std::string_view command) {
                                    return apply(client, command);
                                }));
    }

    void on_query(std::string_view /*caller*/, tern::ConstBytes request,
                  std::string& reply) const override {
        if (tern::as_text(request) == "book") {
            reply = best_prices();
        } else if (tern::as_text(request) == "state") {
            reply = Json{{"orders", last_id_},
                         {"buy", levels(buys_)},
                         {"sell", levels(sells_)},
                         {"trades", recent_trades_}}
                        .dump();
        } else {
            throw std::invalid_argument("expected the query book or state");
        }
    }

    void save(tern::cluster::SnapshotWriter& snapshot) override {
        requests_.save(snapshot);
        snapshot.write(fmt::format("last {}", last_id_));
        for (const Json& recent : recent_trades_) snapshot.write("trade " + recent.dump());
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
        if (kind == "trade") return recent_trades_.push_back(Json::parse(text));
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
    using Json = nlohmann::ordered_json;

    Side& side(std::string_view kind) { return kind == "buy" ? buys_ : sells_; }

    std::string apply(const std::string& client, std::string_view command) {
        const std::string_view verb = next_word(command);
        if (verb == "book") return best_prices();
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
        if (order.quantity > 0) {
            side(verb)[-limit].push_back(order);
            publish(describe("add", order, -limit, order.quantity));
        }
        return fmt::format("order {}: {} traded, {} in the book", order.id, traded, order.quantity);
    }

    /// With the oldest order of the best price.
    void trade(Order& order, Side& others, Side::iterator level) {
        Order& other = level->second.front();
        const std::int64_t quantity = std::min(order.quantity, other.quantity);
        order.quantity -= quantity;
        other.quantity -= quantity;
        Json event = describe("trade", other, level->first, quantity);
        event["taker"] = shown_name(order.client);
        publish(event);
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
                publish(describe("cancel", *order, level->first, order->quantity));
                level->second.erase(order);
                if (level->second.empty()) side->erase(level);
                return fmt::format("order {} was cancelled", id);
            }
        }
        return fmt::format("you have no order {} in the book", id);
    }

    void publish(const Json& event) {
        if (cluster().service_version() == 0) return;
        const std::string text = event.dump(-1, ' ', false, Json::error_handler_t::replace);
        emit(text);
        if (event.at("type") != "trade") return;
        recent_trades_.push_front(Json::parse(text));
        if (recent_trades_.size() > kRecentTrades) recent_trades_.pop_back();
    }

    static Json describe(std::string_view type, const Order& order, std::int64_t signed_price,
                         std::int64_t quantity) {
        return {{"type", type},
                {"order", order.id},
                {"trader", shown_name(order.client)},
                {"side", signed_price < 0 ? "buy" : "sell"},
                {"quantity", quantity},
                {"price", std::abs(signed_price)}};
    }

    /// Events have a size limit, and PostgreSQL cannot store a NUL in text.
    static std::string shown_name(const std::string& client) {
        std::string name = client.substr(0, kShownNameLength);
        std::ranges::replace(name, '\0', '?');
        return name;
    }

    static std::int64_t total(const std::list<Order>& orders) {
        std::int64_t quantity = 0;
        for (const Order& order : orders) quantity += order.quantity;
        return quantity;
    }

    static Json levels(const Side& side) {
        Json result = Json::array();
        for (const auto& [price, orders] : side) {
            result.push_back({{"price", std::abs(price)}, {"quantity", total(orders)}});
        }
        return result;
    }

    static std::string best(const Side& side) {
        if (side.empty()) return "none";
        return fmt::format("{} at {}", total(side.begin()->second), std::abs(side.begin()->first));
    }

    [[nodiscard]] std::string best_prices() const {
        return fmt::format("{} | {}", best(buys_), best(sells_));
    }

    NumberedRequests requests_;
    Side buys_;  // by negative price
    Side sells_;
    std::int64_t last_id_ = 0;
    std::deque<Json> recent_trades_;  // newest first
};

}  // namespace example
