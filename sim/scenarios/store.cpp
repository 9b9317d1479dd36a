#include "sim/scenarios/store.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <deque>
#include <map>
#include <set>

#include "sim/actors/calling_actor.hpp"
#include "sim/harness/nemesis.hpp"
#include "sim/scenarios/member_troubles.hpp"
#include "tern/cluster/service/state_machine.hpp"

namespace tern::sim {
namespace {

constexpr std::int64_t kStoreSettleNs = 120 * kNanosPerSecond;
constexpr std::int64_t kBankAccounts = 60;
constexpr std::int64_t kOpeningBalance = 100;

/// A transfer is pending until its timer has fired. The timer's entry has only the id.
struct BankTransfer {
    std::int64_t id = 0;
    std::int64_t source = 0;
    std::int64_t target = 0;
    std::int64_t amount = 0;
};

class BankModel {
  public:
    explicit BankModel(Run& run) : run_(run) { balances_.fill(kOpeningBalance); }

    /// The first member that reaches an entry advances the model.
    void before_entry(std::int64_t position, const BankTransfer& entry, const std::string& rows) {
        if (!states_.contains(position)) {
            if (!states_.empty() && position < states_.rbegin()->first)
                run_.violation(fmt::format("only one member has an entry at {}", position));
            states_[position] = state();
            apply(entry);
        }
        if (rows != states_[position]) {
            run_.violation(fmt::format("before position {}, a store has {} instead of {}", position,
                                       rows, states_[position]));
        }
    }
    void on_result(std::int64_t id, bool has_succeeded) {
        if (!results_.contains(id) || results_[id] != has_succeeded)
            run_.violation(fmt::format("transfer {} was told the wrong result", id));
    }
    [[nodiscard]] std::int64_t transfers() const { return transfers_; }
    [[nodiscard]] std::size_t pending() const { return pending_.size(); }

  private:
    [[nodiscard]] std::string state() const {
        std::int64_t sum = 0;
        for (std::int64_t id = 0; const std::int64_t balance : balances_) sum += balance * ++id;
        return fmt::format("{} {} {}", sum, transfers_, pending_.size());
    }
    void apply(const BankTransfer& entry) {
        if (entry.amount == 0) {
            if (pending_.erase(entry.id) == 0)
                run_.violation(fmt::format("the timer of the failed transfer {} fired", entry.id));
            return;
        }
        auto after = balances_;
        after.at(static_cast<std::size_t>(entry.target)) += entry.amount;
        const bool is_covered =
            (after.at(static_cast<std::size_t>(entry.source)) -= entry.amount) >= 0;
        if (!results_.emplace(entry.id, is_covered).second)
            run_.violation(fmt::format("transfer {} was applied twice", entry.id));
        if (!is_covered) return;
        balances_ = after;
        pending_.insert(entry.id);
        ++transfers_;
    }

    Run& run_;
    std::array<std::int64_t, kBankAccounts> balances_{};
    std::int64_t transfers_ = 0;
    std::set<std::int64_t> pending_;
    std::map<std::int64_t, bool> results_;
    std::map<std::int64_t, std::string> states_;  // by the position of the entry that follows
};

class BankService final : public cluster::StoredStateMachine {
  public:
    BankService(BankModel& model, const virtual_world::Process& process)
        : StoredStateMachine({fmt::format(
              "CREATE TABLE accounts(id INTEGER PRIMARY KEY, balance CHECK (balance >= 0), photo);"
              "CREATE TABLE history(time, token);"
              "CREATE TABLE pending(id INTEGER PRIMARY KEY);"
              "WITH RECURSIVE n(i) AS (SELECT 0 UNION ALL SELECT i + 1 FROM n LIMIT {}) "
              "INSERT INTO accounts SELECT i, {}, randomblob(1000) FROM n",
              kBankAccounts, kOpeningBalance)}),
          model_(model),
          process_(process) {
        enable_queries();
        enable_events({.max_bytes = 4096, .drops_when_full = true});
    }
    void on_message(cluster::ClientSession* sender, ConstBytes message) override {
        const auto transfer = tern::load<BankTransfer>(message.data());
        observe(transfer);
        const auto* const add = "UPDATE accounts SET balance = balance + ? WHERE id = ?";
        store().execute(add, transfer.amount, transfer.target);
        store().execute("INSERT INTO history VALUES (CURRENT_TIMESTAMP, random())");
        store().execute("INSERT INTO pending VALUES (?)", transfer.id);
        cluster().schedule_timer(transfer.id, cluster().time() + transfer.amount);
        emit(message);
        answer(sender, "done");
        store().execute(add, -transfer.amount, transfer.source);
    }
    void on_timer_event(std::int64_t id, std::int64_t /*timestamp*/) override {
        observe({.id = id});
        store().execute("DELETE FROM pending WHERE id = ?", id);
    }
    void on_query(std::string_view /*caller*/, ConstBytes /*request*/,
                  std::string& reply) const override {
        reply = std::to_string(store().execute("SELECT count(*) FROM history").value().integer());
    }

