// The test kit's simulated cluster, and its results.

#include "tern/testing/simulation.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <vector>

#include "tern/base/duration.hpp"
#include "tern/capi/boundary.hpp"
#include "tern/capi/foreign_service.hpp"
#include "tern/capi/handles.hpp"
#include "tern/capi/request.hpp"
#include "tern/testing/causes.hpp"

namespace tern::capi {
namespace {

static_assert(static_cast<int>(testkit::LogEntry::Kind::new_term) == TERN_ENTRY_NEW_TERM);
static_assert(static_cast<int>(cluster::ServiceOutput::Kind::close_session) ==
              TERN_OUTPUT_CLOSE_SESSION);
static_assert(static_cast<int>(testkit::Failure::Culprit::tern) + 1 == TERN_CULPRIT_TERN);

/// A member survives the exception of a C++ service, so the kit's own advice does not fit.
constexpr std::string_view kFailedCallbackCause =
    "See the error. It would end every member, and again after each restart. Reply with an error "
    "instead of failing.";

std::string make_command(decltype(tern_simulation_options::command) generate, void* user,
                         testkit::CommandRequest& request) {
    std::string command;
    const Callback callback{.name = "command",
                            .kind = Callback::Kind::command,
                            .request = &request,
                            .output = &command};
    const std::int32_t status = callback.run([&](tern_context context) {
        return generate(user, context, request.client, request.number);
    });
    if (status != TERN_OK) throw Error(describe_callback_failure(status));
    return command;
}

testkit::SimulationOptions to_kit_options(const ServiceTable& table,
                                          const tern_simulation_options& given) {
    required(given.command, "options->command");
    testkit::SimulationOptions options{
        .service = [table] { return std::make_shared<ForeignService>(table); },
        .command =
            [given](auto& request) { return make_command(given.command, given.user, request); },
        .compare_snapshots = given.ignore_snapshot_bytes == 0};
    set_unless_zero(options.members, given.members);
    set_unless_zero(options.clients, given.clients);
    set_unless_zero(options.first_seed, given.first_seed);
    set_unless_zero(options.seeds, given.seeds);
    set_unless_zero(options.duration, given.seconds);
    if (given.query != nullptr) {
        options.query = [given](auto& request) {
            return make_command(given.query, given.user, request);
        };
    }
    if (given.trace == nullptr) return options;
    options.trace = [given](std::string_view text) {
        Callback{.name = "trace"}.run([&](tern_context) {
            const tern_bytes line = output_bytes(text);
            given.trace(given.user, line.data, line.length);
            return TERN_OK;
        });
    };
    return options;
}

template <typename T>
const T& element_at(const std::vector<T>& elements, std::size_t index, std::string_view name) {
    if (index < elements.size()) return elements[index];
    refuse_argument(name, fmt::format("is {}, but there are only {}", index, elements.size()));
}

/// A simulated cluster counts milliseconds. A deadline may have been rounded up past the maximum.
std::int64_t simulated_time_ns(std::int64_t time_ms) {
    return std::min(time_ms, INT64_MAX / kNanosPerMilli) * kNanosPerMilli;
}

class Simulation final : public HandleObject {
  public:
    static constexpr HandleType kType{"simulation"};

    Simulation(const tern_service* service, const tern_simulation_options* options) {
        if (is_inside_callback()) {
            throw StatusError(TERN_ERROR_BUSY, "a callback cannot start a simulation");
        }
        const ServiceTable table = checked_service(service);
        result_ = testkit::simulate(to_kit_options(
            table, input_structure(options, "options", offsetof(tern_simulation_options, query))));
        if (result_.failure && result_.failure->likely_cause == testkit::kExceptionCause) {
            result_.failure->likely_cause = kFailedCallbackCause;
        }
        report_ = result_.report();
    }

    [[nodiscard]] tern_simulation_result result() const {
        const testkit::Failure& failure = result_.failure ? *result_.failure : no_failure_;
        return {.culprit = result_.failure ? static_cast<std::int32_t>(failure.culprit) + 1 : 0,
                .runs = result_.histories.size(),
                .report = output_bytes(report_),
                .seed = failure.seed,
                .log_position = failure.log_position,
                .entry = output_bytes(failure.entry),
                .problem = output_bytes(failure.problem),
                .likely_cause = output_bytes(failure.likely_cause)};
    }

    [[nodiscard]] tern_run run(std::size_t index) const {
        const testkit::History& found = history(index);
        const auto* service = static_cast<const ForeignService*>(found.final_service.get());
        return {.seed = found.seed,
                .client_events = found.client_events.size(),
                .entries = found.log.size(),
                .restarts_from_snapshot = found.restarts_from_snapshot,
                .final_instance = service != nullptr ? service->instance() : nullptr};
    }

