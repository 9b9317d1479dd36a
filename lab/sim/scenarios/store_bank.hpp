#pragma once
// A bank whose state is in a store, and a model in memory that its rows must match.
// Each run of an entry draws a random token, so the model can distinguish what several leaders have
// computed. Every reply to a client must lie on one path through the resulting tree of states.

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "tern/cluster/client/events.hpp"
#include "tern/cluster/service/state_machine.hpp"
#include "tern/testing/sim/run.hpp"

namespace tern::sim {

inline constexpr std::int64_t kBankAccounts = 60;
inline constexpr std::int64_t kOpeningBalance = 100;

/// A transfer is pending until its timer has fired. The timer's entry has only the id.
struct BankTransfer {
    std::int64_t id = 0;
    std::int64_t source = 0;
    std::int64_t target = 0;
    std::int64_t amount = 0;

    /// Its changes take several log entries.
    [[nodiscard]] bool is_long() const { return amount != 0 && id % 32 == 0; }
};

/// With this padding, replies and events soon outgrow what a service keeps in memory.
[[nodiscard]] inline std::string bank_receipt(std::int64_t token) {
    return fmt::format("{:<1000}", token);
}

[[nodiscard]] inline std::int64_t bank_token(cluster::Store& store) {
    return store.execute("SELECT token FROM head").value().integer();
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
    explicit BankModel(Run& run) : run_(run) { states_[0].balances.fill(kOpeningBalance); }

    /// A member is about to run an entry, which gives the store's state the token `next`.
    void before_entry(std::int64_t position, const BankTransfer& entry, std::int64_t token,
                      const std::string& rows, std::int64_t next) {
        check_rows(token, rows);
        position_ = std::max(position_, position);
        State state = states_[token];
        state.parent = token;
        state.position = position;
        state.transfer = entry.amount == 0 ? 0 : entry.id;
        ++state.depth;
        if (entry.amount == 0 && state.pending.erase(entry.id) == 0)
            run_.violation(fmt::format("the timer of the failed transfer {} fired", entry.id));
        if (entry.amount != 0) {
            state.balances.at(static_cast<std::size_t>(entry.target)) += entry.amount;
            auto& source = state.balances.at(static_cast<std::size_t>(entry.source));
            source -= entry.amount;
            if (source < 0) {
                may_fail_.insert(entry.id);
                return;
            }
            state.pending.insert(entry.id);
            ++state.transfers;
        }
        if (states_.emplace(next, std::move(state)).second) latest_ = next;
        has_long_run_ = has_long_run_ || entry.is_long();
    }
    void check_rows(std::int64_t token, const std::string& rows) {
        if (const std::string expected = states_[token].rows(); rows != expected)
            run_.violation(fmt::format("a store has {} instead of {}", rows, expected));
    }

    /// A client or a snapshot has shown this state. Returns the number of its transfers.
    std::int64_t on_seen(std::int64_t token) {
        std::int64_t added = token;
        for (; states_[added].depth > states_[seen_].depth; added = states_[added].parent) {
            const State& state = states_[added];
            path_.insert(added);
            if (state.transfer != 0 && !results_.emplace(state.transfer, true).second)
                run_.violation(fmt::format("transfer {} has two outcomes", state.transfer));
        }
        if (added == token ? !path_.contains(token) : added != seen_)
            run_.violation("a state was shown that has not stayed true");
        if (added != token) seen_ = token;
        return states_[token].transfers;
    }
    void on_success(std::int64_t id, std::int64_t token) {
        on_seen(token);
        if (states_[token].transfer != id)
            run_.violation(fmt::format("transfer {} was told another reply", id));
    }
    /// A leader may have died while it ran this transfer, which can make it fail (CHG-8).
    void on_interrupted(std::int64_t id) { may_fail_.insert(id); }
    void on_failure(std::int64_t id) {
        if (!may_fail_.contains(id) || results_.emplace(id, false).first->second)
            run_.violation(fmt::format("transfer {} was told the wrong result", id));
    }
    void on_event(const cluster::ServiceEvent& event) {
        if (std::cmp_not_equal(on_seen(std::stoll(event.data)), event.cursor.sequence))
            run_.violation(fmt::format("event {} has changed", event.cursor.sequence));
    }
    /// A snapshot has every state up to its position that was ever shown.
    void on_snapshot(std::int64_t position, std::int64_t token) {
        on_seen(token);
        for (std::int64_t later = seen_; states_[later].depth > states_[token].depth;
             later = states_[later].parent) {
            if (states_[later].position <= position)
                return run_.violation(fmt::format("the snapshot at {} lacks an entry", position));
        }
    }

    /// Whether a transaction with many changes has run since the last call.
    [[nodiscard]] bool take_long_run() { return std::exchange(has_long_run_, false); }
    [[nodiscard]] bool has_follower_queries() const { return run_.seed() % 3 != 2; }
    /// No entry beyond this one has run.
    [[nodiscard]] std::int64_t position() const { return position_; }
    /// Those that were shown.
    [[nodiscard]] std::int64_t transfers() const { return states_.at(seen_).transfers; }
    [[nodiscard]] std::size_t pending() const { return states_.at(latest_).pending.size(); }

  private:
    struct State {
        std::int64_t parent = 0;
        std::int64_t depth = 0;
        std::int64_t position = 0;
        std::int64_t transfer = 0;  // It is 0 for a timer.
        std::int64_t transfers = 0;
        std::array<std::int64_t, kBankAccounts> balances{};
        std::set<std::int64_t> pending{};

        [[nodiscard]] std::string rows() const {
            std::int64_t sum = 0;
            for (std::int64_t id = 0; const std::int64_t balance : balances) sum += balance * ++id;
            return fmt::format("{} {} {}", sum, transfers, pending.size());
        }
    };

    Run& run_;
    std::map<std::int64_t, State> states_;  // by token
    std::int64_t latest_ = 0;
    std::int64_t seen_ = 0;
    std::set<std::int64_t> path_{0};  // the tokens up to that one
    std::set<std::int64_t> may_fail_;
    std::map<std::int64_t, bool> results_;
    std::int64_t position_ = 1;
    bool has_long_run_ = false;
};

class BankService final : public cluster::StoredStateMachine {
  public:
    BankService(BankModel& model, const virtual_world::Process& process)
        : StoredStateMachine({fmt::format(
              "CREATE TABLE accounts(id INTEGER PRIMARY KEY, balance CHECK (balance >= 0), photo);"
              "CREATE TABLE history(time, token);"
              "CREATE TABLE head AS SELECT 0 AS token;"
              "CREATE TABLE pending(id INTEGER PRIMARY KEY);"
              "WITH RECURSIVE n(i) AS (SELECT 0 UNION ALL SELECT i + 1 FROM n LIMIT {}) "
              "INSERT INTO accounts SELECT i, {}, randomblob(1000) FROM n",
              kBankAccounts, kOpeningBalance)}),
          model_(model),
          process_(process) {
        enable_queries();
        enable_events({.max_bytes = 200 << 10, .drops_when_full = true});
    }
    ~BankService() override { model_.on_interrupted(latest_); }
    BankService(const BankService&) = delete;
    BankService& operator=(const BankService&) = delete;

