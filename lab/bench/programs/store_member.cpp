// The transaction of TPC-B on a store, for `./dev bench store`.
//
//   store_member member ACCOUNTS FLAG...      the flags of any member
//   store_member wide-member ACCOUNTS FLAG... the same with accounts of 1 KiB
//   store_member indexed-member ACCOUNTS FLAG...  the history has a random key and two indexes
//   store_member client MEMBERS ACCOUNTS SECONDS
//   store_member load MEMBERS ACCOUNTS SECONDS    prints only the rate
//   store_member paced MEMBERS ACCOUNTS SECONDS   1,000 transactions a second
//   store_member pad MEMBERS MIB              lengthens the log, and changes no row
//   store_member events-member 0 OPTIONS...   keeps each call's key and event for a day
//   store_member produce MEMBERS CALLS        makes keyed calls while the consumer is away
//   store_member consume MEMBERS CALLS        checks that their keys and events are all there
//   store_member alone ACCOUNTS SECONDS       the same statements on SQLite alone, in memory

#include <fmt/format.h>
#include <sqlite3.h>

#include <algorithm>
#include <chrono>
#include <random>
#include <string>
#include <thread>
#include <vector>

#include "lab/bench/programs/paced_load.hpp"
#include "tern/cluster/service/state_machine.hpp"
#include "tern/node/embedded_client.hpp"
#include "tern/node/run_member.hpp"

