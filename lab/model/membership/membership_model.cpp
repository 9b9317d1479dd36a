// Checks the rules of membership changes exhaustively, and shows that each of them is needed.
//
//     membership_model                                 the searches that CI runs
//     membership_model MEMBERS VOTERS TERMS CHANGES WIPES   one search; WIPES is 0 or 1
//     membership_model WEAKENING                       prints the counterexample

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cstdio>
#include <deque>
#include <numeric>
#include <string_view>
#include <type_traits>
#include <unordered_set>
#include <vector>

#include "lab/model/membership/world.hpp"

namespace tern::membership_model {
namespace {

struct Weakened {
    std::string_view name;
    Bounds bounds;
};

constexpr std::array kWeakened{
    Weakened{"read-ignores-configuration",
             {4, 1, 2, 2, false, Weakening::read_ignores_configuration, true}},
    Weakened{"learner-confirms-read", {4, 3, 2, 0, false, Weakening::learner_confirms_read, true}},
    Weakened{"vote-ignores-configuration",
             {3, 3, 2, 2, false, Weakening::vote_ignores_configuration}},
    Weakened{"report-ignores-configuration",
             {3, 2, 2, 1, true, Weakening::report_ignores_configuration}},
    Weakened{"configuration-not-claimed",
             {4, 4, 3, 3, false, Weakening::configuration_not_claimed}},
    Weakened{"change-before-settled", {3, 3, 2, 2, false, Weakening::change_before_settled}},
    Weakened{"configuration-counts-in-any-term",
             {4, 4, 3, 2, false, Weakening::configuration_counts_in_any_term}},
    Weakened{"admission-ignores-learners",
             {3, 3, 2, 1, true, Weakening::admission_ignores_learners}},
    Weakened{"change-before-log-is-held",
             {3, 1, 2, 2, false, Weakening::change_before_log_is_held}},
    Weakened{"only-former-voters-hold-log",
             {3, 3, 2, 1, true, Weakening::only_former_voters_hold_log}},
    Weakened{"admission-ignores-configuration",
             {4, 3, 2, 2, true, Weakening::admission_ignores_configuration}},
};
constexpr std::array kExhaustive{Bounds{3, 1, 3, 3, false}, Bounds{3, 3, 2, 2, true},
                                 Bounds{4, 4, 2, 2, false},
                                 Bounds{4, 1, 2, 2, false, Weakening::none, true}};

/// Worlds that differ only in the numbering of their members mostly get the same fingerprint.
std::size_t fingerprint(const World& world, std::size_t member_count) {
    static_assert(std::has_unique_object_representations_v<World>);
    std::array<std::size_t, kMaxMembers> order{};
    std::iota(order.begin(), order.end(), 0);
    const auto key = [&](std::size_t id) {
        Member member = world.members.at(id);
        member.voters = 0;
        for (std::size_t other = 0; other < member_count; ++other) {
            if ((world.members.at(other).voters & only(id)) != 0) ++member.voters;
        }
        return member;
    };
    std::array<Member, kMaxMembers> keys;
    std::ranges::transform(order, keys.begin(), key);
    std::ranges::sort(std::span(order).first(member_count), {},
                      [&](std::size_t id) -> const Member& { return keys.at(id); });
    const auto renumber = [&](Set& set) {
        const Set old = std::exchange(set, 0);
        for (std::size_t id = 0; id < member_count; ++id) {
            if ((old & only(order.at(id))) != 0) set |= only(id);
        }
    };
    World renumbered = world;
    for (std::size_t id = 0; id < member_count; ++id) {
        renumbered.members.at(id) = world.members.at(order.at(id));
        renumber(renumbered.members.at(id).voters);
    }
    renumber(renumbered.round.voters);
    renumber(renumbered.round.counted);
    const auto bytes = std::bit_cast<std::array<char, sizeof(World)>>(renumbered);
    return std::hash<std::string_view>()({bytes.data(), bytes.size()});
}

std::string describe(const Step& step) {
    std::string text = fmt::format("member {} {}", step.member, step.what);
    for (std::size_t id = 0; id < kMaxMembers; ++id) {
        if ((step.others & only(id)) != 0) text += fmt::format(" {}", id);
    }
    return text;
}

struct Result {
    std::size_t states = 0;
    std::vector<std::string> counterexample;  // the steps, and then the violation
};

/// Breadth first, so that a counterexample is as short as possible.
Result search(const Bounds& bounds) {
    struct Origin {
        std::size_t parent;
        Step step;
    };
    std::deque<Origin> origins{{}};
    std::deque<World> queue{first_world(bounds)};
    std::unordered_set<std::size_t> seen{fingerprint(queue.front(), bounds.members)};
    for (std::size_t index = 0; !queue.empty(); ++index, queue.pop_front()) {
        const World& world = queue.front();
        if (auto found = violation(world, bounds); !found.empty()) {
            std::vector<std::string> steps{std::move(found)};
            for (auto at = index; at != 0; at = origins[at].parent) {
                steps.push_back(describe(origins[at].step));
            }
            return {seen.size(), {steps.rbegin(), steps.rend()}};
        }
        for_each_step(world, bounds, [&](const Step& step, const World& next) {
            if (!seen.insert(fingerprint(next, bounds.members)).second) return;
            origins.push_back({index, step});
            queue.push_back(next);
        });
    }
    return {seen.size(), {}};
}

bool is_safe(const Bounds& bounds) {
    const auto result = search(bounds);
    fmt::print("{} members, {} of them voters at first, {} terms, {} changes{}: {} states\n",
               bounds.members, bounds.first_voters, bounds.terms, bounds.changes,
               bounds.wipes_a_disk ? ", a lost disk" : "", result.states);
    for (const auto& line : result.counterexample) fmt::print("  {}\n", line);
    std::fflush(stdout);
    return result.counterexample.empty();
}

bool is_found(const Weakened& weakened) {
    const auto steps = search(weakened.bounds).counterexample;
    fmt::print("{}: {}\n", weakened.name, steps.empty() ? "NOT FOUND" : steps.back());
    return !steps.empty();
}

int run(const std::vector<std::string>& words) {
    if (words.empty()) {
        const auto passed = std::ranges::count_if(kWeakened, is_found) +
                            std::ranges::count_if(kExhaustive, is_safe);
        const auto failed = std::ssize(kWeakened) + std::ssize(kExhaustive) - passed;
        fmt::print("{} passed, {} failed\n", passed, failed);
        return failed == 0 ? 0 : 1;
    }
    if (const auto* weakened = std::ranges::find(kWeakened, words.front(), &Weakened::name);
        weakened != kWeakened.end()) {
        return is_safe(weakened->bounds) ? 1 : 0;
    }
    const auto digit = [&](std::size_t index, std::size_t least, std::size_t most) {
        const auto& word = words.at(index);
        const auto value = word.size() == 1 ? static_cast<std::size_t>(word[0] - '0') : most + 1;
        if (value < least || value > most) throw std::out_of_range(word);
        return value;
    };
    const auto members = digit(0, 1, kMaxMembers);
    const bool wipes_a_disk = digit(4, 0, 1) == 1;
    return is_safe({members, digit(1, wipes_a_disk ? 2 : 1, members),
                    static_cast<int>(digit(2, 1, kMaxTerms)), static_cast<int>(digit(3, 0, 9)),
                    wipes_a_disk, Weakening::none, true})
               ? 0
               : 1;
}

}  // namespace
}  // namespace tern::membership_model

int main(int argc, char** argv) {
    try {
        return tern::membership_model::run({argv + 1, argv + argc});
    } catch (const std::exception&) {
        std::fputs("usage: membership_model [WEAKENING | MEMBERS VOTERS TERMS CHANGES WIPES]\n",
                   stderr);
        return 2;
    }
}
