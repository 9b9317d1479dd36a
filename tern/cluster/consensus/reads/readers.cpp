#include "tern/cluster/consensus/reads/readers.hpp"

#include "tern/base/planted_fault.hpp"
#include "tern/cluster/checked_record.hpp"

namespace tern::cluster {
namespace {

/// The container subscribes by session, so clusters that share a driver can share this stream id.
constexpr std::int32_t kReadStreamId = 30014;

constexpr std::string_view kNoEventReaderText =
    "this caller may not read events: add its name to tern.cluster.event.readers on every member";

std::string_view why_no_reads(rules::Condition condition) {
    return condition.has(rules::flaw::kSaving)
               ? "this member is taking a snapshot"
               : "this member's state differs from that of the others";
}

}  // namespace

QueryResult Readers::admission() const {
    const auto unavailable = [](std::string_view reason) {
        return QueryResult{.status = QueryStatus::unavailable, .error = reason};
    };
    if (replica_.is_electing()) return unavailable("this member is in an election");
    if (!replica_.versions.reading_service())
        return {.status = QueryStatus::unsupported, .error = kNoQueriesText};
    if (std::ranges::any_of(standing_.peers().all(), &Peer::replays_first)) {
        return {
            .status = QueryStatus::unsupported,
            .error =
                "queries need a later release of Tern than one member runs: finish the upgrade"};
    }
    if (!conditions_.may(rules::Permission::read))
        return unavailable(why_no_reads(conditions_.own()));
    if (std::ssize(readers_) >= replica_.ctx.max_concurrent_sessions)
        return unavailable("this member has as many readers as aeron.cluster.max.sessions allows");
    if (waiting_.total_length() >= 2 * kMaxWaitingBytes) return unavailable("this member is busy");
    return {};
}

bool Readers::open_stream() {
    auto& aeron = *replica_.aeron;
    if (stream_.is_idle())
        stream_.begin(aeron,
                      aeron.async_add_exclusive_publication(kReadStreamChannel, kReadStreamId));
    if (const auto* const stream = stream_.poll(); stream != nullptr && !is_stream_announced_) {
        is_stream_announced_ = replica_.services.read_stream(
            {replica_.versions.reading_service().value_or(0), kReadStreamId, stream->session_id()});
    }
    return is_stream_announced_;
}

bool Readers::admit(const ClusterSession& session, bool is_trusted) {
    const std::int64_t id = session.ingress_image_correlation_id;
    close(id, "the client has connected again");
    auto& response = *session.response.get();
    const std::string members = encode_ingress_endpoints(replica_.members());
    QueryResult result = admission();
    result.reply = as_bytes(members);
    const bool is_admitted = result.status == QueryStatus::ok;
    if (is_admitted && !open_stream()) return false;
    const auto verdict = ReadResponse::of(session.correlation_id, result);
    if (!egress_.offer(response, encode_into(scratch_, verdict))) return false;
    if (!is_admitted) return true;
    const ConstBytes opened =
        encode_into(scratch_, ReaderOpened{session.correlation_id, response.stream_id(),
                                           static_cast<std::uint8_t>(is_trusted),
                                           response.channel(), session.encoded_principal});
    if (opened.size() > ReadRequest::kMaxLength)
        throw Error("refused a reader whose principal is too long");
    push(id, opened);
    Reader& reader = readers_[id];
    reader.correlation_id = session.correlation_id;
    reader.is_trusted = is_trusted;
    reader.principal = as_text(session.encoded_principal);
    reader.response.begin(*replica_.aeron, replica_.aeron->async_add_publication(
                                               response.channel(), response.stream_id()));
    return true;
}

[[gnu::noinline]] bool Readers::on_request(std::int64_t id, ConstBytes request) {
    const auto reader = readers_.find(id);
    if (reader == readers_.end()) return true;
    if (request.size() > ReadRequest::kMaxLength) {
        close(id, kLongQueryText);
        return true;
    }
    if (waiting_.total_length() >= kMaxWaitingBytes) return false;
    reader->second.was_active = true;
    if (const std::string_view reason = why_another_member(request); !reason.empty()) {
        close(id, reason);
        return true;
    }
    if (rights_.restricts_reading()) {
        const auto decoded = wire::decode<ReadRequest>(request);
        if (decoded && !is_allowed(reader->second, decoded->query())) {
            return tell(reader->second, {.id = decoded->query_id,
                                         .status = QueryStatus::forbidden,
                                         .error = kNoEventReaderText});
        }
    }
    push(id, request);
    return true;
}

/// An operator's statement may be slow, and would delay calls on the leader.
std::string_view Readers::why_another_member(ConstBytes request) const {
    const bool is_leader = replica_.role() == Role::leader;
    if (is_leader ? replica_.voters().size() == 1
                  : replica_.reports.first().store.queries_need_leader == 0)
        return {};
    const auto decoded = wire::decode<ReadRequest>(request);
    if (!decoded || decoded->query().kind != (is_leader ? QueryKind::store : QueryKind::service))
        return {};
    return is_leader ? "only a follower reads the store for an operator"
                     : "only the leader answers this service's queries";
}

/// The container refuses a principal that an untrusted reader names.
bool Readers::is_allowed(const Reader& reader, const ServiceQuery& query) const {
    return query.kind != QueryKind::events || (reader.is_trusted && !query.principal) ||
           rights_.may_read(query.principal.value_or(reader.principal));
}

bool Readers::tell(Reader& reader, const QueryResult& result) {
    try {
        auto* const response = reader.response.poll();
        const auto message = ReadResponse::of(reader.correlation_id, result);
        return response != nullptr && egress_.offer(*response, encode_into(scratch_, message));
    } catch (const Error&) {
        return true;  // The driver has refused the publication, or is gone.
    }
}

void Readers::push(std::int64_t id, ConstBytes message) {
    waiting_.push(record_bytes(ReadStreamHeader{id}), message);
}

/// If the notice is lost, the client finds out by its timeout.
void Readers::close(std::int64_t id, std::string_view reason) {
    const auto reader = readers_.extract(id);
    if (!reader) return;
    push(id, {});
    tell(reader.mapped(), {.status = QueryStatus::unavailable, .error = reason});
}

void Readers::close_all(std::string_view reason) {
    if (readers_.empty() && waiting_.empty()) return;
    while (!readers_.empty()) close(readers_.begin()->first, reason);
    rounds_.cancel();
    waiting_ = {};
    push(ReadStreamHeader::kAllReaders, {});
    confirmed_ = 1;
    in_round_ = 0;
}

void Readers::disconnect() {
    close_all("this member is stopping");
    stream_.close();
    sent_time_ = 0;
}

void Readers::take_result() {
    const auto index = rounds_.take_result();
    if (!index) return;
    if (planted(Fault::late_query_joins_round)) in_round_ = waiting_.size() - confirmed_;
    for (; in_round_ > 0; --in_round_)
        store(waiting_[confirmed_++].data() + offsetof(ReadStreamHeader, read_index),
              index->value());
}

bool Readers::send_time() {
    const ReadStreamTime message{.time = rounds_.leader_time()};
    if (message.time != sent_time_ && stream_.get()->offer(record_bytes(message)) <= 0)
        return false;
    sent_time_ = message.time;
    return true;
}

int Readers::poll() {
    if (waiting_.empty() || stream_.get() == nullptr) return 0;
    int work = 0;
    take_result();
    if (waiting_.size() > confirmed_ && rounds_.try_begin()) {
        in_round_ = waiting_.size() - confirmed_;
        take_result();  // A lone voter needs nobody else.
        ++work;
    }
    if (confirmed_ > 0 && !send_time()) return work;
    for (; confirmed_ > 0 && stream_.get()->offer(ConstBytes(waiting_[0])) > 0;
         --confirmed_, ++work)
        waiting_.pop();
    return work;
}

void Readers::slow_tick() {
    if (readers_.empty()) return;
    if (!conditions_.may(rules::Permission::read)) close_all(why_no_reads(conditions_.own()));
    if (replica_.now_ns() < next_check_ns_) return;
    next_check_ns_ = replica_.now_ns() + kReaderTimeoutNs;
    for (auto next = readers_.begin(); next != readers_.end();) {
        auto& [id, reader] = *next++;
        if (!std::exchange(reader.was_active, false)) close(id, "the connection was idle");
    }
}

}  // namespace tern::cluster
