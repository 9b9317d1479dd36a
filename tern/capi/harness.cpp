// The test kit's harness, and the snapshots that it takes.

#include <deque>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "tern/base/duration.hpp"
#include "tern/capi/boundary.hpp"
#include "tern/capi/foreign_service.hpp"
#include "tern/capi/handles.hpp"
#include "tern/capi/request.hpp"
#include "tern/testing/service_harness.hpp"

namespace tern::capi {
namespace {

class HarnessSnapshot final : public HandleObject {
  public:
    static constexpr HandleType kType{"snapshot"};

    explicit HarnessSnapshot(testkit::ServiceHarness::Snapshot state) : state_(std::move(state)) {
        cluster::SnapshotRecords reader(
            [&](ConstBytes record) { records_.emplace_back(as_text(record)); });
        for (const std::string& message : state_.service.messages) reader.take(as_bytes(message));
    }

    [[nodiscard]] const testkit::ServiceHarness::Snapshot& state() const { return state_; }

    std::int32_t record(std::size_t index, tern_bytes& result) const {
        if (index >= records_.size()) return TERN_AGAIN;
        result = output_bytes(records_[index]);
        return TERN_OK;
    }

  private:
    testkit::ServiceHarness::Snapshot state_;
    std::vector<std::string> records_;
};

class Harness final : public HandleObject {
  public:
    static constexpr HandleType kType{"harness"};

    Harness(const tern_service* service, std::int32_t version)
        : kit_([table =
                    checked_service(service)] { return std::make_shared<ForeignService>(table); },
               version == TERN_NEWEST_VERSION ? std::nullopt : std::optional(version)) {}

    [[nodiscard]] testkit::ServiceHarness& kit() noexcept { return kit_; }
    /// The same, but throws if a callback has failed.
    [[nodiscard]] testkit::ServiceHarness& running_kit() {
        kit_.service<ForeignService>().check_not_failed();
        return kit_;
    }

    void send(std::int64_t session, ConstBytes message) {
        keep(session, running_kit().send(session, as_text(message)));
    }

    void request(std::int64_t session, const ClientRequest& request, tern_response& response) {
        response = response_.keep(request.query ? ask(*request.query) : call(session, request));
        response_.check();
    }

    void verify(FunctionRef<void(testkit::ServiceHarness&)> check) {
        try {
            check(running_kit());
        } catch (const testkit::DivergenceError& error) {
            throw StatusError(TERN_ERROR_DIVERGED, error.what());
        }
    }

    std::int32_t take_reply(std::int64_t session, tern_bytes& reply) {
        keep(session, kit_.take_replies(session));
        std::deque<std::string>& waiting = replies_[session];
        if (waiting.empty()) return TERN_AGAIN;
        taken_ = std::move(waiting.front());
        waiting.pop_front();
        reply = output_bytes(taken_);
        return TERN_OK;
    }

    void advance(std::int64_t duration_ns) {
        if (duration_ns < 0 || duration_ns % kNanosPerMilli != 0) {
            refuse_argument("duration_ns", "must be a whole number of milliseconds, from 0");
        }
        if (duration_ns > INT64_MAX - time_ns()) {
            refuse_argument("duration_ns", "would move cluster time beyond the year 2262");
        }
        running_kit().advance(std::chrono::milliseconds(duration_ns / kNanosPerMilli));
    }

    [[nodiscard]] std::int64_t time_ns() const { return kit_.time() * kNanosPerMilli; }

  private:
    Response ask(const cluster::ServiceQuery& query) {
        try {
            auto [reply, cursor] = running_kit().read(query);
            return {.bytes = std::move(reply), .content = query.kind, .cursor = cursor};
        } catch (const cluster::QueryError& error) {
            return Response::of({.status = error.status(),
                                 .reply = as_bytes(error.reply()),
                                 .error = error.what(),
                                 .cursor = error.cursor()},
                                query.kind);
        } catch (const testkit::DivergenceError& error) {
            throw StatusError(TERN_ERROR_DIVERGED, error.what());
        }
    }

    Response call(std::int64_t session, const ClientRequest& request) {
        const std::string_view command = as_text(request.command);
        try {
            if (session == TERN_NO_SESSION)
                return {running_kit().call(command, request.attributes.value())};
            return {running_kit().call(session, command, request.attributes.value())};
        } catch (const cluster::CallError& error) {
            return Response::of({.status = error.status(),
                                 .reply = as_bytes(error.reply()),
                                 .error = error.what(),
                                 .refusal = error.refusal()});
        }
    }

