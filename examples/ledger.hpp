#pragma once
// A replicated ledger with idempotent transfers and holds that expire. ledger.cpp runs it, and
// ledger_test.cpp tests it with the test kit.
//
//   deposit ID ACCOUNT AMOUNT
//   transfer ID FROM TO AMOUNT
//   hold ID FROM TO AMOUNT MILLISECONDS   reserves the amount until it is captured or expires
//   capture ID HOLD_ID                    completes the transfer that a hold reserved
//   release ID HOLD_ID                    cancels a hold
//   balance ACCOUNT
//
// The client chooses a positive ID for each operation. The ledger keeps every ID with its reply, so
// a client that gets no reply can safely send the same command again.
//
// Version 1 of the ledger charges a fee for each transfer (docs/service-versions.md).

#include <fmt/format.h>

#include <cstdint>
#include <map>
#include <optional>
#include <sstream>
#include <string>

#include "tern/base/error.hpp"
#include "tern/cluster/service/state_machine.hpp"

namespace example {

class Ledger final : public tern::cluster::StateMachine {
  public:
    static constexpr std::int64_t kMaxMoney = 1'000'000'000'000'000;  // in the whole ledger
    static constexpr std::int64_t kTransferFee = 2;
    static constexpr std::int64_t kMaxHoldMs = 30LL * 24 * 60 * 60 * 1000;

    Ledger() { enable_exactly_once(); }

    /// The money in all accounts and holds. Only deposits change it.
    [[nodiscard]] std::int64_t total() const {
        std::int64_t sum = 0;
        for (const auto& [account, amount] : available_) sum += amount;
        for (const auto& [id, hold] : holds_) sum += hold.amount;
        return sum;
    }

  private:
    struct Payment {
        std::string from;
        std::string to;
        std::int64_t amount = 0;
    };
    struct Operation {
        std::string command;
        std::string reply;
    };

    [[nodiscard]] std::optional<tern::cluster::ServiceVersions> implemented_versions()
        const override {
        return {{.oldest = 0, .newest = 1}};
    }

    void on_message(tern::cluster::ClientSession* sender, tern::ConstBytes message) override {
        answer(sender, handle(std::string(tern::as_text(message))));
    }

    /// A hold's timer has the hold's ID.
    void on_timer_event(std::int64_t id, std::int64_t /*timestamp*/) override {
        end_hold(id, false);
    }

    std::string handle(const std::string& command) {
        std::istringstream words(command);
        std::string verb;
        words >> verb;
        if (std::string account; verb == "balance" && words >> account) {
            return fmt::format("available {}", available(account));
        }
        std::int64_t id = 0;
        if (!(words >> id) || id <= 0 || id == INT64_MAX)
            return "error: expected a command and its ID";
        const auto [entry, is_new] = operations_.try_emplace(id, Operation{command, ""});
        Operation& operation = entry->second;
        if (is_new) operation.reply = execute(verb, id, words);
        return operation.command == command ? operation.reply
                                            : "error: another command has this ID";
    }

    std::string execute(const std::string& verb, std::int64_t id, std::istream& words) {
        Payment payment;
        std::int64_t number = 0;
        if (verb == "deposit" && words >> payment.to >> payment.amount && payment.amount > 0) {
            if (payment.amount > kMaxMoney - total()) return "error: the amount is too large";
            available_[payment.to] += payment.amount;
            return "ok";
        }
        if (verb == "transfer" && read(words, payment)) {
            const std::int64_t fee = cluster().service_version() == 0 ? 0 : kTransferFee;
            if (payment.amount > available(payment.from) - fee) return "error: insufficient funds";
            available_[payment.from] -= payment.amount + fee;
            available_[payment.to] += payment.amount;
            if (fee > 0) available_["fees"] += fee;
            return "ok";
        }
        if (verb == "hold" && read(words, payment) && words >> number && number > 0 &&
            number <= kMaxHoldMs) {
            if (!withdraw(payment)) return "error: insufficient funds";
            holds_[id] = payment;
            const std::int64_t duration = number * 1'000'000 / nanos_per(cluster().time_unit());
            cluster().schedule_timer(id, cluster().time() + duration);
            return "ok";
        }
        if ((verb == "capture" || verb == "release") && words >> number) {
            if (!end_hold(number, verb == "capture")) return "error: no such hold";
            cluster().cancel_timer(number);
            return "ok";
        }
        return "error: invalid command";
    }

    static bool read(std::istream& words, Payment& payment) {
        return words >> payment.from >> payment.to >> payment.amount && payment.amount > 0;
    }

    [[nodiscard]] std::int64_t available(const std::string& account) const {
        const auto found = available_.find(account);
        return found == available_.end() ? 0 : found->second;
    }

    bool withdraw(const Payment& payment) {
        if (available(payment.from) < payment.amount) return false;
        available_[payment.from] -= payment.amount;
        return true;
    }

    bool end_hold(std::int64_t id, bool is_captured) {
        const auto ended = holds_.extract(id);
        if (ended.empty()) return false;
        const Payment& payment = ended.mapped();
        available_[is_captured ? payment.to : payment.from] += payment.amount;
        return true;
    }

    // The cluster saves the timers itself.
    void save(tern::cluster::SnapshotWriter& snapshot) override {
        for (const auto& [account, amount] : available_) {
            snapshot.write(fmt::format("account {} {}", amount, account));
        }
        for (const auto& [id, hold] : holds_) {
            snapshot.write(fmt::format("hold {} {} {} {}", id, hold.from, hold.to, hold.amount));
        }
        for (const auto& [id, operation] : operations_) {
            snapshot.write(
                fmt::format("operation {} {}\n{}", id, operation.reply, operation.command));
        }
    }

    void load(tern::ConstBytes record) override {
        const std::string text(tern::as_text(record));
        std::istringstream words(text);
        std::string kind;
        std::int64_t number = 0;
        words >> kind >> number;
        if (std::string account; kind == "account" && words >> account) {
            available_[account] = number;
        } else if (Payment payment; kind == "hold" && read(words, payment)) {
            holds_[number] = payment;
        } else if (std::string reply;
                   kind == "operation" && std::getline(words >> std::ws, reply)) {
            operations_[number] = {text.substr(text.find('\n') + 1), reply};
        } else {
            throw tern::Error("the snapshot has a record that this ledger did not write");
        }
    }

    std::map<std::string, std::int64_t> available_;  // by account, without what is held
    std::map<std::int64_t, Payment> holds_;
    std::map<std::int64_t, Operation> operations_;
};

}  // namespace example
