// A member with named handlers, for handlers_test.py and for `./dev bench handlers`.

#include <chrono>
#include <thread>

#include "tern/cluster/service/handlers.hpp"
#include "tern/node/run_member.hpp"

namespace {

using namespace tern::cluster;

struct Text {
    std::string text;
    TERN_FIELDS(text)
};
struct Payments {
    std::uint16_t count = 0;
    std::uint16_t accounts = 1;
    TERN_FIELDS(count, accounts)
    static constexpr auto kLimits = R"({"accounts": {"minimum": 1}})";
};
struct Payment {
    std::int64_t id = 0;
    std::int64_t account = 0;
    TERN_FIELDS(id, account)
};
struct Report {
    std::int64_t id = 0;
    bool is_paid = false;
    TERN_FIELDS(id, is_paid)
};
struct Later {
    std::uint32_t ms = 0;
    Report report;
    TERN_FIELDS(ms, report)
};
struct Closed {
    static constexpr ProblemKind kProblem{409, "closed"};
    std::string since;
    TERN_FIELDS(since)
};

class Desk final : public StoredStateMachine {
  public:
    Desk() : StoredStateMachine({"CREATE TABLE reports(id, is_paid, caller)"}) {
        enable_events({.consumers = {"payments"}});
        add_handler(as_command("echo", this, &Desk::echo).refuses<Closed>().summary("Repeats."));
        add_handler(as_command("stall", this, &Desk::stall));
        add_handler(as_command("pay", this, &Desk::pay));
        add_handler(as_command("report", this, &Desk::report));
        add_handler(as_command("later", this, &Desk::later));
        add_handler(as_query("reports", this, &Desk::reports));
        add_handler(as_query("who", this, &Desk::who));
    }

  private:
    Text echo(const Text& it) {
        if (it.text == "throw") throw tern::Error("as requested");
        if (it.text == "closed") throw problem(Closed{"noon"});
        return {std::string(caller()) + ":" + it.text};
    }
    void stall(const Text& it) {
        store().execute(
            "WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 200000) "
            "SELECT count(*), 'a literal', ? FROM n",
            it.text);
        std::this_thread::sleep_for(std::chrono::milliseconds(600));
    }
    void pay(const Payments& it) {
        for (std::int64_t id = 0; id < it.count; ++id)
            emit(json_text(Payment{id, id % it.accounts}));
    }
    void report(const Report& it) {
        store().execute("INSERT INTO reports VALUES (?, ?, ?)", it.id, it.is_paid, caller());
        if (it.id == -1) throw Refusal("no");
        if (it.id == -2) throw tern::Error("as requested");
    }
    std::int64_t later(const Later& it) {
        return schedule_command(std::chrono::milliseconds(it.ms),
                                named_request("report", it.report));
    }
    [[nodiscard]] std::vector<Report> reports() const {
        return rows_as<Report>(store().execute("SELECT id, is_paid FROM reports ORDER BY rowid"));
    }
    [[nodiscard]] std::string who() const { return std::string(caller()); }
};

}  // namespace

int main(int argc, char** argv) { return tern::node::run_member<Desk>(argc, argv); }
