#include "tern/driver/ipc_streams.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "tern/driver/error_report.hpp"
#include "tern/driver/event_text.hpp"
#include "tern/driver/stream_counters.hpp"
#include "tern/memory/counter_types.hpp"

namespace tern::driver {
namespace {

ExistingPublication as_existing(const IpcStream& stream) {
    const logbuffer::LogBuffers& log = stream.publication.log();
    const IpcPublicationParams& params = stream.publication.params();
    return {.session_id = params.session_id,
            .mtu_length = log.metadata().mtu_length,
            .term_length = log.term_length(),
            .initial_term_id = log.initial_term_id(),
            .start_term_id = params.start_term_id,
            .start_term_offset = params.start_term_offset};
}

}  // namespace

logbuffer::LogParameters publication_log_parameters(const PublicationParams& params,
                                                    const DriverContext& context,
                                                    const platform::Network::BufferLimits& limits,
                                                    const wire::AddPublication& command,
                                                    std::int32_t session_id, bool is_exclusive,
                                                    std::int32_t random_term_id) {
    logbuffer::LogParameters log;
    log.type = is_exclusive ? logbuffer::LogType::exclusive_publication
                            : logbuffer::LogType::concurrent_publication;
    log.correlation_id = command.correlation_id;
    log.session_id = session_id;
    log.stream_id = command.stream_id;
    log.initial_term_id = params.has_position ? params.initial_term_id : random_term_id;
    log.start_term_id = params.has_position ? params.term_id : random_term_id;
    log.start_term_offset = params.has_position ? params.term_offset : 0;
    log.term_length = params.term_length;
    log.page_size = context.file_page_size;
    log.mtu_length = params.mtu_length;
    log.publication_window_length = params.window_length;
    log.socket_sndbuf_length = context.socket_sndbuf_length;
    log.socket_rcvbuf_length = context.socket_rcvbuf_length;
    log.os_default_socket_sndbuf_length = static_cast<std::int32_t>(limits.default_send);
    log.os_max_socket_sndbuf_length = static_cast<std::int32_t>(limits.max_send);
    log.os_default_socket_rcvbuf_length = static_cast<std::int32_t>(limits.default_receive);
    log.os_max_socket_rcvbuf_length = static_cast<std::int32_t>(limits.max_receive);
    log.max_resend = params.max_resend;
    log.entity_tag = params.entity_tag.value_or(kNullValue);
    log.response_correlation_id = params.response_correlation_id;
    log.linger_timeout_ns = params.linger_timeout_ns;
    log.untethered_window_limit_timeout_ns = params.untethered.window_limit_ns;
    log.untethered_linger_timeout_ns = params.untethered.linger_ns;
    log.untethered_resting_timeout_ns = params.untethered.resting_ns;
    log.sparse = params.sparse;
    log.signal_eos = params.signal_eos;
    log.spies_simulate_connection = params.spies_simulate_connection;
    return log;
}

IpcStream& IpcStreams::find_or_create(const wire::AddPublication& command,
                                      const PublicationParams& params, bool is_exclusive,
                                      std::int64_t now_ns) {
    if (!is_exclusive) {
        if (IpcStream* const existing =
                find_reusable(command.stream_id, params.response_correlation_id)) {
            check_reusable(as_existing(*existing), params);
            return *existing;
        }
    }
    if (params.session_id && is_session_used(*params.session_id, command.stream_id)) {
        throw control_error(
            wire::ErrorCode::invalid_channel,
            fmt::format("existing publication has clashing sessionId={} for streamId={} channel={}",
                        *params.session_id, command.stream_id, command.channel));
    }
    if (!params.sparse) services_.logs.await_filling(params.term_length);
    auto created = create(command, params, is_exclusive, now_ns);
    const PublishedPosition published{created->publication.log()};
    streams_.emplace_back(std::move(created), published);
    index_.add(*streams_.back(), kEndpointId, is_exclusive);
    return *streams_.back();
}

std::unique_ptr<IpcStream> IpcStreams::create(const wire::AddPublication& command,
                                              const PublicationParams& params, bool is_exclusive,
                                              std::int64_t now_ns) {
    const std::int32_t session_id =
        params.session_id ? *params.session_id : session_ids_.take([&](std::int32_t id) {
            return is_session_used(id, command.stream_id);
        });
    const logbuffer::LogParameters log = publication_log_parameters(
        params, services_.context, services_.platform.network.buffer_limits(), command, session_id,
        is_exclusive, services_.platform.random.next_i32());
    LogFile file = services_.logs.create_publication(log, {.frees_pages = params.frees_pages});
    const std::string path = file.mapping->path();
    memory::Counter position, limit;
    try {
        const StreamIdentity identity{.registration_id = command.correlation_id,
                                      .owner_id = command.client_id,
                                      .session_id = session_id,
                                      .stream_id = command.stream_id,
                                      .channel = command.channel};
        position = allocate_stream_counter(
            services_.counters_manager, memory::counter_type::kPublisherPosition,
            is_exclusive ? "pub-pos (exclusive)" : "pub-pos (concurrent)", identity);
        limit = allocate_stream_counter(services_.counters_manager,
                                        memory::counter_type::kPublisherLimit, "pub-lmt", identity);
    } catch (...) {
        services_.counters_manager.free(position);
        services_.logs.free(std::move(file.mapping));
        throw;
    }
    const IpcPublicationParams publication{
        .registration_id = command.correlation_id,
        .session_id = session_id,
        .stream_id = command.stream_id,
        .is_exclusive = is_exclusive,
        .response_correlation_id = params.response_correlation_id,
        .window_length = params.window_length,
        .start_term_id = log.start_term_id,
        .start_term_offset = log.start_term_offset,
        .unblock_timeout_ns = services_.context.publication_unblock_timeout_ns,
        .cool_down_ns = services_.context.image_liveness_timeout_ns};
    return std::make_unique<IpcStream>(Stream{.correlation_id = command.correlation_id,
                                              .session_id = session_id,
                                              .stream_id = command.stream_id,
                                              .log_path = path,
                                              .source_identity = std::string(wire::kIpcChannel),
                                              .untethered_timeouts = params.untethered,
                                              .subscribers = {}},
                                       IpcPublication(publication, std::move(file), position, limit,
                                                      services_.system_counters, now_ns));
}

IpcStream* IpcStreams::find(std::int64_t registration_id) noexcept {
    const auto found = std::ranges::find_if(streams_, [&](const auto& stream) {
        return stream->stream.correlation_id == registration_id;
    });
    return found == streams_.end() ? nullptr : found->get();
}

IpcStream* IpcStreams::find_reusable(std::int32_t stream_id,
                                     std::int64_t response_correlation_id) noexcept {
    return index_.find_shared(kEndpointId, stream_id, [&](const IpcStream& stream) {
        return stream.publication.state() == IpcPublication::State::active &&
               !stream.publication.log().metadata().is_publication_revoked() &&
               stream.publication.params().response_correlation_id == response_correlation_id;
    });
}

bool IpcStreams::is_session_used(std::int32_t session_id, std::int32_t stream_id) const {
    return index_.has_session(session_id, stream_id, [](const IpcStream& stream) {
        return stream.publication.state() != IpcPublication::State::linger;
    });
}

WorkingPositions IpcStreams::working(const IpcStream& stream) {
    return stream.stream.working(stream.publication.lowest_position(),
                                 stream.publication.producer_position());
}

void IpcStreams::link(Subscription& subscription, std::int64_t now_ns) {
    for (const auto& stream : streams_) link(*stream, subscription, now_ns);
}

void IpcStreams::link(IpcStream& stream, Subscription& subscription, std::int64_t now_ns) {
    if (subscription.kind != SubscriptionKind::ipc ||
        subscription.stream_id != stream.stream.stream_id ||
        !subscription.matches_session(stream.stream.session_id)) {
        return;
    }
    const WorkingPositions before = working(stream);
    if (!stream.publication.accepts_subscribers(before)) return;
    linker_.link(stream.stream, subscription, stream.publication.join_position(before), now_ns);
    stream.publication.on_subscribers_changed(working(stream));
    have_subscribers_changed_ = true;
}

void IpcStreams::unlink(const Subscription& subscription, bool announce) {
    for (const auto& stream : streams_) {
        if (!linker_.unlink(stream->stream, subscription)) continue;
        if (announce) linker_.announce_end(stream->stream, subscription);
        stream->publication.on_subscribers_changed(working(*stream));
        have_subscribers_changed_ = true;
    }
}

void IpcStreams::reject(IpcStream& stream, std::int64_t now_ns) {
    if (!stream.publication.is_cooling_down()) {
        linker_.announce_end(stream.stream);
        linker_.unlink_all(stream.stream);
    }
    stream.publication.reject(now_ns);
    have_subscribers_changed_ = true;
}

int IpcStreams::update_publisher_limits(bool rings) {
    int work = 0;
    has_backlog_ = false;
    const bool may_rest = !std::exchange(have_subscribers_changed_, false);
    for (auto& stream : streams_) {
        if (may_rest && stream.is_resting()) continue;
        // Before all else: what is published from here on ends the rest.
        const std::int64_t published = stream->publication.producer_position();
        const WorkingPositions subscribers = working(*stream);
        int moved = stream->publication.update_publisher_limit(subscribers);
        moved += stream->publication.bring_pages_in(published);
        logbuffer::LogMetadata& log = stream->publication.log().metadata();
        has_backlog_ |=
            !subscribers.all_reached(published - small_backlog(log.publication_window_length));
        if (rings && !subscribers.all_reached(published))
            memory::LogSignal(services_.bells, log.listeners()).ring_subscribers();
        const bool all_is_done = moved == 0 && subscribers.all_reached(published);
        stream.rest_at(all_is_done ? published : stream.kNowhere);
        work += moved;
    }
    return work;
}

void IpcStreams::on_time_event(std::int64_t now_ns, const Subscriptions& subscriptions) {
    bool is_any_finished = false;
    round_.go_on(streams_.size(), now_ns, [&](std::size_t i) {
        streams_[i].rest_at(streams_[i].kNowhere);  // the slow may go, or come back
        on_time_event(*streams_[i], now_ns, subscriptions);
        is_any_finished |= streams_[i]->is_finished;
    });
    if (!is_any_finished) return;
    std::erase_if(streams_, [](const auto& stream) { return stream->is_finished; });
}

void IpcStreams::on_time_event(IpcStream& stream, std::int64_t now_ns,
                               const Subscriptions& subscriptions) {
    IpcPublication& publication = stream.publication;
    const bool is_active = publication.state() == IpcPublication::State::active;
    if (is_active || publication.state() == IpcPublication::State::draining) {
        TetherRules rules{.limit = publication.untethered_limit()};
        if (is_active) {
            rules.rejoin = {publication.join_position(working(stream)),
                            publication.join_position({})};
        }
        linker_.check_untethered(stream.stream, now_ns, rules);
    }
    switch (publication.on_time_event(now_ns, working(stream))) {
        case IpcPublication::Action::none:
            break;
        case IpcPublication::Action::announce_end:
            if (is_active) tell_of_revocation(stream);
            linker_.announce_end(stream.stream);
            break;
        case IpcPublication::Action::relink:
            relink(stream, subscriptions, now_ns);
            break;
        case IpcPublication::Action::free:
            free(stream);
            stream.is_finished = true;
            break;
    }
}

void IpcStreams::tell_of_revocation(const IpcStream& stream) const {
    services_.tell(DriverEvent::publication_revoke, [&] {
        return revoke_text(stream.publication.producer_position(), stream.stream.session_id,
                           stream.stream.stream_id, wire::kIpcChannel);
    });
}

void IpcStreams::relink(IpcStream& stream, const Subscriptions& subscriptions,
                        std::int64_t now_ns) {
    for (const auto& subscription : subscriptions) {
        try {
            link(stream, *subscription, now_ns);
        } catch (const std::exception& error) {
            // No counter is left for its position: it stays without the image.
            services_.errors.record(error);
        }
    }
}

void IpcStreams::free(IpcStream& stream) {
    index_.remove(stream, kEndpointId);
    services_.tell(DriverEvent::remove_publication_cleanup, [&] {
        return fmt::format("sessionId={} streamId={} channel=aeron:ipc", stream.stream.session_id,
                           stream.stream.stream_id);
    });
    linker_.unlink_all(stream.stream);
    services_.counters_manager.free(stream.publication.publisher_position_counter());
    services_.counters_manager.free(stream.publication.publisher_limit_counter());
    services_.logs.free(stream.publication.take_mapping());
}

void IpcStreams::close() {
    for (const auto& stream : streams_) free(*stream);
    streams_.clear();
}

}  // namespace tern::driver
