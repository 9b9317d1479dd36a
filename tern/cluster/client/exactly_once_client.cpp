#include "tern/cluster/client/exactly_once_client.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <utility>

#include "tern/base/planted_fault.hpp"
#include "tern/base/retry_delay.hpp"
#include "tern/client/aeron.hpp"
#include "tern/client/peer_channels.hpp"
#include "tern/cluster/client/call_window.hpp"
#include "tern/cluster/client/caller_notice.hpp"
#include "tern/cluster/client/extended_call.hpp"
#include "tern/cluster/client/ingress_members.hpp"
#include "tern/cluster/client/polling_turns.hpp"
#include "tern/cluster/client/query_client.hpp"
#include "tern/cluster/client/session_refusal.hpp"
#include "tern/cluster/impairments.hpp"
#include "tern/platform/idle_strategy.hpp"

namespace tern::cluster {
namespace {

/// The length of the message that an ERROR event refuses as too long for the log.
std::optional<std::size_t> refused_length(const wire::cluster::SessionEvent& event) {
    if (event.code != wire::cluster::EventCode::error) return {};
    const std::size_t length = too_long_length(event.detail).value_or(0);
    return length > CallEnvelope::kLength ? std::optional(length) : std::nullopt;
}

}  // namespace

class ExactlyOnceClient::Impl {
  public:
    Impl(ClusterClientContext context, CallOptions options, client::Aeron& aeron,
         platform::Platform platform, ClusterClient::Idle idle);

    /// Every other method needs it.
    [[nodiscard]] PollingTurns::Lock lock() const { return turns_.lock(); }

    std::string call(ConstBytes command, const CallAttributes* attributes,
                     PollingTurns::Lock& lock);
    std::optional<CallId> call_async(ConstBytes command, const CallAttributes* attributes);
    QueryReply read(const ServiceQuery& query, PollingTurns::Lock& lock);
    std::optional<QueryId> query_async(const ServiceQuery& query);
    int poll();
    void await_result(PollingTurns::Lock& lock);
    [[nodiscard]] std::size_t pending() const noexcept {
        return window_.size() + (queries_ ? queries_->size() : 0);
    }
    [[nodiscard]] bool is_connected() const noexcept {
        return session_ && session_->is_connected();
    }
    void close(PollingTurns::Lock& lock);
    void want_session() noexcept { wants_session_ = true; }
    void abandon_calls() noexcept {
        on_result_ = nullptr;
        on_query_result_ = nullptr;
    }

  private:
    /// Marks the time in which callbacks can run.
    class Busy {
      public:
        explicit Busy(Impl& client) : is_busy_(client.is_busy_) {
            client.refuse_callback();
            is_busy_ = true;
        }
        ~Busy() { is_busy_ = false; }
        Busy(const Busy&) = delete;
        Busy& operator=(const Busy&) = delete;

      private:
        bool& is_busy_;
    };

    struct Outcome {
        std::optional<CallStatus> status;
        std::string reply;
        std::string error;
        CallRefusal refusal = CallRefusal::none;
    };
    struct QueryOutcome {
        std::optional<QueryReply> reply;
        std::optional<QueryError> error;
    };

    void wait(PollingTurns::Lock& lock, int work, std::uint64_t result = PollingTurns::kAnyResult) {
        turns_.wait(lock, INT64_MAX, result, [&] { idle_(work); });
    }
    CallOptions intercept(CallOptions options);
    void intercept(EgressListener& listener);
    void refuse_callback() const;
    std::optional<CallId> add(ConstBytes command, const CallAttributes* attributes);
    std::optional<QueryId> add(const ServiceQuery& query);
    void on_query_result(const QueryResult& result);
    void on_result(const CallResult& result);
    void open_session();
    int keep_session(std::int64_t now_ns);
    int send();

