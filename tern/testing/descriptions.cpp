#include "tern/testing/descriptions.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace tern::testkit {

namespace {

constexpr std::size_t kBytesBeforeDifference = 40;

/// Quotes the part of `bytes` in which they begin to differ from `other`.
std::string quote_difference(std::string_view bytes, std::string_view other) {
    const auto same =
        static_cast<std::size_t>(std::ranges::mismatch(bytes, other).in1 - bytes.begin());
    if (same <= kBytesBeforeDifference) return quote(bytes);
    return "..." + quote(bytes.substr(same - kBytesBeforeDifference));
}

std::string describe_output(const cluster::ServiceOutput& output, std::string_view other_message) {
    using enum cluster::ServiceOutput::Kind;
    const std::string text = quote_difference(output.message, other_message);
    switch (output.kind) {
        case reply:
            return fmt::format("replied {} to session {}", text, output.id);
        case offer:
            return "offered " + text;
        case schedule_timer:
            return fmt::format("scheduled timer {} for {}", output.id, output.deadline);
        case cancel_timer:
            return fmt::format("cancelled timer {}", output.id);
        case close_session:
            return fmt::format("closed session {}", output.id);
    }
    std::unreachable();
}

std::string describe_events(const Outcome& outcome, const Outcome& other) {
    if (outcome.events == other.events) return "emitted events up to " + outcome.cursor.to_string();
    const auto cursor = &cluster::ServiceEvent::cursor;
    const auto [own, theirs] =
        std::ranges::mismatch(outcome.events, other.events, {}, cursor, cursor);
    if (own == outcome.events.end())
        return outcome.events.empty() ? "emitted nothing" : "emitted nothing more";
    return fmt::format(
        "emitted {} as event {}",
        quote_difference(own->data, theirs == other.events.end() ? "" : theirs->data),
        own->cursor.sequence);
}

/// What `outcome` has where it first differs from `other`.
std::string describe_difference(const Outcome& outcome, const Outcome& other) {
    if (outcome.error != other.error)
        return outcome.error.empty() ? "did not throw" : outcome.error;
    if (outcome.query_reply != other.query_reply) {
        if (!outcome.query_reply) return "failed the query";
        return "replied " + quote_difference(*outcome.query_reply, other.query_reply.value_or(""));
    }
    if (outcome.outputs == other.outputs) {
        if (outcome.cursor != other.cursor) return describe_events(outcome, other);
        return "saved " + quote_difference(outcome.state, other.state);
    }
    const auto [own, theirs] = std::ranges::mismatch(outcome.outputs, other.outputs);
    if (own == outcome.outputs.end()) {
        return outcome.outputs.empty() ? "sent nothing" : "sent nothing more";
    }
    return describe_output(*own, theirs == other.outputs.end() ? "" : theirs->message);
}

}  // namespace

std::string quote(std::string_view bytes, std::size_t max_length) {
    std::string text = "\"";
    for (const char byte : bytes.substr(0, max_length)) {
        if (byte == '"' || byte == '\\') text += '\\';
        if (byte >= ' ' && byte <= '~') {
            text += byte;
        } else {
            text += fmt::format("\\x{:02x}", static_cast<unsigned char>(byte));
        }
    }
    return text + (bytes.size() > max_length ? "\"..." : "\"");
}

std::string describe(const LogEntry& entry) {
    switch (entry.kind) {
        case LogEntry::Kind::session_open:
            return fmt::format("the opening of session {}", entry.id);
        case LogEntry::Kind::session_close:
            return fmt::format("the closing of session {} ({})", entry.id,
                               to_string(entry.close_reason));
        case LogEntry::Kind::command:
            return fmt::format("command {} from session {}", quote(entry.message), entry.id);
        case LogEntry::Kind::offered_message:
            return "offered message " + quote(entry.message);
        case LogEntry::Kind::timer:
            return fmt::format("timer {}", entry.id);
        case LogEntry::Kind::new_term:
            return fmt::format("the start of leadership term {}", entry.term.leadership_term_id);
    }
    std::unreachable();
}

std::string contrast(std::string_view first_name, const Outcome& first,
                     std::string_view second_name, const Outcome& second) {
    return fmt::format("\n    {} {}\n    {} {}", first_name, describe_difference(first, second),
                       second_name, describe_difference(second, first));
}

std::string SimulationResult::report() const {
    if (!failure) {
        std::size_t entries = 0;
        for (const History& history : histories) entries += history.log.size();
        return fmt::format("{} seeds passed, with {} log entries in total.\n", histories.size(),
                           entries);
    }
    const std::string_view whose = failure->culprit == Failure::Culprit::service ? "the service"
                                   : failure->culprit == Failure::Culprit::test  ? "the test"
                                                                                 : "Tern";
    std::string text = fmt::format("Seed {} found a fault in {}.\n", failure->seed, whose);
    if (failure->log_position >= 0) {
        text +=
            fmt::format("  Where: log position {}, {}\n", failure->log_position, failure->entry);
    }
    return text + fmt::format(
                      "  Problem: {}\n  Likely cause: {}\n  To rerun: set first_seed = {} "
                      "and seeds = 1 in the SimulationOptions. Set trace to see each event.\n",
                      failure->problem, failure->likely_cause, failure->seed);
}

}  // namespace tern::testkit
