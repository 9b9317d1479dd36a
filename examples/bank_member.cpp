// A bank whose state is in an SQL store: accounts, transfers, holds that expire, and a permanent
// history. example_bank_worker pays the holds out. docs/store.md runs both.

#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

#include "tern/cluster/service/handlers.hpp"
#include "tern/node/run_member.hpp"

namespace {

using namespace tern::cluster;

constexpr const char* kSchema = R"(
    CREATE TABLE accounts(name TEXT PRIMARY KEY, balance INTEGER NOT NULL CHECK (balance >= 0)) STRICT;
    CREATE TABLE holds(id INTEGER PRIMARY KEY, account TEXT REFERENCES accounts, amount INTEGER,
                       state TEXT DEFAULT 'held') STRICT;
    CREATE TABLE history(time TEXT DEFAULT CURRENT_TIMESTAMP, account TEXT, amount INTEGER, reason TEXT,
                         caller TEXT) STRICT;
)";

struct Account {
    std::string account;
    TERN_FIELDS(account)
};
struct Opening {
    std::string account;
    std::int32_t amount = 0;
    TERN_FIELDS(account, amount)
    static constexpr auto kLimits = R"({"amount": {"minimum": 1}})";
};
struct Transfer {
    std::string source;
    std::string target;
    std::int32_t amount = 0;
    TERN_FIELDS(source, target, amount)
    static constexpr auto kLimits = Opening::kLimits;
};
struct NewHold {
    std::string account;
    std::int32_t amount = 0;
    std::uint16_t seconds = 0;
    TERN_FIELDS(account, amount, seconds)
    static constexpr auto kLimits = Opening::kLimits;
};
struct Hold {
    std::int64_t hold = 0;
    TERN_FIELDS(hold)
};
struct Payout {
    std::int64_t hold = 0;
    std::string account;
    std::int64_t amount = 0;
    TERN_FIELDS(hold, account, amount)
};
struct InsufficientFunds {
    static constexpr ProblemKind kProblem{409, "insufficient_funds"};
    std::int64_t balance = 0;
    TERN_FIELDS(balance)
};

class Bank final : public StoredStateMachine {
  public:
    Bank() : StoredStateMachine({kSchema}) {
        enable_events({.consumers = {"payouts"}});
        add_handler(as_command("open", this, &Bank::open));
        add_handler(as_command("transfer", this, &Bank::transfer).refuses<InsufficientFunds>());
        add_handler(as_command("hold", this, &Bank::hold).refuses<InsufficientFunds>());
        add_handler(as_command("pay", this, &Bank::pay));
        add_handler(as_command("paid", this, &Bank::paid));
        add_handler(as_command("expire", this, &Bank::expire).internal());
        add_handler(as_query("balance", this, &Bank::balance));
    }

  private:
    void open(const Opening& it) {
        if (store().execute("INSERT OR IGNORE INTO accounts VALUES (?, 0)", it.account).changes ==
            0)
            throw Problem(409, "account_exists");
        book(it.account, it.amount, "opened");
    }

    /// If the second booking is refused, the first is undone too.
    void transfer(const Transfer& it) {
        book(it.source, -it.amount, "transfer");
        book(it.target, it.amount, "transfer");
    }

    /// Sets the amount aside, and returns it unless it is paid in time.
    Hold hold(const NewHold& it) {
        book(it.account, -it.amount, "hold");
        const Hold hold = rows_as<Hold>(
            store().execute("INSERT INTO holds(account, amount) VALUES (?, ?) RETURNING id AS hold",
                            it.account, it.amount))[0];
        schedule_command(std::chrono::seconds(it.seconds), named_request("expire", hold));
        return hold;
    }

    void pay(const Hold& it) { emit(json_text(advance(it, "held", "paying"))); }
    void paid(const Hold& it) { advance(it, "paying", "paid"); }
    void expire(const Hold& it) {
        const Payout held = advance(it, "held", "expired");
        book(held.account, held.amount, "hold expired");
    }

    [[nodiscard]] std::int64_t balance(const Account& it) const {
        const auto found =
            store().execute("SELECT balance FROM accounts WHERE name = ?", it.account);
        if (found.empty()) throw Problem(404, "no_such_account");
        return found.value().integer();
    }

    void book(const std::string& account, std::int64_t amount, const char* reason) {
        if (const std::int64_t funds = balance({account}); funds + amount < 0)
            throw problem(InsufficientFunds{funds});
        store().execute("UPDATE accounts SET balance = balance + ? WHERE name = ?", amount,
                        account);
        store().execute("INSERT INTO history(account, amount, reason, caller) VALUES (?, ?, ?, ?)",
                        account, amount, reason, caller());
    }

    /// Refuses unless the hold is in the state `from`.
    Payout advance(const Hold& it, const char* from, const char* to) {
        const auto found =
            rows_as<Payout>(store().execute("UPDATE holds SET state = ? WHERE id = ? AND state = ? "
                                            "RETURNING id AS hold, account, amount",
                                            to, it.hold, from));
        if (found.empty()) throw Problem(404, "no_such_hold");
        return found[0];
    }
};

}  // namespace

int main(int argc, char** argv) { return tern::node::run_member<Bank>(argc, argv); }
