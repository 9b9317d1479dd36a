#include "tern/driver/network_streams.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>

#include "tern/base/planted_fault.hpp"
#include "tern/driver/error_report.hpp"
#include "tern/driver/event_text.hpp"
#include "tern/driver/ipc_streams.hpp"
#include "tern/driver/security/channel_security.hpp"
#include "tern/driver/stream_counters.hpp"
#include "tern/memory/counter_types.hpp"

namespace tern::driver {

struct NetworkStreams::Request {
    const wire::AddPublication& command;
    wire::ChannelUri uri;
    UdpChannel channel;
    PublicationParams params;
    bool is_exclusive;
    Admission admission;
    std::int32_t session_id = 0;
};

namespace {

ExistingPublication as_existing(const NetworkStream& stream) {
    const logbuffer::LogBuffers& log = stream.publication->log();
    return {.session_id = stream.stream.session_id,
            .mtu_length = log.metadata().mtu_length,
            .term_length = log.term_length(),
            .initial_term_id = log.initial_term_id(),
            .start_term_id = stream.start_term_id,
            .start_term_offset = stream.start_term_offset};
}

void check_publication_channel(const UdpChannel& channel) {
    if (!channel.is_multi_destination() && channel.has_explicit_endpoint() &&
        channel.remote_data().port() == 0) {
        throw Error(fmt::format("endpoint has port=0 for publication: channel={}", channel.uri()));
    }
    if (!channel.control().empty() && !channel.has_explicit_endpoint() &&
        channel.control_mode() == ControlMode::none) {
        throw Error(
            fmt::format("'control' parameter requires that either 'endpoint' or "
                        "'control-mode' is specified, channel={}",
                        channel.uri()));
    }
}

/// Whether a spy means this endpoint: by the same channel or, where the system chose the port that
/// receivers report to, by the address that came of it.
bool names_endpoint(const UdpChannel& spied, const SendEndpoint& endpoint) {
    const UdpChannel& channel = endpoint.endpoint->channel();
    if (spied.canonical_form() == channel.canonical_form()) return true;
    const bool is_port_chosen = channel.has_explicit_control() && channel.local().port() == 0;
    return is_port_chosen && spied.has_explicit_control() &&
           spied.local() == endpoint.bound_address && spied.remote_data() == channel.remote_data();
}

/// Aeron's archive signals SYNC only if it sees the last data of a replication before the end of
/// its stream, so a replay must not end right behind its data. A replay has a position and lingers.
/// A cluster's log has a position too, but its destinations are manual, and its end must be prompt.
bool may_be_replay(const PublicationParams& params, const UdpChannel& channel) {
    return params.has_position && params.linger_timeout_ns > kPublicationHeartbeatIntervalNs &&
           !params.lean && !channel.is_manual();
}

/// Whether the strategy counts its receivers, and needs a counter for that.
bool counts_receivers(const FlowControlOptions& options) {
    return options.strategy != FlowControlOptions::Strategy::max;
}

/// A request that names its endpoint by a tag only is served as the one that opened it, unless it
/// says otherwise.
FlowControlOptions flow_control_options(const wire::ChannelUri& uri, const UdpChannel& requested,
                                        const UdpChannel& endpoint, const DriverContext& context) {
    if (!endpoint.has_group_semantics()) {
        return parse_flow_control(context.unicast_flow_control, requested.uri());
    }
    const std::string_view key = wire::uri_key::kFlowControl;
    std::string_view fallback = context.multicast_flow_control;
    const wire::ChannelUri original = wire::ChannelUri::parse(endpoint.uri());
    if (!requested.has_group_semantics()) fallback = original.get_or(key, fallback);
    return parse_flow_control(uri.get_or(key, fallback), requested.uri());
}

}  // namespace

UdpChannel parse_udp_channel(std::string_view uri, const DriverServices& services,
                             bool is_destination) {
    const HostResolver resolve = [&names = services.names](std::string_view host,
                                                           std::uint16_t port, std::string_view) {
        return names.resolve({host, port});
    };
    auto channel = UdpChannel::parse(uri, resolve, services.platform.network, is_destination,
                                     services.security != nullptr);
    if (is_destination) (void)channel_admission(channel, services.security);
    return channel;
}

NetworkStream& NetworkStreams::find_or_create(const wire::AddPublication& command,
                                              bool is_exclusive, const Check& check,
                                              std::int64_t now_ns) {
    wire::ChannelUri uri = wire::ChannelUri::parse(command.channel);
    if (uri.is_spy()) {
        throw control_error(wire::ErrorCode::invalid_channel,
                            fmt::format("invalid URI scheme or transport: {}", command.channel));
    }
    UdpChannel channel = parse_udp_channel(command.channel, services_);
    const PublicationParams params = publication_params(uri, services_.context, find_tagged(uri));
    check_publication_channel(channel);
    check(channel, params);
    Admission admission = channel_admission(channel, services_.security, params.mtu_length);
    Request request{.command = command,
                    .uri = std::move(uri),
                    .channel = std::move(channel),
                    .params = params,
                    .is_exclusive = is_exclusive,
                    .admission = std::move(admission)};

    SendEndpoint* endpoint = endpoints_.find(request.channel);
    check_buffers(request, endpoint);
    if (endpoint != nullptr && !is_exclusive) {
        if (NetworkStream* const existing = find_reusable(request, *endpoint)) return *existing;
    }
    const bool is_lean = params.lean && !request.channel.has_group_semantics();
    if (!params.sparse && !is_lean) services_.logs.await_filling(params.term_length);
    request.session_id = choose_session(request, endpoint);
    if (endpoint == nullptr) {
        endpoint = &endpoints_.open(request.channel, command.correlation_id);
    }
    auto stream = std::make_unique<NetworkStream>();
    stream->endpoint = endpoint;
    ++endpoint->references;
    try {
        build(*stream, request, now_ns);
    } catch (...) {
        free(*stream);
        throw;
    }
    streams_.push_back(std::move(stream));
    NetworkStream& created = *streams_.back();
    index_.add(created, endpoint->endpoint->id(), is_exclusive);
    agents_.sender_commands.execute([&sender = agents_.sender, added = created.publication.get()] {
        sender.on_add_publication(*added);
    });
    return created;
}

std::int32_t NetworkStreams::choose_session(const Request& request, const SendEndpoint* endpoint) {
    const std::int32_t stream_id = request.command.stream_id;
    if (!request.params.session_id) {
        return session_ids_.take(
            [&](std::int32_t id) { return is_session_used(endpoint, id, stream_id); });
    }
    const std::int32_t session_id = *request.params.session_id;
    // Elsewhere the same session id is another session (DRV-7.2): replays of one recording to two
    // ports share it.
    if (endpoint != nullptr && is_session_used(endpoint, session_id, stream_id)) {
        throw control_error(
            wire::ErrorCode::invalid_channel,
            fmt::format("existing publication has clashing sessionId={} for streamId={} channel={}",
                        session_id, stream_id, request.command.channel));
    }
    return session_id;
}

NetworkStream* NetworkStreams::find_reusable(const Request& request, const SendEndpoint& endpoint) {
    const auto is_reusable = [&](const NetworkStream& stream) {
        const NetworkPublication& publication = *stream.publication;
        return publication.state() == PublicationState::active &&
               !publication.log().metadata().is_publication_revoked() &&
               publication.params().admission == request.admission &&
               publication.params().response_correlation_id ==
                   request.params.response_correlation_id;
    };
    NetworkStream* const found =
        index_.find_shared(endpoint.endpoint->id(), request.command.stream_id, is_reusable);
    if (found == nullptr) return nullptr;
    check_reusable(as_existing(*found), request.params);
    const bool simulates = found->publication->params().spies_simulate_connection;
    if (simulates != request.params.spies_simulate_connection) {
        throw Error(fmt::format(
            "existing publication has different spies simulate connection: requested={}",
            request.params.spies_simulate_connection));
    }
    return found;
}

/// DRV-7.4: of existing endpoint, channel, configuration and system the first that says how long a
/// send buffer is.
void NetworkStreams::check_buffers(const Request& request, const SendEndpoint* endpoint) const {
    const DriverContext& context = services_.context;
    const auto mtu = static_cast<std::uint32_t>(request.params.mtu_length);
    const auto configured = static_cast<std::uint32_t>(context.socket_sndbuf_length);
    if (endpoint != nullptr) {
        check_buffers_agree(endpoint->endpoint->channel(), request.channel, context);
    }
    const std::array<std::pair<std::string_view, std::uint32_t>, 4> lengths{{
        {"endpoint", endpoint != nullptr ? endpoint->endpoint->channel().send_buffer_length() : 0},
        {"channel", request.channel.send_buffer_length()},
        {"context", configured},
        {"os default", services_.platform.network.buffer_limits().default_send},
    }};
    for (const auto& [source, length] : lengths) {
        if (length == 0) continue;
        if (mtu <= length) return;
        throw Error(fmt::format("MTU greater than SO_SNDBUF for {}: mtu={} so-sndbuf={} channel={}",
                                source, mtu, length, request.channel.uri()));
    }
}

void NetworkStreams::build(NetworkStream& stream, const Request& request, std::int64_t now_ns) {
    const wire::AddPublication& command = request.command;
    const PublicationParams& params = request.params;
    const DriverContext& context = services_.context;
    const UdpChannel& channel = stream.endpoint->endpoint->channel();
    const FlowControlOptions flow_control =
        flow_control_options(request.uri, request.channel, channel, context);

    logbuffer::LogParameters log = publication_log_parameters(
        params, context, services_.platform.network.buffer_limits(), command, request.session_id,
        request.is_exclusive, services_.platform.random.next_i32());
    log.group = channel.has_group_semantics();
    const bool is_lean = params.lean && !log.group;
    LogFile file = services_.logs.create_publication(
        log, {.is_lean = is_lean, .frees_pages = params.frees_pages});
    if (services_.bells != nullptr) file.log.metadata().listeners().add(memory::Bells::kDriver);
    stream.mapping = std::move(file.mapping);
    stream.pages = file.pages;
    stream.stream = Stream{.correlation_id = command.correlation_id,
                           .session_id = request.session_id,
                           .stream_id = command.stream_id,
                           .log_path = stream.mapping->path(),
                           .source_identity = std::string(wire::kIpcChannel),
                           .untethered_timeouts = params.untethered,
                           .subscribers = {}};
    stream.entity_tag = params.entity_tag;
    stream.start_term_id = log.start_term_id;
    stream.start_term_offset = log.start_term_offset;
    allocate_counters(stream, request, counts_receivers(flow_control));

    stream.activity_index = active_.add(stream);
    const NetworkPublicationParams publication{
        .registration_id = command.correlation_id,
        .session_id = request.session_id,
        .stream_id = command.stream_id,
        .mtu_length = params.mtu_length,
        .window_length =
            is_lean ? services_.logs.lean_window(params.window_length) : params.window_length,
        .start_position = params.start_position(),
        .is_exclusive = request.is_exclusive,
        .signal_end_of_stream = params.signal_eos,
        .defers_end = may_be_replay(params, channel) && !planted(Fault::replication_misses_sync),
        .spies_simulate_connection = params.spies_simulate_connection,
        .is_response = channel.is_response(),
        .response_correlation_id = params.response_correlation_id,
        .max_resend = params.max_resend,
        .linger_timeout_ns = params.linger_timeout_ns,
        .connection_timeout_ns = context.publication_connection_timeout_ns,
        .unblock_timeout_ns = context.publication_unblock_timeout_ns,
        .retransmit_delay_ns = context.retransmit_unicast_delay_ns,
        .retransmit_linger_ns = context.retransmit_unicast_linger_ns,
        .max_datagrams_per_send = context.max_messages_per_send == 0
                                      ? kMaxDatagramsPerBatch
                                      : context.max_messages_per_send,
        .send_timestamp = request.channel.timestamps().channel_send,
        .clock = &services_.platform.clock,
        .activity = active_.flag(*stream.activity_index),
        .may_slow_heartbeats = is_lean && context.publication_connection_timeout_ns >=
                                              kLeastTimeoutForSlowHeartbeatsNs,
        .ends = &agents_.sender.ends(),
        .admission = request.admission};
    const FlowControlDefaults defaults{
        .receiver_timeout_ns = context.flow_control_receiver_timeout_ns,
        .group_tag = context.flow_control_group_tag,
        .group_min_size = context.flow_control_group_min_size,
        .unicast_multiple = context.unicast_retransmit_window_multiple,
        .multicast_multiple = context.multicast_retransmit_window_multiple};
    stream.publication = std::make_unique<NetworkPublication>(
        publication, stream.counters, file.log, *stream.endpoint->endpoint,
        make_flow_control(flow_control, defaults, channel.has_group_semantics(),
                          stream.flow_control_receivers, receiver_listener(publication, channel)),
        services_.system_counters, now_ns);
    stream.publication->set_lean_pages(file.lean);
}

/// For the event log; empty when that is not to have it.
ReceiverListener NetworkStreams::receiver_listener(const NetworkPublicationParams& publication,
                                                   const UdpChannel& channel) const {
    EventLog* const log = services_.event_log;
    if (log == nullptr || (!log->has(DriverEvent::flow_control_receiver_added) &&
                           !log->has(DriverEvent::flow_control_receiver_removed))) {
        return {};
    }
    return [log, session_id = publication.session_id, stream_id = publication.stream_id,
            uri = channel.uri()](const ReceiverChange& change) {
        tell(log,
             change.is_added ? DriverEvent::flow_control_receiver_added
                             : DriverEvent::flow_control_receiver_removed,
             [&] {
                 return fmt::format(
                     "receiverCount={} receiverId={} sessionId={} streamId={} channel={}",
                     change.receivers, change.receiver_id, session_id, stream_id, uri);
             });
    };
}

void NetworkStreams::allocate_counters(NetworkStream& stream, const Request& request,
                                       bool counts_flow_control_receivers) {
    namespace type = memory::counter_type;
    StreamIdentity identity{.registration_id = request.command.correlation_id,
                            .owner_id = request.command.client_id,
                            .session_id = request.session_id,
                            .stream_id = request.command.stream_id,
                            .channel = request.command.channel};
    const auto allocate = [&](std::int32_t type_id, std::string_view name) {
        return allocate_stream_counter(services_.counters_manager, type_id, name, identity);
    };
    NetworkPublicationCounters& counters = stream.counters;
    counters.publisher_position =
        allocate(type::kPublisherPosition,
                 request.is_exclusive ? "pub-pos (exclusive)" : "pub-pos (concurrent)");
    counters.publisher_limit = allocate(type::kPublisherLimit, "pub-lmt");
    counters.sender_position = allocate(type::kSenderPosition, "snd-pos");
    counters.sender_limit = allocate(type::kSenderLimit, "snd-lmt");
    counters.back_pressure_events = allocate(type::kSenderBackPressureEvents, "snd-bpe");
    counters.naks_received = allocate(type::kSenderNaksReceived, "snd-naks-received");
    if (counts_flow_control_receivers) {
        identity.owner_id = kNullValue;
        stream.flow_control_receivers = allocate(type::kFlowControlReceivers, "fc-receivers");
    }
}

NetworkStream* NetworkStreams::find(std::int64_t registration_id) noexcept {
    const auto found = std::ranges::find_if(streams_, [&](const auto& stream) {
        return stream->stream.correlation_id == registration_id;
    });
    return found == streams_.end() ? nullptr : found->get();
}

bool NetworkStreams::is_session_used(const SendEndpoint* endpoint, std::int32_t session_id,
                                     std::int32_t stream_id) const {
    return index_.has_session(session_id, stream_id, [&](const NetworkStream& stream) {
        return (endpoint == nullptr || stream.endpoint == endpoint) &&
               stream.publication->state() != PublicationState::done;
    });
}

bool NetworkStreams::is_session_used(std::int32_t session_id, std::int32_t stream_id) const {
    return is_session_used(nullptr, session_id, stream_id);
}

std::optional<TaggedPublication> NetworkStreams::find_tagged(const wire::ChannelUri& uri) const {
    const auto tag = uri.session_id_tag();
    if (!tag) return std::nullopt;
    for (const auto& stream : streams_) {
        if (stream->entity_tag != *tag) continue;
        const ExistingPublication existing = as_existing(*stream);
        return TaggedPublication{existing.session_id, existing.mtu_length, existing.term_length};
    }
    return std::nullopt;
}

WorkingPositions NetworkStreams::working(const NetworkStream& stream) {
    if (stream.stream.subscribers.empty()) return {};
    return stream.stream.working(0, stream.publication->producer_position());
}

void NetworkStreams::link(Subscription& spy, std::int64_t now_ns) {
    for (const auto& stream : streams_) link(*stream, spy, now_ns);
}

void NetworkStreams::link(NetworkStream& stream, Subscription& spy, std::int64_t now_ns) {
    if (spy.kind != SubscriptionKind::spy || spy.stream_id != stream.stream.stream_id) return;
    const UdpChannel& channel = stream.endpoint->endpoint->channel();
    const bool same_tag = spy.udp_channel->tag() && spy.udp_channel->tag() == channel.tag();
    const bool same_stream = spy.matches_session(stream.stream.session_id) &&
                             names_endpoint(*spy.udp_channel, *stream.endpoint);
    if (!same_tag && !same_stream) return;
    if (!stream.publication->accepts_spies(working(stream))) return;
    linker_.link(stream.stream, spy, stream.publication->spy_join_position(), now_ns);
    stream.publication->on_spies_changed(working(stream));
}

void NetworkStreams::unlink(const Subscription& spy, bool announce) {
    for (const auto& stream : streams_) {
        if (!linker_.unlink(stream->stream, spy)) continue;
        if (announce) linker_.announce_end(stream->stream, spy);
        stream->publication->on_spies_changed(working(*stream));
    }
}

int NetworkStreams::update_publisher_limits(bool rings) {
    has_backlog_ = false;
    return active_.visit([&](NetworkStream& stream) {
        WorkingPositions consumers = working(stream);
        const int work = stream.publication->update_publisher_limit(consumers);
        const std::int64_t published = stream.counters.publisher_position.get_plain();
        logbuffer::LogMetadata& log = stream.publication->log().metadata();
        if (rings && !consumers.all_reached(published))
            memory::LogSignal(services_.bells, log.listeners()).ring_subscribers();
        consumers.add(stream.counters.sender_position.get());
        has_backlog_ |=
            !consumers.all_reached(published - small_backlog(log.publication_window_length));
        return work + stream.pages.follow(published);
    });
}

void NetworkStreams::on_time_event(std::int64_t now_ns) {
    round_.go_on(streams_.size(), now_ns,
                 [&](std::size_t i) { on_time_event(*streams_[i], now_ns); });
}

void NetworkStreams::on_time_event(NetworkStream& stream, std::int64_t now_ns) {
    NetworkPublication& publication = *stream.publication;
    const bool is_active = publication.state() == PublicationState::active;
    const bool is_draining = publication.state() == PublicationState::draining;
    if (!stream.stream.subscribers.empty() && (is_active || is_draining)) {
        TetherRules rules{.limit = publication.untethered_limit()};
        const std::int64_t join_position = publication.spy_join_position();
        if (is_active) rules.rejoin = {join_position, join_position};
        linker_.check_untethered(stream.stream, now_ns, rules);
    }
    switch (publication.on_time_event(now_ns, working(stream))) {
        case PublicationAction::none:
            break;
        case PublicationAction::detach_spies:
            if (is_active) tell_of_revocation(stream);
            linker_.announce_end(stream.stream);
            linker_.unlink_all(stream.stream);
            break;
        case PublicationAction::remove_from_sender:
            stream.is_leaving = true;
            ++leaving_;
            services_.tell(DriverEvent::remove_publication_cleanup, [&] {
                return fmt::format("sessionId={} streamId={} channel={}", publication.session_id(),
                                   publication.stream_id(),
                                   stream.endpoint->endpoint->channel().uri());
            });
            agents_.sender_commands.execute([&sender = agents_.sender, leaving = &stream] {
                sender.on_remove_publication(*leaving->publication);
                leaving->is_released.store(true, std::memory_order_release);
            });
            break;
    }
}

void NetworkStreams::tell_of_revocation(const NetworkStream& stream) const {
    services_.tell(DriverEvent::publication_revoke, [&] {
        return revoke_text(stream.publication->producer_position(), stream.stream.session_id,
                           stream.stream.stream_id, stream.endpoint->endpoint->channel().uri());
    });
}

int NetworkStreams::destroy_released() {
    int work = endpoints_.destroy_released();
    if (leaving_ == 0) return work;
    std::erase_if(streams_, [&](const auto& stream) {
        if (!stream->is_leaving || !stream->is_released.load(std::memory_order_acquire)) {
            return false;
        }
        free(*stream);
        --leaving_;
        ++work;
        return true;
    });
    return work;
}

void NetworkStreams::free(NetworkStream& stream) {
    if (stream.endpoint != nullptr) index_.remove(stream, stream.endpoint->endpoint->id());
    linker_.unlink_all(stream.stream);
    stream.publication.reset();
    if (stream.activity_index) active_.remove(*std::exchange(stream.activity_index, {}));
    NetworkPublicationCounters& counters = stream.counters;
    for (memory::Counter* const counter :
         {&counters.publisher_position, &counters.publisher_limit, &counters.sender_position,
          &counters.sender_limit, &counters.back_pressure_events, &counters.naks_received,
          &stream.flow_control_receivers}) {
        services_.counters_manager.free(*counter);
    }
    services_.logs.free(std::move(stream.mapping));
    if (stream.endpoint != nullptr) endpoints_.release(*stream.endpoint);
    stream.endpoint = nullptr;
}

void NetworkStreams::close() {
    for (const auto& stream : streams_) free(*stream);
    streams_.clear();
    endpoints_.close();
}

}  // namespace tern::driver
