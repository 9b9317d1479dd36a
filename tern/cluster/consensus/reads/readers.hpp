// The clients that query this member. Their connections are not in the log. Each query waits for a
// round of reads, and then goes to the service container, which replies. Spec: chapter 55.
//
// Thread safety: the module's thread.
#pragma once

#include <map>

#include "tern/cluster/client/message_queue.hpp"
#include "tern/cluster/consensus/access/event_rights.hpp"
#include "tern/cluster/consensus/cluster_session.hpp"
#include "tern/cluster/consensus/condition/member_conditions.hpp"
#include "tern/cluster/consensus/egress_publisher.hpp"
#include "tern/cluster/consensus/reads/read_rounds.hpp"
#include "tern/cluster/service/read_stream.hpp"

namespace tern::cluster {

class Readers {
  public:
    /// While this much is waiting, readers meet back pressure.
    static constexpr std::size_t kMaxWaitingBytes = std::size_t{4} << 20;

    Readers(const ReplicaState& replica, const MemberStanding& standing,
            const MemberConditions& conditions, ReadRounds& rounds, const EventRights& rights)
        : replica_(replica),
          standing_(standing),
          conditions_(conditions),
          rounds_(rounds),
          rights_(rights) {}

    /// Opens or refuses the connection of an authenticated client. Returns false if that has to be
    /// tried again.
    [[nodiscard]] bool admit(const ClusterSession& session, bool is_trusted);
    /// A reader's id is that of its image. Returns false if there is no room now.
    [[nodiscard]] bool on_request(std::int64_t id, ConstBytes request);
    void close(std::int64_t id, std::string_view reason);
    void close_all(std::string_view reason);
    /// Gives up everything that belongs to the Aeron client.
    void disconnect();

    int poll();
    void slow_tick();

  private:
    struct Reader {
        std::int64_t correlation_id = 0;
        client::AsyncResource<client::Publication> response;
        bool was_active = true;  // since the last check
        bool is_trusted = false;
        std::string principal;
    };

    /// It is empty if this member may answer.
    [[nodiscard]] std::string_view why_another_member(ConstBytes request) const;
    [[nodiscard]] bool is_allowed(const Reader& reader, const ServiceQuery& query) const;
    /// Returns false if there is no room now.
    bool tell(Reader& reader, const QueryResult& result);
    [[nodiscard]] QueryResult admission() const;
    [[nodiscard]] bool open_stream();
    void push(std::int64_t id, ConstBytes message);
    void take_result();
    /// Returns false if there is no room now.
    [[nodiscard]] bool send_time();

    const ReplicaState& replica_;
    const MemberStanding& standing_;
    const MemberConditions& conditions_;
    ReadRounds& rounds_;
    const EventRights& rights_;
    std::map<std::int64_t, Reader> readers_;
    client::AsyncResource<client::ExclusivePublication> stream_;
    bool is_stream_announced_ = false;
    /// The first messages are confirmed, the next are in the round, and the rest wait for another.
    MessageQueue waiting_;
    std::size_t confirmed_ = 0;
    std::size_t in_round_ = 0;
    std::int64_t sent_time_ = 0;
    std::int64_t next_check_ns_ = INT64_MIN;
    std::vector<std::byte> scratch_;
    EgressPublisher egress_{replica_.ctx.written_publications.get()};
};

}  // namespace tern::cluster
