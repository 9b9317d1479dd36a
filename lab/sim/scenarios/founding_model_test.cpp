// An exhaustive search of the founding of a three-member cluster, on production's identity rules.
// Replies can be arbitrarily old, one member restarts, and one loses its disk. Two empty voters
// must never be able to elect a leader once an entry has been committed.

#include <gtest/gtest.h>

#include <array>
#include <cstdint>
#include <string>
#include <unordered_set>
#include <utility>
#include <vector>

#include "tern/cluster/consensus/peers/identity_rules.hpp"

namespace tern::cluster::founding_model {
namespace {

constexpr std::size_t kSize = 3;

struct Disk {
    std::uint8_t identity = 0;
    bool is_voter = false;
    bool has_data = false;
    auto operator<=>(const Disk&) const = default;
};

struct Reply {
    bool is_given = false;
    Disk sender{};
    bool names_founder = false;
    bool is_sender_running = false;  ///< The process that sent it has not been replaced.
    bool is_recent = false;  ///< It was requested after every known process was first heard.
};

struct Member {
    Disk disk{};
    std::array<Reply, kSize> replies{};
    std::array<bool, kSize> vouches_for{};
};

struct World {
    std::array<Member, kSize> members{};
    std::uint8_t identities = 0;
    bool has_committed = false;
    bool has_restarted = false;
    bool has_wiped = false;
};

struct Rules {
    Founders founders = Founders::all;
    bool trusts_old_replies = false;
};

rules::Standing standing_of(const Disk& disk) {
    return disk.is_voter ? rules::Standing::voter : rules::Standing::lost;
}

PeerTable table_of(const Member& member, std::size_t self, const Rules& with) {
    PeerTable peers({static_cast<std::int32_t>((self + 1) % kSize),
                     static_cast<std::int32_t>((self + 2) % kSize)});
    for (std::size_t id = 0; id < kSize; ++id) {
        const auto& reply = member.replies.at(id);
        if (!reply.is_given) continue;
        const bool has_data = reply.sender.has_data;
        peers.on_status(
            static_cast<std::int32_t>(id),
            {.identity = {0, reply.sender.identity},
             .testimony = {.is_given = true,
                           .has_data = has_data,
                           .standing = standing_of(reply.sender),
                           .log = has_data ? rules::LogEnd{rules::Term(0), rules::Position(1)}
                                           : kEmptyLog},
             .asked_ns = reply.is_recent || with.trusts_old_replies ? 1 : 0,
             .flags = reply.names_founder ? status_flags::kFounder : std::uint8_t{0},
             .known_since_ns = 1});
    }
    return peers;
}

void restart(World& world, std::size_t self, Disk disk) {
    world.members.at(self) = {disk};
    for (auto& other : world.members)
        other.vouches_for.at(self) = other.replies.at(self).is_sender_running = false;
}

/// The rules in the order of MemberStanding::update().
void conclude(World& world, std::size_t self, const Rules& with) {
    auto& member = world.members.at(self);
    const MemberState state{.identity = {0, member.disk.identity},
                            .standing = standing_of(member.disk)};
    const OwnView own{static_cast<std::int32_t>(self), state, member.disk.has_data, 0};
    const auto peers = table_of(member, self, with);
    if (const auto rival = rival_to_join(own, peers))
        return restart(world, self, {static_cast<std::uint8_t>(rival->low), true});
    if (gives_up_identity(own, peers)) return restart(world, self, {});
    if (member.disk.is_voter) return;
    auto enrolment = enrol_as_founder(own, peers, with.founders);
    if (!enrolment) enrolment = enrol_safely(own, peers);
    if (!enrolment) return;
    const bool chooses = enrolment->is_founding && !enrolment->identity.is_set();
    member.disk.identity =
        chooses ? ++world.identities : static_cast<std::uint8_t>(enrolment->identity.low);
    member.disk.is_voter = enrolment->admission.is_caught_up(kEmptyLog, std::nullopt);
    for (std::size_t id = 0; id < kSize && enrolment->is_founding; ++id)
        member.vouches_for.at(id) = member.replies.at(id).is_sender_running;
}

void ask(World& world, std::size_t self, std::size_t other, const Rules& with) {
    auto& member = world.members.at(self);
    const bool is_known = member.replies.at(other).is_sender_running;
    for (auto& reply : member.replies) reply.is_recent &= is_known;
    const auto& sender = world.members.at(other);
    member.replies.at(other) = {true, sender.disk, sender.vouches_for.at(self), true, is_known};
    conclude(world, self, with);
    // The rules read these only before a member is a voter, so clearing them merges states.
    for (auto& reply : member.replies) {
        if (member.disk.is_voter) reply.is_recent = reply.is_sender_running = false;
    }
}

enum class Outcome : std::uint8_t { never_founded, safe, founded_twice };

Outcome search(const Rules& with) {
    static_assert(alignof(World) == 1, "without padding, equal states have equal bytes");
    std::unordered_set<std::string> seen;
    std::vector<World> open{World{}};
    auto outcome = Outcome::never_founded;
    for (std::size_t next = 0; next < open.size(); ++next) {
        const World world = open[next];
        const auto step = [&](const auto& change) {
            World changed = world;
            change(changed);
            if (seen.emplace(as_text(std::as_bytes(std::span(&changed, 1)))).second)
                open.push_back(changed);
        };
        for (std::size_t self = 0; self < kSize; ++self) {
            const std::size_t partner = (self + 1) % kSize;
            const Disk disk = world.members.at(self).disk;
            for (const auto other : {partner, (self + 2) % kSize}) {
                if (!disk.has_data) step([&](World& w) { ask(w, self, other, with); });
            }
            step([&](World& w) {
                if (!std::exchange(w.has_restarted, true)) restart(w, self, disk);
            });
            step([&](World& w) {
                if (!std::exchange(w.has_wiped, true)) restart(w, self, {});
            });
            if (!disk.is_voter || disk.has_data || world.members.at(partner).disk != disk) continue;
            if (world.has_committed) return Outcome::founded_twice;
            outcome = Outcome::safe;
            step([&](World& w) {
                for (const auto id : {self, partner}) {
                    w.has_committed = w.members.at(id).disk.has_data = true;
                    w.members.at(id).replies = {};
                }
            });
        }
    }
    return outcome;
}

TEST(FoundingModel, ALostDiskNeverLeadsToASecondFounding) { EXPECT_EQ(search({}), Outcome::safe); }

TEST(FoundingModel, OldRepliesWouldAllowOne) {
    EXPECT_EQ(search({.trusts_old_replies = true}), Outcome::founded_twice);
}

TEST(FoundingModel, MembersThatOnlyJoinFoundNothing) {
    EXPECT_EQ(search({.founders = Founders::none}), Outcome::never_founded);
}

}  // namespace
}  // namespace tern::cluster::founding_model
