#include "tests/support/cluster_user.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <span>
#include <utility>

#include "tern/base/bytes.hpp"
#include "tern/base/duration.hpp"
#include "tests/support/patience.hpp"

namespace tern::support {
namespace {

// Some 8,000 messages a second: a member that is starved for half a second does not fall out of the
// log's window.
constexpr std::int64_t kSendIntervalNs = 2 * kNanosPerMilli;
constexpr std::int64_t kAnswerPatienceNs = 10 * kNanosPerSecond;
/// Elections are over in a few seconds, on a busy machine in many.
constexpr std::int64_t kNewLeaderTimeoutNs = 30 * kNanosPerSecond;

}  // namespace

ClusterUser::ClusterUser(platform::Platform platform, std::string aeron_directory,
                         std::string ingress_endpoints, std::string host)
    : platform_(platform),
      aeron_directory_(std::move(aeron_directory)),
      ingress_endpoints_(std::move(ingress_endpoints)),
      host_(std::move(host)) {
    driver::DriverContext driver;
    driver.aeron_directory = aeron_directory_;
    driver_ = driver::MediaDriver::launch(driver, platform_);
    client::Context aeron;
    aeron.aeron_directory = aeron_directory_;
    aeron.client_name = "cluster-user";
    aeron.use_conductor_invoker = true;
    aeron_ = client::Aeron::connect(std::move(aeron), platform_);
}

ClusterUser::~ClusterUser() {
    session_.reset();
    aeron_->close();
    driver_->close();
}

void ClusterUser::open() {
    cluster::ClusterClientContext context;
    context.ingress_channel = "aeron:udp?term-length=64k";
    context.ingress_endpoints = ingress_endpoints_;
    context.egress_channel = fmt::format("aeron:udp?endpoint={}:0|term-length=64k", host_);
    context.message_timeout_ns = kPatienceNs;
    context.new_leader_timeout_ns = kNewLeaderTimeoutNs;
    context.listener.on_message = [this](const cluster::EgressMessage& message) {
        if (history_ != nullptr) {
            history_->replies.push_back(
                {platform_.clock.nano_time(), load<std::uint64_t>(message.payload.data())});
        }
        on_answer(message.leadership_term_id, load<std::uint32_t>(message.payload.data()));
    };
    session_ =
        std::make_unique<cluster::AsyncClusterClient>(std::move(context), *aeron_, platform_);
    is_closing_ = false;
    term_id_ = -1;
}

void ClusterUser::close() {
    if (session_) session_->begin_close();
    is_closing_ = true;
}

std::string ClusterUser::describe() const {
    const std::string text =
        fmt::format("{} answers, total {} of {} sent", answers_, total_, sent_);
    if (!session_) return text + ", no session";
    return fmt::format("{}, {}, leader {}, term {}, {} unanswered", text,
                       to_string(session_->state()), session_->leader_member_id(),
                       session_->leadership_term_id(), unanswered_);
}

int ClusterUser::do_work() {
    int work = aeron_->do_work();
    if (!session_) return work;
    work += session_->do_work();
    if (!session_->is_closed()) return is_closing_ ? work : work + send_ones();
    if (!is_closing_) {
        lost_sessions_ += session_->error() + "\n";
        open();
        return work;
    }
    session_.reset();
    return work;
}

int ClusterUser::send_ones() {
    const std::int64_t now_ns = platform_.clock.nano_time();
    if (!session_->is_connected() || now_ns < next_send_ns_) return 0;
    next_send_ns_ = now_ns + kSendIntervalNs;
    // What the old leader had not passed on is not answered any more.
    if (std::exchange(term_id_, session_->leadership_term_id()) != term_id_) unanswered_ = 0;
    // Nor is what a new leader had to say while its way to the client was not open.
    if (now_ns - last_answer_ns_ > kAnswerPatienceNs) {
        last_answer_ns_ = now_ns;
        unanswered_ = 0;
    }
    const std::int64_t one = 1;
    const int before = unanswered_;
    while (unanswered_ < max_unanswered_ &&
           session_->offer(std::as_bytes(std::span(&one, 1))) > 0) {
        if (history_ != nullptr) history_->sent_ns.push_back(now_ns);
        ++sent_;
        ++unanswered_;
    }
    return unanswered_ - before;
}

void ClusterUser::on_answer(std::int64_t term_id, std::int64_t total) {
    const bool is_late = term_id < answered_term_id_;
    if (total <= total_ && !is_late) {
        throw Error(
            fmt::format("acknowledged messages are lost: total {} in term {} after {} in {}", total,
                        term_id, total_, answered_term_id_));
    }
    if (total > sent_) {
        throw Error(fmt::format("messages count twice: total {} of {} sent", total, sent_));
    }
    is_answered_.resize(static_cast<std::size_t>(sent_) + 1);
    auto is_answered = is_answered_.at(static_cast<std::size_t>(total));
    if (is_answered) {
        throw Error(
            fmt::format("two messages made total {}, the second in term {}", total, term_id));
    }
    is_answered = true;
    ++answers_;
    last_answer_ns_ = platform_.clock.nano_time();
    if (is_late) return;
    answered_term_id_ = term_id;
    total_ = total;
    unanswered_ = std::max(0, unanswered_ - 1);
}

}  // namespace tern::support
