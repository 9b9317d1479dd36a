#include "lab/model/search.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cstring>
#include <span>
#include <unordered_map>
#include <utility>

#include "lab/model/steps.hpp"
#include "lab/model/transcript.hpp"
#include "tern/platform/split_mix.hpp"

namespace tern::model {
namespace {

using Fingerprint = std::uint64_t;  // never 0

template <typename Value>
std::uint64_t hash(const Value& value) {
    static_assert(std::has_unique_object_representations_v<Value>);
    constexpr std::uint64_t kFactor = 0xD6E8FEB86659FD93U;
    const auto* bytes = reinterpret_cast<const std::byte*>(&value);
    std::uint64_t result = platform::kSplitMixIncrement;
    for (std::size_t at = 0; at < sizeof value; at += sizeof(std::uint64_t)) {
        std::uint64_t word = 0;
        std::memcpy(&word, bytes + at, std::min(sizeof word, sizeof value - at));
        result = (result ^ word) * kFactor;
        result ^= result >> 32;
    }
    return platform::split_mix(result);
}

/// Member i gets the name names[i].
using Names = std::array<int, kMembers>;

Small renamed_set(Small set, const Names& names) {
    int result = 0;
    for (int id = 0; id < kMembers; ++id) result |= (set >> id & 1) << nth(names, id);
    return result;
}

World renamed(const World& world, const Names& names) {
    World result = world;
    result.round.counted = renamed_set(world.round.counted, names);
    for (int id = 0; id < kMembers; ++id) {
        const Member& old = nth(world.members, id);
        Member& member = nth(result.members, nth(names, id));
        member = old;
        nth(result.heard, nth(names, id)) = nth(world.heard, id);
        if (old.leader != kNone) member.leader = nth(names, old.leader);
        for (int other = 0; other < kMembers; ++other) {
            nth(member.others.progress, nth(names, other)) = nth(old.others.progress, other);
        }
        member.others.at_term = renamed_set(old.others.at_term, names);
        member.others.voters = renamed_set(old.others.voters, names);
    }
    for (LateMessage& late : result.late) {
        if (late.message.kind == Kind::none) continue;
        late.from = nth(names, late.from);
        late.to = nth(names, late.to);
    }
    sort_late(result);
    return result;
}

/// What a member is apart from the names of others.
std::uint64_t hash_nameless(const Member& member, int self) {
    Member nameless = member;
    if (member.leader != kNone) nameless.leader = member.leader == self ? 1 : 0;
    nameless.others = {};
    return hash(nameless);
}

/// What a member is, and its name.
using Rank = std::pair<std::uint64_t, int>;

/// Goes through all orders of members that are alike; false after the last.
bool next_order(std::span<Rank> ranks) {
    for (auto begin = ranks.begin(); begin != ranks.end();) {
        const auto end =
            std::ranges::upper_bound(begin, ranks.end(), begin->first, {}, &Rank::first);
        if (std::next_permutation(begin, end)) return true;
        begin = end;
    }
    return false;
}

/// The same for all namings: the least one of those that sort the members by what they are.
Fingerprint fingerprint(const World& world) {
    std::array<Rank, kMembers> ranks;
    for (int id = 0; id < kMembers; ++id) {
        nth(ranks, id) = {hash_nameless(nth(world.members, id), id), id};
    }
    std::ranges::sort(ranks);
    Fingerprint least = UINT64_MAX;
    do {
        Names names{};
        for (int name = 0; name < kMembers; ++name) nth(names, nth(ranks, name).second) = name;
        least = std::min(least, hash(renamed(world, names)));
    } while (next_order(ranks));
    return std::max<Fingerprint>(least, 1);
}

/// Which worlds were seen, and from where each was reached first.
class Seen {
  public:
    Seen() : slots_(1U << 16U) {}

    bool add(Fingerprint world, Fingerprint from) {
        if (count_ * 2 > slots_.size()) grow();
        Slot& slot = slot_of(world);
        if (slot.world != 0) return false;
        slot = {.world = world, .from = from};
        ++count_;
        return true;
    }
    [[nodiscard]] Fingerprint origin(Fingerprint world) { return slot_of(world).from; }
    [[nodiscard]] std::uint64_t count() const noexcept { return count_; }

