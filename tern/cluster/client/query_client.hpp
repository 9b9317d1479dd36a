// The client's side of queries. It asks one member, and repeats the unanswered queries at the next
// member after any failure. Spec: chapter 55 QRY-2.
//
// The result callback may call add(). If it throws, that result counts as delivered.
// Thread safety: none.
#pragma once

#include <map>
#include <memory>

#include "tern/cluster/client/call_options.hpp"
#include "tern/cluster/client/reader_connection.hpp"
#include "tern/platform/platform.hpp"

namespace tern::cluster {

class QueryClient {
  public:
    /// A member gets this long to accept the connection, and to make progress. The time doubles
    /// after failures, so that slow queries and slow links work too.
    static constexpr std::int64_t kFirstTimeoutNs = 500 * kNanosPerMilli;
    static constexpr std::size_t kMaxDoublings = 5;
    /// While it uses another member, it tries the first one this often, beside that connection.
    static constexpr std::int64_t kReturnIntervalNs = 30 * kNanosPerSecond;

    /// `context` outlives it. `options.on_query_result` and `options.cluster` must be set.
    QueryClient(const ClusterClientContext& context, CallOptions options, client::Aeron& aeron,
                platform::Random& random);

    /// Copies the query. Returns nothing if the window is full. Throws QueryError.
    [[nodiscard]] std::optional<QueryId> add(const ServiceQuery& query);
    [[nodiscard]] std::size_t size() const noexcept { return queries_.size(); }
    int poll(std::int64_t now_ns);
    /// Ends every unfinished query, and the connection.
    void close();

  private:
    struct Pending {
        std::vector<std::byte> request;
        bool waits_for_events;
        std::optional<std::int64_t> begin_ns{};
        std::optional<std::int64_t> first_heartbeat_ns{};
        std::int64_t running_ns = 0;  // A member has spent at least this long on it.
    };

    [[nodiscard]] std::unique_ptr<ReaderConnection> connect(std::size_t member);
    void use(std::unique_ptr<ReaderConnection> connection, std::int64_t now_ns);
    void try_first_member(std::int64_t now_ns);
    int poll_connection(std::int64_t now_ns);
    /// Learns the cluster's identity. Returns false, and drops the responses, if it is another's.
    [[nodiscard]] bool check_cluster();
    void on_heartbeat(QueryId running, std::int64_t now_ns);
    void try_next_member(const ReaderConnection::End& end, std::int64_t now_ns);
    int send(ReaderConnection& connection);
    void expire(std::int64_t now_ns);
    void finish(const QueryResult& result);
    void fail_all(QueryStatus status, const std::string& reason);
    void fail_event_queries(const std::string& reason);
    void learn_members(std::string_view endpoints);

    const ClusterClientContext& context_;
    CallOptions options_;
    client::Aeron& aeron_;
    platform::Random& random_;
    std::vector<std::string> endpoints_;  // the user's, and then the others that a member has named
    std::size_t listed_count_ = 0;
    std::size_t member_ = 0;
    std::unique_ptr<ReaderConnection> connection_;
    std::unique_ptr<ReaderConnection> trial_;  // to the first member
    std::int64_t trial_ns_ = 0;
    MessageQueue responses_;
    std::size_t delivered_ = 0;

    std::map<QueryId, Pending> queries_;
    std::size_t bytes_ = 0;
    std::size_t event_queries_ = 0;
    QueryId last_id_ = 0;
    QueryId last_sent_id_ = 0;

    std::int64_t progress_ns_ = 0;
    std::int64_t replied_ns_ = 0;
    std::int64_t expired_ns_ = INT64_MIN;  // when a query last timed out
    bool was_idle_ = true;
    std::int64_t connect_ns_ = INT64_MIN;
    std::size_t failures_ = 0;          // since the last reply
    std::size_t timeouts_ = 0;          // failures in which an open connection timed out
    std::size_t foreign_failures_ = 0;  // failures that met another cluster
    std::optional<ReaderConnection::End> refusal_;
    std::string obstacle_ = "no member has replied";
};

}  // namespace tern::cluster