namespace tpcb {
namespace {

using Clock = std::chrono::steady_clock;

struct Transaction {
    std::int64_t account, teller, branch, delta;
};

constexpr std::array kStatements{"UPDATE accounts SET balance = balance + ?2 WHERE id = ?1",
                                 "SELECT balance FROM accounts WHERE id = ?1",
                                 "UPDATE tellers SET balance = balance + ?2 WHERE id = ?1",
                                 "UPDATE branches SET balance = balance + ?2 WHERE id = ?1",
                                 "INSERT INTO history VALUES (?1, ?2, ?3, ?4, ?5)"};

/// As in pgbench, a branch has 10 tellers and 100,000 accounts.
std::int64_t branches(std::int64_t accounts) {
    return std::max<std::int64_t>(accounts / 100'000, 1);
}

std::string schema(std::int64_t accounts, int filler = 84) {
    return fmt::format(
        "CREATE TABLE accounts(id INTEGER PRIMARY KEY, balance, filler);"
        "CREATE TABLE tellers(id INTEGER PRIMARY KEY, balance);"
        "CREATE TABLE branches(id INTEGER PRIMARY KEY, balance);"
        "CREATE TABLE history(account, delta, teller, branch, time);"
        "WITH RECURSIVE n(i) AS (SELECT 0 UNION ALL SELECT i + 1 FROM n LIMIT {}) "
        "INSERT INTO accounts SELECT i, 0, zeroblob({}) FROM n;"
        "INSERT INTO tellers SELECT id, 0 FROM accounts ORDER BY id LIMIT {} * 10;"
        "INSERT INTO branches SELECT id, 0 FROM accounts ORDER BY id LIMIT {};",
        accounts, filler, branches(accounts), branches(accounts));
}

Transaction draw(std::mt19937_64& random, std::int64_t accounts) {
    const auto below = [&](std::int64_t limit) {
        return static_cast<std::int64_t>(random() >> 1) % limit;
    };
    return {below(accounts), below(branches(accounts) * 10), below(branches(accounts)),
            below(10'001) - 5000};
}

class Bank final : public tern::cluster::StoredStateMachine {
  public:
    Bank(std::int64_t accounts, int filler, bool is_indexed)
        : StoredStateMachine({schema(accounts, filler) + (is_indexed ? kIndexes : "")}),
          insert_(is_indexed ? kIndexedInsert : kStatements[4]) {}

    void on_message(tern::cluster::ClientSession* sender, tern::ConstBytes message) override {
        if (message.size() != sizeof(Transaction)) return answer(sender, message);
        const auto [account, teller, branch, delta] = tern::load<Transaction>(message.data());
        store().execute(kStatements[0], account, delta);
        const std::int64_t balance = store().execute(kStatements[1], account).value().integer();
        store().execute(kStatements[2], teller, delta);
        store().execute(kStatements[3], branch, delta);
        store().execute(insert_, account, delta, teller, branch, cluster().time());
        answer(sender, std::to_string(balance));
    }

  private:
    static constexpr const char* kIndexes =
        "ALTER TABLE history ADD COLUMN key; CREATE INDEX by_key ON history(key);"
        "CREATE INDEX by_account ON history(account);";
    static constexpr const char* kIndexedInsert =
        "INSERT INTO history VALUES (?1, ?2, ?3, ?4, ?5, randomblob(16))";

    std::string_view insert_;
};

class Payments final : public tern::cluster::StoredStateMachine {
  public:
    Payments() : StoredStateMachine({"CREATE TABLE payments(key)"}) {
        enable_events({.max_bytes = std::size_t{64} << 30, .consumers = {"payouts"}});
        enable_exactly_once({.key_timeout_ns = 86'400 * tern::kNanosPerSecond,
                             .max_key_bytes = std::size_t{32} << 30});
    }

    void on_message(tern::cluster::ClientSession* sender, tern::ConstBytes message) override {
        emit(message);
        answer(sender, "ok");
    }
};

double seconds_since(Clock::time_point begin) {
    return std::chrono::duration<double>(Clock::now() - begin).count();
}

/// It has made one transaction, so its session is open.
class Caller {
  public:
    Caller(const char* members, std::int64_t accounts) : accounts_(accounts) {
        tern::cluster::ClusterClientContext context;
        context.ingress_endpoints = members;
        const auto on_result = [this](const tern::cluster::CallResult& result) {
            if (result.status != tern::cluster::CallStatus::ok)
                throw tern::Error(std::string(result.error));
            ++replies_;
        };
        client_ = tern::node::exactly_once_client(
            context, {.on_result = on_result, .timeout_ns = 600'000'000'000});
        client_->call(next());
    }

    tern::cluster::ExactlyOnceClient& client() { return *client_; }
    std::string next() {
        const Transaction transaction = draw(random_, accounts_);
        return std::string(tern::as_text(std::as_bytes(std::span(&transaction, 1))));
    }
    bool begin() { return client_->call_async(next()).has_value(); }
    /// Returns the number of replies.
    int poll(std::chrono::nanoseconds timeout) {
        if (client_->poll() == 0)
            std::this_thread::sleep_for(std::min<Clock::duration>(timeout, kLongestSleep));
        return std::exchange(replies_, 0);
    }

    static constexpr std::chrono::milliseconds kLongestSleep{1};

  private:
    std::int64_t accounts_;
    std::mt19937_64 random_{std::random_device{}()};
    int replies_ = 0;
    std::shared_ptr<tern::cluster::ExactlyOnceClient> client_;
};

void pad_log(const char* members, std::int64_t mebibytes) {
    Caller caller(members, 1);
    const std::string padding(1024, ' ');
    for (std::int64_t left = mebibytes * 1024; left > 0 || caller.client().pending() > 0;) {
        while (left > 0 && caller.client().call_async(padding)) --left;
        caller.poll(Caller::kLongestSleep);
    }
}

/// Like a UUID, a key has 32 digits and a random order.
std::string key_of(std::int64_t number) {
    const auto mixed = static_cast<std::uint64_t>(number) * 0x9E37'79B9'7F4A'7C15;
    return fmt::format("{:016x}{:016x}", mixed, number);
}

std::string payment(std::int64_t number) { return fmt::format("{:<200}", number); }

/// Makes every `stride`th of the calls. It prints their rate.
void produce(Caller& caller, std::int64_t calls, std::int64_t stride = 1) {
    const auto begin = Clock::now();
    for (std::int64_t next = 0; next < calls || caller.client().pending() > 0;) {
        while (next < calls &&
               caller.client().call_async(tern::as_bytes(payment(next)), {.key = key_of(next)}))
            next += stride;
        caller.poll(Caller::kLongestSleep);
    }
    if (stride == 1) fmt::print("{}\n", static_cast<double>(calls) / seconds_since(begin));
}

/// A repeated call whose key was lost would add an event. It prints the rate of the events.
void consume(Caller& caller, std::int64_t calls) {
    produce(caller, calls, 97);
    const auto begin = Clock::now();
    std::int64_t next = 0;
    double seconds = 0;
    std::optional<tern::cluster::EventCursor> cursor;
    for (bool has_more = true; has_more;) {
        seconds = seconds_since(begin);
        const auto events = caller.client().read_events(cursor);
        has_more = !events.empty();
        for (const auto& event : events) {
            cursor = event.cursor;
            if (event.data.size() == sizeof(Transaction)) continue;  // It has opened a session.
            if (event.data != payment(next++)) throw tern::Error("an event is wrong or repeated");
        }
    }
    if (next != calls) throw tern::Error(fmt::format("only {} events are left", next));
    fmt::print("{}\n", static_cast<double>(calls) / seconds);
}

double measure_rate(Caller& caller, double seconds) {
    double replies = 0;
    const auto begin = Clock::now();
    while (seconds_since(begin) < seconds) {
        while (caller.begin()) {
        }
        replies += caller.poll(Caller::kLongestSleep);
    }
    return replies / seconds_since(begin);
}

/// Transactions and echo calls take turns for the latency.
void run_client(const char* members, std::int64_t accounts, double seconds) {
    Caller caller(members, accounts);
    std::array<std::vector<double>, 2> latencies;
    for (const auto begin = Clock::now(); seconds_since(begin) < seconds / 2;) {
        for (auto& kind : latencies) {
            const std::string command = &kind == latencies.data() ? caller.next() : "echo";
            const auto sent = Clock::now();
            caller.client().call(command);
            kind.push_back(seconds_since(sent) * 1e6);
        }
    }
    for (auto& kind : latencies) std::ranges::sort(kind);
    fmt::print("{{\"per_second\": {}, \"p50_us\": {}, \"echo_p50_us\": {}}}\n",
               measure_rate(caller, seconds), latencies[0][latencies[0].size() / 2],
               latencies[1][latencies[1].size() / 2]);
}

/// A savepoint for each transaction and rare commits are the cheapest way to make them atomic.
void run_alone(std::int64_t accounts, double seconds) {
    sqlite3* database = nullptr;
    const auto check = [&](int status) {
        if (status != SQLITE_OK && status != SQLITE_ROW && status != SQLITE_DONE)
            throw tern::Error(sqlite3_errmsg(database));
    };
    check(sqlite3_open_v2(":memory:", &database, SQLITE_OPEN_READWRITE | SQLITE_OPEN_NOMUTEX,
                          nullptr));
    check(sqlite3_exec(database, (schema(accounts) + "BEGIN").c_str(), nullptr, nullptr, nullptr));
    const auto prepare = [&](const char* sql) {
        sqlite3_stmt* statement = nullptr;
        check(sqlite3_prepare_v2(database, sql, -1, &statement, nullptr));
        return statement;
    };
    const auto run = [&](sqlite3_stmt* statement, std::initializer_list<std::int64_t> arguments) {
        for (int index = 0; const std::int64_t one : arguments)
            sqlite3_bind_int64(statement, ++index, one);
        check(sqlite3_step(statement));
        sqlite3_reset(statement);
    };
    std::array<sqlite3_stmt*, kStatements.size()> statements{};
    std::ranges::transform(kStatements, statements.begin(), prepare);
    sqlite3_stmt* const savepoint = prepare("SAVEPOINT entry");
    sqlite3_stmt* const release = prepare("RELEASE entry");
    std::mt19937_64 random(1);
    std::int64_t count = 0;
    const auto begin = Clock::now();
    for (; seconds_since(begin) < seconds; ++count) {
        const auto [account, teller, branch, delta] = draw(random, accounts);
        run(savepoint, {});
        run(statements[0], {account, delta});
        run(statements[1], {account});
        run(statements[2], {teller, delta});
        run(statements[3], {branch, delta});
        run(statements[4], {account, delta, teller, branch, count});
        run(release, {});
    }
    fmt::print("{}\n", static_cast<double>(count) / seconds_since(begin));
}

}  // namespace
}  // namespace tpcb

int main(int argc, char** argv) try {
    const std::string_view role = argc > 3 ? argv[1] : "";
    if (role == "member" || role == "wide-member" || role == "indexed-member") {
        const int filler = role == "wide-member" ? 1000 : 84;
        const bool is_indexed = role == "indexed-member";
        const std::int64_t accounts = std::stoll(argv[2]);
        argv[2] = argv[0];
        return tern::node::run_member(
            [=] { return std::make_shared<tpcb::Bank>(accounts, filler, is_indexed); }, argc - 2,
            argv + 2);
    }
    if (role == "events-member") {
        argv[2] = argv[0];
        return tern::node::run_member([] { return std::make_shared<tpcb::Payments>(); }, argc - 2,
                                      argv + 2);
    }
    if (role == "produce" || role == "consume") {
        tpcb::Caller caller(argv[2], 1);
        const std::int64_t calls = std::stoll(argv[3]);
        role == "produce" ? tpcb::produce(caller, calls) : tpcb::consume(caller, calls);
    } else if (role == "alone") {
        tpcb::run_alone(std::stoll(argv[2]), std::stod(argv[3]));
    } else if (role == "client" && argc == 5) {
        tpcb::run_client(argv[2], std::stoll(argv[3]), std::stod(argv[4]));
    } else if (role == "load" && argc == 5) {
        tpcb::Caller caller(argv[2], std::stoll(argv[3]));
        fmt::print("{}\n", tpcb::measure_rate(caller, std::stod(argv[4])));
    } else if (role == "paced" && argc == 5) {
        tpcb::Caller caller(argv[2], std::stoll(argv[3]));
        paced::measure(caller, 1000, std::stod(argv[4]));
    } else if (role == "pad") {
        tpcb::pad_log(argv[2], std::stoll(argv[3]));
    } else {
        return 2;
    }
    return 0;
} catch (const std::exception& error) {
    std::fprintf(stderr, "store_member: %s\n", error.what());
    return 1;
}
