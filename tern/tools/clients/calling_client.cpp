#include "tern/tools/clients/calling_client.hpp"

#include <fmt/format.h>

#include "tern/cluster/tool/status_poll.hpp"
#include "tern/observe/text.hpp"
#include "tern/wire/channel_uri_builder.hpp"

namespace tern::tools {
namespace {

/// The terms must hold the longest event.
cluster::ClusterClientContext context_for_events(const ClientSetup& setup) {
    auto context = setup.context();
    if (!setup.properties().find("aeron.cluster.egress.channel"))
        context.egress_channel =
            wire::ChannelUriBuilder(context.egress_channel).term_length(4 << 20).build();
    return context;
}

}  // namespace

CallingClient::CallingClient(const ServiceOptions& options, std::function<bool()> goes_on)
    : goes_on_(std::move(goes_on)),
      setup_(options, platform::posix::make_platform()),
      aeron_(client::Aeron::connect(setup_.aeron_context(), setup_.platform())),
      cluster_(context_for_events(setup_), {.timeout_ns = setup_.context().message_timeout_ns},
               *aeron_, setup_.platform(), idle()) {}

CallingClient::CallingClient(const ServiceOptions& options)
    : CallingClient(options, [&stop = platform::posix::ShutdownSignal::of_process()] {
          return !stop.is_raised();
      }) {}

/// The session gets a moment to close, also after a signal.
CallingClient::~CallingClient() {
    auto& clock = setup_.platform().clock;
    goes_on_ = [&clock, end_ns = clock.nano_time() + kNanosPerSecond] {
        return clock.nano_time() < end_ns;
    };
}

std::string CallingClient::change(ConstBytes command) try {
    return cluster_.call(command);
} catch (const cluster::CallError& error) {
    if (error.status() != cluster::CallStatus::outcome_unknown) throw;
    throw Unconfirmed(fmt::format("unconfirmed: {}", error.what()));
} catch (const Error& error) {
    throw Unconfirmed(
        fmt::format("unconfirmed: {}; the command may or may not have been applied", error.what()));
}

void CallingClient::require_service(std::string_view name, std::size_t reply_length) {
    if (cluster_.query("").size() == reply_length) return;
    throw Error(fmt::format(
        "the cluster runs a different service from `{}`, which this command is for", name));
}

cluster::ClusterClient::Idle CallingClient::idle() {
    return [this](int work_count) {
        if (!goes_on_()) throw Error("interrupted");
        if (aeron_->is_closed())
            throw Error(
                "the connection to the media driver has timed out: start this command again");
        backoff_->idle(work_count);
    };
}

std::set<cluster::ClusterIdentity> CallingClient::cluster_identities() {
    if (!may_read_status_) return {};
    const auto& clock = setup_.platform().clock;
    auto context = setup_.context();
    ++context.egress_stream_id;  // The client's own responses must not be taken for a refusal.
    const auto begin_ns = clock.nano_time();
    cluster::StatusPoll poll(*aeron_, context, cluster::kConsensusStreamId, begin_ns);
    const auto is_over = [&] {
        try {
            return poll.poll(clock.nano_time()) ||
                   clock.nano_time() - begin_ns >
                       (poll.statuses().empty() ? context.message_timeout_ns : kNanosPerSecond);
        } catch (const Error&) {
            may_read_status_ = false;
            return true;
        }
    };
    for (const auto wait = idle(); !is_over();) wait(cluster_.poll() + aeron_->do_work());
    std::set<cluster::ClusterIdentity> identities;
    for (const auto& status : poll.statuses()) {
        const auto& figures = status.figures;
        if (figures.leader_id < 0) continue;
        identities.insert({static_cast<std::uint64_t>(figures.identity_high),
                           static_cast<std::uint64_t>(figures.identity_low)});
    }
    return identities;
}

void CallingClient::repeat(const std::function<bool()>& step) {
    const auto try_again = [](const Error& error) {
        warn("{}; trying again", printable_lines(error.what()));
        static_cast<void>(platform::posix::ShutdownSignal::of_process().wait(kNanosPerSecond));
    };
    while (goes_on_()) {
        try {
            if (!step()) return;
        } catch (const cluster::QueryError& error) {
            if (error.status() != cluster::QueryStatus::unavailable) throw;
            try_again(error);
        } catch (const cluster::CallError& error) {
            if (error.refusal() != cluster::CallRefusal::none) throw;
            try_again(error);
        } catch (const Error&) {
            if (goes_on_()) throw;
        }
    }
}

}  // namespace tern::tools
