#include "tern/cluster/consensus/replication/follower_log.hpp"

#include "tern/cluster/consensus/log_channels.hpp"
#include "tern/wire/channel_uri.hpp"

namespace tern::cluster {

namespace {

/// With two tags that nobody else has.
std::string tagged_channel(client::Aeron& aeron, std::string_view log_channel,
                           std::int32_t leader_session_id) {
    const auto channel_tag = aeron.next_correlation_id();
    const auto subscription_tag = aeron.next_correlation_id();
    return follower_subscription_channel(log_channel, channel_tag, subscription_tag,
                                         leader_session_id);
}

}  // namespace

FollowerLog::FollowerLog(client::Aeron& aeron, std::string_view log_channel, std::int32_t stream_id,
                         std::int32_t leader_session_id, const MemberEndpoints& own)
    : aeron_(aeron),
      log_channel_(log_channel),
      session_id_(leader_session_id),
      log_endpoint_(own.log),
      catchup_endpoint_(own.catchup),
      channel_(tagged_channel(aeron, log_channel, leader_session_id)) {
    subscription_.begin(aeron, aeron.async_add_subscription(channel_, stream_id));
}

void FollowerLog::listen_for_catchup() {
    const auto log = wire::ChannelUri::parse(log_channel_);
    catchup_.emplace(log.destination(catchup_endpoint_).to_string());
}

void FollowerLog::listen_live() {
    if (live_) return;
    const auto log = wire::ChannelUri::parse(log_channel_);
    live_.emplace(is_log_mdc(log_channel_) ? log.destination(log_endpoint_).to_string()
                                           : log_channel_);
}

void FollowerLog::leave_catchup() {
    auto* subscription = subscription_.get();
    if (catchup_ && subscription != nullptr) catchup_->remove(*subscription);
    catchup_.reset();
}

void FollowerLog::poll(std::int64_t now_ns, ModuleErrors& errors) {
    auto* subscription = subscription_.poll();
    if (subscription == nullptr) return;
    if (catchup_) catchup_->poll(aeron_, *subscription, now_ns, errors);
    if (live_) live_->poll(aeron_, *subscription, now_ns, errors);
}

std::string FollowerLog::catchup_endpoint() const {
    if (!catchup_endpoint_.ends_with(":0")) return catchup_endpoint_;
    const auto* subscription = subscription_.get();
    const auto bound = subscription == nullptr ? std::string() : subscription->resolved_endpoint();
    if (bound.empty()) return {};
    // The host as others know it, with the port that the system gave.
    return catchup_endpoint_.substr(0, catchup_endpoint_.size() - 1) +
           bound.substr(bound.rfind(':') + 1);
}

client::Image* FollowerLog::image() {
    const auto* subscription = subscription_.get();
    if (image_ == nullptr && subscription != nullptr) {
        image_ = subscription->image_by_session_id(session_id_);
    }
    return image_.get();
}

/// Services may read on for a while from what has arrived.
void FollowerLog::close() noexcept {
    auto* subscription = subscription_.get();
    if (subscription != nullptr && !subscription->is_closed()) {
        try {
            if (catchup_) catchup_->remove(*subscription);
            if (live_) live_->remove(*subscription);
        } catch (const std::exception&) {  // the client has ended, and everything with it
        }
    }
    catchup_.reset();
    live_.reset();
    image_.reset();
    subscription_.close();
}

}  // namespace tern::cluster
