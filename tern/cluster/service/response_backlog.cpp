#include "tern/cluster/service/response_backlog.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "tern/base/duration.hpp"
#include "tern/base/planted_fault.hpp"

namespace tern::cluster {
namespace {

/// A client that reads less than this within the limit has stalled. It is the smallest window.
constexpr std::int64_t kLeastProgress = std::int64_t{32} * 1024;
/// A member that was itself paused has learned nothing about its clients.
constexpr std::int64_t kLeastPollsPerStall = 10;

std::int64_t queued_size(const std::string& message) {
    constexpr std::int64_t kOverhead = 48;
    return std::ssize(message) + kOverhead;
}

}  // namespace

int ResponseBacklog::send(Queue& queue) {
    int count = 0;
    for (; !queue.messages.empty(); queue.messages.pop_front(), ++count) {
        const auto& [message, unconfirmed] = queue.messages.front();
        if (unconfirmed > confirmed_) queue.stalled_ns = 0;  // The client is not to blame.
        if (unconfirmed > confirmed_ || queue.publication->offer(as_bytes(message)) <= 0) break;
        queue.bytes -= queued_size(message);
        bytes_ -= queued_size(message);
    }
    if (count > 0) on_written_(*queue.publication);
    return count;
}

ResponseBacklog::Standing ResponseBacklog::catch_up(std::int64_t session_id) {
    const auto found = queues_.find(session_id);
    if (found == queues_.end() || planted(Fault::reply_overtakes_queue))
        return Standing::up_to_date;
    Queue& queue = found->second;
    if (queue.publication == nullptr) return Standing::dropped;
    send(queue);
    return queue.messages.empty() ? Standing::up_to_date : Standing::behind;
}

bool ResponseBacklog::make_room(std::int64_t log_position) {
    if (std::exchange(entry_position_, log_position) != log_position) entry_bytes_ = 0;
    // Such a burst leaves room for the entries that follow it.
    if (entry_bytes_ > kMaxBytes / 2) return bytes_ <= kMaxBytes / 2;
    drop_longest();
    return true;
}

void ResponseBacklog::drop_longest() {
    while (bytes_ > kMaxBytes) {
        auto& [id, longest] = *std::ranges::max_element(
            queues_, {}, [](const auto& each) { return each.second.bytes; });
        drop(id, longest,
             fmt::format("{} MiB of responses are queued, and its client is furthest behind",
                         kMaxBytes >> 20));
    }
}

void ResponseBacklog::add(std::int64_t session_id, client::Publication& publication,
                          std::span<const ConstBytes> parts, std::int64_t unconfirmed) {
    std::string message;
    for (const ConstBytes part : parts) message += as_text(part);
    const std::int64_t size = queued_size(message);
    Queue& queue = queues_[session_id];
    queue.publication = &publication;
    queue.messages.push_back({std::move(message), unconfirmed});
    queue.bytes += size;
    bytes_ += size;
    entry_bytes_ += size;
    if (unconfirmed > confirmed_) drop_longest();
}

bool ResponseBacklog::close_when_sent(std::int64_t session_id) {
    const auto found = queues_.find(session_id);
    if (found == queues_.end() || found->second.messages.empty()) return false;
    found->second.is_closing = true;
    return true;
}

void ResponseBacklog::forget(std::int64_t session_id) {
    const auto queue = queues_.extract(session_id);
    if (queue.empty()) return;
    bytes_ -= queue.mapped().bytes;
    if (queue.mapped().is_closing) closes_.push_back(session_id);
}

void ResponseBacklog::drop(std::int64_t session_id, Queue& queue, const std::string& reason) {
    bytes_ -= queue.bytes;
    queue = {};
    closes_.push_back(session_id);
    warn_(Error(fmt::format("closing session {}: {}", session_id, reason), kGenericError,
                Severity::warn));
}

int ResponseBacklog::poll(std::int64_t now_ns, FunctionRef<bool(std::int64_t)> try_close) {
    const std::int64_t elapsed_ns = std::min(now_ns - std::exchange(polled_ns_, now_ns),
                                             stall_limit_ns_ / kLeastPollsPerStall + 1);
    int work = 0;
    for (auto next = queues_.begin(); next != queues_.end();) {
        auto& [id, queue] = *next++;
        if (queue.publication == nullptr) continue;
        work += send(queue);
        queue.stalled_ns += elapsed_ns;
        if (queue.messages.empty()) {
            forget(id);
        } else if (const auto limit = queue.publication->position_limit();
                   limit - queue.limit >= kLeastProgress) {
            queue.limit = limit;
            queue.stalled_ns = 0;
        } else if (queue.stalled_ns >= stall_limit_ns_) {
            drop(id, queue,
                 fmt::format("its client has not read its responses for {} "
                             "(tern.cluster.service.slow.session.limit)",
                             format_duration_ns(stall_limit_ns_)));
        }
    }
    for (; !closes_.empty() && try_close(closes_.front()); ++work) closes_.pop_front();
    return work;
}

}  // namespace tern::cluster