    void on_message(cluster::ClientSession* sender, ConstBytes message) override {
        const auto transfer = tern::load<BankTransfer>(message.data());
        latest_ = transfer.id;
        const std::int64_t token = observe(transfer);
        if (transfer.is_long()) store().execute("UPDATE accounts SET photo = randomblob(1000)");
        const auto* const add = "UPDATE accounts SET balance = balance + ? WHERE id = ?";
        store().execute(add, transfer.amount, transfer.target);
        store().execute("INSERT INTO history VALUES (CURRENT_TIMESTAMP, random())");
        store().execute("INSERT INTO pending VALUES (?)", transfer.id);
        cluster().schedule_timer(transfer.id, cluster().time() + transfer.amount);
        emit(as_bytes(bank_receipt(token)));
        answer(sender, bank_receipt(token));
        try {
            store().execute(add, -transfer.amount, transfer.source);
        } catch (const cluster::SqlError&) {
            if (transfer.id % 2 == 0) throw cluster::Refusal("insufficient funds");
            throw;
        }
    }
    void on_timer_event(std::int64_t id, std::int64_t /*timestamp*/) override {
        observe({.id = id});
        store().execute("DELETE FROM pending WHERE id = ?", id);
    }
    void on_query(std::string_view /*caller*/, ConstBytes /*request*/,
                  std::string& reply) const override {
        reply = std::to_string(bank_token(store()));
    }
    /// The model must also hold where followers answer, and where each leader has a new instance.
    [[nodiscard]] bool reads_only_store() const override { return model_.has_follower_queries(); }

  private:
    std::int64_t observe(const BankTransfer& entry) {
        const std::int64_t token = bank_token(store());
        const std::string rows = bank_rows(store());
        const std::int64_t next =
            store().execute("UPDATE head SET token = random() RETURNING token").value().integer();
        if (process_.is_alive())
            model_.before_entry(cluster().log_position(), entry, token, rows, next);
        return next;
    }

    BankModel& model_;
    const virtual_world::Process& process_;
    std::int64_t latest_ = 0;
};

}  // namespace tern::sim
