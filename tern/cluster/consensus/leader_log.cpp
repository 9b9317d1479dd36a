#include "tern/cluster/consensus/leader_log.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <ranges>

#include "tern/base/error.hpp"
#include "tern/wire/channel_uri.hpp"

namespace tern::cluster {

LeaderLog::LeaderLog(client::Aeron& aeron, std::int32_t stream_id, const LeaderLogChannel& spec,
                     const std::vector<std::string>& followers)
    : aeron_(aeron), log_channel_(spec.log_channel), position_(spec.position) {
    LeaderLogChannel tagged = spec;
    tagged.publication_tag = aeron.next_correlation_id();
    tagged.channel_tag = channel_tag_ = aeron.next_correlation_id();
    publication_.begin(aeron, aeron.async_add_exclusive_publication(
                                  leader_publication_channel(tagged), stream_id));
    set_followers(followers);
}

void LeaderLog::set_followers(const std::vector<std::string>& followers) {
    if (!is_log_mdc(log_channel_)) return;
    for (auto entry = destinations_.begin(); entry != destinations_.end();) {
        if (std::ranges::count(followers, entry->first) > 0) {
            ++entry;
            continue;
        }
        if (auto* publication = publication_.get()) entry->second.remove(*publication);
        entry = destinations_.erase(entry);
    }
    const auto channel = wire::ChannelUri::parse(log_channel_);
    for (const auto& endpoint : followers) {
        if (std::ranges::count(destinations_ | std::views::keys, endpoint) > 0) continue;
        destinations_.emplace_back(endpoint, channel.destination(endpoint).to_string());
    }
}

bool LeaderLog::poll() {
    if (!recording_channel_.empty()) return true;
    const auto* publication = publication_.poll();
    if (publication == nullptr) return false;
    if (publication->position() != position_) {
        throw Error(fmt::format("log publication is at position {}, not at {}: channel={}",
                                publication->position(), position_, publication->channel()));
    }
    recording_channel_ =
        leader_recording_channel(log_channel_, channel_tag_, publication->session_id());
    return true;
}

void LeaderLog::poll_destinations(std::int64_t now_ns, ModuleErrors& errors) {
    auto* publication = publication_.get();
    if (publication == nullptr) return;
    for (auto& destination : destinations_ | std::views::values) {
        destination.poll(aeron_, *publication, now_ns, errors);
    }
}

}  // namespace tern::cluster
