#include "tern/testing/replay_checks.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <deque>
#include <string>
#include <utility>
#include <vector>

#include "tern/base/duration.hpp"
#include "tern/cluster/service/refusal.hpp"
#include "tern/platform/sim/prng.hpp"
#include "tern/testing/causes.hpp"
#include "tern/testing/command_client.hpp"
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
    bool answers_queries = true;
    bool reverses_rows = false;  ///< Its store may then have the same rows in other pages.
};

/// In order of precedence: a service that differs from its own twin differs from all the others.
constexpr std::array kVariations{
    Variation{"an identical replica", 0, nullptr, "", kUnrepeatableCause},
    Variation{"a replica that answered no query", 0, nullptr, kChangingQueryCause,
              kChangingQueryCause, false},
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
    Variation{"a replica whose store returns unordered rows backwards", 0, nullptr, "",
              "The service depends on the order of rows that SQL does not define. Add ORDER BY.",
              true, true},
};

constexpr const Variation& kUnqueried = kVariations[1];
constexpr Variation kQueriedTwice{"the same replica, asked again,", 0, nullptr, "",
                                  kChangingQueryCause};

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
    bool is_query = false;
};

class Replay {
  public:
    /// `queries` has the request that follows each entry, or is empty.
    Replay(SimulationOptions options, std::vector<AnsweredQuery> queries)
        : options_(std::move(options)), queries_(std::move(queries)) {
        for (const Variation& variation : kVariations)
            variants_.emplace_back(options_, variation.member_id, variation.reverses_rows);
    }

    std::optional<Divergence> run(std::span<const AppliedEntry> log) {
        auto found = compare(0, true, [](Replica& replica) { return replica.start(nullptr); });
        for (std::size_t index = 0; !found && index < log.size(); ++index) {
            found = disturb(index);
            if (found) break;
            found = compare(index, false,
                            [&](Replica& replica) { return replica.apply(log[index].entry); });
            if (found || queries_.empty()) continue;
            found = ask(index);
            if (found) found->is_query = true;
        }
        return found;
    }

    [[nodiscard]] cluster::ClusteredService* service() const { return reference_.service(); }
    [[nodiscard]] const std::vector<AnsweredQuery>& queries() const { return queries_; }

  private:
    /// Only a leader runs such a service, so it need not be deterministic.
    [[nodiscard]] bool runs_once() const {
        return service() != nullptr && service()->service_interfaces().is_state_in_store;
    }

    [[nodiscard]] bool is_needed(const Variation& variation) const {
        if (runs_once()) return false;
        if (!variation.reverses_rows) return variation.answers_queries || !queries_.empty();
        return service() != nullptr && service()->service_interfaces().transact;
    }

    std::optional<Divergence> compare(std::size_t index, bool is_before_entry,
                                      FunctionRef<Outcome(Replica&)> step) {
        expected_ = step(reference_);
        for (std::size_t i = 0; i < kVariations.size(); ++i) {
            if (!is_needed(kVariations[i])) continue;
            heap_.shuffle();
            Outcome actual = step(variants_[i]);
            if (kVariations[i].reverses_rows) actual.state = expected_.state;
            if (actual == expected_) continue;
            return Divergence{index, &kVariations[i], is_before_entry, expected_,
                              std::move(actual)};
        }
        if (!expected_.error.empty())
            return Divergence{index, nullptr, is_before_entry, expected_, expected_};
        expected_.outputs.clear();
        expected_.events.clear();
        return std::nullopt;
    }

    static Outcome answer(Replica& replica, AnsweredQuery& query) {
        try {
            query.reply = replica.query(query.caller, as_bytes(query.request));
            return {.query_reply = query.reply};
        } catch (const cluster::Refusal& refusal) {
            query.reply = refusal.reply();
            return {.query_reply = query.reply};
        } catch (const std::exception& error) {
            query.has_failed = true;
            query.reply = error.what();
            return {};
        }
    }

    std::optional<Divergence> ask(std::size_t index) {
        AnsweredQuery repeat = queries_[index];
        const Outcome reply = answer(reference_, queries_[index]);
        if (Outcome after = reference_.save(); after != expected_)
            return Divergence{index, &kUnqueried, false, std::move(after), expected_};
        if (Outcome again = answer(reference_, repeat); again != reply && !runs_once())
            return Divergence{index, &kQueriedTwice, false, reply, std::move(again)};
        for (std::size_t i = 0; i < kVariations.size(); ++i) {
            if (!kVariations[i].answers_queries || !is_needed(kVariations[i])) continue;
            answer(variants_[i], repeat);  // It must differ from the reference in one way only.
            if (Outcome actual = answer(variants_[i], repeat); actual != reply)
                return Divergence{index, &kVariations[i], false, reply, std::move(actual)};
        }
        return std::nullopt;
    }