    void keep(std::int64_t session, std::vector<std::string> replies) {
        for (std::string& reply : replies) replies_[session].push_back(std::move(reply));
    }

    testkit::ServiceHarness kit_;
    std::map<std::int64_t, std::deque<std::string>> replies_;
    std::string taken_;  // the reply that the caller has
    KeptResponse response_;
};

}  // namespace
}  // namespace tern::capi

using namespace tern::capi;

std::int32_t tern_harness_open(const tern_service* service, std::int32_t version,
                               tern_harness* harness) {
    return guarded([&] { open_handle<Harness>(required(harness, "harness"), service, version); });
}

std::int32_t tern_harness_connect(tern_harness harness, const void* principal, std::size_t length,
                                  std::int64_t* session) {
    return guarded([&] {
        std::int64_t& result = required(session, "session");
        result = InUse<Harness>(harness)->running_kit().connect(
            tern::as_text(input_bytes(principal, length, "principal")));
    });
}

std::int32_t tern_harness_disconnect(tern_harness harness, std::int64_t session,
                                     std::int32_t reason) {
    return guarded([&] {
        if (reason < TERN_CLOSED_BY_CLIENT || reason > TERN_CLOSED_BY_TIMEOUT) {
            refuse_argument("reason", "is not a tern_close_reason");
        }
        InUse<Harness>(harness)->running_kit().disconnect(
            session, static_cast<tern::cluster::CloseReason>(reason));
    });
}

std::int32_t tern_harness_is_connected(tern_harness harness, std::int64_t session,
                                       std::int32_t* is_connected) {
    return guarded([&] {
        required(is_connected, "is_connected") =
            InUse<Harness>(harness)->kit().is_connected(session) ? 1 : 0;
    });
}

std::int32_t tern_harness_send(tern_harness harness, std::int64_t session, const void* message,
                               std::size_t length) {
    return guarded(
        [&] { InUse<Harness>(harness)->send(session, input_bytes(message, length, "message")); });
}

std::int32_t tern_harness_request(tern_harness harness, std::int64_t session,
                                  const tern_request* request, tern_response* response) {
    return guarded([&] {
        InUse<Harness>(harness)->request(session, checked_request(request),
                                         required(response, "response"));
    });
}

std::int32_t tern_harness_verify_events(tern_harness harness) {
    return guarded(
        [&] { InUse<Harness>(harness)->verify([](auto& kit) { kit.verify_events(); }); });
}

std::int32_t tern_harness_verify_outcomes(tern_harness harness, tern_harness other) {
    return guarded([&] {
        const auto factory = InUse<Harness>(other)->kit().factory();
        InUse<Harness>(harness)->verify([&](auto& kit) { kit.verify_outcomes(factory); });
    });
}

std::int32_t tern_harness_take_reply(tern_harness harness, std::int64_t session,
                                     tern_bytes* reply) {
    return guarded(
        [&] { return InUse<Harness>(harness)->take_reply(session, required(reply, "reply")); });
}

std::int32_t tern_harness_advance(tern_harness harness, std::int64_t duration_ns) {
    return guarded([&] { InUse<Harness>(harness)->advance(duration_ns); });
}

std::int32_t tern_harness_time(tern_harness harness, std::int64_t* time_ns) {
    return guarded([&] { required(time_ns, "time_ns") = InUse<Harness>(harness)->time_ns(); });
}

std::int32_t tern_harness_raise_version(tern_harness harness, std::int32_t version) {
    return guarded([&] { InUse<Harness>(harness)->running_kit().raise_version(version); });
}

std::int32_t tern_harness_instance(tern_harness harness, void** instance) {
    return guarded([&] {
        required(instance, "instance") =
            InUse<Harness>(harness)->running_kit().service<ForeignService>().instance();
    });
}

std::int32_t tern_harness_take_snapshot(tern_harness harness, tern_snapshot* snapshot) {
    return guarded([&] {
        tern_snapshot& result = required(snapshot, "snapshot");
        open_handle<HarnessSnapshot>(result,
                                     InUse<Harness>(harness)->running_kit().take_snapshot());
    });
}

std::int32_t tern_harness_restart(tern_harness harness, tern_snapshot snapshot) {
    return guarded([&] {
        const InUse<Harness> used(harness);
        if (snapshot == 0) return used->running_kit().restart();
        used->kit().restart(InUse<HarnessSnapshot>(snapshot)->state());
    });
}

std::int32_t tern_snapshot_record(tern_snapshot snapshot, std::size_t index, tern_bytes* record) {
    return guarded([&] {
        return InUse<HarnessSnapshot>(snapshot)->record(index, required(record, "record"));
    });
}
