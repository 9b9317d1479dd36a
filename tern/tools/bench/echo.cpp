#include "tern/tools/bench/echo.hpp"

#include <algorithm>
#include <utility>

#include "tern/base/bytes.hpp"
#include "tern/base/duration.hpp"
#include "tern/base/error.hpp"
#include "tern/platform/posix/signals.hpp"

namespace tern::tools::bench {
namespace {

constexpr std::int64_t kEchoPatienceNs = 40 * kNanosPerSecond;
/// What the cluster's session header, a data frame's and alignment add to a message.
constexpr std::size_t kEchoOverhead = 80;
/// Between two attempts while there may be no leader.
constexpr std::int64_t kAttemptIntervalNs = 1'000'000;

}  // namespace

EchoClient::EchoClient(const Place& place, platform::Platform platform)
    : platform_(platform),
      beside_(place.beside),
      check_reply_(place.check_reply),
      idle_(platform::make_idle_strategy(place.idle_strategy)) {
    cluster::ClusterClientContext context;
    context.ingress_channel = "aeron:udp?term-length=" + place.term_length;
    context.ingress_endpoints = place.ingress_endpoints;
    context.egress_channel = "aeron:udp?endpoint=localhost:0|term-length=" + place.term_length;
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
    if (payload.size() < sizeof answered_) throw Error("the echo is shorter than what was sent");
    const auto number = load<std::int64_t>(payload.data());
    const bool is_next = is_loss_fine_ ? number > answered_ : number == answered_ + 1;
    if (!is_next || number > sent_ || payload.size() != length_) {
        throw Error("the echo differs from the message that was sent");
    }
    answered_ = number;
    answering_term_id_ = answer.leadership_term_id;
}

bool EchoClient::offer(std::vector<std::byte>& message) {
    store(message.data(), sent_ + 1);
    if (cluster_->offer(message) < 0) return false;
    ++sent_;
    return true;
}

std::vector<std::int64_t> EchoClient::round_trips(const EchoOptions& options) {
    length_ = options.message_length;
    std::vector<std::byte> message(length_);
    std::vector<std::int64_t> round_trips;
    round_trips.reserve(static_cast<std::size_t>(options.messages));
    for (std::int64_t i = 0; i < options.warm_up_messages + options.messages; ++i) {
        const auto sent_ns = platform_.clock.nano_time();
        cluster_->poll_until([&] { return offer(message); }, "the message to be accepted");
        cluster_->poll_until([&] { return answered_ == sent_; }, "the echo");
        if (i >= options.warm_up_messages) {
            round_trips.push_back(platform_.clock.nano_time() - sent_ns);
        }
    }
    std::ranges::sort(round_trips);
    return round_trips;
}

double EchoClient::messages_per_second(std::size_t length, std::int64_t duration_ns,
                                       std::int64_t count) {
    length_ = length;
    std::vector<std::byte> message(length);
    const auto most_under_way =
        static_cast<std::int64_t>(kBytesUnderWay / (length + kEchoOverhead));
    const std::int64_t first = answered_;
    const auto begin_ns = platform_.clock.nano_time();
    while (sent_ - first < count && platform_.clock.nano_time() - begin_ns < duration_ns) {
        while (sent_ - first < count && sent_ - answered_ < most_under_way && offer(message)) {
        }
        // In bursts: who sends one for each that is answered goes in the step of one poll.
        const auto enough = std::max(answered_, sent_ - most_under_way / 2);
        poll();
        cluster_->poll_until([&] { return answered_ >= enough; }, "an echo");
    }
    cluster_->poll_until([&] { return answered_ == sent_; }, "the last echo");
    return static_cast<double>(answered_ - first) * 1e9 /
           static_cast<double>(platform_.clock.nano_time() - begin_ns);
}

std::vector<std::int64_t> EchoClient::latencies_at_rate(std::size_t length, std::int64_t per_second,
                                                        std::int64_t duration_ns) {
    length_ = length;
    std::vector<std::byte> message(length);
    const auto interval_ns = kNanosPerSecond / per_second;
    const auto count = std::max<std::int64_t>(1, duration_ns / interval_ns);
    std::vector<std::int64_t> latencies;
    latencies.reserve(static_cast<std::size_t>(count));
    const std::int64_t first = sent_;
    const auto begin_ns = platform_.clock.nano_time();
    const auto due_ns = [&](std::int64_t index) { return begin_ns + index * interval_ns; };
    const auto has_new_answer = [&] {
        const auto now_ns = platform_.clock.nano_time();
        const auto known = latencies.size();
        while (std::ssize(latencies) < answered_ - first) {
            latencies.push_back(now_ns - due_ns(std::ssize(latencies)));
        }
        while (sent_ - first < count && due_ns(sent_ - first) <= now_ns && offer(message)) {
        }
        return latencies.size() > known;
    };
    while (std::ssize(latencies) < count) cluster_->poll_until(has_new_answer, "an echo");
    std::ranges::sort(latencies);
    return latencies;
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
    std::vector<std::byte> message(length_);
    const auto term_id = cluster_->async().leadership_term_id();
    std::int64_t attempt_ns = platform_.clock.nano_time();
    std::int64_t answer_ns = attempt_ns;
    std::int64_t longest_ns = 0;
    std::int64_t seen = answered_;
    const auto is_answered = [&] {
        const auto now_ns = platform_.clock.nano_time();
        longest_ns = std::max(longest_ns, now_ns - answer_ns);
        if (std::exchange(seen, answered_) != answered_) answer_ns = now_ns;
        if (now_ns >= attempt_ns && offer(message)) attempt_ns = now_ns + kAttemptIntervalNs;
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