    std::optional<Divergence> disturb(std::size_t index) {
        for (std::size_t i = 0; i < kVariations.size(); ++i) {
            if (kVariations[i].disturb == nullptr || runs_once()) continue;
            Outcome actual = kVariations[i].disturb(variants_[i], static_cast<std::int64_t>(index));
            if (actual == expected_) continue;
            return Divergence{index, &kVariations[i], true, expected_, std::move(actual), true};
        }
        return std::nullopt;
    }

    SimulationOptions options_;
    std::vector<AnsweredQuery> queries_;
    Replica reference_{options_, 0};
    std::deque<Replica> variants_;
    Outcome expected_;
    HeapShuffler heap_;
};

/// A coarse clock or a rare random number can strike any replica. A variation is to blame only if
/// a second replay diverges in the same way.
std::string_view explain(const Divergence& found, const SimulationOptions& options,
                         std::span<const AppliedEntry> log,
                         const std::vector<AnsweredQuery>& queries) {
    const auto again = Replay(options, queries).run(log);
    const bool is_repeatable = again && again->variation == found.variation &&
                               again->index == found.index && again->actual == found.actual;
    const std::string_view cause =
        found.is_disturbance ? found.variation->cause_at_once : found.variation->cause;
    if (is_repeatable && found.variation->reverses_rows) return cause;
    return guess_cause(found.expected, found.actual, is_repeatable ? cause : kUnrepeatableCause);
}

std::vector<AnsweredQuery> generate_queries(const SimulationOptions& options,
                                            std::span<const AppliedEntry> log, std::uint64_t seed) {
    std::vector<AnsweredQuery> queries;
    if (!options.query) return queries;
    platform::sim::Prng prng(seed);
    for (const AppliedEntry& applied : log) {
        const std::int64_t number = std::ssize(queries);
        CommandRequest request =
            make_request(static_cast<int>(number % options.clients), number, prng);
        queries.push_back({applied.entry.point.position, options.query(request)});
        queries.back().caller = request.caller;
    }
    return queries;
}

ReplayResult faulty_queries(std::string_view problem, std::string_view error) {
    return {Failure{.culprit = Failure::Culprit::test,
                    .problem = fmt::format("{}: {}", problem, quote(error, kMaxQuotedErrorLength)),
                    .likely_cause = "The function in SimulationOptions::query has a mistake, or "
                                    "the service does not answer its queries."},
            nullptr};
}

}  // namespace

ReplayResult check_by_replay(const SimulationOptions& options, std::span<const AppliedEntry> log,
                             std::uint64_t seed) {
    std::vector<AnsweredQuery> queries;
    try {
        queries = generate_queries(options, log, seed);
    } catch (const std::exception& error) {
        return faulty_queries("A query could not be generated", error.what());
    }
    const auto replay = std::make_shared<Replay>(options, queries);
    const auto found = replay->run(log);
    if (!found && !queries.empty() &&
        std::ranges::all_of(replay->queries(), &AnsweredQuery::has_failed))
        return faulty_queries("Every query failed", replay->queries().back().reply);
    if (!found) return {std::nullopt, {replay, replay->service()}, replay->queries()};
    Failure failure;
    if (found->index < log.size()) {
        const LogEntry& entry = log[found->index].entry;
        failure.log_position = entry.point.position;
        failure.entry = (found->is_before_entry ? "just before " : "") + describe(entry);
        if (found->is_query)
            failure.entry = fmt::format("query {} after {}", quote(queries[found->index].request),
                                        failure.entry);
    }
    if (found->variation == nullptr) {
        failure.problem = "The service " + found->actual.error + ".";
        failure.likely_cause = kExceptionCause;
    } else {
        failure.problem =
            "Two replicas of the same log differ:" +
            contrast("one replica", found->expected, found->variation->replica_name, found->actual);
        failure.likely_cause = explain(*found, options, log, queries);
    }
    return {.failure = std::move(failure), .final_service = nullptr};
}

}  // namespace tern::testkit
