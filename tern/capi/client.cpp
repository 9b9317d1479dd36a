// The cluster client. What the C++ clients deliver to callbacks waits in a queue here, so that no
// code of the host runs inside a call.

#include <fmt/format.h>

#include <deque>
#include <optional>
#include <string>
#include <utility>

#include "tern/capi/boundary.hpp"
#include "tern/capi/handles.hpp"
#include "tern/client/aeron.hpp"
#include "tern/cluster/client/exactly_once_client.hpp"
#include "tern/driver/configuration.hpp"
#include "tern/node/client_driver.hpp"
#include "tern/node/security_settings.hpp"
#include "tern/platform/idle_strategy.hpp"

namespace tern::capi {
namespace {

constexpr std::size_t kMaxUnreadEventBytes = std::size_t{64} << 20;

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

class Client final : public HandleObject {
  public:
    static constexpr HandleType kType{"client"};

    explicit Client(const tern_client_options* given) {
        const tern_client_options options = input_structure(given, "options");
        const std::string_view settings = options.settings != nullptr ? options.settings : "";
        const bool needs_driver = check_client_settings(settings, platform_);
        Properties properties;
        properties.set_from_environment(platform_.system.environment());
        properties.set_from_text(settings, "settings");
        cluster::ClusterClientContext context = make_context(options, properties);
        client::Context aeron = client::Context::from_properties(properties);
        if (needs_driver)
            aeron.aeron_directory = driver_.emplace(properties, platform_).directory();
        aeron_ = client::Aeron::connect(std::move(aeron), platform_);
        if (options.exactly_once == 0) {
            context.listener.on_new_leader = [this](const auto& event) {
                add({TERN_EVENT_NEW_LEADER, 0, static_cast<std::uint64_t>(event.leader_member_id)});
            };
            session_.emplace(std::move(context), *aeron_, platform_);
        } else {
            calls_.emplace(std::move(context), make_call_options(options), *aeron_, platform_);
        }
    }

    void close() override {
        if (!session_) return;  // An ExactlyOnceClient closes in its destructor.
        session_->begin_close();
        while (!session_->is_closed()) idle_->idle(session_->do_work());
    }

    std::int32_t connect(std::int64_t timeout_ns) {
        return until(timeout_ns,
                     [&] { return calls_ ? calls_->is_connected() : session_->is_connected(); });
    }

    std::int32_t poll(std::int64_t timeout_ns, tern_event& event) {
        const std::int32_t status = until(timeout_ns, [&] { return !events_.empty(); });
        if (status == TERN_OK) event = take(0);
        return status;
    }

    std::int32_t send(ConstBytes message, std::int64_t timeout_ns) {
        if (!session_) {
            throw StatusError(TERN_ERROR_STATE,
                              "an exactly-once client makes calls and cannot send plain messages");
        }
        return until(timeout_ns, [&] { return session_->offer(message) > 0; });
    }

    std::int32_t begin_call(ConstBytes command, std::int64_t timeout_ns, std::uint64_t& call) {
        check_makes_calls();
        return until(timeout_ns, [&] {
            const auto id = calls_->call_async(command);
            if (id) call = last_begun_ = *id;
            return id.has_value();
        });
    }

    std::int32_t wait_call(std::uint64_t call, std::int64_t timeout_ns, tern_event& result) {
        check_makes_calls();
        if (call == 0 || call > last_begun_) refuse_argument("call", "has not been begun");
        if (until(timeout_ns, [&] { return last_finished_ >= call; }) != TERN_OK) return TERN_AGAIN;
        for (std::size_t i = 0; i < events_.size(); ++i) {
            if (events_[i].kind != TERN_EVENT_RESULT || events_[i].id != call) continue;
            result = take(i);
            return TERN_OK;
        }
        refuse_argument("call", "has finished, and its result has already been taken");
    }

    void call(ConstBytes command, tern_event& result) {
        std::uint64_t id = 0;
        begin_call(command, -1, id);
        wait_call(id, -1, result);
        if (result.status != TERN_CALL_OK) throw Error(taken_);
    }

  private:
    struct Event {
        tern_event_kind kind;
        std::int32_t status = 0;
        std::uint64_t id = 0;
        std::string bytes{};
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
            add({.kind = TERN_EVENT_MESSAGE, .bytes = std::string(as_text(message.payload))});
        };
        node::choose_default_channels(context, platform_.network);
        context.validate();
        return context;
    }

    cluster::CallOptions make_call_options(const tern_client_options& options) {
        cluster::CallOptions calls;
        calls.on_result = [this](const cluster::CallResult& result) {
            const bool is_ok = result.status == cluster::CallStatus::ok;
            add({TERN_EVENT_RESULT, static_cast<std::int32_t>(result.status), result.id,
                 std::string(is_ok ? as_text(result.reply) : result.error)});
            last_finished_ = result.id;
        };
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
        unread_bytes_ += sizeof(Event) + event.bytes.size();
        events_.push_back(std::move(event));
    }

    tern_event take(std::size_t index) {
        Event& event = events_[index];
        unread_bytes_ -= sizeof(Event) + event.bytes.size();
        taken_ = std::move(event.bytes);
        const tern_event result{event.kind, event.status, event.id, output_bytes(taken_)};
        if (index == 0) {
            events_.pop_front();
        } else {
            events_.erase(events_.begin() + static_cast<std::ptrdiff_t>(index));
        }
        return result;
    }

    /// Works until `attempt` succeeds. Even without a timeout, it works once.
    template <typename Attempt>
    std::int32_t until(std::int64_t timeout_ns, const Attempt& attempt) {
        if (attempt()) return TERN_OK;
        const std::int64_t begin_ns = timeout_ns > 0 ? platform_.clock.nano_time() : 0;
        idle_->reset();
        while (true) {
            const int work = do_work();
            if (attempt()) return TERN_OK;
            check_session();
            if (timeout_ns == 0) return TERN_AGAIN;
            if (timeout_ns > 0 && platform_.clock.nano_time() - begin_ns >= timeout_ns) {
                return TERN_AGAIN;
            }
            idle_->idle(work);
        }
    }

    int do_work() {
        if (unread_bytes_ >= kMaxUnreadEventBytes) {
            throw StatusError(TERN_ERROR_STATE,
                              "64 MiB of messages and results are unread: poll the client");
        }
        if (calls_) return calls_->poll();
        const int work = session_->do_work();
        if (const auto error = session_->take_session_error()) {
            add({.kind = TERN_EVENT_REJECTED, .bytes = error->what()});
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
    std::unique_ptr<platform::IdleStrategy> idle_ = platform::make_idle_strategy("backoff");
    std::deque<Event> events_;
    std::size_t unread_bytes_ = 0;
    std::string taken_;  // the bytes of the event that the caller has
    std::uint64_t last_begun_ = 0;
    std::uint64_t last_finished_ = 0;

    // Each of these uses those above it. Exactly one of the last two is set.
    std::optional<node::ClientDriver> driver_;
    std::unique_ptr<client::Aeron> aeron_;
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
        return InUse<Client>(client)->begin_call(input_bytes(command, length, "command"),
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
        InUse<Client>(client)->call(input_bytes(command, length, "command"),
                                    required(result, "result"));
    });
}