    ClusterClientContext context_;
    client::Aeron& aeron_;
    platform::Platform platform_;
    ClusterClient::Idle idle_;
    std::function<void(const CallResult&)> on_result_;
    std::function<void(const QueryResult&)> on_query_result_;
    CallOptions options_;
    CallWindow window_;
    PollingTurns turns_;
    bool is_busy_ = false;
    bool is_closed_ = false;
    std::uint64_t results_ = 0;  // It counts the calls and queries that have finished.

    /// The unfinished blocking calls. A callback's exception can end such a call early.
    std::map<CallId, std::shared_ptr<Outcome>> awaited_;

    std::string obstacle_ = "no leader was reached";
    std::string_view refusal_;  // why the leader has dropped commands since the last reply
    bool is_refused_ = false;   // Only a new call is a reason to connect again.
    std::int64_t connect_ns_ = INT64_MIN;
    RetryDelay connect_delay_{100 * kNanosPerMilli, kNanosPerSecond};
    RetryDelay refusal_delay_{500 * kNanosPerMilli, 4 * kNanosPerSecond};
    bool was_connected_ = false;
    bool is_reconnecting_ = false;
    bool wants_session_ = false;
    bool needs_own_role_ = false;
    bool is_role_in_doubt_ = false;  // The leader may not have seen the secret or the certificate.
    bool withholds_certificate_ = false;
    bool must_seal_ = false;  // for the next session
    /// After meeting another cluster, the client asks one member at a time, because that cluster
    /// might always be the first to answer.
    std::optional<std::size_t> sole_member_;
    std::optional<AsyncClusterClient> session_;
    std::optional<QueryClient> queries_;  // from the first query on
    std::map<QueryId, std::shared_ptr<QueryOutcome>> awaited_queries_;
};

ExactlyOnceClient::Impl::Impl(ClusterClientContext context, CallOptions options,
                              client::Aeron& aeron, platform::Platform platform,
                              ClusterClient::Idle idle)
    : context_(std::move(context)),
      aeron_(aeron),
      platform_(platform),
      idle_(std::move(idle)),
      options_(intercept(std::move(options))),
      window_(options_, platform.random) {
    intercept(context_.listener);
    context_.validate();
    if (!idle_) {
        std::shared_ptr<platform::IdleStrategy> backoff = platform::make_idle_strategy("backoff");
        idle_ = [backoff](int work_count) { backoff->idle(work_count); };
    }
}

CallOptions ExactlyOnceClient::Impl::intercept(CallOptions options) {
    if (!options.cluster) options.cluster = std::make_shared<std::uint64_t>();
    on_query_result_ = std::exchange(
        options.on_query_result, [this](const QueryResult& result) { on_query_result(result); });
    on_result_ =
        std::exchange(options.on_result, [this](const CallResult& result) { on_result(result); });
    return options;
}

void ExactlyOnceClient::Impl::intercept(EgressListener& listener) {
    if (listener.on_controlled_message) {
        throw ConfigurationError(
            "ExactlyOnceClient supports on_message, but not on_controlled_message");
    }
    listener.on_message = [this, next = listener.on_message](const EgressMessage& message) {
        refusal_ = {};
        if (!window_.on_message(message.payload) && next) next(message);
    };
    listener.on_new_leader = [this, next = listener.on_new_leader](const auto& event) {
        window_.on_new_leader();
        is_reconnecting_ = true;
        is_role_in_doubt_ = withholds_certificate_ || context_.credentials.encoded_credentials;
        if (next) next(event);
    };
    listener.on_session_event = [this, next = listener.on_session_event](const auto& event) {
        if (const auto length = refused_length(event)) window_.refuse(*length, event.detail);
        if (event.detail == kNoSpaceText) refusal_ = kNoSpaceText;
        if (next) next(event);
    };
}

void ExactlyOnceClient::Impl::refuse_callback() const {
    if (is_busy_)
        throw Error("a callback must not use call(), wait(), poll() or close(): use call_async()");
}

std::optional<CallId> ExactlyOnceClient::Impl::add(ConstBytes command,
                                                   const CallAttributes* attributes) {
    if (is_closed_) throw CallError("the client is closed", CallStatus::not_applied);
    wants_session_ = true;
    if (attributes != nullptr &&
        (attributes->needs_trust() || attributes->operation == CallOperation::acknowledge))
        needs_own_role_ = true;
    return window_.add(command, attributes);
}

std::optional<QueryId> ExactlyOnceClient::Impl::add(const ServiceQuery& query) {
    if (is_closed_)
        throw QueryError({.status = QueryStatus::unavailable, .error = "the client is closed"});
    if (!queries_) queries_.emplace(context_, options_, aeron_, platform_.random);
    return queries_->add(query);
}

std::optional<QueryId> ExactlyOnceClient::Impl::query_async(const ServiceQuery& query) {
    if (!on_query_result_)
        throw ConfigurationError("query_async() needs CallOptions::on_query_result");
    return add(query);
}

QueryReply ExactlyOnceClient::Impl::read(const ServiceQuery& query, PollingTurns::Lock& lock) {
    refuse_callback();
    auto id = add(query);
    for (const std::int64_t begin_ns = platform_.clock.nano_time(); !id; id = add(query)) {
        if (platform_.clock.nano_time() - begin_ns > options_.timeout_ns) {
            throw QueryError({.status = QueryStatus::unavailable,
                              .error = "the query timed out behind too many unfinished queries"});
        }
        wait(lock, poll());
    }
    const auto outcome = std::make_shared<QueryOutcome>();
    awaited_queries_.emplace(*id, outcome);
    for (int work = poll(); !outcome->reply && !outcome->error; work = poll())
        wait(lock, work, *id);
    turns_.hand_over();
    if (outcome->error) throw QueryError(*outcome->error);
    return std::move(outcome->reply).value();
}

void ExactlyOnceClient::Impl::on_query_result(const QueryResult& result) {
    ++results_;
    turns_.on_result(result.id);
    if (const auto awaited = awaited_queries_.extract(result.id); !awaited) {
        if (on_query_result_) on_query_result_(result);
    } else if (result.status == QueryStatus::ok) {
        awaited.mapped()->reply = {std::string(as_text(result.reply)), result.cursor};
    } else {
        awaited.mapped()->error.emplace(result);
    }
}

std::optional<CallId> ExactlyOnceClient::Impl::call_async(ConstBytes command,
                                                          const CallAttributes* attributes) {
    if (!on_result_) throw ConfigurationError("call_async() needs CallOptions::on_result");
    return add(command, attributes);
}

std::string ExactlyOnceClient::Impl::call(ConstBytes command, const CallAttributes* attributes,
                                          PollingTurns::Lock& lock) {
    refuse_callback();
    const std::int64_t begin_ns = window_.is_full() ? platform_.clock.nano_time() : 0;
    while (window_.is_full() && !is_closed_) {
        if (platform_.clock.nano_time() - begin_ns > options_.timeout_ns) {
            throw CallError("the call timed out behind too many unfinished calls",
                            CallStatus::not_applied);
        }
        wait(lock, poll());
    }
    const auto outcome = std::make_shared<Outcome>();
    const CallId id = add(command, attributes).value();
    awaited_.emplace(id, outcome);
    for (int work = poll(); !outcome->status; work = poll()) wait(lock, work, id);
    turns_.hand_over();
    if (*outcome->status != CallStatus::ok)
        throw CallError(outcome->error, *outcome->status, outcome->refusal, outcome->reply);
    return std::move(outcome->reply);
}

void ExactlyOnceClient::Impl::on_result(const CallResult& result) {
    ++results_;
    turns_.on_result(result.id);
    if (result.status == CallStatus::ok) sole_member_.reset();
    if (const auto awaited = awaited_.extract(result.id)) {
        *awaited.mapped() = {result.status, std::string(as_text(result.reply)),
                             std::string(result.error), result.refusal};
    } else if (on_result_) {
        on_result_(result);
    }
}

int ExactlyOnceClient::Impl::poll() {
    const Busy busy(*this);
    if (is_closed_) return 0;
    window_.resume();
    const std::int64_t now_ns = platform_.clock.nano_time();
    int work = aeron_.do_work();
    if (queries_) work += queries_->poll(now_ns);
    work += keep_session(now_ns);
    if (is_connected()) {
        was_connected_ = true;
        if (std::exchange(is_reconnecting_, false) && options_.on_reconnect)
            options_.on_reconnect();
    }
    window_.advance(now_ns, is_connected() && !sole_member_ ? refusal_ : obstacle_);
    return session_ ? work + send() : work;
}

void ExactlyOnceClient::Impl::await_result(PollingTurns::Lock& lock) {
    const std::uint64_t before = results_;
    for (int work = poll(); results_ == before && pending() > 0; work = poll()) wait(lock, work);
    turns_.hand_over();
}

void ExactlyOnceClient::Impl::open_session() {
    ClusterClientContext context = context_;
    withholds_certificate_ = client::withholds_certificate(aeron_.counters_reader());
    context.offers_certificate = withholds_certificate_ && needs_own_role_;
    is_role_in_doubt_ = withholds_certificate_ && !needs_own_role_;
    if (sole_member_ && !context.ingress_endpoints.empty()) {
        const auto members = parse_ingress_endpoints(context.ingress_endpoints);
        if (!must_seal_) ++*sole_member_;
        context.ingress_endpoints = members[*sole_member_ % members.size()].endpoint;
    }
    window_.on_new_session();
    if (std::exchange(must_seal_, false))
        context.ingress_channel = sealed_channel(context.ingress_channel);
    session_.emplace(std::move(context), aeron_, platform_);
}

int ExactlyOnceClient::Impl::keep_session(std::int64_t now_ns) {
    if (!session_) {
        if (now_ns < connect_ns_ || (is_refused_ && window_.size() == 0)) return 0;
        if (queries_ && !wants_session_ && !was_connected_) return 0;
        open_session();
    }
    const int work = session_->do_work();
    if (window_.is_foreign()) session_->begin_close();
    if (!session_->is_closed()) return work;
    using EndReason = AsyncClusterClient::EndReason;
    const EndReason reason = session_->end_reason();
    obstacle_ =
        fmt::format("no leader was reached; the last session ended with: {}", session_->error());
    is_refused_ = reason == EndReason::authentication_rejected || reason == EndReason::aeron_closed;
    const std::string error = session_->error();
    must_seal_ = error == kSealText;
    // A member with a users file admits this client only if it shows its certificate.
    const bool tries_certificate =
        reason == EndReason::authentication_rejected && withholds_certificate_ &&
        !std::exchange(needs_own_role_, true) && !planted(Fault::certificate_not_offered);
    is_refused_ = is_refused_ && !tries_certificate;
    connect_ns_ = now_ns + (must_seal_ || tries_certificate ? 0 : connect_delay_.next(now_ns));
    if (error == kNoSpaceText) obstacle_ = error;
    if (window_.is_foreign()) sole_member_ = sole_member_.value_or(0);
    if (sole_member_) obstacle_ = describe_refusal(CallRefusal::other_cluster);
    if (error == kSessionLimitText) {
        obstacle_ = fmt::format(
            "the cluster refused this client: {}. Close other clients, or raise "
            "aeron.cluster.max.sessions",
            error);
        // The random part keeps a crowd of refused clients from returning together.
        const auto delay_ns = static_cast<std::uint64_t>(refusal_delay_.next(now_ns));
        connect_ns_ = now_ns + static_cast<std::int64_t>(delay_ns / 2 +
                                                         platform_.random.next_u64() % delay_ns);
    }
    is_reconnecting_ = was_connected_;
    session_.reset();
    window_.resend();
    if (is_refused_) window_.fail_all(fmt::format("cannot connect to the cluster: {}", error));
    return 1;
}

int ExactlyOnceClient::Impl::send() {
    if (needs_own_role_ && is_role_in_doubt_) {
        session_->begin_close();
        return 0;
    }
    int count = 0;
    for (ConstBytes message = window_.next_message(); !message.empty();
         message = window_.next_message()) {
        try {
            const std::int64_t result = session_->offer_without_flush(message);
            if (result == client::kAdminAction) ++count;  // The next poll can go on at once.
            if (result <= 0) break;
        } catch (const Error& too_long) {
            window_.refuse(std::max(message.size(), CallEnvelope::kLength + 1), too_long.what());
            break;
        }
        window_.on_sent();
        ++count;
    }
    if (count > 0) session_->flush();
    return count;
}

void ExactlyOnceClient::Impl::close(PollingTurns::Lock& lock) {
    refuse_callback();
    is_closed_ = true;
    if (session_) {
        // One attempt is enough: if it fails, the service evicts this client later.
        const ConstBytes farewell = window_.farewell();
        if (!farewell.empty()) static_cast<void>(session_->offer(farewell));
        session_->begin_close();
    }
    while (session_ && !session_->is_closed()) {
        const int work = aeron_.do_work();
        wait(lock, work + session_->do_work());
    }
    session_.reset();
    const Busy busy(*this);
    window_.fail_all("the client was closed");
    if (queries_) queries_->close();
}

ExactlyOnceClient::ExactlyOnceClient(ClusterClientContext context, CallOptions options,
                                     client::Context aeron, platform::Platform platform)
    : owned_aeron_(client::Aeron::connect(std::move(aeron), platform)),
      impl_(std::make_unique<Impl>(std::move(context), std::move(options), *owned_aeron_, platform,
                                   ClusterClient::Idle{})) {}

ExactlyOnceClient::ExactlyOnceClient(ClusterClientContext context, CallOptions options,
                                     client::Aeron& aeron, platform::Platform platform,
                                     ClusterClient::Idle idle)
    : impl_(std::make_unique<Impl>(std::move(context), std::move(options), aeron, platform,
                                   std::move(idle))) {}

ExactlyOnceClient::~ExactlyOnceClient() {
    impl_->abandon_calls();
    try {
        close();
    } catch (const std::exception&) {
        // The idle function has refused to wait. The session's destructor makes a last attempt.
    }
}

std::string ExactlyOnceClient::call(ConstBytes command) {
    auto lock = impl_->lock();
    return impl_->call(command, nullptr, lock);
}

std::string ExactlyOnceClient::call(ConstBytes command, const CallAttributes& attributes) {
    auto lock = impl_->lock();
    return impl_->call(command, &attributes, lock);
}
std::optional<CallId> ExactlyOnceClient::call_async(ConstBytes command) {
    const auto lock = impl_->lock();
    return impl_->call_async(command, nullptr);
}

std::optional<CallId> ExactlyOnceClient::call_async(ConstBytes command,
                                                    const CallAttributes& attributes) {
    const auto lock = impl_->lock();
    return impl_->call_async(command, &attributes);
}

QueryReply ExactlyOnceClient::read(const ServiceQuery& query) {
    auto lock = impl_->lock();
    return impl_->read(query, lock);
}

std::optional<QueryId> ExactlyOnceClient::query_async(const ServiceQuery& query) {
    const auto lock = impl_->lock();
    return impl_->query_async(query);
}
int ExactlyOnceClient::poll() {
    const auto lock = impl_->lock();
    return impl_->poll();
}
void ExactlyOnceClient::wait() {
    auto lock = impl_->lock();
    impl_->await_result(lock);
}
std::size_t ExactlyOnceClient::pending() const noexcept {
    const auto lock = impl_->lock();
    return impl_->pending();
}
void ExactlyOnceClient::want_session() {
    const auto lock = impl_->lock();
    impl_->want_session();
}

bool ExactlyOnceClient::is_connected() const noexcept {
    const auto lock = impl_->lock();
    return impl_->is_connected();
}
void ExactlyOnceClient::close() {
    auto lock = impl_->lock();
    impl_->close(lock);
}

}  // namespace tern::cluster
