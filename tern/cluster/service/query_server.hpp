// The container's side of queries: it answers each once the service has reached its read index. It
// never waits for a client. The queries of one that is behind are put aside unanswered, which takes
// less memory than their replies would. Spec: chapter 55 QRY-4.
//
// Thread safety: none; the container's thread.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <set>

#include "tern/client/async_resource.hpp"
#include "tern/client/fragment_assembler.hpp"
#include "tern/cluster/service/callback_watch.hpp"
#include "tern/cluster/service/clustered_service.hpp"
#include "tern/cluster/service/read_stream.hpp"
#include "tern/cluster/service/service_metrics.hpp"
#include "tern/memory/written_publications.hpp"

namespace tern::cluster {

class QueryServer {
  public:
    /// Beyond this many bytes of waiting queries, the reader with the most is dropped.
    static constexpr std::size_t kMaxWaitingBytes = std::size_t{32} << 20;

    QueryServer(client::Aeron& aeron, platform::Clock& clock, const ServiceInterfaces& service,
                CallbackWatch& watch, CommandLatency& latency, const ReadStreamNotice& stream,
                memory::WrittenPublications* written);

    /// Call it between log entries. While the log is busy, queries get at most half of the time.
    /// Unless the service may answer, its queries are dropped, and their clients ask the leader.
    int poll(std::int64_t applied_position, bool is_log_busy, bool may_service_answer);
    /// The leader's clock when it confirmed the current query, or later. It is 0 if that is
    /// unknown.
    [[nodiscard]] std::int64_t time() const noexcept { return time_; }

  private:
    struct Waiting {
        std::string request;
        std::int64_t arrival_ns;
    };
    struct Answered {
        std::string response;
        std::int64_t unconfirmed;  // as in OutcomeLedger
    };
    struct Reader {
        std::int64_t correlation_id = 0;
        bool is_trusted = false;
        std::string principal;
        client::AsyncResource<client::Publication> publication;
        std::deque<Waiting> delayed;    // until the client has room
        std::deque<Waiting> held;       // until there are events
        std::deque<Answered> answered;  // until what they have seen is confirmed
        std::size_t waiting_bytes = 0;
    };

    client::ControlledAction on_message(ConstBytes message);
    void open(std::int64_t id, const ReaderOpened& opened);
    void close(std::int64_t id);
    /// Returns the queue in which the query has to wait, or null if it is finished.
    std::deque<Waiting>* serve(Reader& reader, ConstBytes message, std::int64_t arrival_ns);
    [[nodiscard]] QueryResult run(Reader& reader, QueryId id, const ServiceQuery& query);
    int serve_waiting();
    int serve_delayed(Reader& reader);
    int send_confirmed(Reader& reader);
    bool send(Reader& reader, ConstBytes response);
    [[nodiscard]] bool has_room(Reader& reader);

    client::Aeron& aeron_;
    platform::Clock& clock_;
    const ServiceInterfaces& service_;
    CallbackWatch& watch_;
    CommandLatency& latency_;
    memory::WrittenPublications* written_;  // may be null
    client::AsyncResource<client::Subscription> subscription_;
    client::ControlledFragmentAssembler<> assembler_{
        [this](ConstBytes message, const client::Header&) { return on_message(message); }};
    std::map<std::int64_t, Reader> readers_;
    std::set<std::int64_t> waiting_readers_;
    std::int64_t next_waiting_id_ = 0;
    std::size_t waiting_bytes_ = 0;
    EventCursor newest_event_;
    std::int64_t applied_position_ = 0;
    bool may_service_answer_ = true;
    std::int64_t time_ = 0;
    std::int64_t now_ns_ = 0;
    std::int64_t turn_end_ns_ = 0;
    std::int64_t next_turn_ns_ = INT64_MIN;
    std::string reply_;
    std::vector<std::byte> response_;
};

}  // namespace tern::cluster