  private:
    struct Slot {
        Fingerprint world = 0;
        Fingerprint from = 0;
    };
    Slot& slot_of(Fingerprint world) {
        const std::uint64_t mask = slots_.size() - 1;
        std::uint64_t at = world & mask;
        while (slots_[at].world != 0 && slots_[at].world != world) at = (at + 1) & mask;
        return slots_[at];
    }
    void grow() {
        std::vector<Slot> old(slots_.size() * 2);
        old.swap(slots_);
        for (const Slot& slot : old) {
            if (slot.world != 0) slot_of(slot.world) = slot;
        }
    }
    std::vector<Slot> slots_;
    std::uint64_t count_ = 0;
};

/// Goes the way to the world once more, and tells it.
std::vector<std::string> trace_to(const Options& options, Seen& seen, Fingerprint found) {
    std::vector<Fingerprint> way;
    for (Fingerprint at = found; at != 0; at = seen.origin(at)) way.push_back(at);
    World world = initial_world(options.start);
    std::vector<std::string> lines{describe(world)};
    for (std::size_t left = way.size() - 1; left-- > 0;) {
        std::optional<World> next;
        const auto visit = [&](const World& reached, const Step& step) {
            if (next || fingerprint(reached) != way[left]) return;
            next = reached;
            lines.push_back(
                fmt::format("{:3} {}{}", way.size() - 1 - left, describe(step), step.story));
            lines.push_back(describe(reached));
        };
        const Steps steps(options, world, visit, true);
        world = *next;
    }
    return lines;
}

/// What is on the disks, who leads, what was acknowledged, and what is still on its way.
std::uint64_t kind_of(const World& world) {
    std::uint64_t kind = hash(world.acknowledged);
    for (const Member& member : world.members) {
        const int office = member.leads() ? 8 * member.term() + static_cast<int>(member.state) : 0;
        kind += hash(hash(member.log) + static_cast<std::uint64_t>(8 * office + member.last_row));
    }
    for (const LateMessage& late : world.late) {
        if (late.message.kind == Kind::none) continue;
        kind += hash(hash(late.message) + hash(nth(world.members, late.to).log));
    }
    return kind;
}

/// Keeps `count` of the worlds, drawn with the seed, and as many of a rare kind as of a common one:
/// in most, members only look for each other.
void sample(std::vector<World>& worlds, std::uint64_t count, std::uint64_t& draws) {
    std::unordered_map<std::uint64_t, std::size_t> drawn;     // of each kind
    std::vector<std::pair<std::size_t, std::size_t>> places;  // within its kind, and among all
    for (std::size_t at = 0; at < worlds.size(); ++at) {
        draws += platform::kSplitMixIncrement;
        std::swap(worlds[at], worlds[at + platform::split_mix(draws) % (worlds.size() - at)]);
        places.emplace_back(drawn[kind_of(worlds[at])]++, at);
    }
    std::ranges::sort(places);
    std::vector<World> kept(count);
    for (std::size_t at = 0; at < count; ++at) kept[at] = worlds[places[at].second];
    worlds = std::move(kept);
}

}  // namespace

Finding search(const Options& options, const SearchLimits& limits) {
    Finding finding;
    Seen seen;
    std::vector<World> level{initial_world(options.start)};
    std::vector<World> next;
    std::uint64_t draws = limits.seed;
    Fingerprint found = 0;
    seen.add(fingerprint(level.front()), 0);
    while (!level.empty() && found == 0 && (options.steps == 0 || finding.steps < options.steps)) {
        for (const World& world : level) {
            const Fingerprint from = fingerprint(world);
            const Steps steps(options, world, [&](const World& reached, const Step&) {
                if (found != 0) return;
                const Fingerprint to = fingerprint(reached);
                if (!seen.add(to, from)) return;
                if (reached.violations == 0) return next.push_back(reached);
                found = to;
                finding.violations = reached.violations;
            });
            if (found != 0 || seen.count() >= limits.states) break;
        }
        if (found == 0 && seen.count() >= limits.states) {
            finding.end = Finding::End::out_of_states;
            break;
        }
        if (found != 0 || !next.empty()) ++finding.steps;
        level.swap(next);
        next.clear();
        if (limits.sample != 0 && level.size() > limits.sample) {
            sample(level, limits.sample, draws);
            finding.end = Finding::End::sampled;
        }
    }
    finding.states = seen.count();
    if (found != 0) {
        finding.end = Finding::End::violation;
        finding.trace = trace_to(options, seen, found);
    }
    return finding;
}

}  // namespace tern::model
