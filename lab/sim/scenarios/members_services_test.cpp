// Several services on each member that send messages to their cluster: each message is in the log
// once, and those of a service in the order in which it sent them, whoever leads.

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <array>
#include <cstdint>
#include <deque>
#include <memory>
#include <utility>
#include <vector>

#include "lab/sim/scenarios/members_story.hpp"
#include "tern/base/planted_fault.hpp"
#include "tern/client/exclusive_publication.hpp"
#include "tern/client/image.hpp"
#include "tern/cluster/service/service_container.hpp"

namespace tern::sim {
namespace {

constexpr std::int32_t kServices = 2;
constexpr std::size_t kKvMessageLength = 2 * sizeof(std::int64_t);
constexpr std::size_t kOwnMessageLength = sizeof(std::int64_t);

std::int64_t number_of_command(ConstBytes id) {
    constexpr std::int64_t kMost = 1'000'000;
    return load<std::int64_t>(id.data()) * kMost +
           load<std::int64_t>(id.data() + sizeof(std::int64_t));
}

/// The second service of a member. Of each command on which kv offers a message it offers one, too,
/// and knows so what has to come from both.
class SecondService final : public cluster::ClusteredService {
  public:
    using Due = std::array<std::deque<std::int64_t>, kServices>;

    SecondService(Run& run, std::int32_t member, std::function<bool()> is_alive, Due& due)
        : run_(run), member_(member), is_alive_(std::move(is_alive)), due_(due) {}

    void on_start(cluster::Cluster& cluster, client::Image* snapshot) override {
        cluster_ = &cluster;
        due_ = {};
        std::size_t service = 0;
        while (snapshot != nullptr && service < due_.size()) {
            const int fragments = snapshot->poll(
                [&](ConstBytes message, const client::Header&) {
                    if (message.size() == 1) {
                        ++service;
                    } else {
                        due_.at(service).push_back(load<std::int64_t>(message.data()));
                    }
                },
                1);
            cluster.idle(fragments);
        }
    }
    void on_take_snapshot(client::ExclusivePublication& snapshot) override {
        for (const auto& numbers : due_) {
            for (const auto number : numbers) write(snapshot, bytes_of(number));
            write(snapshot, std::array{std::byte{0}});
        }
    }
    void on_session_message(cluster::ClientSession* session, std::int64_t /*timestamp*/,
                            ConstBytes message, const client::Header& /*header*/) override {
        if (session == nullptr) return on_message_of_service(message);
        const auto command = decode_command(message);
        if (!command || (command->flags & kOffersMessage) == 0) return;
        const auto number = number_of_command(message);
        for (auto& numbers : due_) numbers.push_back(number);
        while (cluster_->offer(ConstBytes(bytes_of(number))) < 0) cluster_->idle();
    }

  private:
    static std::array<std::byte, kOwnMessageLength> bytes_of(std::int64_t number) {
        std::array<std::byte, kOwnMessageLength> bytes;
        store(bytes.data(), number);
        return bytes;
    }
    void write(client::ExclusivePublication& snapshot, ConstBytes message) {
        while (snapshot.offer(message) < 0) cluster_->idle();
    }
    void on_message_of_service(ConstBytes message) {
        const bool is_of_kv = message.size() == kKvMessageLength;
        const auto number =
            is_of_kv ? number_of_command(message) : load<std::int64_t>(message.data());
        auto& numbers = due_.at(is_of_kv ? 0 : 1);
        const auto expected = numbers.empty() ? -1 : numbers.front();
        if (number != expected && is_alive_()) {
            run_.violation(fmt::format("member {}: message {} of service {} where {} is due",
                                       member_, number, is_of_kv ? 0 : 1, expected));
        }
        if (!numbers.empty()) numbers.pop_front();
    }

