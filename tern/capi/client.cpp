// The cluster client. What the C++ clients deliver to callbacks waits in a queue here, so that no
// code of the host runs inside a call.

#include <fmt/format.h>

#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "tern/capi/boundary.hpp"
#include "tern/capi/handles.hpp"
#include "tern/capi/request.hpp"
#include "tern/capi/thread_buffers.hpp"
#include "tern/client/aeron.hpp"
#include "tern/client/waiter.hpp"
#include "tern/cluster/client/exactly_once_client.hpp"
#include "tern/cluster/client/polling_turns.hpp"
#include "tern/driver/configuration.hpp"
#include "tern/node/client_driver.hpp"
#include "tern/node/security_settings.hpp"
#include "tern/platform/idle_strategy.hpp"
#include "tern/platform/posix/loop_descriptor.hpp"

namespace tern::capi {
namespace {

constexpr std::size_t kMaxUnreadEventBytes = std::size_t{64} << 20;
/// Queries are numbered apart from calls, so the ABI adds this to their ids.
constexpr std::uint64_t kQueryIdBase = std::uint64_t{1} << 62;

static_assert(static_cast<int>(cluster::CallStatus::outcome_unknown) == TERN_CALL_OUTCOME_UNKNOWN);

/// Refuses a setting that nothing would read. Returns whether the client needs its own driver.
bool check_client_settings(std::string_view settings, const platform::Platform& platform) {
    Properties given;
    given.set_from_text(settings, "settings");
    const bool needs_driver = !given.find("aeron.dir");
    static_cast<void>(cluster::ClusterClientContext::from_properties(given));
    static_cast<void>(client::Context::from_properties(given));
    if (needs_driver) static_cast<void>(driver::driver_context_from(given, platform));
    if (const auto unused = given.unused(); !unused.empty()) {
        throw ConfigurationError(fmt::format("{} is not a setting of this client", unused.front()));
    }
    return needs_driver;
}

constexpr std::size_t kMaxCompletions = 1024;

struct OwnedCompletions : tern_completions {
    explicit OwnedCompletions(std::size_t most) : tern_completions{}, responses(most) {}

    std::vector<KeptResponse> responses;
    std::vector<tern_completion> views;
};

class Client final : public HandleObject {
  public:
    static constexpr HandleType kType{.name = "client", .is_shared = true};

    explicit Client(const tern_client_options* given) {
        const tern_client_options options = input_structure(given, "options");
        const std::string_view settings = options.settings != nullptr ? options.settings : "";
        const bool needs_driver = check_client_settings(settings, platform_);
        Properties properties;
        properties.set_from_environment(platform_.system.environment());
        properties.set_from_text(settings, "settings");
        cluster::ClusterClientContext context = make_context(options, properties);
        if (needs_driver) {
            idle_ = driver_.emplace(properties, platform_).make_idle();
        } else {
            own_aeron_ =
                client::Aeron::connect(client::Context::from_properties(properties), platform_);
        }
        client::Aeron& aeron = driver_ ? driver_->aeron() : *own_aeron_;
        if (options.exactly_once == 0) {
            context.listener.on_new_leader = [this](const auto& event) {
                ++reconnects_;
                add({TERN_EVENT_NEW_LEADER, static_cast<std::uint64_t>(event.leader_member_id)});
            };
            session_.emplace(std::move(context), aeron, platform_);
        } else {
            calls_.emplace(std::move(context), make_call_options(options), aeron, platform_);
        }
    }

    void check_may_close() const override {
        const auto lock = turns_.lock();
        if (turns_.has_waiters())
            throw StatusError(TERN_ERROR_BUSY, "the client is in use by another thread");
    }

    void close() override {
        auto lock = turns_.lock();
        if (!session_) return;  // An ExactlyOnceClient closes in its destructor.
        session_->begin_close();
        until(lock, -1, [&] { return session_->is_closed(); });
    }