    [[nodiscard]] tern_client_event client_event(std::size_t run, std::size_t index) const {
        const auto& event = element_at(history(run).client_events, index, "index");
        return {.is_reply = event.kind == testkit::ClientEvent::Kind::reply ? 1 : 0,
                .client = event.client,
                .session = event.session_id,
                .time_ns = event.time_ns,
                .message = output_bytes(event.message)};
    }

    [[nodiscard]] tern_entry entry(std::size_t run, std::size_t index) const {
        const auto& [found, outputs] = element_at(history(run).log, index, "index");
        return {.kind = static_cast<std::int32_t>(found.kind),
                .log_position = found.point.position,
                .time_ns = simulated_time_ns(found.point.time),
                .id = found.id,
                .message = output_bytes(found.message),
                .outputs = outputs.size()};
    }

    [[nodiscard]] tern_output output(std::size_t run, std::size_t entry, std::size_t index) const {
        const auto& found =
            element_at(element_at(history(run).log, entry, "entry").outputs, index, "index");
        return {.kind = static_cast<std::int32_t>(found.kind),
                .id = found.id,
                .deadline_ns = simulated_time_ns(found.deadline),
                .message = output_bytes(found.message)};
    }

    std::int32_t event(std::size_t run, std::size_t index, tern_service_event& result) const {
        if (index >= history(run).events.size()) return TERN_AGAIN;
        result = output_event(history(run).events[index]);
        return TERN_OK;
    }

    std::int32_t query(std::size_t run, std::size_t index, tern_answered_query& result) const {
        if (index >= history(run).queries.size()) return TERN_AGAIN;
        const testkit::AnsweredQuery& found = history(run).queries[index];
        result = {found.log_position, output_bytes(found.request), found.has_failed ? 1 : 0,
                  output_bytes(found.reply)};
        return TERN_OK;
    }

  private:
    [[nodiscard]] const testkit::History& history(std::size_t run) const {
        return element_at(result_.histories, run, "run");
    }

    testkit::SimulationResult result_;
    testkit::Failure no_failure_;
    std::string report_;
};

}  // namespace
}  // namespace tern::capi

using namespace tern::capi;

std::int32_t tern_random(tern_context context, std::int64_t min, std::int64_t max,
                         std::int64_t* number) {
    return guarded([&] {
        const Callback& callback = callback_of(context, Callback::Kind::command, "tern_random()");
        std::int64_t& result = required(number, "number");
        if (min > max) refuse_argument("min", "is greater than `max`");
        result = callback.request->random(min, max);
    });
}

std::int32_t tern_set_command(tern_context context, const void* command, std::size_t length) {
    return guarded([&] {
        *callback_of(context, Callback::Kind::command, "tern_set_command()").output =
            tern::as_text(input_bytes(command, length, "command"));
    });
}

std::int32_t tern_set_caller(tern_context context, const void* caller, std::size_t length) {
    return guarded([&] {
        callback_of(context, Callback::Kind::command, "tern_set_caller()").request->caller =
            tern::as_text(input_bytes(caller, length, "caller"));
    });
}

std::int32_t tern_simulate(const tern_service* service, const tern_simulation_options* options,
                           tern_simulation* simulation) {
    return guarded(
        [&] { open_handle<Simulation>(required(simulation, "simulation"), service, options); });
}

std::int32_t tern_simulation_get_result(tern_simulation simulation,
                                        tern_simulation_result* result) {
    return guarded([&] { required(result, "result") = InUse<Simulation>(simulation)->result(); });
}

std::int32_t tern_simulation_get_run(tern_simulation simulation, std::size_t run,
                                     tern_run* result) {
    return guarded([&] { required(result, "result") = InUse<Simulation>(simulation)->run(run); });
}

std::int32_t tern_simulation_get_client_event(tern_simulation simulation, std::size_t run,
                                              std::size_t index, tern_client_event* result) {
    return guarded([&] {
        required(result, "result") = InUse<Simulation>(simulation)->client_event(run, index);
    });
}

std::int32_t tern_simulation_get_entry(tern_simulation simulation, std::size_t run,
                                       std::size_t index, tern_entry* result) {
    return guarded(
        [&] { required(result, "result") = InUse<Simulation>(simulation)->entry(run, index); });
}

std::int32_t tern_simulation_get_output(tern_simulation simulation, std::size_t run,
                                        std::size_t entry, std::size_t index, tern_output* result) {
    return guarded([&] {
        required(result, "result") = InUse<Simulation>(simulation)->output(run, entry, index);
    });
}

std::int32_t tern_simulation_get_event(tern_simulation simulation, std::size_t run,
                                       std::size_t index, tern_service_event* result) {
    return guarded([&] {
        return InUse<Simulation>(simulation)->event(run, index, required(result, "result"));
    });
}

std::int32_t tern_simulation_get_query(tern_simulation simulation, std::size_t run,
                                       std::size_t index, tern_answered_query* result) {
    return guarded([&] {
        return InUse<Simulation>(simulation)->query(run, index, required(result, "result"));
    });
}
