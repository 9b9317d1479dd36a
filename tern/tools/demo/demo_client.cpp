#include "tern/tools/demo/demo_client.hpp"

#include <fmt/format.h>

#include <span>
#include <utility>

#include "tern/base/bytes.hpp"
#include "tern/base/duration.hpp"
#include "tern/base/error.hpp"
#include "tern/driver/configuration.hpp"
#include "tern/observe/text.hpp"

namespace tern::tools {
namespace {

/// Commands under way at once: enough to be fast, few enough to wait for nobody.
constexpr std::int64_t kMostUnderWay = 256;
constexpr std::int64_t kAnswerTimeoutNs = 30 * kNanosPerSecond;

/// 1 + 2 + ... + `last`.
constexpr std::int64_t sum_up_to(std::int64_t last) { return last * (last + 1) / 2; }

}  // namespace

DemoClient::DemoClient(platform::Platform platform, const std::string& directory,
                       std::string ingress_endpoints, Idle idle)
    : platform_(platform),
      ingress_endpoints_(std::move(ingress_endpoints)),
      idle_(std::move(idle)) {
    Properties properties;
    properties.set("aeron.dir", directory);
    properties.set("aeron.threading.mode", "SHARED");
    driver_ =
        driver::MediaDriver::launch(driver::driver_context_from(properties, platform_), platform_);
}

void DemoClient::connect() {
    cluster::ClusterClientContext context;
    context.ingress_channel = "aeron:udp?term-length=1m";
    context.ingress_endpoints = ingress_endpoints_;
    context.egress_channel = "aeron:udp?endpoint=localhost:0|term-length=1m";
    context.message_timeout_ns = kAnswerTimeoutNs;
    context.new_leader_timeout_ns = kAnswerTimeoutNs;
    context.client_name = "tern-demo";
    context.listener.on_message = [this](const auto& message) { on_answer(message); };
    client::Context aeron;
    aeron.aeron_directory = driver_->aeron_directory();
    aeron.await_idle = [this] { idle_(0); };
    aeron.error_handler = [](const std::exception&) {};  // what matters makes a call fail
    session_ = cluster::ClusterClient::connect(std::move(context), std::move(aeron), platform_,
                                               [this](int work) { idle_(work); });
    term_id_ = session_->async().leadership_term_id();
}

/// A leader that was not told of all that was sent, or has not been asked what it has of it.
bool DemoClient::is_leader_new() const {
    const cluster::AsyncClusterClient& session = session_->async();
    return session.is_connected() && session.leadership_term_id() != term_id_;
}

void DemoClient::await(const std::function<bool()>& condition, const char* what) {
    session_->poll_until(condition, what);
}

bool DemoClient::offer(std::int64_t number) {
    return session_->offer(std::as_bytes(std::span(&number, 1))) > 0;
}

/// Answers of a new leader to what an old one was sent are left out: some may be missing.
void DemoClient::on_answer(const cluster::EgressMessage& message) {
    if (message.leadership_term_id != term_id_ || message.payload.size() != sizeof total_) return;
    total_ = load<std::int64_t>(message.payload.data());
    if (std::exchange(is_asking_, false)) return;
    if (total_ != sum_up_to(++answered_)) {
        throw Error(fmt::format("the service replied to number {} with a total of {}; expected {}",
                                group_thousands(answered_), group_thousands(total_),
                                group_thousands(sum_up_to(answered_))));
    }
}

void DemoClient::send_up_to(std::int64_t last) {
    while (sent_ < last) {
        await([&] { return is_leader_new() || sent_ - answered_ < kMostUnderWay; }, "answers");
        if (is_leader_new()) {
            ask_for_total();
        } else if (offer(sent_ + 1)) {
            ++sent_;
        } else {
            idle_(session_->poll());
        }
    }
}

void DemoClient::await_answers() {
    const std::int64_t last = sent_;
    while (answered_ < last) {
        send_up_to(last);
        await([&] { return is_leader_new() || answered_ == last; }, "the last responses");
        if (is_leader_new()) ask_for_total();
    }
}

void DemoClient::await_new_leader() {
    await([&] { return is_leader_new(); }, "a new leader");
}

void DemoClient::ask_for_total() {
    do {
        disconnect();
        connect();
        is_asking_ = true;
        await([&] { return is_leader_new() || offer(0); }, "a leader to ask for the total");
        await([&] { return is_leader_new() || !is_asking_; }, "the total");
    } while (is_asking_);
    std::int64_t has = answered_;
    while (has < sent_ && sum_up_to(has) < total_) ++has;
    if (sum_up_to(has) != total_) {
        throw Error(fmt::format(
            "member {} has a total of {}, but the sum of all {} acknowledged numbers is {}",
            leader(), group_thousands(total_), group_thousands(answered_),
            group_thousands(sum_up_to(answered_))));
    }
    sent_ = answered_ = has;
}

}  // namespace tern::tools