    std::int32_t connect(std::int64_t timeout_ns) {
        auto lock = turns_.lock();
        if (calls_) calls_->want_session();
        return until(lock, timeout_ns,
                     [&] { return calls_ ? calls_->is_connected() : session_->is_connected(); });
    }

    [[nodiscard]] std::uint64_t reconnects() const { return reconnects_; }

    std::int32_t poll(std::int64_t timeout_ns, tern_event& event) {
        auto lock = turns_.lock();
        return until(lock, timeout_ns, [&] {
            return take(event, [&](const Event& each) { return is_unclaimed(each); });
        });
    }

    [[nodiscard]] int descriptor() {
        const auto lock = turns_.lock();
        if (loop_) return loop_->get();
        auto loop = std::make_shared<platform::posix::LoopDescriptor>();
        if (own_aeron_) loop->add(waiter_.emplace(*own_aeron_).descriptor());
        loop_ = std::move(loop);
        return loop_->get();
    }

    /// Returns null if there is nothing to take.
    tern_completions* take_all(std::int64_t timeout_ns) {
        constexpr int kMaxCycles = 4;
        auto lock = turns_.lock();
        const auto unclaimed = [&](const Event& each) { return is_unclaimed(each); };
        const auto has_any = [&] { return std::ranges::any_of(events_, unclaimed); };
        if (loop_) rearm();
        // Only a duty cycle without work has left nothing that came before the rearming.
        int cycles = 0;
        while (cycles < kMaxCycles && unread_bytes_ < kMaxUnreadEventBytes && do_work() > 0)
            ++cycles;
        const bool has_more = cycles == kMaxCycles || unread_bytes_ >= kMaxUnreadEventBytes;
        until(lock, timeout_ns, has_any);
        std::unique_ptr<OwnedCompletions> taken;
        if (has_any()) {
            taken = std::make_unique<OwnedCompletions>(std::min(events_.size(), kMaxCompletions));
            for (KeptResponse& kept : taken->responses) {
                if (auto event = extract(unclaimed))
                    taken->views.push_back(
                        {event->kind, event->id, kept.keep(std::move(event->response))});
            }
            static_cast<tern_completions&>(*taken) = {taken->views.data(), taken->views.size(),
                                                      reconnects_};
        }
        if (loop_ && (has_more || has_any())) loop_->raise();
        return taken.release();
    }

    std::int32_t send(ConstBytes message, std::int64_t timeout_ns) {
        if (!session_) {
            throw StatusError(TERN_ERROR_STATE,
                              "an exactly-once client makes calls and cannot send plain messages");
        }
        auto lock = turns_.lock();
        return until(lock, timeout_ns, [&] { return session_->offer(message) > 0; });
    }

    std::int32_t begin_call(const ClientRequest& request, std::int64_t timeout_ns,
                            std::uint64_t& call) {
        auto lock = turns_.lock();
        return begin_call(lock, request, timeout_ns, call);
    }

    std::int32_t wait_call(std::uint64_t call, std::int64_t timeout_ns, tern_event& result) {
        auto lock = turns_.lock();
        return wait_call(lock, call, timeout_ns, result);
    }

    const KeptResponse& call(const ClientRequest& request, tern_event& result) {
        auto lock = turns_.lock();
        std::uint64_t id = 0;
        begin_call(lock, request, -1, id);
        wait_call(lock, id, -1, result);
        return taken_.of_this_thread();
    }

    [[nodiscard]] tern_response last_response() {
        const auto lock = turns_.lock();
        return taken_.of_this_thread().view();
    }

  private:
    using Lock = cluster::PollingTurns::Lock;

    std::optional<std::uint64_t> try_begin(const ClientRequest& request) {
        if (!request.query) {
            const auto id = request.attributes
                                ? calls_->call_async(request.command, *request.attributes)
                                : calls_->call_async(request.command);
            if (id) last_begun_ = *id;
            return id;
        }
        const auto id = calls_->query_async(*request.query);
        if (!id) return std::nullopt;
        last_query_ = kQueryIdBase + *id;
        unfinished_queries_.emplace(last_query_, request.query->kind);
        return last_query_;
    }

