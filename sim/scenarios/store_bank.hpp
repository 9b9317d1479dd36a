#pragma once
// A bank whose state is in a store, and a model in memory that every member's rows must match.

#include <fmt/format.h>

#include <array>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "sim/harness/run.hpp"
#include "tern/cluster/client/events.hpp"
#include "tern/cluster/service/state_machine.hpp"

namespace tern::sim {

inline constexpr std::int64_t kBankAccounts = 60;
inline constexpr std::int64_t kOpeningBalance = 100;

/// A transfer is pending until its timer has fired. The timer's entry has only the id.
struct BankTransfer {
    std::int64_t id = 0;
    std::int64_t source = 0;
    std::int64_t target = 0;
    std::int64_t amount = 0;
};

/// With this padding, replies and events soon outgrow what a service keeps in memory.
[[nodiscard]] inline std::string bank_receipt(std::int64_t id) {
    return fmt::format("{:<1000}", id);
}

[[nodiscard]] inline std::string bank_rows(cluster::Store& store) {
    return store
        .execute(
            "SELECT sum(balance * (id + 1)) || ' ' || (SELECT count(*) FROM history) "
            "|| ' ' || (SELECT count(*) FROM pending) FROM accounts")
        .value()
        .text();
}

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
    void on_event(const cluster::ServiceEvent& event) {
        if (event.data != bank_receipt(transfers_.at(event.cursor.sequence - 1)))
            run_.violation(fmt::format("event {} has changed", event.cursor.sequence));
    }
    /// The rows that a snapshot at this position must have.
    [[nodiscard]] std::string rows_at(std::int64_t position) const {
        const auto next = states_.upper_bound(position);
        return next == states_.end() ? state() : next->second;
    }
    [[nodiscard]] std::int64_t position() const {
        return states_.empty() ? 1 : states_.rbegin()->first;
    }
    [[nodiscard]] std::int64_t transfers() const { return std::ssize(transfers_); }
    [[nodiscard]] std::size_t pending() const { return pending_.size(); }

  private:
    [[nodiscard]] std::string state() const {
        std::int64_t sum = 0;
        for (std::int64_t id = 0; const std::int64_t balance : balances_) sum += balance * ++id;
        return fmt::format("{} {} {}", sum, transfers(), pending_.size());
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
        transfers_.push_back(entry.id);
    }

    Run& run_;
    std::array<std::int64_t, kBankAccounts> balances_{};
    std::vector<std::int64_t> transfers_;  // the ids of those that succeeded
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
        enable_events({.max_bytes = 200 << 10, .drops_when_full = true});
    }
    void on_message(cluster::ClientSession* sender, ConstBytes message) override {
        const auto transfer = tern::load<BankTransfer>(message.data());
        observe(transfer);
        const auto* const add = "UPDATE accounts SET balance = balance + ? WHERE id = ?";
        store().execute(add, transfer.amount, transfer.target);
        store().execute("INSERT INTO history VALUES (CURRENT_TIMESTAMP, random())");
        store().execute("INSERT INTO pending VALUES (?)", transfer.id);
        cluster().schedule_timer(transfer.id, cluster().time() + transfer.amount);
        emit(as_bytes(bank_receipt(transfer.id)));
        answer(sender, bank_receipt(transfer.id));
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
        const std::string rows = bank_rows(store());
        if (process_.is_alive()) model_.before_entry(cluster().log_position(), entry, rows);
    }

    BankModel& model_;
    const virtual_world::Process& process_;
};

}  // namespace tern::sim
