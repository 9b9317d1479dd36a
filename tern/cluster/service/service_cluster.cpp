// What a service may call (CST-5.4 to CST-5.9).

#include <algorithm>

#include "tern/base/duration.hpp"
#include "tern/base/planted_fault.hpp"
#include "tern/cluster/service/service_container_impl.hpp"
#include "tern/cluster/service/service_store.hpp"
#include "tern/cluster/session_message.hpp"
#include "tern/logbuffer/position.hpp"

namespace tern::cluster {

namespace {

/// Most that one idle() counts for: a process that stood still proves nothing of its clients.
constexpr std::int64_t kMaxCountedIdleNs = 100 * kNanosPerMilli;
/// How long one request may wait for the consensus module, in driver timeouts. It is longer than
/// the driver takes to notice that a module has died.
constexpr std::int64_t kRequestWaitInDriverTimeouts = 3;

}  // namespace

ClientSession* ServiceContainer::Impl::session(std::int64_t id) {
    const auto found = sessions_.find(id);
    return found == sessions_.end() ? nullptr : found->second.get();
}

void ServiceContainer::Impl::for_each_session(const std::function<void(ClientSession&)>& action) {
    for (auto& [id, session] : sessions_) action(*session);
}

[[gnu::noinline]] void ServiceContainer::Impl::check_may_send() const {
    static constexpr std::array kNames{
        "", "onStart", "onTerminate", "onRoleChange", "doBackgroundWork", "on_query"};
    if (callback_ == Callback::none) return;
    throw Error(fmt::format("sending messages or scheduling timers is not allowed from {}",
                            kNames[static_cast<std::size_t>(callback_)]));
}

/// Repeats `attempt` until the module has the request. Dropping one would make this member differ
/// from the others, so the only other way out is to stop the container.
template <typename Attempt>
bool ServiceContainer::Impl::hand_over(std::string_view request, const Attempt& attempt) {
    check_may_send();
    for (std::int64_t waited_ns = 0; !attempt(); waited_ns += timed_idle()) {
        if (planted(Fault::service_request_dropped)) return false;
        if (waited_ns / kRequestWaitInDriverTimeouts < context_.driver_timeout_ns) continue;
        throw AgentTermination(
            fmt::format(
                "the consensus module did not accept the service's {} at log position {} "
                "within {} ({} times aeron.driver.timeout): check the module's error log "
                "and restart this member",
                request, log_position_,
                format_duration_ns(kRequestWaitInDriverTimeouts * context_.driver_timeout_ns),
                kRequestWaitInDriverTimeouts),
            false);
    }
    return true;
}

StorePlace ServiceContainer::Impl::store_place() const {
    if (!platform_.storage.exists(
            platform::join_path(context_.cluster_directory, "recording.log"))) {
        throw ConfigurationError(fmt::format(
            "a service with a store must share the directory of its consensus module, which is not "
            "{}. Give both the same aeron.cluster.dir",
            context_.cluster_directory));
    }
    return {.storage = &platform_.storage,
            .path = platform::join_path(context_.cluster_directory,
                                        fmt::format("store-{}.working", context_.service_id)),
            .cache_length = context_.store_cache_length,
            .cluster_directory = context_.cluster_directory,
            .service_id = context_.service_id,
            .clock = &platform_.clock,
            .time_limit_ns = context_.store_time_limit_ns,
            .random = &platform_.random};
}

/// Clients wait for the syncs of a snapshot's recordings, which a large checkpoint would slow down.
bool ServiceContainer::Impl::is_in_snapshot_pause() const {
    constexpr std::int64_t kLongestPauseNs = 300 * kNanosPerMilli;
    if (planted(Fault::checkpoint_during_snapshot)) return false;
    return read_position() == snapshot_position_ && !requests_.termination_position &&
           platform_.clock.nano_time() - snapshot_started_ns_ < kLongestPauseNs;
}

bool ServiceContainer::Impl::is_store_busy() {
    try {
        if (!interfaces_.store || !(is_in_snapshot_pause() || interfaces_.store->poll()))
            return false;
        platform_.clock.note_activity();  // Only a tick shows that its job has ended.
        return true;
    } catch (const AgentTermination&) {
        throw;
    } catch (const Error& failure) {
        report(failure);
        return false;
    }
}

bool ServiceContainer::Impl::hold(const HeldEffects::Effect& effect, ConstBytes bytes) {
    if (held_effects_ == nullptr) return false;
    check_may_send();
    held_effects_->add(effect, {&bytes, 1});
    return true;
}

bool ServiceContainer::Impl::schedule_timer(std::int64_t id, std::int64_t deadline) {
    if (hold({.kind = HeldEffects::Kind::schedule_timer, .timer = id, .deadline = deadline}))
        return true;
    const bool is_sent = hand_over("timer", [&] { return module_->schedule_timer(id, deadline); });
    outcomes_->add_timer(id, deadline);
    return is_sent;
}

bool ServiceContainer::Impl::cancel_timer(std::int64_t id) {
    if (hold({.kind = HeldEffects::Kind::cancel_timer, .timer = id})) return true;
    const bool is_sent = hand_over("timer cancellation", [&] { return module_->cancel_timer(id); });
    outcomes_->add_timer(id, std::nullopt);
    return is_sent;
}

std::int64_t ServiceContainer::Impl::offer(ConstBytes message) {
    if (log_image_) {
        const auto max_length = logbuffer::max_message_length(log_image_->term_buffer_length()) -
                                static_cast<std::int64_t>(kSessionHeaderLength);
        if (std::ssize(message) > max_length) {
            throw Error(fmt::format(
                "a message of {} bytes cannot be offered: the maximum for the cluster's log is {}",
                message.size(), max_length));
        }
    }
    if (hold({HeldEffects::Kind::offer}, message)) return kMockedOffer;
    std::int64_t result = 0;
    hand_over("message", [&] {
        result = module_->offer(leadership_term_id_, message);
        return result > 0;
    });
    outcomes_->add_detail(OutcomeLedger::Detail::offer, message);
    return result;
}

bool ServiceContainer::Impl::request_close(std::int64_t session_id) {
    if (!sessions_.contains(session_id)) return true;  // called from its on_session_close
    if (backlog_.close_when_sent(session_id)) return true;
    return hand_over("session close", [&] { return module_->close_session(session_id); });
}

std::int64_t ServiceContainer::Impl::timed_idle() {
    const std::int64_t began_ns = platform_.clock.nano_time();
    idle(0);
    return std::min(platform_.clock.nano_time() - began_ns, kMaxCountedIdleNs);
}

/// A snapshot may be of any size, so a callback that works on one is not stuck.
void ServiceContainer::Impl::note_snapshot_progress() {
    watch_.note_progress();
    if (saved_snapshot_ != nullptr) {
        watch_.note_snapshot("saving", saved_snapshot_->position());
    } else if (loader_ && loader_->image() != nullptr) {
        watch_.note_snapshot("loading", loader_->image()->position());
    }
}

void ServiceContainer::Impl::idle(int work_count) {
    if (platform_.clock.nano_time() >= interrupt_ns_.load(std::memory_order_relaxed)) {
        throw AgentTermination(
            "interrupted: the container is closing and its service was still waiting", false);
    }
    if (state_ != State::active) note_snapshot_progress();
    wait_idle(work_count + flush_responses());
    if (work_count > 0) return;
    tick();
    if (is_active_) {
        within(Callback::background_work,
               [&] { context_.service->do_background_work(platform_.clock.nano_time()); });
    }
}

int ServiceContainer::Impl::flush_responses() {
    if (backlog_.is_idle()) return 0;
    return backlog_.poll(platform_.clock.nano_time(),
                         [&](std::int64_t id) { return module_->close_session(id); });
}

bool ServiceContainer::Impl::wait_for(ClientSession& waiting) {
    const auto found = sessions_.find(waiting.id());
    if (found == sessions_.end() || found->second->is_closing()) return false;
    // No response to this entry can be confirmed before the entry has ended.
    while (stamp().unconfirmed == 0 && !backlog_.make_room(log_position_)) idle(0);
    found->second->queue_next_offer();
    return true;
}

std::int64_t answer(Cluster& cluster, ClientSession& session, ConstBytes message) {
    return answer(cluster, session, {&message, 1});
}

std::int64_t answer(Cluster& cluster, ClientSession& session, std::span<const ConstBytes> parts) {
    try {
        for (;;) {
            const std::int64_t result = session.offer(parts);
            const bool has_room =
                result != client::kBackPressured && result != client::kAdminAction;
            if (has_room || !cluster.wait_for(session)) return result;
        }
    } catch (const AnswerTooLong&) {
        return kAnswerTooLong;
    }
}

}  // namespace tern::cluster