    std::int32_t begin_call(Lock& lock, const ClientRequest& request, std::int64_t timeout_ns,
                            std::uint64_t& call) {
        check_makes_calls();
        const std::int32_t status = until(lock, timeout_ns, [&] {
            const auto id = try_begin(request);
            if (id) call = *id;
            return id.has_value();
        });
        if (turns_.has_waiters()) calls_->poll();  // The thread that would send it may be asleep.
        return status;
    }

    std::int32_t wait_call(Lock& lock, std::uint64_t call, std::int64_t timeout_ns,
                           tern_event& result) {
        check_makes_calls();
        const bool is_query = call > kQueryIdBase;
        const auto has_finished = [&] {
            return is_query ? !unfinished_queries_.contains(call) : last_finished_ >= call;
        };
        if (call == 0 || call > (is_query ? last_query_ : last_begun_))
            refuse_argument("call", "has not been begun");
        const auto forget = [entry = awaited_.insert(call)](auto* calls) { calls->erase(entry); };
        const std::unique_ptr<decltype(awaited_), decltype(forget)> awaiting(&awaited_, forget);
        if (until(lock, timeout_ns, has_finished, call) != TERN_OK) return TERN_AGAIN;
        if (take(result, [&](const Event& each) { return each.is_result() && each.id == call; }))
            return TERN_OK;
        refuse_argument("call", "has finished, and its result has already been taken");
    }

    struct Event {
        tern_event_kind kind;
        std::uint64_t id = 0;
        Response response{};

        [[nodiscard]] bool is_result() const {
            return kind == TERN_EVENT_RESULT || kind == TERN_EVENT_QUERY_RESULT;
        }
    };

    cluster::ClusterClientContext make_context(const tern_client_options& options,
                                               const Properties& properties) {
        auto context = cluster::ClusterClientContext::from_properties(properties);
        if (options.endpoints != nullptr) context.ingress_endpoints = options.endpoints;
        const ConstBytes credentials = input_bytes(
            options.credentials.data, options.credentials.length, "options->credentials");
        if (!credentials.empty()) {
            context.credentials.encoded_credentials =
                [copy = std::vector(credentials.begin(), credentials.end())] { return copy; };
        }
        node::read_credentials(context.credentials, properties, platform_.storage);
        context.listener.on_message = [this](const cluster::EgressMessage& message) {
            add({.kind = TERN_EVENT_MESSAGE, .response = {std::string(as_text(message.payload))}});
        };
        node::choose_default_channels(context, platform_.network);
        context.validate();
        return context;
    }

    cluster::CallOptions make_call_options(const tern_client_options& options) {
        cluster::CallOptions calls;
        calls.on_result = [this](const cluster::CallResult& result) {
            add({TERN_EVENT_RESULT, result.id, Response::of(result)});
            last_finished_ = result.id;
        };
        calls.on_query_result = [this](const cluster::QueryResult& result) {
            if (const auto query = unfinished_queries_.extract(kQueryIdBase + result.id))
                add({TERN_EVENT_QUERY_RESULT, query.key(), Response::of(result, query.mapped())});
        };
        calls.on_reconnect = [this] { ++reconnects_; };
        set_unless_zero(calls.timeout_ns, options.call_timeout_ns);
        set_unless_zero(calls.max_calls, options.max_calls);
        return calls;
    }

    void check_makes_calls() const {
        if (calls_) return;
        throw StatusError(TERN_ERROR_STATE,
                          "a plain client cannot make calls: open it with exactly_once set");
    }

    void add(Event event) {
        unread_bytes_ += sizeof(Event) + event.response.bytes.size();
        turns_.on_result(event.is_result() ? event.id : cluster::PollingTurns::kAnyResult);
        events_.push_back(std::move(event));
    }

