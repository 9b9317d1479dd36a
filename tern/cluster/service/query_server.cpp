#include "tern/cluster/service/query_server.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "tern/base/planted_fault.hpp"
#include "tern/cluster/client/extended_call.hpp"
#include "tern/cluster/reading_turn.hpp"
#include "tern/cluster/service/query_answer.hpp"
#include "tern/cluster/service/service_tables.hpp"

namespace tern::cluster {
namespace {

constexpr int kQueriesPerPoll = 4096;

}  // namespace

QueryServer::QueryServer(client::Aeron& aeron, platform::Clock& clock,
                         const ServiceInterfaces& service, CallbackWatch& watch,
                         CommandLatency& latency, const ReadStreamNotice& stream,
                         memory::WrittenPublications* written)
    : aeron_(aeron),
      clock_(clock),
      service_(service),
      watch_(watch),
      latency_(latency),
      written_(written) {
    subscription_.begin(aeron,
                        aeron.async_add_subscription(
                            fmt::format("{}|session-id={}", kReadStreamChannel, stream.session_id),
                            stream.stream_id));
}

int QueryServer::poll(std::int64_t applied_position, bool is_log_busy, bool may_service_answer) {
    auto* const subscription = subscription_.poll();
    const std::int64_t begin_ns = now_ns_ = clock_.nano_time();
    if (subscription == nullptr || (is_log_busy && now_ns_ < next_turn_ns_)) return 0;
    applied_position_ = applied_position;
    may_service_answer_ = may_service_answer;
    turn_end_ns_ = now_ns_ + kReadingTurnNs;
    int work = serve_waiting();
    turn_end_ns_ = now_ns_ + kReadingTurnNs;
    work += subscription->controlled_poll(assembler_, kQueriesPerPoll);
    next_turn_ns_ = now_ns_ + (now_ns_ - begin_ns);
    return work;
}

client::ControlledAction QueryServer::on_message(ConstBytes message) {
    using client::ControlledAction;
    if (message.size() < sizeof(ReadStreamHeader)) return ControlledAction::continue_;
    const auto [id, read_index] = load<ReadStreamHeader>(message.data());
    if (read_index > applied_position_ && !planted(Fault::query_answered_early))
        return ControlledAction::abort;
    if (id == ReadStreamTime::kId && message.size() >= sizeof(ReadStreamTime)) {
        time_ = load<ReadStreamTime>(message.data()).time;
        return ControlledAction::continue_;
    }
    message = message.subspan(sizeof(ReadStreamHeader));
    if (id == ReadStreamHeader::kAllReaders) {
        while (!readers_.empty()) close(readers_.begin()->first);
    } else if (message.empty()) {
        close(id);
    } else if (const auto reader = readers_.find(id); reader == readers_.end()) {
        if (const auto opened = wire::decode<ReaderOpened>(message)) open(id, *opened);
    } else if (auto* const queue = serve(reader->second, message, now_ns_)) {
        queue->push_back({std::string(as_text(message)), now_ns_});
        reader->second.waiting_bytes += sizeof(Waiting) + message.size();
        waiting_bytes_ += sizeof(Waiting) + message.size();
        waiting_readers_.insert(id);
        if (waiting_bytes_ > kMaxWaitingBytes) {
            close(std::ranges::max_element(readers_, {}, [](const auto& each) {
                      return each.second.waiting_bytes;
                  })->first);
        }
    } else if (!reader->second.answered.empty()) {
        waiting_readers_.insert(id);
    }
    return now_ns_ < turn_end_ns_ ? ControlledAction::continue_ : ControlledAction::break_;
}

void QueryServer::open(std::int64_t id, const ReaderOpened& opened) {
    Reader& reader = readers_[id];
    reader.correlation_id = opened.correlation_id;
    reader.is_trusted = opened.is_trusted != 0;
    reader.principal = as_text(opened.encoded_principal);
    reader.publication.begin(
        aeron_, aeron_.async_add_publication(opened.response_channel, opened.response_stream_id));
}

void QueryServer::close(std::int64_t id) {
    if (const auto reader = readers_.extract(id)) waiting_bytes_ -= reader.mapped().waiting_bytes;
    waiting_readers_.erase(id);
}

bool QueryServer::has_room(Reader& reader) {
    try {
        const auto* const publication = reader.publication.poll();
        // The container reads the driver's answer at a tick.
        if (publication == nullptr) clock_.wake_by(now_ns_ + (kNanosPerMilli / 4));
        return publication != nullptr && publication->available_window() > 0;
    } catch (const Error&) {
        return false;  // The driver has logged its refusal, and the client will connect again.
    }
}

std::deque<QueryServer::Waiting>* QueryServer::serve(Reader& reader, ConstBytes message,
                                                     std::int64_t arrival_ns) {
    const auto request = wire::decode<ReadRequest>(message);
    if (!request || (!may_service_answer_ && request->query().kind == QueryKind::service))
        return nullptr;
    const std::int64_t unconfirmed =
        service_.tables != nullptr ? service_.tables->outcomes().unconfirmed_read() : 0;
    if (!has_room(reader) || (unconfirmed != 0 && waiting_bytes_ > kMaxWaitingBytes / 2))
        return &reader.delayed;
    auto& publication = *reader.publication.get();
    const auto max_length =
        static_cast<std::uint32_t>(static_cast<std::size_t>(publication.max_message_length()) -
                                   wire::encoded_length(ReadResponse{}));
    ServiceQuery query = request->query();
    const bool is_allowed =
        reader.is_trusted || (!query.principal && query.kind != QueryKind::store);
    query.principal = query.principal.value_or(reader.principal);
    query.max_bytes = std::min(query.max_bytes, max_length);
    const std::int64_t begin_ns = clock_.nano_time();
    QueryResult result = is_allowed
                             ? run(reader, request->query_id, query)
                             : QueryResult{.status = QueryStatus::forbidden,
                                           .error = describe_refusal(CallRefusal::forbidden)};
    now_ns_ = clock_.nano_time();
    if (query.kind == QueryKind::events && result.status == QueryStatus::ok &&
        result.reply.empty() && now_ns_ - arrival_ns < kEventWaitNs)
        return &reader.held;
    if (result.reply.size() > max_length) {
        reply_ = fmt::format(
            "the reply has {} bytes, but the maximum is {}. Raise the term-length of the client's "
            "egress channel",
            result.reply.size(), max_length);
        result = {.status = QueryStatus::too_long, .error = reply_};
    }
    result.id = request->query_id;
    result.timing = {applied_position_, begin_ns - arrival_ns, now_ns_ - begin_ns};
    if (query.kind == QueryKind::service || query.kind == QueryKind::store)
        latency_.add((now_ns_ - arrival_ns) / kNanosPerMicro, 1);
    if (service_.tables != nullptr) result.stamp = service_.tables->stamp();
    const ConstBytes response =
        encode_into(response_, ReadResponse::of(reader.correlation_id, result));
    if (unconfirmed == 0) return send(reader, response) ? nullptr : &reader.delayed;
    // Postponing the query instead could starve it, because further such outcomes may follow.
    reader.answered.push_back({std::string(as_text(response)), unconfirmed});
    reader.waiting_bytes += sizeof(Answered) + response.size();
    waiting_bytes_ += sizeof(Answered) + response.size();
    return nullptr;
}

/// A client that heard nothing would repeat a slow query on one member after the other.
QueryResult QueryServer::run(Reader& reader, QueryId id, const ServiceQuery& query) {
    const std::pair<Reader&, ReadResponse> heartbeat{
        reader, {.correlation_id = reader.correlation_id, .running_id = id}};
    const std::function<void()> send_heartbeat = [this, &heartbeat] {
        std::vector<std::byte> bytes;
        if (!planted(Fault::slow_query_repeated))
            static_cast<void>(send(heartbeat.first, encode_into(bytes, heartbeat.second)));
    };
    const CallbackWatch::Reminder reminder(watch_, send_heartbeat);
    const CallbackWatch::Scope watched(query.kind == QueryKind::store ? &watch_ : nullptr,
                                       "a query of `tern sql`", applied_position_);
    return answer_query(service_, query, reply_);
}

bool QueryServer::send(Reader& reader, ConstBytes response) {
    auto& publication = *reader.publication.get();
    const bool is_sent = publication.offer(response) > 0;
    if (written_ != nullptr) written_->mark(publication.position_limit_id());
    return is_sent;
}

int QueryServer::send_confirmed(Reader& reader) {
    int work = 0;
    for (; !reader.answered.empty(); reader.answered.pop_front(), ++work) {
        const auto& [response, unconfirmed] = reader.answered.front();
        if (unconfirmed > service_.tables->outcomes().confirmed_read() ||
            !send(reader, as_bytes(response)))
            break;
        reader.waiting_bytes -= sizeof(Answered) + response.size();
        waiting_bytes_ -= sizeof(Answered) + response.size();
    }
    return work;
}

/// It goes round the readers, and continues where the last turn ran out of time.
int QueryServer::serve_waiting() {
    const EventTable* const events = service_.events ? service_.events() : nullptr;
    const bool has_news =
        events != nullptr && std::exchange(newest_event_, events->newest()) != events->newest();
    const bool is_tick = !clock_.is_between_ticks();
    int work = 0;
    auto id = waiting_readers_.lower_bound(next_waiting_id_);
    for (std::size_t left = waiting_readers_.size(); left > 0; --left) {
        if (id == waiting_readers_.end()) id = waiting_readers_.begin();
        Reader& reader = readers_.at(*id);
        while (
            !reader.held.empty() &&
            (has_news || (is_tick && now_ns_ - reader.held.front().arrival_ns >= kEventWaitNs))) {
            reader.delayed.push_back(std::move(reader.held.front()));
            reader.held.pop_front();
        }
        if (now_ns_ < turn_end_ns_) next_waiting_id_ = *id + 1;
        work += send_confirmed(reader);
        work += serve_delayed(reader);
        id = reader.waiting_bytes == 0 ? waiting_readers_.erase(id) : std::next(id);
    }
    return work;
}

int QueryServer::serve_delayed(Reader& reader) {
    int work = 0;
    for (; !reader.delayed.empty() && now_ns_ < turn_end_ns_; reader.delayed.pop_front(), ++work) {
        Waiting& query = reader.delayed.front();
        auto* const queue = serve(reader, as_bytes(query.request), query.arrival_ns);
        if (queue == &reader.delayed) break;
        if (queue != nullptr) {
            queue->push_back(std::move(query));
        } else {
            reader.waiting_bytes -= sizeof(Waiting) + query.request.size();
            waiting_bytes_ -= sizeof(Waiting) + query.request.size();
        }
    }
    return work;
}

}  // namespace tern::cluster
