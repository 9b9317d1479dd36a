#include "tern/cluster/consensus/lifecycle/module_connection.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "tern/archive/error_codes.hpp"
#include "tern/base/duration.hpp"
#include "tern/wire/channel_uri.hpp"

namespace tern::cluster {
namespace {

/// More than the driver's default client liveness timeout.
constexpr std::int64_t kPredecessorTimeoutNs = 12 * kNanosPerSecond;
/// RecordingSignal STOP.
constexpr std::int32_t kSignalStop = 1;

}  // namespace

ModuleConnection::ModuleConnection(ModuleIo& io, ModuleCore& core, Handlers handlers)
    : io_(io), core_(core), handlers_(std::move(handlers)) {
    if (core_.aeron != nullptr) {
        if (!core_.aeron->context().use_conductor_invoker) {
            throw ConfigurationError("Aeron client must use conductor agent invoker");
        }
        return;
    }
    client::Context client;
    client.aeron_directory = core_.ctx.aeron_directory;
    client.driver_timeout_ns = core_.ctx.driver_timeout_ns;
    client.client_name = core_.ctx.name();
    client.use_conductor_invoker = true;
    client.error_handler = [this](const std::exception& error) { core_.errors.report(error); };
    connecting_.emplace(std::move(client), core_.platform);
}

int ModuleConnection::connect() {
    if (phase_ == Phase::connect_client) return connect_client();
    return phase_ == Phase::await_resources ? await_resources() : connect_archive();
}

int ModuleConnection::connect_client() {
    if (core_.aeron == nullptr) {
        io_.aeron = connecting_->poll();
        if (core_.aeron == nullptr) return 0;
        connecting_.reset();
    }
    if (!is_alone()) return 0;
    open_resources();
    phase_ = Phase::await_resources;
    return 1;
}

/// The driver frees the counters of a module soon after it has closed, or when its client has timed
/// out. If they stay for longer, a second module has been configured by mistake.
bool ModuleConnection::is_alone() {
    const auto& counters = core_.aeron->counters_reader();
    const bool has_twin = has_module(counters, core_.ctx.cluster_id);
    if (!has_twin && !is_control_stream_taken(counters, core_.ctx)) return true;
    const auto now_ns = core_.now_ns();
    if (!predecessor_deadline_ns_) predecessor_deadline_ns_ = now_ns + kPredecessorTimeoutNs;
    if (now_ns < *predecessor_deadline_ns_) return false;
    if (!has_twin) {
        throw Error(fmt::format(
            "another cluster on this media driver uses control stream {}: give each cluster its "
            "own aeron.cluster.service.stream.id and aeron.cluster.consensus.module.stream.id",
            core_.ctx.service_stream_id));
    }
    throw Error(
        fmt::format("existing consensus module detected for clusterId={}: it is still running "
                    "after {} s; two modules of one cluster cannot share a media driver",
                    core_.ctx.cluster_id, kPredecessorTimeoutNs / kNanosPerSecond));
}

void ModuleConnection::open_resources() {
    auto& aeron = *core_.aeron;
    const auto& ctx = core_.ctx;
    io_.counters.begin(aeron, ctx);
    core_.sessions.set_aeron(aeron);
    control_.begin(
        aeron, aeron.async_add_subscription(ctx.control_channel, ctx.consensus_module_stream_id));
    service_publication_.begin(
        aeron, aeron.async_add_publication(ctx.control_channel, ctx.service_stream_id));
    io_.links =
        std::make_unique<MemberLinks>(aeron, ctx, core_.members(), core_.own_index(), core_.errors,
                                      core_.standing.state(), handlers_.on_member_message);
}

/// The module cannot run without them, so a refusal ends it.
int ModuleConnection::await_resources() {
    try {
        const bool has_counters = io_.counters.poll();
        const bool has_control = control_.poll() != nullptr;
        const bool has_publication = service_publication_.poll() != nullptr;
        const bool has_links = core_.links == nullptr || core_.links->poll_connect(core_.now_ns());
        if (!has_counters || !has_control || !has_publication || !has_links) return 0;
    } catch (const Error& error) {
        throw AgentTermination(
            fmt::format("unexpected termination: cannot start: {}", error.what()), false);
    }
    core_.errors.set_counter([this] { core_.counters.at(ModuleCounter::errors).increment(); });
    core_.services.connect(*service_publication_.get());
    core_.on_connected();
    core_.counters.set(ModuleCounter::successor, -1);
    core_.counters.set(ModuleCounter::service_version, kNoServiceVersion);
    core_.counters.set(ModuleCounter::requested_version, kNoServiceVersion);
    core_.counters.set(ModuleCounter::newest_version, kNoServiceVersion);
    core_.counters.set(ModuleCounter::outage, core_.serving.outage());
    core_.files.signal_ready();
    if (!core_.is_single_member() && core_.ctx.file_sync_level == 0) {
        core_.notify(
            "this member does not sync its log to disk, so a power failure can lose acknowledged "
            "commands. Set aeron.archive.file.sync.level=1 and "
            "aeron.archive.catalog.file.sync.level=1 (docs/durability.md)");
    } else if (!core_.is_single_member() && core_.ctx.may_archive_skip_syncs) {
        core_.notify(
            "this member cannot tell whether its separate archive syncs, so it recovers from the "
            "others after every reboot. Set aeron.archive.file.sync.level=1 and "
            "aeron.archive.catalog.file.sync.level=1 for both (docs/durability.md)");
    }
    io_.archive = std::make_unique<archive::AsyncArchiveClient>(archive_context(), *core_.aeron,
                                                                core_.platform);
    phase_ = Phase::connect_archive;
    return 1;
}

archive::ArchiveClientContext ModuleConnection::archive_context() {
    auto context = core_.ctx.archive;
    if (context.control_response_stream_id == 0) {
        context.control_response_stream_id = core_.ctx.cluster_id * 100 + 120;
    }
    const auto with_alias = [&](std::string& channel, std::string_view direction) {
        const auto alias = fmt::format("cm-archive-ctrl-{}-cluster-{}-member-{}", direction,
                                       core_.ctx.cluster_id, core_.ctx.member_id);
        channel = wire::ChannelUri::parse(channel)
                      .put_if_absent(wire::uri_key::kAlias, alias)
                      .to_string();
    };
    with_alias(context.control_request_channel, "req");
    with_alias(context.control_response_channel, "resp");
    context.client_name = core_.ctx.name();
    context.error_handler = [this](const std::exception& error) {
        core_.errors.report(error);
        // A recording or a replication that has ended for this would only be tried again.
        const auto* refusal = dynamic_cast<const archive::ArchiveError*>(&error);
        if (refusal != nullptr && refusal->code() == archive::error_code::kStorageSpace) {
            failure_ = refusal->what();
        }
    };
    context.on_signal = [this](const archive::RecordingSignal& signal) {
        if (signal.signal == kSignalStop && core_.recording()) {
            core_.recording()->on_stopped(signal.subscription_id);
        }
        handlers_.on_signal(signal);
    };
    return context;
}

int ModuleConnection::connect_archive() {
    if (!core_.archive->is_connected()) return 0;
    unavailable_counter_handler_ = core_.aeron->add_unavailable_counter_handler(
        [this](const auto&, std::int64_t registration_id, std::int32_t) {
            const auto found = std::ranges::find(service_client_ids_, registration_id);
            if (found == service_client_ids_.end()) return;
            handlers_.on_service_gone(found - service_client_ids_.begin());
        });
    phase_ = Phase::connected;
    return 1;
}

int ModuleConnection::drive() {
    if (core_.aeron == nullptr) return 0;
    int work = core_.aeron->do_work();
    if (core_.aeron->is_closed()) throw AgentTermination::curable("unexpected Aeron close");
    if (core_.archive != nullptr) {
        work += core_.archive->do_work();
        if (core_.archive->is_failed()) {
            const auto reason = phase_ == Phase::connect_archive
                                    ? "failed to connect to the local archive: "
                                    : "local archive is not connected: ";
            core_.terminate_unexpectedly(reason + core_.archive->error(),
                                         /*is_curable=*/phase_ != Phase::connect_archive);
        }
    }
    if (failure_) core_.terminate_unexpectedly(*failure_);
    return work;
}

void ModuleConnection::stop_watching_services() const {
    core_.aeron->remove_unavailable_counter_handler(unavailable_counter_handler_);
}

void ModuleConnection::disconnect() {
    core_.services.disconnect();
    service_publication_.close();
    control_.close();
    core_.sessions.close_all();
    core_.errors.set_counter({});
    io_.counters.close();
    connecting_.reset();
}

}  // namespace tern::cluster
