#include "tern/cluster/consensus/lifecycle/close_steps.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "tern/base/duration.hpp"
#include "tern/base/planted_fault.hpp"
#include "tern/cluster/archive_refusal.hpp"
#include "tern/cluster/consensus/service_messages.hpp"

namespace tern::cluster {
namespace {

/// How long a closing module keeps its streams open for services in other processes.
constexpr std::int64_t kServicesExitTimeoutNs = 2 * kNanosPerSecond;

}  // namespace

void CloseSteps::attempt(const char* what, const std::function<void()>& step) {
    try {
        step();
    } catch (const std::exception& error) {
        core_.errors.event(fmt::format("close, {}: {}", what, error.what()));
    }
}

void CloseSteps::idle() {
    if (core_.ctx.close_idle) {
        core_.ctx.close_idle();
    } else {
        close_idle_->idle(0);
    }
}

void CloseSteps::await(const char* what, const std::function<bool()>& is_done) {
    while (!is_done()) {
        if (core_.aeron->is_closed()) return;
        if (core_.now_ns() >= deadline_ns_) {
            throw TimeoutError(fmt::format("timed out waiting for {} after {} ms", what,
                                           core_.ctx.close_timeout_ns / 1'000'000));
        }
        core_.aeron->do_work();
        core_.archive->do_work();
        idle();
    }
}

void CloseSteps::stop_log_recording() {
    if (core_.archive == nullptr || !core_.archive->is_connected() || !core_.recording()) return;
    const auto subscription_id = core_.recording()->subscription_id();
    core_.recording()->forget();
    if (subscription_id == -1) return;
    const auto request = core_.archive->stop_recording(subscription_id);
    await("the archive to stop the log recording", [&] {
        const auto outcome = core_.archive->take_outcome(request);
        if (outcome && !is_stopped(*outcome)) {
            core_.errors.event("failed to stop log recording: " + outcome->message);
        }
        return outcome.has_value() || !core_.archive->is_connected();
    });
}

void CloseSteps::close_archive() {
    if (core_.archive == nullptr || planted(Fault::skip_archive_client_close)) return;
    if (planted(Fault::close_aeron_before_archive_client)) core_.aeron->close();
    core_.archive->begin_close();
    await("the archive's control session to close", [&] { return core_.archive->is_closed(); });
}

/// A service reports an error if the control stream is gone when it sends a request or an
/// acknowledgement, so the stream is drained until every service has closed its end.
void CloseSteps::await_services(client::Subscription& control) {
    const auto has_ended = [](const auto& image) {
        return image->is_closed() || image->is_end_of_stream();
    };
    const auto deadline_ns = core_.now_ns() + kServicesExitTimeoutNs;
    await("the services' control stream to close", [&] {
        (void)control.poll([](ConstBytes, const client::Header&) {},
                           ServiceMessages::kFragmentLimit);
        return std::ranges::all_of(control.images(), has_ended) || core_.now_ns() >= deadline_ns;
    });
}

int CloseSteps::keep_alive() {
    if (core_.aeron == nullptr || core_.aeron->is_closed()) return 0;
    int work = 0;
    attempt("keepalive", [&] {
        work += core_.aeron->do_work();
        if (core_.archive != nullptr) work += core_.archive->do_work();
    });
    return work;
}

}  // namespace tern::cluster
