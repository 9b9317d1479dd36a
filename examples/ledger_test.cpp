// Tests the ledger with the test kit (docs/testing.md). It uses no test framework.

#include "examples/ledger.hpp"

#include <fmt/format.h>

#include <chrono>
#include <cstdio>
#include <set>
#include <stdexcept>
#include <string>

#include "tern/testing/simulation.hpp"

namespace {

using namespace std::chrono_literals;
using namespace tern::testkit;
using example::Ledger;

void expect_reply(ServiceHarness& harness, const std::string& command, const std::string& reply) {
    if (harness.send(harness.connect(), command) == std::vector{reply}) return;
    throw std::runtime_error(fmt::format("'{}' did not get the reply '{}'", command, reply));
}

void a_repeated_transfer_is_applied_once() {
    ServiceHarness harness(make_service<Ledger>);
    expect_reply(harness, "deposit 1 ada 100", "ok");
    expect_reply(harness, "transfer 2 ada bob 60", "ok");
    harness.restart();
    expect_reply(harness, "transfer 2 ada bob 60", "ok");
    expect_reply(harness, "transfer 2 ada bob 10", "error: another command has this ID");
    expect_reply(harness, "transfer 3 ada bob 60", "error: insufficient funds");
    expect_reply(harness, "balance bob", "available 60");
}

void a_hold_expires_unless_it_is_captured() {
    ServiceHarness harness(make_service<Ledger>);
    expect_reply(harness, "deposit 1 ada 100", "ok");
    expect_reply(harness, "hold 2 ada bob 30 60000", "ok");
    expect_reply(harness, "hold 3 ada bob 50 60000", "ok");
    harness.restart();
    harness.advance(59s);
    expect_reply(harness, "capture 4 2", "ok");
    expect_reply(harness, "balance ada", "available 20");
    harness.advance(1s);
    expect_reply(harness, "capture 5 3", "error: no such hold");
    expect_reply(harness, "balance ada", "available 70");
    expect_reply(harness, "balance bob", "available 30");
}

void the_fee_applies_only_after_the_upgrade() {
    ServiceHarness harness(make_service<Ledger>, 0);
    expect_reply(harness, "deposit 1 ada 1000", "ok");
    harness.restart();
    expect_reply(harness, "transfer 2 ada bob 20", "ok");
    expect_reply(harness, "balance ada", "available 980");
    harness.raise_version(1);
    harness.restart();
    expect_reply(harness, "transfer 3 ada bob 20", "ok");
    expect_reply(harness, "balance ada", "available 958");
    expect_reply(harness, "balance fees", "available 2");
}

/// A client's IDs grow slowly, so it often repeats a command, as it would after a timeout.
std::string random_command(CommandRequest& request) {
    const std::int64_t step = request.number / 8 + request.random(0, 2);
    const std::int64_t id = 1000 * step + request.client + 1;
    const std::string accounts = fmt::format("a{} a{}", step % 3, request.client);
    switch (step % 5) {
        case 0:
            return fmt::format("deposit {} a{} 100", id, request.client);
        case 1:
            return fmt::format("transfer {} {} 70", id, accounts);
        case 2:
            return fmt::format("hold {} {} 20 {}", id, accounts, request.random(1, 500));
        case 3:
            return fmt::format("{} {} {}", step % 2 == 0 ? "capture" : "release", id, id - 1000);
        default:
            return fmt::format("balance a{}", request.random(0, 2));
    }
}

void money_is_conserved_through_faults() {
    const auto result =
        simulate({.service = make_service<Ledger>, .command = random_command, .seeds = 3});
    if (!result.passed()) throw std::runtime_error(result.report());
    for (const History& history : result.histories) {
        std::set<std::string> deposits;
        for (const auto& [entry, outputs] : history.log) {
            if (entry.message.starts_with("deposit")) deposits.insert(entry.message);
        }
        const auto& ledger = dynamic_cast<const Ledger&>(*history.final_service);
        if (ledger.total() != 100 * std::ssize(deposits)) {
            throw std::runtime_error(
                fmt::format("seed {}: the ledger has {} after {} deposits of 100", history.seed,
                            ledger.total(), deposits.size()));
        }
    }
    fmt::print("{}", result.report());
}

}  // namespace

int main() try {
    a_repeated_transfer_is_applied_once();
    a_hold_expires_unless_it_is_captured();
    the_fee_applies_only_after_the_upgrade();
    money_is_conserved_through_faults();
    return 0;
} catch (const std::exception& error) {
    std::fprintf(stderr, "%s\n", error.what());
    return 1;
}
