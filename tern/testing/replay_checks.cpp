#include "tern/testing/replay_checks.hpp"

#include <array>
#include <deque>
#include <string>
#include <utility>
#include <vector>

#include "tern/base/duration.hpp"
#include "tern/platform/sim/prng.hpp"
#include "tern/testing/causes.hpp"
#include "tern/testing/descriptions.hpp"
#include "tern/testing/replica.hpp"

namespace tern::testkit {

namespace {

/// A way to treat a replica that must not affect a correct service.
struct Variation {
    std::string_view replica_name;
    std::int32_t member_id;
    /// Runs before each entry. Null: nothing does.
    Outcome (*disturb)(Replica& replica, std::int64_t index);
    std::string_view cause_at_once;  ///< if the disturbance itself changes the outcome
    std::string_view cause;          ///< if the outcome of an entry differs
};

/// In order of precedence: a service that differs from its own twin differs from all the others.
constexpr std::array kVariations{
    Variation{"an identical replica", 0, nullptr, "", kUnrepeatableCause},
    Variation{"a replica restored from a snapshot", 0,
              [](Replica& replica, std::int64_t) { return replica.restart(); },
              "load() does not restore exactly what save() wrote.",
              "Some state does not survive a snapshot. Look for a field that this entry uses and "
              "that is missing from save() or load()."},
    Variation{
        "a replica whose role changed", 0,
        [](Replica& replica, std::int64_t index) {
            return replica.change_role(index % 2 == 0 ? cluster::Role::leader
                                                      : cluster::Role::follower);
        },
        "on_role_change changes the state or sends something. It is not part of the log, so "
        "it runs at different points on each member. Use on_new_leadership_term_event.",
        "The service depends on its role, through cluster().role() or through state that "
        "on_role_change sets. Followers must do what the leader does; Tern drops their replies."},
    Variation{"a replica with another member id", 1, nullptr, "",
              "The service depends on cluster().member_id(), which differs between members."},
    Variation{"a replica that did background work", 0,
              [](Replica& replica, std::int64_t index) {
                  return replica.do_background_work(index * kNanosPerSecond);
              },
              "do_background_work changes the state or sends something. Use a timer.",
              "The service depends on state that do_background_work sets. Use a timer."},
};

/// Varies which addresses the allocator hands out next, as a long-running process would.
class HeapShuffler {
  public:
    void shuffle() {
        for (int i = 0; i < kBlocksPerShuffle; ++i) {
            blocks_[prng_.next() % blocks_.size()] =
                std::vector<char>(1 + prng_.next() % kMaxBlockLength);
        }
    }

  private:
    static constexpr int kBlocksPerShuffle = 16;
    static constexpr std::size_t kMaxBlockLength = 256;
    platform::sim::Prng prng_{1};
    std::array<std::vector<char>, 256> blocks_;
};

struct Divergence {
    std::size_t index;           ///< in the log
    const Variation* variation;  ///< null: the reference replica threw
    bool is_before_entry;
    Outcome expected;
    Outcome actual;
    bool is_disturbance = false;
};

class Replay {
  public:
    explicit Replay(SimulationOptions options) : options_(std::move(options)) {
        for (const Variation& variation : kVariations)
            variants_.emplace_back(options_, variation.member_id);
    }

    std::optional<Divergence> run(std::span<const AppliedEntry> log) {
        auto found = compare(0, true, [](Replica& replica) { return replica.start(nullptr); });
        for (std::size_t index = 0; !found && index < log.size(); ++index) {
            found = disturb(index);
            if (found) break;
            found = compare(index, false,
                            [&](Replica& replica) { return replica.apply(log[index].entry); });
        }
        return found;
    }

    [[nodiscard]] cluster::ClusteredService* service() const { return reference_.service(); }

  private:
    std::optional<Divergence> compare(std::size_t index, bool is_before_entry,
                                      FunctionRef<Outcome(Replica&)> step) {
        expected_ = step(reference_);
        for (std::size_t i = 0; i < kVariations.size(); ++i) {
            heap_.shuffle();
            Outcome actual = step(variants_[i]);
            if (actual == expected_) continue;
            return Divergence{index, &kVariations[i], is_before_entry, expected_,
                              std::move(actual)};
        }
        if (expected_.error.empty()) return std::nullopt;
        return Divergence{index, nullptr, is_before_entry, expected_, expected_};
    }

    std::optional<Divergence> disturb(std::size_t index) {
        expected_.outputs.clear();
        for (std::size_t i = 0; i < kVariations.size(); ++i) {
            if (kVariations[i].disturb == nullptr) continue;
            Outcome actual = kVariations[i].disturb(variants_[i], static_cast<std::int64_t>(index));
            if (actual == expected_) continue;
            return Divergence{index, &kVariations[i], true, expected_, std::move(actual), true};
        }
        return std::nullopt;
    }

    SimulationOptions options_;
    Replica reference_{options_, 0};
    std::deque<Replica> variants_;
    Outcome expected_;
    HeapShuffler heap_;
};

/// A coarse clock or a rare random number can strike any replica. A variation is to blame only if
/// a second replay diverges in the same way.
std::string_view explain(const Divergence& found, const SimulationOptions& options,
                         std::span<const AppliedEntry> log) {
    const auto again = Replay(options).run(log);
    const bool is_repeatable = again && again->variation == found.variation &&
                               again->index == found.index && again->actual == found.actual;
    const std::string_view cause =
        found.is_disturbance ? found.variation->cause_at_once : found.variation->cause;
    return guess_cause(found.expected, found.actual, is_repeatable ? cause : kUnrepeatableCause);
}

}  // namespace

ReplayResult check_by_replay(const SimulationOptions& options, std::span<const AppliedEntry> log) {
    const auto replay = std::make_shared<Replay>(options);
    const auto found = replay->run(log);
    if (!found) return {.failure = std::nullopt, .final_service = {replay, replay->service()}};
    Failure failure;
    if (found->index < log.size()) {
        const LogEntry& entry = log[found->index].entry;
        failure.log_position = entry.point.position;
        failure.entry = (found->is_before_entry ? "just before " : "") + describe(entry);
    }
    if (found->variation == nullptr) {
        failure.problem = "The service " + found->actual.error + ".";
        failure.likely_cause = kExceptionCause;
    } else {
        failure.problem =
            "Two replicas of the same log differ:" +
            contrast("one replica", found->expected, found->variation->replica_name, found->actual);
        failure.likely_cause = explain(*found, options, log);
    }
    return {.failure = std::move(failure), .final_service = nullptr};
}

}  // namespace tern::testkit
