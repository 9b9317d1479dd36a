#include "tern/cluster/consensus/outcomes/outcome_reports.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cstddef>

#include "tern/cluster/log_fence.hpp"
#include "tern/cluster/service/crc64.hpp"

namespace tern::cluster {
namespace {

void merge_difference(OutcomeDifference& sum, const OutcomeDifference& part) {
    const std::int64_t last_end = std::max(sum.last_end, part.last_end);
    if (part && (!sum || part.end < sum.end)) sum = part;
    sum.last_end = last_end;
}

}  // namespace

bool OutcomeReports::on_report(const OutcomeReport& report) {
    if (report.service_id < 0 || report.service_id >= std::ssize(services_) ||
        report.progress.size() < offsetof(OutcomeProgress, format))
        return false;
    Service& service = services_[static_cast<std::size_t>(report.service_id)];
    if (!service.program) {
        try {
            PackedReader reader(report.program_limits, "the report");
            service.program = CallLimits::read(reader);
        } catch (const Error&) {
            return false;
        }
    }
    std::array<std::byte, sizeof(OutcomeProgress)> whole{};
    std::copy_n(report.progress.begin(), std::min(report.progress.size(), whole.size()),
                whole.begin());
    service.progress = load<OutcomeProgress>(whole.data());
    ++revision_;
    if (std::ranges::all_of(services_,
                            [](const Service& each) { return each.program.has_value(); }))
        combine();
    return true;
}

void OutcomeReports::combine() {
    if (program_limits_.empty()) {
        for (const Service& service : services_) program_limits_ += service.program->encode();
        vote_.limits_digest = static_cast<std::int64_t>(crc64(program_limits()));
    }
    vote_ = {.decided_end = first().decided_end,
             .pending_end = first().pending_end,
             .limits_digest = vote_.limits_digest,
             .digests = std::as_bytes(std::span(digests_))};
    findings_ = {};
    confirmed_ = 0;
    certain_until_ = INT64_MAX;
    for (std::size_t id = 0; id < services_.size(); ++id) {
        const OutcomeProgress& progress = services_[id].progress;
        digests_[id] = progress.pending;
        latest_marks_[id] = progress.latest_mark;
        confirmed_marks_[id] = progress.confirmed_mark;
        confirmed_ += progress.confirmed / std::ssize(services_);
        vote_.confirmed +=
            std::max(progress.confirmed, progress.confirmed_earlier) / std::ssize(services_);
        if (progress.first_undecided != 0)
            certain_until_ = std::min(certain_until_, progress.first_undecided - 1);
        vote_.decided_end = std::min(vote_.decided_end, progress.decided_end);
        if (progress.pending_end != vote_.pending_end) vote_.pending_end = 0;
        if (progress.pending_failure != 0)
            vote_.pending_failure = std::min(vote_.pending_failure, progress.pending_failure);
        if (progress.has_open_outcomes != 0) vote_.has_open_outcomes = 1;
        if (progress.is_holding != 0) vote_.is_holding = 1;
        if (progress.open_failure != 0)
            vote_.open_failure = std::min(vote_.open_failure, progress.open_failure);
        if (progress.findings.outcomes) vote_.has_diverged = 1;
        merge_difference(findings_.outcomes, progress.findings.outcomes);
        merge_difference(findings_.details, progress.findings.details);
        findings_.disputed_end = std::max(findings_.disputed_end, progress.findings.disputed_end);
    }
    if (vote_.pending_end == 0) vote_.confirmed = 0;  // Otherwise every call would change the vote.
}

std::int64_t OutcomeReports::unlogged_undo() const {
    for (const Service& service : services_) {
        if (service.progress.unlogged_undo != 0) return service.progress.unlogged_undo;
    }
    return 0;
}

std::vector<ErasureStep> OutcomeReports::erasure_steps_after(std::int64_t position) const {
    std::vector<ErasureStep> steps;
    for (const Service& service : services_) {
        if (service.progress.erasure_position < position) return {};
        steps.push_back(service.progress.erasure);
    }
    return steps;
}

/// Each service decides on a call by itself, and only one of them responds.
std::string OutcomeReports::find_conflict() const {
    std::vector<const CallLimits*> programs;
    for (const Service& service : services_) {
        if (service.program) programs.push_back(&*service.program);
    }
    if (programs.size() < 2) return {};
    if (program_limits_.size() > CallLimits::kMaxEncodedLength) {
        return fmt::format(
            "their event options take more than {} bytes together. List fewer "
            "consumers",
            CallLimits::kMaxEncodedLength);
    }
    for (const CallLimits* program : programs) {
        if (values_of(program->calls) != values_of(programs.front()->calls))
            return "their ExactlyOnceLimits differ. Give all of them the same limits";
        if (!program->events.empty() &&
            !std::ranges::max(program->events, {}, &EventOptions::since_version).drops_when_full) {
            return "one of them refuses calls while its events are full. Merge the services, or "
                   "set drops_when_full in its event options";
        }
    }
    return {};
}

bool OutcomeReports::has_events() const {
    return std::ranges::any_of(services_,
                               [](const Service& each) { return !each.program->events.empty(); });
}

std::uint8_t OutcomeReports::full_tables() const {
    unsigned tables = 0;
    for (const Service& service : services_) tables |= service.progress.full_tables;
    return static_cast<std::uint8_t>(tables);
}

std::int32_t OutcomeReports::newest_format() const {
    // Changes cover all services or none.
    std::int32_t newest = services_.size() == 1 ? kLogFormat : kBoundedWorkFormat;
    for (const Service& service : services_)
        newest = std::min(newest, service.progress.newest_format);
    return std::max(newest, kPreviousLogFormat);
}

bool OutcomeReports::is_used() const { return any(&OutcomeProgress::is_used); }

}  // namespace tern::cluster
