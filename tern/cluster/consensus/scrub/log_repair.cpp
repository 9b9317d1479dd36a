#include "tern/cluster/consensus/scrub/log_repair.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace tern::cluster {
namespace {

constexpr std::int64_t kRepairScanLength = 256 << 10;  // in one duty cycle
/// The next peer is asked after this time, but a late reply still counts.
constexpr std::int64_t kRangeRetryNs = 50 * kNanosPerMilli;
/// The repair fails if no peer has supplied anything for this long.
constexpr std::int64_t kRangeTimeoutNs = 2 * kNanosPerSecond;
constexpr std::int32_t kLongestLogFrame = 64 << 10;

struct TermAtPosition {
    std::int64_t id = -1;
    std::int64_t end = INT64_MAX;
};

TermAtPosition term_at(const RecordingLog& log, std::int64_t position) {
    TermAtPosition term;
    for (const auto& entry : log.entries()) {
        if (!entry.is_valid_term()) continue;
        if (entry.term_base_log_position <= position) {
            term.id = std::max(term.id, entry.leadership_term_id);
        } else {
            term.end = std::min(term.end, entry.term_base_log_position);
        }
    }
    return term;
}

}  // namespace

void LogRepair::begin(std::int64_t from, std::int64_t end) { job_ = Job{from, end}; }

StoredRecording LogRepair::find_log(std::int64_t end) const {
    return find_recording_up_to(replica_.platform.storage, replica_.ctx.archive_directory,
                                replica_.log_recording_id(), end);
}

LogRepair::Result LogRepair::poll() {
    Result result = Result::failed;
    try {
        result = advance(*job_);
    } catch (const Error& failure) {
        replica_.errors.event(
            fmt::format("the log cannot be repaired in place: {}", failure.what()));
    }
    if (result == Result::repaired)
        replica_.notify(fmt::format(
            "the log is intact again: {} damaged bytes were replaced with another member's",
            job_->repaired_bytes));
    if (result != Result::pending) job_.reset();
    return result;
}

LogRepair::Result LogRepair::advance(Job& job) {
    if (!job.patch)
        job.patch =
            std::make_unique<LogPatch>(replica_.platform.storage, find_log(job.end), job.from);
    if (job.asked_since_ns || job.patch->find_damage(kRepairScanLength)) return fetch(job);
    if (!job.patch->is_at_end()) return Result::pending;
    if (job.repaired_bytes > 0) return Result::repaired;
    if (job.from == 0) return Result::no_damage;
    job = {0, job.from};
    return Result::pending;
}

LogRangeRequest LogRepair::request_of(const Job& job) const {
    const auto position = job.patch->position();
    return {position, term_at(replica_.files.recording_log(), position).id,
            static_cast<std::int32_t>(job.received.size()), replica_.ctx.member_id,
            static_cast<std::uint8_t>(standing_.is_voter())};
}

LogRepair::Result LogRepair::fetch(Job& job) {
    const auto now_ns = replica_.now_ns();
    if (const auto written = job.received.empty() ? 0 : job.patch->write(job.received);
        written > 0) {
        job.repaired_bytes += written;
        job.received.clear();
        job.asked_since_ns.reset();
        return Result::pending;
    }
    const auto& peers = standing_.peers().all();
    job.asked_since_ns = job.asked_since_ns.value_or(now_ns);
    if (peers.empty() || now_ns - *job.asked_since_ns > kRangeTimeoutNs) return Result::failed;
    if (now_ns < job.next_request_ns) return Result::pending;
    if (job.next_request_ns != INT64_MIN) ++job.source;  // The last request was not answered.
    job.next_request_ns = now_ns + kRangeRetryNs;
    if (const auto* member = find_member(replica_.members(), peers[job.source % peers.size()].id))
        links_->send(*member, request_of(job));
    return Result::pending;
}

void LogRepair::on_reply(const LogRangeReply& reply) {
    if (!job_ || !job_->asked_since_ns || reply.frames.empty() ||
        std::ssize(job_->received) >= kLongestLogFrame)
        return;
    const LogRangeRequest wanted = request_of(*job_);
    if (reply.request.position != wanted.position || reply.request.offset != wanted.offset ||
        reply.request.leadership_term_id != wanted.leadership_term_id)
        return;
    job_->received.insert(job_->received.end(), reply.frames.begin(), reply.frames.end());
    job_->asked_since_ns = replica_.now_ns();
    job_->next_request_ns = INT64_MIN;
    const auto& peers = standing_.peers().all();
    job_->source = static_cast<std::size_t>(std::ranges::find(peers, reply.member_id, &Peer::id) -
                                            peers.begin());
}

/// A request that cannot be met gets no reply, and its sender asks the next peer.
void LogRepair::on_request(const LogRangeRequest& request) {
    const auto* const member = find_member(replica_.members(), request.member_id);
    const auto term = term_at(replica_.files.recording_log(), request.position);
    auto known = std::max(standing_.committed_position(), replica_.commit_position());
    if (request.is_voter == 1 && standing_.is_voter() &&
        !planted(Fault::uncommitted_range_withheld))
        known = std::max(known, log_end_());
    const auto end = std::min(term.end, known.value());
    const bool has_same_frame =
        term.id != -1 && term.id == request.leadership_term_id && request.position < end;
    if (member == nullptr || !has_same_frame || request.offset < 0 ||
        request.offset >= kLongestLogFrame || replica_.ctx.archive_directory.empty() ||
        replica_.log_recording_id() == -1)
        return;
    const auto offset = static_cast<std::size_t>(request.offset);
    std::vector<std::byte> frames;
    try {
        const StoredRecording log = find_log(end);
        if (request.position < log.start()) return;
        StoredMessageReader reader(replica_.platform.storage, log, 0);
        read_log_frames(reader, request.position, log.end, offset + LogRangeReply::kMaxLength,
                        frames);
    } catch (const Error& failure) {
        replica_.errors.report(failure);
    }
    if (frames.size() <= offset) return;
    const auto length = std::min(frames.size() - offset, LogRangeReply::kMaxLength);
    links_->send(*member, LogRangeReply{request, replica_.ctx.member_id,
                                        ConstBytes(frames).subspan(offset, length)});
}

}  // namespace tern::cluster
