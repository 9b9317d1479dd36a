#pragma once
// A service for the kit's own tests, which can be given one of the mistakes that users make.

#include <fmt/format.h>

#include <chrono>
#include <map>
#include <memory>
#include <random>
#include <set>
#include <sstream>
#include <stdexcept>
#include <string>

#include "tern/cluster/service/state_machine.hpp"
#include "tern/testing/simulation.hpp"

namespace tern::testkit {

enum class Mistake : std::uint8_t {
    none,
    wall_clock,
    unseeded_random,
    address_order,
    unsaved_field,
    state_in_role_change,
    only_leader_replies,
    member_id,
    background_work,
    wrong_load,
    exception,
};

/// "book" takes a ticket, which expires after 300 ms; the expiry is announced to all sessions by an
/// offered message. "cancel" returns the oldest ticket, "list" lists them, and "bye" disconnects.
class BoxOffice final : public cluster::StateMachine {
  public:
    explicit BoxOffice(Mistake mistake = Mistake::none) : mistake_(mistake) {}

    [[nodiscard]] std::int64_t sold() const { return sold_; }

    void on_message(cluster::ClientSession* sender, ConstBytes bytes) override {
        const std::string_view text = as_text(bytes);
        if (sender == nullptr) {
            cluster().for_each_session([&](auto& session) { answer(&session, text); });
        } else if (text == "book") {
            book(sender);
        } else if (text == "cancel" && !tickets_.empty()) {
            cluster().cancel_timer(tickets_.begin()->first);
            tickets_.erase(tickets_.begin());
        } else if (text == "list") {
            answer(sender, list());
        } else if (text == "bye") {
            if (mistake_ == Mistake::exception) throw std::runtime_error("no\x1b way");
            sender->close();
        }
    }

    void on_timer_event(std::int64_t id, std::int64_t /*timestamp*/) override {
        if (tickets_.erase(id) > 0) cluster().offer(fmt::format("expired {}", id));
    }
    void on_role_change(cluster::Role role) override {
        if (mistake_ == Mistake::state_in_role_change && role == cluster::Role::leader)
            sold_ += 100;
    }
    int do_background_work(std::int64_t /*now_ns*/) override {
        if (mistake_ == Mistake::background_work) tickets_.clear();
        return 0;
    }

    void save(cluster::SnapshotWriter& snapshot) override {
        if (mistake_ != Mistake::unsaved_field) snapshot.write(fmt::format("sold {}", sold_));
        for (const auto& [id, ticket] : tickets_) snapshot.write(fmt::format("ticket {}", id));
    }
    void load(ConstBytes record) override {
        std::istringstream fields{std::string(as_text(record))};
        std::string kind;
        std::int64_t value = 0;
        fields >> kind >> value;
        if (kind == "sold") sold_ = value;
        if (kind == "ticket" && mistake_ != Mistake::wrong_load) add(value);
    }

  private:
    void add(std::int64_t id) { tickets_[id] = std::make_unique<std::int64_t>(id); }

    void book(cluster::ClientSession* sender) {
        add(++sold_);
        cluster().schedule_timer(sold_, cluster().time() + 300);
        std::string reply = fmt::format("ticket {}", sold_);
        if (mistake_ == Mistake::wall_clock) {
            reply += fmt::format(" at {}", std::chrono::system_clock::now().time_since_epoch() /
                                               std::chrono::milliseconds(1));
        }
        if (mistake_ == Mistake::unseeded_random)
            reply += fmt::format(" code {}", std::random_device()());
        if (mistake_ == Mistake::member_id) reply += fmt::format(" from {}", cluster().member_id());
        if (mistake_ == Mistake::only_leader_replies && cluster().role() != cluster::Role::leader)
            return;
        answer(sender, reply);
    }

    [[nodiscard]] std::string list() const {
        std::string text = "tickets:";
        std::set<const std::int64_t*> by_address;
        for (const auto& [id, ticket] : tickets_) {
            if (mistake_ == Mistake::address_order) {
                by_address.insert(ticket.get());
            } else {
                text += fmt::format(" {}", id);
            }
        }
        for (const std::int64_t* ticket : by_address) text += fmt::format(" {}", *ticket);
        return text;
    }

    Mistake mistake_;
    std::int64_t sold_ = 0;
    std::map<std::int64_t, std::unique_ptr<std::int64_t>> tickets_;
};

inline SimulationOptions box_office_options(Mistake mistake) {
    return {.service = [mistake] { return std::make_shared<BoxOffice>(mistake); },
            .command =
                [](CommandRequest& request) {
                    const std::int64_t choice = request.random(0, 99);
                    if (choice == 0) return "bye";
                    if (choice < 15) return "cancel";
                    return choice < 40 ? "list" : "book";
                }};
}

}  // namespace tern::testkit