    Run& run_;
    std::int32_t member_;
    std::function<bool()> is_alive_;
    Due& due_;
    cluster::Cluster* cluster_ = nullptr;
};

/// A program of its own, beside its member's node: begins anew when that has.
class SecondContainer final : public Actor {
  public:
    SecondContainer(Run& run, const MembersStage::Member& member)
        : Actor(run, *member.host, "container"), member_(member) {}
    ~SecondContainer() override { kill(); }
    [[nodiscard]] std::size_t due() const { return due_[0].size() + due_[1].size(); }

  private:
    void live(platform::Platform platform) override {
        while (!should_end()) {
            try {
                serve(platform);
            } catch (const std::exception& error) {  // its driver is not there yet
                tell(error.what());
            }
            idle(0);
        }
    }
    void serve(platform::Platform platform) {
        auto properties = member_.node->layout().properties();
        properties.set("aeron.cluster.service.id", "1");
        auto context = cluster::ServiceContainerContext::from_properties(properties);
        context.service = std::make_shared<SecondService>(
            the_run(), member_.id, [life = process()] { return life->is_alive(); }, due_);
        context.idle = [this](int) { idle(); };
        bool has_ended = false;
        context.termination_hook = [&] { has_ended = true; };
        cluster::ServiceContainer container(context, platform);
        run(container);
        while (!should_end() && !has_ended) idle(0);
        stop(container);
    }
    void on_error(const std::exception& error) override { tell(error.what()); }

    const MembersStage::Member& member_;
    SecondService::Due due_;
};

/// Members are killed, and started again, with both of their services.
class TwoServices : public MembersStage {
  public:
    explicit TwoServices(Run& run)
        : MembersStage(in_fair_weather(run),
                       {.settings = {{"aeron.cluster.service.count", std::to_string(kServices)}}}) {
        for (const auto& member : members()) {
            containers_.push_back(std::make_unique<SecondContainer>(run, member));
        }
        start();
        serve_again("after the start");
    }
    [[nodiscard]] SecondContainer& second_of(const Member& member) {
        return *containers_.at(static_cast<std::size_t>(member.id));
    }
    void start() {
        start_all();
        for (auto& container : containers_) {
            if (!container->is_running()) container->start();
        }
    }
    void kill(Member& member) {
        second_of(member).kill();
        lose(member, true);
    }
    void bring_back_with_services() {
        bring_back();
        start();
    }
    [[nodiscard]] std::size_t due() const {
        std::size_t due = 0;
        for (const auto& container : containers_) due += container->due();
        return due;
    }

  private:
    std::vector<std::unique_ptr<SecondContainer>> containers_;
};

void lose_leaders_of_two_services(Run& run) {
    constexpr int kLeaders = 4;
    TwoServices cluster(run);
    for (int i = 0; i < kLeaders; ++i) {
        cluster.pass(kNanosPerSecond);
        auto& leader = cluster.await_leader();
        if (i == 1) (void)cluster.request(leader, cluster::ControlToggle::snapshot);
        auto* const slow = cluster.follower();  // its second service is behind when it may lead
        auto* const process = slow == nullptr ? nullptr : cluster.second_of(*slow).process();
        if (process != nullptr) process->pause();
        cluster.pass(kNanosPerSecond / 4);
        cluster.kill(leader);
        if (process != nullptr) process->resume();
        cluster.serve_again("without their leader");
        cluster.bring_back_with_services();
    }
    cluster.finish();
    run.await("all messages of both services, on all members", kStoryPatienceNs,
              [&] { return cluster.due() == 0; });
}

TEST(MembersServices, MessagesOfEachComeOnceAndInOrder) {
    expect_to_work(lose_leaders_of_two_services);
}

#ifdef TERN_PLANTED_FAULTS
TEST(MembersServices, APlantedFaultIsFound) {
    const PlantedFault planted(Fault::other_service_swept);
    std::uint64_t seed = 1;
    while (play({"", "", "", lose_leaders_of_two_services}, {.seed = seed}).is_good()) {
        ASSERT_LT(++seed, 5U);
    }
}
#endif

}  // namespace
}  // namespace tern::sim