    /// Whether no thread waits for this event in particular.
    [[nodiscard]] bool is_unclaimed(const Event& event) const {
        return !event.is_result() || !awaited_.contains(event.id);
    }

    /// A separate driver wakes nobody when a publication connects or has room again.
    void rearm() {
        const bool polls = waiter_ && (calls_ ? calls_->pending() > 0 : !session_->is_connected());
        loop_->rearm(polls ? kNanosPerMilli : platform::Ticks::kQuietIntervalNs);
        waiter_ ? waiter_->rearm() : driver_->raise_at_news(loop_);
    }

    /// Removes the first event that `is_wanted` accepts.
    std::optional<Event> extract(const auto& is_wanted) {
        const auto event = std::ranges::find_if(events_, is_wanted);
        if (event == events_.end()) return std::nullopt;
        Event taken = std::move(*event);
        event == events_.begin() ? events_.pop_front() : static_cast<void>(events_.erase(event));
        unread_bytes_ -= sizeof(Event) + taken.response.bytes.size();
        return taken;
    }

    bool take(tern_event& result, const auto& is_wanted) {
        auto taken = extract(is_wanted);
        if (!taken) return false;
        const tern_response& response = taken_.of_this_thread().keep(std::move(taken->response));
        result = {taken->kind, response.status, taken->id, response.bytes};
        return true;
    }

    /// Works until `attempt` succeeds. Even without a timeout, it works once.
    std::int32_t until(Lock& lock, std::int64_t timeout_ns, const auto& attempt,
                       std::uint64_t result = cluster::PollingTurns::kAnyResult) {
        if (attempt()) return TERN_OK;
        const std::int64_t begin_ns = timeout_ns > 0 ? platform_.clock.nano_time() : 0;
        for (int work = do_work() + 1;; work = do_work()) {
            const bool is_done = attempt();
            if (!is_done) check_session();
            std::int64_t left_ns = timeout_ns < 0 ? INT64_MAX : timeout_ns;
            if (!is_done && timeout_ns > 0) left_ns -= platform_.clock.nano_time() - begin_ns;
            if (is_done || left_ns <= 0) {
                turns_.hand_over();
                return is_done ? TERN_OK : TERN_AGAIN;
            }
            turns_.wait(lock, left_ns, result, [&] { idle_(work, left_ns); });
        }
    }

    int do_work() {
        const bool is_closing =
            session_ && session_->state() == cluster::AsyncClusterClient::State::closing;
        if (unread_bytes_ >= kMaxUnreadEventBytes && !is_closing) {
            throw StatusError(TERN_ERROR_STATE,
                              "64 MiB of messages and results are unread: poll the client");
        }
        if (calls_) return calls_->poll();
        const int work = session_->do_work();
        if (const auto error = session_->take_session_error()) {
            add({.kind = TERN_EVENT_REJECTED, .response = {error->what()}});
        }
        return work;
    }

    void check_session() const {
        if (!session_ || !session_->is_closed()) return;
        const bool is_timeout =
            session_->end_reason() == cluster::AsyncClusterClient::EndReason::connect_timeout;
        throw StatusError(is_timeout ? TERN_ERROR_TIMEOUT : TERN_ERROR_DISCONNECTED,
                          session_->error());
    }

    platform::Platform platform_ = platform::posix::make_platform();
    cluster::PollingTurns turns_;
    node::ClientDriver::Idle idle_ =
        [backoff = std::shared_ptr(platform::make_idle_strategy("backoff"))](
            int work, std::int64_t /*limit_ns*/) { backoff->idle(work); };
    std::deque<Event> events_;
    std::size_t unread_bytes_ = 0;
    ThreadBuffers<KeptResponse> taken_;     // the bytes of the event that each caller has
    std::multiset<std::uint64_t> awaited_;  // poll() leaves their results for the waiting threads
    std::atomic<std::uint64_t> reconnects_{0};
    std::uint64_t last_begun_ = 0;
    std::uint64_t last_finished_ = 0;
    std::uint64_t last_query_ = 0;
    std::map<std::uint64_t, cluster::QueryKind> unfinished_queries_;

