#include "tern/driver/image_streams.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "tern/base/planted_fault.hpp"
#include "tern/driver/backlog_window.hpp"
#include "tern/driver/cubic_congestion_control.hpp"
#include "tern/driver/error_report.hpp"
#include "tern/driver/stream_counters.hpp"
#include "tern/memory/counter_types.hpp"

namespace tern::driver {
namespace {

constexpr std::int64_t kMinNakDelayNs = 1'000;

bool is_group(const Subscription& first, const UdpChannel& channel, const wire::SetupFrame& setup) {
    if (first.params.group != GroupConsideration::infer) {
        return first.params.group == GroupConsideration::yes;
    }
    return channel.is_multicast() || (setup.header.flags & wire::setup_flags::kGroup) != 0;
}

FeedbackDelay feedback_delay(const Subscription& first, const UdpChannel& channel,
                             const DriverContext& context, bool group, platform::Random& random) {
    if (!first.params.reliable) return FeedbackDelay::none();
    if (group) {
        return FeedbackDelay::multicast(context.nak_multicast_max_backoff_ns,
                                        context.nak_multicast_group_size, random);
    }
    const std::int64_t ratio = context.nak_unicast_retry_delay_ratio;
    const std::int64_t delay_ns = std::min(
        channel.nak_delay_ns().value_or(context.nak_unicast_delay_ns), INT64_MAX / 2 / ratio);
    // A first delay of zero does not mean that a gap is asked for again at every look at it.
    return FeedbackDelay::fixed(delay_ns, std::max(delay_ns, kMinNakDelayNs) * ratio);
}

/// The oldest subscription decides.
bool is_sparse(const std::vector<Subscription*>& matches) {
    return (*std::ranges::min_element(matches, {}, &Subscription::registration_id))->params.sparse;
}

}  // namespace

void ImageStreams::create(const CreateImageRequest& request, std::int64_t now_ns) {
    ReceiveEndpoint* const endpoint = endpoints_.find(request.receiver_id);
    // The receiver's marker goes with the endpoint, which it may have let go of already.
    if (endpoint == nullptr || endpoint->is_closing) return;
    if (has_live_image(*endpoint, request.setup)) return cancel_init(*endpoint, request.setup);
    auto stream = std::make_unique<ImageStream>();
    try {
        check_session_limit(*endpoint, request.setup.stream_id);
        check_setup(*endpoint, request.setup);
        Matches matches;
        for (Subscription* const subscription : endpoint->subscriptions) {
            if (subscription->stream_id == request.setup.stream_id &&
                subscription->matches_session(request.setup.session_id)) {
                matches.push_back(subscription);
            }
        }
        const auto peer = matches.empty() ? std::nullopt : admit(*matches.front(), request);
        if (!peer) return cancel_init(*endpoint, request.setup);
        if (!is_sparse(matches) && !matches.front()->params.lean)
            services_.logs.await_filling(request.setup.term_length);
        stream->endpoint = endpoint;
        endpoint->images.push_back(stream.get());
        build(*stream, request, matches, *peer, now_ns);
    } catch (const LogNotYetFilled&) {
        throw;
    } catch (...) {
        cancel_init(*endpoint, request.setup);
        free(*stream);
        throw;
    }
    streams_.push_back(std::move(stream));
    index_.add(*streams_.back(), kUnshared, true);
    agents_.receiver_commands.execute(
        [&receiver = agents_.receiver, added = streams_.back()->image.get()] {
            receiver.on_add_image(*added);
        });
}

std::optional<PeerIdentity> ImageStreams::admit(const Subscription& first,
                                                const CreateImageRequest& request) const {
    if (services_.security == nullptr) return PeerIdentity();
    const auto policy = services_.security->policy();
    const std::string_view name = request.peer_name.data();
    auto peer = !request.is_peer_checked ? PeerIdentity()
                : name.empty()           ? policy->peers.clear_peer()
                                         : policy->find(name);
    if (!peer || first.admission.admits(peer->is_checked() ? &*peer : nullptr) ||
        planted(Fault::sender_not_admitted))
        return peer;
    services_.security->warn(
        fmt::format("refused stream {} from {} at {}: the `peers` of {} do not include it",
                    first.stream_id, peer->describe(), request.source.host(), first.channel));
    return std::nullopt;
}

void ImageStreams::publish_peer(ImageStream& stream) {
    const auto& metadata = stream.image->log().metadata();
    if (stream.peer || !metadata.has_peer()) return;
    const PeerIdentity peer = metadata.peer();
    const auto label =
        fmt::format("rcv-peer {} {}", peer.is_named() ? peer.name : "-", peer.role_text());
    stream.peer =
        allocate_stream_counter(services_.counters_manager, memory::counter_type::kImagePeer, label,
                                {.registration_id = stream.stream.correlation_id,
                                 .session_id = stream.stream.session_id,
                                 .stream_id = stream.stream.stream_id,
                                 .channel = stream.channel});
    stream.peer.set(std::to_underlying(peer.role));
}

void ImageStreams::cancel_init(const ReceiveEndpoint& endpoint, const wire::SetupFrame& setup) {
    agents_.receiver_commands.execute([&receiver = agents_.receiver,
                                       target = endpoint.endpoint.get(),
                                       stream_id = setup.stream_id, session_id = setup.session_id] {
        receiver.on_remove_init_in_progress(*target, stream_id, session_id);
    });
}

bool ImageStreams::has_live_image(const ReceiveEndpoint& endpoint,
                                  const wire::SetupFrame& setup) const {
    return index_.has_session(setup.session_id, setup.stream_id, [&](const ImageStream& stream) {
        return stream.endpoint == &endpoint && stream.image->state() == ImageState::active &&
               stream.stream.working().any();
    });
}

/// The receiver looks at its images before it asks; many may have been asked for since. As there,
/// those that nobody reads any more do not count.
void ImageStreams::check_session_limit(const ReceiveEndpoint& endpoint,
                                       std::int32_t stream_id) const {
    const std::int32_t limit = services_.context.stream_session_limit;
    if (std::ssize(endpoint.images) < limit) return;  // most likely: none has to be looked at
    const auto images = std::ranges::count_if(endpoint.images, [&](const ImageStream* stream) {
        return stream->stream.stream_id == stream_id && stream->stream.working().any();
    });
    if (images < limit) return;
    throw Error(fmt::format("exceeded session limit, stream-id={}", stream_id));
}

std::int32_t ImageStreams::window_length(const ReceiveEndpoint& endpoint) const {
    const std::int32_t own = endpoint.endpoint->channel().receiver_window_length();
    return own != 0 ? own : services_.context.initial_window_length;
}

/// What no publication sends, the receiver has dropped already.
void ImageStreams::check_setup(const ReceiveEndpoint& endpoint,
                               const wire::SetupFrame& setup) const {
    const auto refuse = [&](const std::string& reason) {
        throw Error(fmt::format("{}\n[driver] stream_id={} session_id={}", reason, setup.stream_id,
                                setup.session_id));
    };
    const std::int32_t mtu = setup.mtu_length;
    const std::int32_t window = window_length(endpoint);
    if (mtu > window) refuse(fmt::format("mtuLength={} > initialWindowLength={}", mtu, window));
    const ReceiveBuffer buffer = receive_buffer_of(endpoint.endpoint->channel(), services_);
    const auto check_buffer = [&](std::string_view what, std::int32_t value) {
        if (buffer.holds(value)) return;
        refuse(
            fmt::format("{} greater than socket SO_RCVBUF, increase "
                        "'AERON_RCV_INITIAL_WINDOW_LENGTH' to match window: value={}, "
                        "SO_RCVBUF={}{}",
                        what, value, buffer.length, buffer.is_default ? " (OS Default)" : ""));
    };
    check_buffer("Max Window length", window);
    check_buffer("Sender MTU", mtu);
}

void ImageStreams::build(ImageStream& stream, const CreateImageRequest& request,
                         const Matches& matches, const PeerIdentity& peer, std::int64_t now_ns) {
    const DriverContext& context = services_.context;
    const wire::SetupFrame& setup = request.setup;
    const UdpChannel& channel = stream.endpoint->endpoint->channel();
    const Subscription& first = *matches.front();
    const bool group = is_group(first, channel, setup);

    stream.stream = Stream{.correlation_id = services_.to_driver.next_correlation_id(),
                           .session_id = setup.session_id,
                           .stream_id = setup.stream_id,
                           .log_path = {},
                           .source_identity = request.source.to_string(),
                           .untethered_timeouts = stream.endpoint->untethered_timeouts,
                           .subscribers = {}};
    stream.channel = first.channel;
    LogFile file = services_.logs.create_image(
        log_parameters(stream, setup, first, is_sparse(matches), group),
        {.is_lean = first.params.lean, .frees_pages = first.params.frees_pages});
    stream.mapping = std::move(file.mapping);
    stream.pages = file.pages;
    stream.stream.log_path = stream.mapping->path();
    allocate_counters(stream, first);

    const std::int64_t join_position = logbuffer::compute_position(
        setup.active_term_id, setup.term_offset, logbuffer::position_shift(setup.term_length),
        setup.initial_term_id);
    stream.activity_index = active_.add(stream);
    PublicationImageParams params{
        .correlation_id = stream.stream.correlation_id,
        .session_id = setup.session_id,
        .stream_id = setup.stream_id,
        .join_position = join_position,
        .mtu_length = setup.mtu_length,
        .is_reliable = first.params.reliable,
        .drains = first.params.drains,
        .is_response_requested = (setup.header.flags & wire::setup_flags::kSendResponse) != 0,
        .status_message_timeout_ns = context.status_message_timeout_ns,
        .liveness_timeout_ns = context.image_liveness_timeout_ns,
        .source = request.source,
        .destination_id = request.destination_id,
        .on_loss = [this, &stream](std::int64_t bytes) { record_loss(stream, bytes); },
        .admission = first.admission,
        .peer = peer,
        .seals_control =
            peer.is_named() && !channel.is_manual() && first.admission == Admission::any(),
        .answers = &agents_.receiver.answers(),
        .activity = active_.flag(*stream.activity_index),
        .clock = &services_.platform.clock,
        .bells = services_.bells};
    if (services_.security != nullptr && channel.is_manual()) {
        // An image that merges several sources has no single sender, so it gets no privileges.
        file.log.metadata().set_peer({.role = PeerRole::client});
    } else if (peer.is_checked()) {
        file.log.metadata().set_peer(peer);
    }
    stream.image = std::make_unique<PublicationImage>(
        params, stream.counters, file.log, *stream.endpoint->endpoint,
        make_congestion_control(stream, setup),
        feedback_delay(first, channel, context, group, services_.platform.random),
        services_.system_counters, now_ns);
    stream.image->set_lean_pages(file.lean);
    publish_peer(stream);
    for (Subscription* const subscription : matches) {
        linker_.link(stream.stream, *subscription, join_position, now_ns);
    }
}

logbuffer::LogParameters ImageStreams::log_parameters(const ImageStream& stream,
                                                      const wire::SetupFrame& setup,
                                                      const Subscription& first, bool is_sparse,
                                                      bool is_group) const {
    const platform::Network::BufferLimits limits = services_.platform.network.buffer_limits();
    logbuffer::LogParameters log;
    log.type = logbuffer::LogType::image;
    log.correlation_id = stream.stream.correlation_id;
    log.session_id = setup.session_id;
    log.stream_id = setup.stream_id;
    log.initial_term_id = setup.initial_term_id;
    log.start_term_id = setup.active_term_id;
    log.start_term_offset = setup.term_offset;
    log.term_length = setup.term_length;
    log.page_size = services_.context.file_page_size;
    log.mtu_length = setup.mtu_length;
    log.receiver_window_length = window_length(*stream.endpoint);
    log.socket_sndbuf_length = services_.context.socket_sndbuf_length;
    log.socket_rcvbuf_length = services_.context.socket_rcvbuf_length;
    log.os_default_socket_sndbuf_length = static_cast<std::int32_t>(limits.default_send);
    log.os_max_socket_sndbuf_length = static_cast<std::int32_t>(limits.max_send);
    log.os_default_socket_rcvbuf_length = static_cast<std::int32_t>(limits.default_receive);
    log.os_max_socket_rcvbuf_length = static_cast<std::int32_t>(limits.max_receive);
    log.entity_tag = kNullValue;
    log.response_correlation_id = kNullValue;
    log.untethered_window_limit_timeout_ns = stream.stream.untethered_timeouts.window_limit_ns;
    log.untethered_linger_timeout_ns = stream.stream.untethered_timeouts.linger_ns;
    log.untethered_resting_timeout_ns = stream.stream.untethered_timeouts.resting_ns;
    log.group = is_group;
    log.is_response = first.params.is_response;
    log.rejoin = first.params.rejoin;
    log.reliable = first.params.reliable;
    log.sparse = is_sparse;
    log.tether = first.params.tether;
    return log;
}

void ImageStreams::allocate_counters(ImageStream& stream, const Subscription& first) {
    namespace type = memory::counter_type;
    const StreamIdentity identity{.registration_id = stream.stream.correlation_id,
                                  .owner_id = first.client_id,
                                  .session_id = stream.stream.session_id,
                                  .stream_id = stream.stream.stream_id,
                                  .channel = first.channel};
    memory::CountersManager& manager = services_.counters_manager;
    stream.counters.receiver_high_water_mark =
        allocate_stream_counter(manager, type::kReceiverHighWaterMark, "rcv-hwm", identity);
    stream.counters.receiver_position =
        allocate_stream_counter(manager, type::kReceiverPosition, "rcv-pos", identity);
    stream.counters.naks_sent =
        allocate_stream_counter(manager, type::kReceiverNaksSent, "rcv-naks-sent", identity);
}

std::unique_ptr<CongestionControl> ImageStreams::make_congestion_control(
    ImageStream& stream, const wire::SetupFrame& setup) {
    const DriverContext& context = services_.context;
    const std::string& own = stream.endpoint->endpoint->channel().congestion_control();
    const std::int32_t window =
        logbuffer::receiver_window_length(setup.term_length, window_length(*stream.endpoint));
    if ((own.empty() ? context.congestion_control : own) != "cubic") {
        const auto backlog = stream.endpoint->endpoint->channel().receiver_backlog_length(
            context.receiver_backlog_length);
        if (backlog == 0) return std::make_unique<StaticWindowCongestionControl>(window);
        return std::make_unique<BacklogWindow>(window, backlog, setup.term_length);
    }
    const auto allocate = [&](std::string_view name) {
        return allocate_stream_counter(services_.counters_manager, memory::counter_type::kPerImage,
                                       name,
                                       {.registration_id = stream.stream.correlation_id,
                                        .session_id = stream.stream.session_id,
                                        .stream_id = stream.stream.stream_id,
                                        .channel = stream.channel});
    };
    stream.cubic_rtt = allocate("rcv-cc-cubic-rtt");
    stream.cubic_window = allocate("rcv-cc-cubic-wnd");
    return std::make_unique<CubicCongestionControl>(
        CubicCongestionControl::Config{.options = context.cubic,
                                       .max_window_length = window,
                                       .mtu_length = setup.mtu_length,
                                       .rtt = stream.cubic_rtt,
                                       .window_length = stream.cubic_window},
        services_.platform.clock);
}

void ImageStreams::record_loss(ImageStream& stream, std::int64_t bytes) {
    const std::int64_t now_ms = services_.platform.clock.epoch_ms();
    if (stream.loss_entry) {
        stream.loss_entry->record(bytes, now_ms);
        return;
    }
    stream.loss_entry =
        loss_report_.create_entry(bytes, now_ms, stream.stream.session_id, stream.stream.stream_id,
                                  stream.channel, stream.stream.source_identity);
}

WorkingPositions ImageStreams::working(const ImageStream& stream) {
    return stream.stream.working(0, stream.counters.receiver_position.get_plain());
}

void ImageStreams::link(Subscription& subscription, std::int64_t now_ns) {
    for (ImageStream* const stream : subscription.endpoint->images) {
        if (stream->stream.stream_id != subscription.stream_id ||
            stream->image->params().admission != subscription.admission ||
            !subscription.matches_session(stream->stream.session_id)) {
            continue;
        }
        const WorkingPositions positions = working(*stream);
        if (!stream->image->accepts_subscribers(positions)) continue;
        linker_.link(stream->stream, subscription, stream->image->join_position(positions), now_ns);
    }
}

void ImageStreams::unlink(const Subscription& subscription) {
    for (ImageStream* const stream : subscription.endpoint->images) {
        linker_.unlink(stream->stream, subscription);
    }
    for (ImageStream* const stream : unavailable_) linker_.unlink(stream->stream, subscription);
}

ImageStream* ImageStreams::find(std::int64_t correlation_id) noexcept {
    const auto found = std::ranges::find_if(streams_, [&](const auto& stream) {
        return stream->stream.correlation_id == correlation_id;
    });
    return found == streams_.end() ? nullptr : found->get();
}

void ImageStreams::reject(ImageStream& stream, std::string_view reason) {
    if (stream.endpoint == nullptr) return;
    auto text = std::make_unique<std::string>(reason);
    agents_.receiver_commands.execute(
        [&receiver = agents_.receiver, image = stream.image.get(), text = text.release()] {
            const std::unique_ptr<std::string> owned(text);
            receiver.on_reject_image(*image, *owned);
        });
}

int ImageStreams::track_rebuild(std::int64_t now_ns) {
    has_backlog_ = false;
    return active_.visit([&](ImageStream& stream) {
        const WorkingPositions subscribers = working(stream);
        const auto& unread = services_.context.unread_images;
        const int work = stream.image->track_rebuild(
            now_ns, subscribers, unread && unread->is_paused(stream.image->correlation_id()));
        const std::int64_t received = stream.counters.receiver_position.get_plain();
        has_backlog_ |= !subscribers.all_reached(stream.counters.receiver_high_water_mark.get() -
                                                 small_backlog(stream.image->window_length()));
        if (!unread || subscribers.all_reached(received)) {
            stream.unread.reset();
        } else if (!stream.unread) {
            stream.unread = unread->mark(stream.image->correlation_id());
        }
        return work + stream.pages.follow(received);
    });
}

void ImageStreams::on_time_event(std::int64_t now_ns) {
    round_.go_on(streams_.size(), now_ns,
                 [&](std::size_t i) { on_time_event(*streams_[i], now_ns); });
}

void ImageStreams::on_time_event(ImageStream& stream, std::int64_t now_ns) {
    PublicationImage& image = *stream.image;
    const WorkingPositions positions = working(stream);
    if (services_.security != nullptr) publish_peer(stream);
    const bool is_active = image.state() == ImageState::active;
    if (is_active || image.state() == ImageState::draining) {
        TetherRules rules{.limit = image.untethered_limit(positions)};
        if (is_active) rules.rejoin = {image.join_position(positions), image.join_position({})};
        linker_.check_untethered(stream.stream, now_ns, rules);
    }
    switch (image.on_time_event(now_ns, working(stream), !stream.stream.subscribers.empty())) {
        case ImageAction::none:
            break;
        case ImageAction::make_unavailable:
            make_unavailable(stream);
            break;
        case ImageAction::free:
            stream.is_finished = true;
            ++finished_;
            break;
    }
}

void ImageStreams::make_unavailable(ImageStream& stream) {
    const bool rejoins = stream.stream.subscribers.empty() ||
                         stream.stream.subscribers.back().subscription->params.rejoin;
    agents_.receiver_commands.execute([&receiver = agents_.receiver, leaving = &stream,
                                       endpoint = stream.endpoint->endpoint.get(), rejoins] {
        receiver.on_remove_image(*leaving->image);
        if (rejoins) {
            receiver.on_remove_cool_down(*endpoint, leaving->image->stream_id(),
                                         leaving->image->session_id());
        }
        leaving->is_released.store(true, std::memory_order_release);  // pairs with destroy_released
    });
    linker_.announce_end(stream.stream);
    ReceiveEndpoint& endpoint = *stream.endpoint;
    stream.endpoint = nullptr;
    std::erase(endpoint.images, &stream);
    unavailable_.push_back(&stream);
    endpoints_.close_if_unused(endpoint);
}

int ImageStreams::destroy_released() {
    if (finished_ == 0) return endpoints_.destroy_released();
    int work = 0;
    std::erase_if(streams_, [&](const auto& stream) {
        if (!stream->is_finished || !stream->is_released.load(std::memory_order_acquire)) {
            return false;
        }
        free(*stream);
        --finished_;
        ++work;
        return true;
    });
    return work + endpoints_.destroy_released();
}

void ImageStreams::free(ImageStream& stream) {
    services_.tell(DriverEvent::remove_image_cleanup, [&] {
        return fmt::format("sessionId={} streamId={} id={} channel={}", stream.stream.session_id,
                           stream.stream.stream_id, stream.stream.correlation_id, stream.channel);
    });
    index_.remove(stream, kUnshared);
    linker_.unlink_all(stream.stream);
    stream.image.reset();
    if (stream.activity_index) active_.remove(*std::exchange(stream.activity_index, {}));
    memory::CountersManager& manager = services_.counters_manager;
    manager.free(stream.counters.receiver_high_water_mark);
    manager.free(stream.counters.receiver_position);
    manager.free(stream.counters.naks_sent);
    manager.free(stream.cubic_rtt);
    manager.free(stream.cubic_window);
    manager.free(stream.peer);
    services_.logs.free(std::move(stream.mapping));
    std::erase(stream.endpoint != nullptr ? stream.endpoint->images : unavailable_, &stream);
    stream.endpoint = nullptr;
}

void ImageStreams::close() {
    for (const auto& stream : streams_) free(*stream);
    streams_.clear();
    endpoints_.close();
}

}  // namespace tern::driver
