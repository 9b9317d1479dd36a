// The machine model of the consensus rules: a small program that plays them in every order.
//
//     consensus_model                        the cases below, each with what has to come of it
//     consensus_model NAME=VALUE... RULE...  one search: 0 nothing found, 1 a violation, with trace
//     consensus_model transcript FILE...     checks transcripts; `rewrite` updates their output
//
// docs/contributing/simulator.md says what is modelled, what is not, and what the names mean.

#include <fmt/format.h>

#include <charconv>
#include <cstdio>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "lab/model/search.hpp"
#include "lab/model/transcript.hpp"

namespace tern::model {
namespace {

constexpr int kExitViolation = 1;
constexpr int kExitRefused = 2;

struct Request {
    Options options;
    SearchLimits limits;
};

/// A weaker rule in the place of the product's.
struct Rule {
    std::string_view name;
    bool Options::*field;
};
constexpr std::array<Rule, 22> kRules{{
    {"unrecorded-announced", &Options::unrecorded_announced},
    {"read-ignores-early-commit", &Options::read_ignores_early_commit},
    {"read-without-quorum", &Options::read_without_quorum},
    {"leader-replays-first", &Options::leader_replays_first},
    {"own-term-late", &Options::own_term_late},
    {"tail-announced", &Options::tail_announced},
    {"commit-of-any-term", &Options::commit_of_any_term},
    {"any-term-counts", &Options::any_term_counts},
    {"row-before-anybody-joined", &Options::row_before_anybody_joined},
    {"older-leader-followed", &Options::older_leader_followed},
    {"catchup-without-row", &Options::catchup_without_row},
    {"first-entry-unproved", &Options::first_entry_unproved},
    {"own-term-forgotten", &Options::own_term_forgotten},
    {"followed-term-not-durable", &Options::followed_term_not_durable},
    {"leaders-term-cut", &Options::leaders_term_cut},
    {"snapshot-listed-at-once", &Options::snapshot_listed_at_once},
    {"votes-at-once", &Options::votes_at_once},
    {"votes-when-admitted", &Options::votes_when_admitted},
    {"only-leader-asked", &Options::only_leader_asked},
    {"admitted-term-not-stored", &Options::admitted_term_not_stored},
    {"standing-forgotten", &Options::standing_forgotten},
    {"wait-skipped", &Options::wait_skipped},
}};

struct Bound {
    std::string_view name;
    int Options::*field;
    int least;
    int most;
};
constexpr std::array<Bound, 11> kBounds{{
    {"early", &Options::early, 0, 1},
    {"reads", &Options::reads, 0, 1},
    {"start", &Options::start, 0, 4},
    {"terms", &Options::terms, 1, kMostTerms},
    {"entries", &Options::entries, 1, kMostEntries},
    {"crashes", &Options::crashes, 0, 100},
    {"wipes", &Options::wipes, 0, 100},
    {"snapshots", &Options::snapshots, 0, 100},
    {"late", &Options::late, 0, kMostLate},
    {"steps", &Options::steps, 0, 1'000'000},
    {"violations", &Options::violations, 1, 127},
}};

struct Limit {
    std::string_view name;
    std::uint64_t SearchLimits::*field;
};
constexpr std::array<Limit, 3> kLimits{{
    {"states", &SearchLimits::states},
    {"sample", &SearchLimits::sample},
    {"seed", &SearchLimits::seed},
}};

template <typename Number>
bool read_number(std::string_view text, Number& number) {
    const auto end = text.data() + text.size();
    const auto [at, error] = std::from_chars(text.data(), end, number);
    return error == std::errc() && at == end;
}

/// False when there is no such rule or bound, or the value is none of it.
bool read_word(std::string_view word, Request& request) {
    if (word == "mixed") {
        request.options.violations &= ~kAppliedIsCut;
        return request.options.leader_replays_first = request.options.followers_replay_first = true;
    }
    for (const Rule& rule : kRules) {
        if (word == rule.name) return request.options.*rule.field = true;
    }
    const auto equals = word.find('=');
    if (equals == std::string_view::npos) return false;
    const std::string_view name = word.substr(0, equals);
    const std::string_view value = word.substr(equals + 1);
    for (const Bound& bound : kBounds) {
        int number = 0;
        if (name != bound.name) continue;
        if (!read_number(value, number) || number < bound.least || number > bound.most)
            return false;
        request.options.*bound.field = number;
        return true;
    }
    for (const Limit& limit : kLimits) {
        if (name == limit.name) return read_number(value, request.limits.*limit.field);
    }
    return false;
}

std::string summary(const Finding& finding) {
    const auto what = [&]() -> std::string_view {
        if (finding.end == Finding::End::complete) return "no violation";
        if (finding.end == Finding::End::sampled) return "no violation in a sample";
        if (finding.end == Finding::End::out_of_states) return "no violation so far, not complete";
        if ((finding.violations & kLeaderLacksAcknowledged) != 0) {
            return "a leader lacks acknowledged entries";
        }
        if ((finding.violations & kOtherEntryCommitted) != 0) {
            return "two different entries were committed at one position";
        }
        if ((finding.violations & kAcknowledgedNotOnQuorum) != 0) {
            return "acknowledged entries are on no quorum any more";
        }
        if ((finding.violations & kFollowerHasOtherLog) != 0) {
            return "a follower's log differs from its leader's";
        }
        if ((finding.violations & kStaleRead) != 0) return "a read misses an earlier entry";
        if ((finding.violations & kSnapshotIsCut) != 0) {
            return "a member has to cut entries that its snapshot has";
        }
        return "a member has to cut entries that its services have applied";
    }();
    return fmt::format("{} states, {} steps deep: {}", finding.states, finding.steps, what);
}

int search_once(const Request& request) {
    const Finding finding = search(request.options, request.limits);
    fmt::print("{}\n", summary(finding));
    for (const std::string& line : finding.trace) fmt::print("{}\n", line);
    return finding.end == Finding::End::violation ? kExitViolation : 0;
}

struct Case {
    std::string_view words;
    int expected;  ///< violation
};
/// The rules as they are find nothing; each that is replaced is missed.
#ifdef TERN_MODEL_OF_FIVE
constexpr std::array<Case, 4> kCases{{
    {"crashes=1 entries=2 sample=20000 steps=30", kNoViolation},
    {"crashes=1 entries=2 sample=20000 steps=30 any-term-counts", kLeaderLacksAcknowledged},
    {"crashes=1 entries=2 sample=20000 steps=30 older-leader-followed", kLeaderLacksAcknowledged},
    {"start=0 terms=1 entries=2 crashes=0 late=2 violations=15 sample=20000 leaders-term-cut",
     kAcknowledgedNotOnQuorum},
}};
#else
constexpr std::array<Case, 33> kCases{{
    {"start=1 terms=3 entries=2 crashes=1 early=1 snapshots=1", kNoViolation},
    {"start=1 terms=2 entries=2 crashes=1 early=1 late=1 steps=14", kNoViolation},
    {"start=1 terms=3 entries=2 crashes=0 early=1 wipes=1", kNoViolation},
    {"start=1 terms=2 entries=2 crashes=1 early=1 unrecorded-announced", kAppliedIsCut},
    {"start=1 terms=2 entries=2 crashes=0 early=1 reads=1", kNoViolation},
    {"start=1 terms=2 entries=2 crashes=0 early=1 reads=1 read-ignores-early-commit", kStaleRead},
    {"start=1 terms=2 entries=2 crashes=0 reads=1", kNoViolation},
    {"start=1 terms=2 entries=2 crashes=0 reads=1 read-without-quorum", kStaleRead},
    {"start=2 terms=4 entries=2 crashes=0 mixed violations=16", kAppliedIsCut},
    {"start=2 terms=4 entries=2 crashes=0 own-term-late", kAppliedIsCut},
    {"start=2 terms=4 entries=2 crashes=0 tail-announced", kAppliedIsCut},
    {"start=1 terms=3 entries=2 crashes=1 commit-of-any-term", kAppliedIsCut},
    {"start=2 terms=3 entries=2 crashes=1 snapshots=1 mixed", kNoViolation},
    {"start=2 terms=3 entries=2 crashes=1 violations=43 leader-replays-first", kNoViolation},
    {"start=2 terms=4 entries=2 crashes=0 snapshots=1", kNoViolation},
    {"start=2 terms=3 entries=2 crashes=1 snapshots=1", kNoViolation},
    {"start=2 terms=3 entries=2 crashes=1 any-term-counts", kLeaderLacksAcknowledged},
    {"start=1 terms=3 entries=2 crashes=1 older-leader-followed", kLeaderLacksAcknowledged},
    {"start=2 terms=4 entries=2 crashes=0 steps=11 mixed violations=16", kNoViolation},
    {"start=2 terms=4 entries=2 crashes=0 steps=11 mixed violations=16 row-before-anybody-joined",
     kAppliedIsCut},
    {"start=2 terms=3 entries=2 crashes=1 mixed catchup-without-row", kLeaderLacksAcknowledged},
    {"start=3 terms=3 entries=4 crashes=0 mixed first-entry-unproved", kFollowerHasOtherLog},
    {"start=2 terms=4 entries=2 crashes=0 own-term-forgotten", kLeaderLacksAcknowledged},
    {"start=0 terms=1 entries=2 crashes=0 late=2 violations=15 steps=22", kNoViolation},
    {"start=0 terms=1 entries=2 crashes=0 late=2 violations=15 leaders-term-cut",
     kAcknowledgedNotOnQuorum},
    {"start=2 terms=4 entries=2 crashes=0 snapshots=1 mixed snapshot-listed-at-once",
     kSnapshotIsCut},
    {"start=1 terms=3 entries=2 crashes=0 wipes=1", kNoViolation},
    {"start=0 terms=2 entries=2 crashes=0 wipes=1", kNoViolation},
    {"start=1 terms=3 entries=2 crashes=0 wipes=1 votes-at-once", kLeaderLacksAcknowledged},
    {"start=1 terms=3 entries=2 crashes=0 wipes=1 votes-when-admitted", kLeaderLacksAcknowledged},
    {"start=1 terms=3 entries=2 crashes=0 wipes=1 only-leader-asked", kLeaderLacksAcknowledged},
    {"start=1 terms=3 entries=2 crashes=1 wipes=1 standing-forgotten", kLeaderLacksAcknowledged},
    {"start=0 terms=2 entries=2 crashes=0 wipes=1 admitted-term-not-stored",
     kLeaderLacksAcknowledged},
}};
#endif

bool read_words(std::string_view words, Request& request) {
    while (!words.empty()) {
        const auto end = std::min(words.find(' '), words.size());
        if (!read_word(words.substr(0, end), request)) return false;
        words.remove_prefix(std::min(end + 1, words.size()));
    }
    return true;
}

int play_cases() {
    int wrong = 0;
    for (const Case& one : kCases) {
        Request request;
        if (!read_words(one.words, request)) return kExitRefused;
        // A weakened rule often causes a milder violation first.
        if (one.expected != kNoViolation) request.options.violations = one.expected;
        const Finding finding = search(request.options, request.limits);
        const bool is_right =
            finding.end != Finding::End::out_of_states && finding.violations == one.expected;
        if (!is_right) ++wrong;
        fmt::print("{} {}\n      {}\n", is_right ? "ok   " : "WRONG", one.words, summary(finding));
        std::fflush(stdout);
    }
    return wrong == 0 ? 0 : kExitViolation;
}

}  // namespace

int run(std::span<char*> words) {
    if (words.empty()) return play_cases();
    if (const std::string_view first = words.front(); first == "transcript" || first == "rewrite") {
        bool is_good = words.size() > 1;
        for (const char* path : words.subspan(1))
            is_good &= check_transcript(path, first == "rewrite");
        return is_good ? 0 : kExitViolation;
    }
    Request request;
    for (const std::string_view word : words) {
        if (read_word(word, request)) continue;
        fmt::print(stderr,
                   "consensus_model: cannot understand '{}'; see docs/contributing/simulator.md\n",
                   word);
        return kExitRefused;
    }
    return search_once(request);
}

}  // namespace tern::model

int main(int argc, char** argv) {
    return tern::model::run({argv + 1, static_cast<std::size_t>(argc - 1)});
}
