#include "tern/driver/sender.hpp"

#include <algorithm>
#include <array>
#include <bit>
#include <utility>

#include "tern/driver/channel_sockets.hpp"
#include "tern/driver/stream_round.hpp"

namespace tern::driver {

using memory::SystemCounter;

namespace {

/// What receivers ask for waits no longer than this, and a cycle.
constexpr std::int64_t kControlPollIntervalNs = 10'000;

}  // namespace

Sender::Sender(const DriverContext& context, const platform::Platform& platform,
               const memory::SystemCounters& counters, CommandQueue& commands,
               ConductorRequests& requests)
    : context_(context),
      clock_(platform.clock),
      counters_(counters),
      commands_(commands),
      requests_(requests),
      duty_cycle_(counters[SystemCounter::sender_max_cycle_time],
                  counters[SystemCounter::sender_cycle_time_threshold_exceeded],
                  context.sender_cycle_threshold_ns, platform.clock.nano_time()),
      poller_(platform.network.make_poller()),
      control_poll_deadline_ns_(platform.clock.nano_time()),
      re_resolution_deadline_ns_(platform.clock.nano_time() +
                                 context.re_resolution_check_interval_ns) {}

int Sender::work_at(std::int64_t now_ns) {
    duty_cycle_.update(now_ns);
    int work = commands_.run(kSenderCommandsPerCycle);
    news_ = work > 0 ? TurnNews::anything() : TurnNews::nothing();

    const std::int64_t short_sends_before = counters_[SystemCounter::short_sends].get_plain();
    const std::int64_t bytes_sent = send_publications(now_ns);
    if (bytes_sent > 0) {
        counters_[SystemCounter::bytes_sent].add(bytes_sent);
        ++work;
    }
    const bool was_short = counters_[SystemCounter::short_sends].get_plain() > short_sends_before;
    if (was_short) clock_.wake_by(now_ns + platform::Ticks::kRetryNs);
    if (++cycles_since_poll_ >= context_.send_to_status_poll_ratio || was_short ||
        now_ns >= control_poll_deadline_ns_ || is_waiting_for_window_) {
        if (poll_control_sockets(now_ns) > 0) {
            news_ = TurnNews::anything();
            ++work;
        }
        cycles_since_poll_ = 0;
        control_poll_deadline_ns_ = now_ns + kControlPollIntervalNs;
    }
    check_for_re_resolution(now_ns);
    return work;
}

void Sender::on_close() {
    for (std::size_t i = 0; i < turns_.size(); ++i) {
        if (auto* publication = turns_[i].publication)
            publication->send_deferred_end(clock_.nano_time());
    }
}

bool Sender::Turn::is_idle(std::int64_t now_ns) const noexcept {
    return written != nullptr && now_ns <= rest.until_ns &&
           written->load(std::memory_order_acquire) == memory::WrittenPublications::State::idle;
}

/// It runs before the publication is polled, which finds any write whose mark it clears.
void Sender::Turn::review(std::int64_t now_ns) noexcept {
    using State = memory::WrittenPublications::State;
    constexpr std::int64_t kIdleAfterNs = kPublicationHeartbeatIntervalNs / 2;
    if (written == nullptr) return;
    const std::int64_t sent = publication->counters().sender_position.get_plain();
    const bool has_new_frame = now_ns <= rest.until_ns;  // Nothing else ends a rest early.
    if (std::exchange(position, sent) != sent || has_new_frame ||
        sent == publication->params().start_position)
        moved_ns = now_ns;
    const State next = now_ns - moved_ns < kIdleAfterNs ? State::written : State::idle;
    State current = written->load(std::memory_order_relaxed);
    if (current != State::untracked && current != next)
        written->compare_exchange_strong(current, next, std::memory_order_acquire);
}

/// The heartbeats and retransmissions of an idle publication wait for the next scan.
void Sender::choose_publications(std::int64_t now_ns, bool skips_idle) {
    // Taken back before anything is read: what ends from here on is looked for again.
    const bool has_any_ended =
        ends_.load(std::memory_order_relaxed) && ends_.exchange(false, std::memory_order_acquire);
    const bool has_any_resumed = skips_idle && context_.written_publications->take_resumed();
    const bool is_scan_due =
        next_scan_ns_ == INT64_MIN || (now_ns >= next_scan_ns_ && !clock_.is_between_ticks());
    if (!is_scan_due && !has_any_ended) {
        if (has_any_resumed) resume_written();
        return;
    }
    next_scan_ns_ = skips_idle ? now_ns + idle_scan_interval_ns(turns_.size()) : INT64_MAX;
    polled_.clear();
    idle_.clear();
    for (std::size_t i = 0; i < turns_.size(); ++i) {
        Turn& turn = turns_[i];
        if (turn.publication == nullptr) continue;
        if (has_any_ended) turn.rest.until_ns = SenderRest::kNone;
        polled_.push_back(&turn);
    }
    if (skips_idle) set_idle_aside(now_ns);
}

void Sender::resume_written() {
    std::erase_if(idle_, [&](const IdleTurn& each) {
        const bool is_written = each.written->load(std::memory_order_acquire) !=
                                memory::WrittenPublications::State::idle;
        if (is_written) polled_.push_back(each.turn);
        return is_written;
    });
}

void Sender::set_idle_aside(std::int64_t now_ns) {
    std::erase_if(polled_, [&](Turn* turn) {
        const bool is_idle = turn->is_idle(now_ns);
        if (is_idle) idle_.push_back({turn->written, turn});
        return is_idle;
    });
}

std::int64_t Sender::send_publications(std::int64_t now_ns) {
    constexpr std::size_t kManyPublications = 32;
    const bool skips_idle = turns_.size() >= kManyPublications && context_.written_publications;
    choose_publications(now_ns, skips_idle);
    is_waiting_for_window_ = false;
    const std::size_t size = polled_.size();
    // Another publication goes first each cycle.
    std::size_t index = next_turn_ < size ? next_turn_ : 0;
    next_turn_ = index + 1 < size ? index + 1 : 0;
    std::int64_t bytes = 0;
    bool is_any_idle = false;
    for (std::size_t i = 0; i < size; ++i) {
        Turn& turn = *polled_[index];
        if (++index == size) index = 0;
        if (!turn.rest.is_over(now_ns)) {
            is_waiting_for_window_ |= turn.rest.next_frame == nullptr;
            continue;
        }
        if (skips_idle) turn.review(now_ns);
        bytes += turn.publication->send(now_ns);
        is_waiting_for_window_ |= turn.publication->is_waiting_for_window();
        is_any_idle |= skips_idle && turn.is_idle(now_ns);
    }
    if (is_any_idle) set_idle_aside(now_ns);
    return bytes;
}

std::int64_t Sender::poll_control_sockets(std::int64_t now_ns) {
    std::int64_t bytes = 0;
    std::array<std::uint64_t, kPollTokens> ready;
    const std::size_t count = poller_->poll(ready);
    for (std::size_t i = 0; i < count; ++i) {
        bytes += reinterpret_cast<SendChannelEndpoint*>(ready[i])->poll_control(now_ns, requests_);
    }
    return bytes;
}

void Sender::check_for_re_resolution(std::int64_t now_ns) {
    if (context_.re_resolution_check_interval_ns == 0 || now_ns <= re_resolution_deadline_ns_) {
        return;
    }
    re_resolution_deadline_ns_ = now_ns + context_.re_resolution_check_interval_ns;
    for (SendChannelEndpoint* endpoint : endpoints_) {
        endpoint->check_for_re_resolution(now_ns, requests_, context_.tries_every_address);
    }
}

// Commands --------------------------------------------------------------------------------------

void Sender::on_add_endpoint(SendChannelEndpoint& endpoint) {
    endpoints_.push_back(&endpoint);
    poller_->add(endpoint.control_socket(), reinterpret_cast<std::uint64_t>(&endpoint));
}

void Sender::on_remove_endpoint(SendChannelEndpoint& endpoint) {
    if (std::erase(endpoints_, &endpoint) != 0) poller_->remove(endpoint.control_socket());
}

void Sender::on_add_publication(NetworkPublication& publication) {
    Turn& turn = turns_[turns_.take()];
    turn.publication = &publication;
    polled_.reserve(std::bit_ceil(turns_.size()));
    idle_.reserve(polled_.capacity());
    next_scan_ns_ = INT64_MIN;
    turn.moved_ns = clock_.nano_time();
    if (const auto& table = context_.written_publications)
        turn.written = table->find(publication.counters().publisher_limit.id());
    publication.keep_rest_in(&turn.rest);
    publication.endpoint().register_publication(publication);
}

void Sender::on_remove_publication(NetworkPublication& publication) {
    for (std::size_t i = 0; i < turns_.size(); ++i) {
        if (turns_[i].publication != &publication) continue;
        turns_[i].publication = nullptr;
        if (turns_[i].written != nullptr) turns_[i].written->store({});
        publication.keep_rest_in(nullptr);
        turns_.give_back(i);
        next_scan_ns_ = INT64_MIN;
        break;
    }
    publication.endpoint().unregister_publication(publication);
}

void Sender::on_add_destination(SendChannelEndpoint& endpoint,
                                const platform::SocketAddress& address, std::string endpoint_text,
                                std::int64_t registration_id) {
    if (auto* destinations = endpoint.destinations()) {
        destinations->add(address, std::move(endpoint_text), registration_id, clock_.nano_time());
    }
}

void Sender::on_remove_destination(SendChannelEndpoint& endpoint,
                                   const platform::SocketAddress& address) {
    if (auto* destinations = endpoint.destinations()) destinations->remove(address);
}

void Sender::on_remove_destination(SendChannelEndpoint& endpoint, std::int64_t registration_id) {
    if (auto* destinations = endpoint.destinations()) destinations->remove(registration_id);
}

void Sender::on_resolution_change(SendChannelEndpoint& endpoint, std::string_view endpoint_text,
                                  const platform::SocketAddress& address) {
    if (auto* destinations = endpoint.destinations()) {
        destinations->resolve(endpoint_text, address);
    } else {
        endpoint.set_data_address(address);
    }
    counters_[SystemCounter::resolution_changes].fetch_add(1);
}

}  // namespace tern::driver
