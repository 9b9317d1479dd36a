#include "lab/bench/echo.hpp"

#include <algorithm>
#include <utility>

#include "tern/base/bytes.hpp"
#include "tern/base/duration.hpp"
#include "tern/base/error.hpp"
#include "tern/node/client_driver.hpp"
#include "tern/platform/posix/signals.hpp"

namespace tern::tools::bench {
namespace {

constexpr std::int64_t kEchoPatienceNs = 40 * kNanosPerSecond;
/// Between two attempts while there may be no leader.
constexpr std::int64_t kAttemptIntervalNs = 1'000'000;

}  // namespace

EchoClient::EchoClient(const Place& place, platform::Platform platform)
    : LoadClient(platform.clock),
      platform_(platform),
      beside_(place.beside),
      check_reply_(place.check_reply),
      idle_(platform::make_idle_strategy(place.idle_strategy)) {
    cluster::ClusterClientContext context;
    context.ingress_channel = "aeron:udp?term-length=" + place.term_length;
    context.ingress_endpoints = place.ingress_endpoints;
    context.egress_channel = "aeron:udp?endpoint=" +
                             node::egress_endpoint_for(place.ingress_endpoints, platform.network) +
                             "|term-length=" + place.term_length;
    context.message_timeout_ns = kEchoPatienceNs;
    context.new_leader_timeout_ns = kEchoPatienceNs;
    context.listener.on_message = [this](const auto& message) { on_answer(message); };
    context.listener.on_new_leader = [this](const auto&) {
        if (!is_loss_fine_)
            throw Error(
                "the cluster lost its leader during the measurement; the machine is probably too "
                "busy");
    };
    client::Context aeron;
    aeron.aeron_directory = place.aeron_directory;
    aeron.use_conductor_invoker = true;
    aeron.await_idle = [this] { idle(0); };
    cluster_ = cluster::ClusterClient::connect(std::move(context), std::move(aeron), platform,
                                               [this](int work) { idle(work); });
}

EchoClient::~EchoClient() = default;

void EchoClient::idle(int work) {
    if (platform::posix::ShutdownSignal::of_process().is_raised()) throw Error("interrupted");
    if (beside_) work += beside_();
    idle_->idle(work);
}

void EchoClient::on_answer(const cluster::EgressMessage& answer) {
    const ConstBytes payload = answer.payload;
    if (check_reply_) {
        check_reply_(payload);
        ++answered_;
        return;
    }
    // A deposed leader can still reply to a command that it had committed.
    if (answer.leadership_term_id < answering_term_id_) return;
    if (payload.size() < sizeof answered_) throw Error("the echo is shorter than what was sent");
    const auto number = load<std::int64_t>(payload.data());
    const bool is_next = is_loss_fine_ ? number > answered_ : number == answered_ + 1;
    if (!is_next || number > sent_ || payload.size() != message_.size()) {
        throw Error("the echo differs from the message that was sent");
    }
    answered_ = number;
    answering_term_id_ = answer.leadership_term_id;
}

bool EchoClient::offer(std::size_t length) {
    message_.resize(length);
    store(message_.data(), sent_ + 1);
    if (cluster_->offer(message_) < 0) return false;
    ++sent_;
    return true;
}

void EchoClient::send(ConstBytes command) {
    cluster_->send(command);
    ++sent_;
}

void EchoClient::await_replies(std::int64_t in_flight) {
    cluster_->poll_until([&] { return sent_ - answered_ <= in_flight; }, "a reply");
}

std::int64_t EchoClient::await_new_leader() {
    is_loss_fine_ = true;
    const auto term_id = cluster_->async().leadership_term_id();
    std::int64_t attempt_ns = platform_.clock.nano_time();
    std::int64_t answer_ns = attempt_ns;
    std::int64_t longest_ns = 0;
    std::int64_t seen = answered_;
    const auto is_answered = [&] {
        const auto now_ns = platform_.clock.nano_time();
        longest_ns = std::max(longest_ns, now_ns - answer_ns);
        if (std::exchange(seen, answered_) != answered_) answer_ns = now_ns;
        if (now_ns >= attempt_ns && offer(message_.size()))
            attempt_ns = now_ns + kAttemptIntervalNs;
        return answering_term_id_ > term_id;
    };
    cluster_->poll_until(is_answered, "an echo from the new leader");
    return longest_ns;
}

std::int64_t percentile(const std::vector<std::int64_t>& ascending, double fraction) {
    const auto last = static_cast<double>(ascending.size() - 1);
    return ascending[static_cast<std::size_t>(last * fraction + 0.5)];
}

}  // namespace tern::tools::bench
