#include "tern/testing/observed_log.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <utility>

#include "tern/testing/causes.hpp"
#include "tern/testing/descriptions.hpp"

namespace tern::testkit {

namespace {

constexpr std::string_view kTernCause =
    "The service passed every check on the log up to this point. Please report this to Tern's "
    "maintainers, with the seed, the options and Tern's version.";

std::size_t digest_of(std::string_view bytes) { return std::hash<std::string_view>{}(bytes); }

std::size_t digest_of(const cluster::OfflineSnapshot& snapshot) {
    std::string bytes = std::to_string(snapshot.point.position);
    for (const auto& session : snapshot.sessions) bytes += fmt::format(" {}", session.id);
    for (const auto& part : snapshot.messages) bytes += fmt::format(" #{}", digest_of(part));
    return digest_of(bytes);
}

}  // namespace

void ObservedLog::started(std::int32_t member, const cluster::OfflineSnapshot* snapshot) {
    Member& state = members_[member];
    state.position = snapshot == nullptr ? 0 : snapshot->point.position;
    std::erase_if(state.waiting, [&](const Report& report) {
        return report.entry.point.position > state.position;
    });
    if (snapshot == nullptr) return;
    ++history_.restarts_from_snapshot;
    if (snapshot_digests_.contains(digest_of(*snapshot))) return;
    fail_in_tern(fmt::format("Member {} loaded a snapshot at log position {} that no member wrote.",
                             member, state.position));
}

void ObservedLog::applied(std::int32_t member, cluster::Role role, const LogEntry& entry,
                          const Outcome& outcome) {
    if (entry.kind == LogEntry::Kind::new_term) settle(member);
    Member& state = members_[member];
    state.waiting.push_back({std::exchange(state.position, entry.point.position),
                             entry,
                             {.outputs = outcome.outputs,
                              .error = outcome.error,
                              .events = outcome.events,
                              .cursor = outcome.cursor},
                             digest_of(outcome.state)});
    if (role == cluster::Role::leader) settle(member);
}

void ObservedLog::finish() {
    for (const auto& [member, state] : members_) settle(member);
}

void ObservedLog::settle(std::int32_t member) {
    for (const Report& report : std::exchange(members_[member].waiting, {})) {
        if (!failure_) check(member, report);
    }
}

void ObservedLog::check(std::int32_t member, const Report& report) {
    const auto& [previous_position, entry, outcome, state_digest] = report;
    const auto& log = history_.log;
    const auto next = std::ranges::upper_bound(
        log, previous_position, {},
        [](const AppliedEntry& known) { return known.entry.point.position; });
    const bool is_new = next == log.end();
    if (is_new && entry.point.position > previous_position) {
        append(member, report);
    } else if (!is_new && next->entry == entry) {
        compare(member, static_cast<std::size_t>(next - log.begin()), report);
    } else {
        fail_at(entry, Failure::Culprit::tern,
                fmt::format("Member {} applied this entry after position {}, where the log has {}.",
                            member, previous_position, is_new ? "its end" : describe(next->entry)),
                kTernCause);
    }
    if (!outcome.error.empty()) {
        fail_at(entry, Failure::Culprit::service,
                fmt::format("The service on member {} {}.", member, outcome.error),
                kExceptionCause);
    }
}

void ObservedLog::append(std::int32_t member, const Report& report) {
    const auto& [previous_position, entry, outcome, state_digest] = report;
    history_.log.push_back({entry, outcome.outputs});
    first_reports_.push_back({member, state_digest, outcome.events, outcome.cursor});
    history_.events.insert(history_.events.end(), outcome.events.begin(), outcome.events.end());
    if (entry.kind == LogEntry::Kind::command) ++command_count_;
    for (const auto& output : outcome.outputs) {
        if (output.kind != cluster::ServiceOutput::Kind::reply) ++request_count_;
        if (output.message.size() <= kMaxSimulatedMessageLength) continue;
        fail_at(
            entry, Failure::Culprit::test,
            fmt::format("The service sent {} bytes, but the simulated cluster carries at most {}.",
                        output.message.size(), kMaxSimulatedMessageLength),
            "The commands lead to long messages. Generate ones that lead to shorter messages.");
    }
    if (request_count_ > kMaxServiceRequestsPerRun) {
        fail_at(entry, Failure::Culprit::test,
                fmt::format("The service made more than {} timer requests and offers in one run.",
                            kMaxServiceRequestsPerRun),
                "A message or a timer always causes another, or the duration is too long.");
    }
}

void ObservedLog::compare(std::int32_t member, std::size_t index, const Report& report) {
    const Outcome& outcome = report.outcome;
    const AppliedEntry& known = history_.log[index];
    const FirstReport& first = first_reports_[index];
    if (known.outputs != outcome.outputs ||
        (outcome.error.empty() && first.cursor != outcome.cursor)) {
        const Outcome expected{
            .outputs = known.outputs, .events = first.events, .cursor = first.cursor};
        fail_at(known.entry, Failure::Culprit::service,
                "Two members differ:" + contrast(fmt::format("member {}", first.member), expected,
                                                 fmt::format("member {}", member), outcome),
                guess_cause(expected, outcome, kUnrepeatableCause));
    } else if (outcome.error.empty() && first.state_digest != report.state_digest) {
        fail_at(known.entry, Failure::Culprit::service,
                fmt::format("Member {} saves a different state than member {} did.", member,
                            first.member),
                kUnrepeatableCause);
    }
}

void ObservedLog::stepped(std::int32_t member, const Outcome& outcome) {
    if (outcome.error.empty()) return;
    fail({.problem = fmt::format("The service on member {} {}.", member, outcome.error),
          .likely_cause = std::string(kExceptionCause)});
}

void ObservedLog::saved(const cluster::OfflineSnapshot& snapshot) {
    snapshot_digests_.insert(digest_of(snapshot));
    ++save_count_;
}

void ObservedLog::fail(Failure failure) {
    if (!failure_) failure_ = std::move(failure);
}

void ObservedLog::fail_in_tern(std::string problem) {
    fail({.culprit = Failure::Culprit::tern,
          .problem = std::move(problem),
          .likely_cause = std::string(kTernCause)});
}

void ObservedLog::fail_at(const LogEntry& entry, Failure::Culprit culprit, std::string problem,
                          std::string_view cause) {
    fail({.culprit = culprit,
          .log_position = entry.point.position,
          .entry = describe(entry),
          .problem = std::move(problem),
          .likely_cause = std::string(cause)});
}

std::int64_t ObservedLog::end_position() const noexcept {
    return history_.log.empty() ? 0 : history_.log.back().entry.point.position;
}

}  // namespace tern::testkit
