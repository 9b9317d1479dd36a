// A bank whose state is in an SQL store: accounts, transfers, holds that expire, and a permanent
// history. example_bank_worker pays the holds out. docs/store.md runs both.
//
//   open NAME AMOUNT            transfer FROM TO AMOUNT
//   hold NAME AMOUNT SECONDS    sets the amount aside, and returns it unless it is paid in time
//   pay HOLD                    emits "HOLD NAME AMOUNT" for the worker, which reports `paid HOLD`
//
// A query is the name of an account.

#include <fmt/format.h>

#include <cstdint>
#include <sstream>
#include <string>

#include "tern/cluster/service/state_machine.hpp"
#include "tern/node/run_member.hpp"

namespace {

using tern::cluster::Refusal;

constexpr const char* kSchema = R"(
    CREATE TABLE accounts(name TEXT PRIMARY KEY, balance INTEGER NOT NULL CHECK (balance >= 0)) STRICT;
    CREATE TABLE holds(id INTEGER PRIMARY KEY, account TEXT REFERENCES accounts, amount INTEGER,
                       state TEXT DEFAULT 'held') STRICT;
    CREATE TABLE history(time TEXT DEFAULT CURRENT_TIMESTAMP, account TEXT, amount INTEGER, reason TEXT) STRICT;
)";
constexpr std::int64_t kMaxAmount = 1'000'000'000;
constexpr std::int64_t kMaxHoldSeconds = 30 * 86'400;

class Bank final : public tern::cluster::StoredStateMachine {
  public:
    Bank() : StoredStateMachine({kSchema}) {
        enable_queries();
        enable_events({.consumers = {"payouts"}});
    }

  private:
    void on_message(tern::cluster::ClientSession* sender, tern::ConstBytes message) override {
        std::istringstream words{std::string(tern::as_text(message))};
        std::string verb;
        words >> verb;
        answer(sender, apply(verb, words));
    }

    std::string apply(const std::string& verb, std::istream& words) {
        std::string name;
        std::string target;
        std::int64_t amount = 0;
        std::int64_t number = 0;
        const auto read = [&](std::int64_t& value, std::int64_t max) {
            return words >> value && value > 0 && value <= max;
        };
        if (verb == "open" && words >> name && read(amount, kMaxAmount)) return open(name, amount);
        if (verb == "transfer" && words >> name >> target && read(amount, kMaxAmount))
            return transfer(name, target, amount);
        if (verb == "hold" && words >> name && read(amount, kMaxAmount) &&
            read(number, kMaxHoldSeconds))
            return hold(name, amount, number);
        if (verb == "pay" && words >> number) return pay(number);
        if (verb == "paid" && words >> number)
            return advance(number, "paying", "paid").empty() ? "no such payout" : "ok";
        throw Refusal("invalid command");
    }

    std::string open(const std::string& name, std::int64_t amount) {
        if (store().execute("INSERT OR IGNORE INTO accounts VALUES (?, 0)", name).changes == 0)
            throw Refusal("the account exists");
        book(name, amount, "opened");
        return "ok";
    }

    std::string transfer(const std::string& source, const std::string& target,
                         std::int64_t amount) {
        if (balance(target) < 0) throw Refusal("no such account");
        if (balance(source) < amount) throw Refusal("insufficient funds");
        book(source, -amount, "to " + target);
        book(target, amount, "from " + source);  // If this throws, the line above is undone too.
        return "ok";
    }

    std::string hold(const std::string& name, std::int64_t amount, std::int64_t seconds) {
        if (balance(name) < amount) throw Refusal("insufficient funds");
        const std::int64_t id =
            store()
                .execute("INSERT INTO holds(account, amount) VALUES (?, ?) RETURNING id", name,
                         amount)
                .value()
                .integer();
        book(name, -amount, fmt::format("hold {}", id));
        cluster().schedule_timer(
            id, cluster().time() + (seconds * 1'000'000'000 / nanos_per(cluster().time_unit())));
        return fmt::format("hold {}", id);
    }

    std::string pay(std::int64_t id) {
        const auto held = advance(id, "held", "paying");
        if (held.empty()) throw Refusal("no such hold");
        cluster().cancel_timer(id);
        emit(fmt::format("{} {} {}", id, held.row()[0].text(), held.row()[1].integer()));
        return "ok";
    }

    void on_timer_event(std::int64_t id, std::int64_t /*timestamp*/) override {
        for (const auto& hold : advance(id, "held", "expired"))
            book(hold[0].text(), hold[1].integer(), fmt::format("hold {} expired", id));
    }

    void on_query(std::string_view /*caller*/, tern::ConstBytes name,
                  std::string& reply) const override {
        const std::int64_t amount = balance(tern::as_text(name));
        if (amount < 0) throw Refusal("no such account");
        reply = std::to_string(amount);
    }

    /// Returns -1 if there is no such account.
    [[nodiscard]] std::int64_t balance(std::string_view name) const {
        const auto found = store().execute("SELECT balance FROM accounts WHERE name = ?", name);
        return found.empty() ? -1 : found.value().integer();
    }

    void book(const std::string& name, std::int64_t amount, const std::string& reason) {
        store().execute("UPDATE accounts SET balance = balance + ? WHERE name = ?", amount, name);
        store().execute("INSERT INTO history(account, amount, reason) VALUES (?, ?, ?)", name,
                        amount, reason);
    }

    /// Returns the hold's account and amount if it was in the state `from`.
    tern::cluster::SqlResult advance(std::int64_t id, const char* from, const char* to) {
        return store().execute(
            "UPDATE holds SET state = ? WHERE id = ? AND state = ? RETURNING account, amount", to,
            id, from);
    }
};

}  // namespace

int main(int argc, char** argv) { return tern::node::run_member<Bank>(argc, argv); }