    // Each of these uses those above it. Exactly one of the last two is set.
    std::optional<node::ClientDriver> driver_;
    std::unique_ptr<client::Aeron> own_aeron_;
    std::optional<client::Waiter> waiter_;
    std::shared_ptr<platform::posix::LoopDescriptor> loop_;
    std::optional<cluster::AsyncClusterClient> session_;
    std::optional<cluster::ExactlyOnceClient> calls_;
};

}  // namespace
}  // namespace tern::capi

using namespace tern::capi;

std::int32_t tern_client_open(const tern_client_options* options, tern_client* client) {
    return guarded([&] { open_handle<Client>(required(client, "client"), options); });
}

std::int32_t tern_client_connect(tern_client client, std::int64_t timeout_ns) {
    return guarded([&] { return InUse<Client>(client)->connect(timeout_ns); });
}

std::int32_t tern_client_reconnects(tern_client client, std::uint64_t* count) {
    return guarded([&] { required(count, "count") = InUse<Client>(client)->reconnects(); });
}

std::int32_t tern_client_poll(tern_client client, std::int64_t timeout_ns, tern_event* event) {
    return guarded(
        [&] { return InUse<Client>(client)->poll(timeout_ns, required(event, "event")); });
}

std::int32_t tern_client_send(tern_client client, const void* message, std::size_t length,
                              std::int64_t timeout_ns) {
    return guarded([&] {
        return InUse<Client>(client)->send(input_bytes(message, length, "message"), timeout_ns);
    });
}

std::int32_t tern_client_begin_call(tern_client client, const void* command, std::size_t length,
                                    std::int64_t timeout_ns, std::uint64_t* call) {
    return guarded([&] {
        return InUse<Client>(client)->begin_call({input_bytes(command, length, "command")},
                                                 timeout_ns, required(call, "call"));
    });
}

std::int32_t tern_client_wait_call(tern_client client, std::uint64_t call, std::int64_t timeout_ns,
                                   tern_event* result) {
    return guarded([&] {
        return InUse<Client>(client)->wait_call(call, timeout_ns, required(result, "result"));
    });
}

std::int32_t tern_client_call(tern_client client, const void* command, std::size_t length,
                              tern_event* result) {
    return guarded([&] {
        InUse<Client>(client)
            ->call({input_bytes(command, length, "command")}, required(result, "result"))
            .check();
    });
}

std::int32_t tern_client_request(tern_client client, const tern_request* request,
                                 tern_response* response) {
    return guarded([&] {
        tern_response& result = required(response, "response");
        const InUse<Client> used(client);
        tern_event event{};
        const KeptResponse& kept = used->call(checked_request(request), event);
        result = kept.view();
        kept.check();
    });
}

std::int32_t tern_client_begin_request(tern_client client, const tern_request* request,
                                       std::int64_t timeout_ns, std::uint64_t* id) {
    return guarded([&] {
        return InUse<Client>(client)->begin_call(checked_request(request), timeout_ns,
                                                 required(id, "id"));
    });
}

std::int32_t tern_client_take(tern_client client, std::int64_t timeout_ns,
                              tern_completions** taken) {
    return guarded([&]() -> std::int32_t {
        required(taken, "taken") = nullptr;
        *taken = InUse<Client>(client)->take_all(timeout_ns);
        return *taken != nullptr ? TERN_OK : TERN_AGAIN;
    });
}

void tern_completions_free(tern_completions* taken) {
    delete static_cast<OwnedCompletions*>(taken);
}

std::int32_t tern_client_descriptor(tern_client client, int* descriptor) {
    return guarded(
        [&] { required(descriptor, "descriptor") = InUse<Client>(client)->descriptor(); });
}

std::int32_t tern_client_last_response(tern_client client, tern_response* response) {
    return guarded(
        [&] { required(response, "response") = InUse<Client>(client)->last_response(); });
}