  private:
    void observe(const BankTransfer& entry) {
        const std::string rows =
            store()
                .execute(
                    "SELECT sum(balance * (id + 1)) || ' ' || (SELECT count(*) FROM history) "
                    "|| ' ' || (SELECT count(*) FROM pending) FROM accounts")
                .value()
                .text();
        if (process_.is_alive()) model_.before_entry(cluster().log_position(), entry, rows);
    }

    BankModel& model_;
    const virtual_world::Process& process_;
};

class StoreScenario {
  public:
    explicit StoreScenario(Run& run);
    ~StoreScenario() {
        for (auto& member : stage_.members()) member.host->disk().on_change({});
    }
    StoreScenario(const StoreScenario&) = delete;
    StoreScenario& operator=(const StoreScenario&) = delete;
    void play();

  private:
    [[nodiscard]] MembersSpec make_spec();
    void call(cluster::ExactlyOnceClient& client);
    void disturb();
    void damage_working_file(MembersStage::Member& member);
    void await(std::string_view what, const std::function<bool()>& condition);

    Run& run_;
    virtual_world::World& world_;
    BankModel model_{run_};
    std::int64_t last_id_ = 0;
    bool is_ending_ = false;
    // They have no name once they exist.
    std::map<std::int32_t, std::weak_ptr<virtual_world::Inode>> working_files_;
    Nemesis nemesis_{run_};
    MembersStage stage_{run_, make_spec()};
    MemberTroubles troubles_{run_, stage_};
    std::deque<CallingActor> callers_;
};

StoreScenario::StoreScenario(Run& run)
    : run_(run), world_(run.make_world(MemberTroubles::kFaults)) {
    std::string endpoints;
    for (auto& member : stage_.members()) {
        nemesis_.add_host(*member.host, true);
        nemesis_.add_actor(*member.node, kProcessFaults);
        endpoints += fmt::format("{}{}={}", member.id == 0 ? "" : ",", member.id,
                                 member.node->layout().ingress_endpoint);
        member.host->disk().on_change([this, &member](const std::string& path) {
            if (const auto file =
                    path.ends_with(".working") ? member.host->disk().find(path) : nullptr)
                working_files_[member.id] = file;
        });
    }
    const auto program = [this](CallingActor& self, cluster::ExactlyOnceClient& client) {
        for (;; self.poll_for(client, 20 * kNanosPerMilli)) {
            if (!is_ending_) call(client);
        }
    };
    for (const char* name : {"caller", "rival"}) {
        callers_.emplace_back(run_, stage_.client_driver().host(), name, endpoints, program);
        nemesis_.add_actor(callers_.back(), kProcessFaults);
    }
}

MembersSpec StoreScenario::make_spec() {
    MembersSpec spec{
        .clients = 0,
        .sync_level = 1,
        .may_fail = MemberTroubles::may_end_members(run_),
        .settings = {{"tern.cluster.store.cache.size", "64k"},
                     {"tern.cluster.snapshot.log.length", "32k"},
                     {"tern.cluster.snapshot.on.follower", run_.seed() % 2 == 0 ? "true" : "false"},
                     {"tern.cluster.snapshot.background.length", run_.seed() % 4 == 3 ? "1" : "0"},
                     {"tern.cluster.retention.snapshots", "1"},
                     {"aeron.archive.segment.file.length", "64k"}},
        .has_data_defaults = true,
        .expected_failure = ".working: Input/output error"};
    spec.wrap_service = [this](std::int32_t id, const auto& /*kv*/) {
        const auto& node = *stage_.members().at(static_cast<std::size_t>(id)).node;
        return std::make_shared<BankService>(model_, *node.process());
    };
    return spec;
}

void StoreScenario::call(cluster::ExactlyOnceClient& client) {
    auto& prng = run_.prng();
    const BankTransfer transfer{++last_id_, prng.between({0, kBankAccounts - 1}),
                                prng.between({0, kBankAccounts - 1}), prng.between({1, 120})};
    try {
        client.call(as_text(std::as_bytes(std::span(&transfer, 1))));
        model_.on_result(transfer.id, true);
        const std::int64_t applied = model_.transfers();
        const auto state = client.read({});
        if (std::stoll(state.reply) < applied) run_.violation("a query returned an old state");
        if (!state.cursor || state.cursor->sequence != std::stoull(state.reply))
            run_.violation("the events do not match the transfers that succeeded");
    } catch (const cluster::QueryError& error) {
        if (error.status() != cluster::QueryStatus::unavailable) run_.violation(error.what());
    } catch (const cluster::CallError& error) {
        if (error.status() == cluster::CallStatus::failed) model_.on_result(transfer.id, false);
    }
}

void StoreScenario::disturb() {
    stage_.start_all();
    auto& member = stage_.members()[static_cast<std::size_t>(run_.prng().between({0, 2}))];
    const auto choice = run_.prng().between({0, 4});
    if (choice == 0 && !troubles_.has_accidents() && stage_.can_spare(member)) stage_.wipe(member);
    if (choice == 1) member.node->kill();
    if (choice == 2) {
        member.host->disk().fail_next(run_.prng().between({0, 1}) == 0
                                          ? virtual_world::DiskOperation::read
                                          : virtual_world::DiskOperation::write,
                                      ".working", EIO);
    }
    if (choice > 2) damage_working_file(member);
}

/// It overwrites the ends of some pages, where their rows are, as torn writes would.
void StoreScenario::damage_working_file(MembersStage::Member& member) {
    const auto file = working_files_[member.id].lock();
    if (!file) return;
    run_.tell(fmt::format("the working file of member {} is damaged", member.id));
    const std::vector garbage(2048, std::byte{7});
    for (int i = 0; i < 8; ++i) {
        member.host->disk().write("/damage", *file, (run_.prng().between({1, 20}) * 4096) - 2048,
                                  garbage, false);
    }
}

void StoreScenario::await(std::string_view what, const std::function<bool()>& condition) {
    run_.await(what, kStoreSettleNs, [&] {
        stage_.start_all();
        for (auto& caller : callers_) {
            if (!caller.is_running()) caller.start();
        }
        return condition();
    });
}

void StoreScenario::play() {
    // The links can lose so much that no ballot ends in time. Progress is due only once they heal.
    await("the first transfer",
          [&] { return model_.transfers() > 0 || run_.now_ns() > kStoreSettleNs / 2; });
    stage_.watch_terms();
    for (std::int64_t next_ns = 0; run_.now_ns() < run_.duration_ns();
         stage_.pass(kNanosPerMilli)) {
        nemesis_.step();
        troubles_.step();
        if (run_.now_ns() < next_ns) continue;
        if (next_ns != 0) disturb();
        next_ns = run_.now_ns() + run_.prng().between({0, 4 * kNanosPerSecond});
    }
    nemesis_.stop();
    world_.network().options().link = {};
    troubles_.finish();
    await("all members", [&] { return stage_.are_all_active(); });
    const std::int64_t before = model_.transfers();
    await("transfers after the faults", [&] { return model_.transfers() > before + 100; });
    is_ending_ = true;
    // A timer that was set under a leader whose clock was a year ahead is not due yet.
    await("each pending transfer, and no other, to have a timer", [&] {
        return stage_.are_all_active() && std::ranges::all_of(stage_.members(), [&](auto& member) {
                   return member.node->node()->module()->status().timer_count == model_.pending();
               });
    });
}

}  // namespace

void play_store(Run& run) { StoreScenario(run).play(); }

}  // namespace tern::sim
