// What the conductor does over whole lives: of clients that die, of resources that come and go, of
// response channels, ports, ids and static counters (DRV-5 to DRV-15).

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <malloc.h>

#include <functional>
#include <map>

#include "tern/driver/configuration.hpp"
#include "tern/driver/receiver.hpp"
#include "tern/driver/testing/driver_world.hpp"
#include "tern/logbuffer/exclusive_appender.hpp"
#include "tern/memory/counter_types.hpp"

namespace tern::driver::testing {
namespace {

using memory::SystemCounter;
using ::testing::_;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using wire::CommandId;
using wire::ResponseId;

DriverContext impatient() {
    DriverContext context = DriverWorld::small_context();
    context.client_liveness_timeout_ns = 5 * kSecond;
    context.publication_unblock_timeout_ns = 6 * kSecond;
    context.publication_linger_timeout_ns = kSecond;
    context.image_liveness_timeout_ns = 2 * kSecond;
    return context;
}

// --- Clients ---------------------------------------------------------------------------------

class Clients : public ::testing::Test {
  protected:
    /// Everything that a client can have, one command each.
    std::vector<std::function<void()>> session() {
        return {
            [this] { publication_ = driver_.add_publication(kUdp); },
            [this] { driver_.add_publication(kUdp); },
            [this] { driver_.add_publication(kUdp, kStreamId, true); },
            [this] { driver_.add_publication("aeron:ipc"); },
            [this] { driver_.add_subscription(kUdp); },
            [this] { driver_.add_subscription("aeron:ipc"); },
            [this] { driver_.add_subscription("aeron-spy:" + kUdp); },
            [this] { publication_ = driver_.add_publication(kManual); },
            [this] {
                driver_.change_destination(CommandId::add_destination, publication_,
                                           "aeron:udp?endpoint=localhost:24502");
            },
            [this] { subscription_ = driver_.add_subscription(kManual); },
            [this] {
                driver_.change_destination(CommandId::add_rcv_destination, subscription_,
                                           "aeron:udp?endpoint=localhost:24502");
            },
            [this] {
                driver_.change_destination(CommandId::add_rcv_destination, subscription_,
                                           "aeron:ipc");
            },
            [this] {
                driver_.change_destination(CommandId::add_rcv_destination, subscription_,
                                           "aeron-spy:" + kUdp);
            },
            [this] {
                driver_.send(CommandId::add_counter,
                             wire::AddCounter{.type_id = 1001, .key = {}, .label = {}});
            },
            [this] {
                driver_.change_destination(CommandId::remove_rcv_destination, subscription_,
                                           "aeron:udp?endpoint=localhost:24502");
            },
            [this] { driver_.remove(CommandId::remove_publication, publication_); },
            [this] { driver_.remove(CommandId::remove_subscription, subscription_); },
        };
    }

    DriverWorld world_;
    TestDriver& driver_ = world_.start(impatient());
    std::int64_t publication_ = 0;
    std::int64_t subscription_ = 0;
};

TEST_F(Clients, that_die_after_any_command_leave_nothing) {
    const std::size_t counters = driver_.counter_count();
    const std::int64_t mapped = driver_[SystemCounter::bytes_currently_mapped];
    const std::size_t steps = session().size();
    for (std::size_t last = 0; last < steps; ++last) {
        SCOPED_TRACE(last);
        driver_.client_id = 2'000'000 + static_cast<std::int64_t>(last);
        const auto commands = session();
        for (std::size_t step = 0; step <= last; ++step) {
            commands[step]();
            // The last command is under way when the client dies: nothing waits for its answer.
            if (step < last) world_.pass(20 * kMs);
        }
        ASSERT_EQ(driver_.count(ResponseId::on_error), 0U);
        world_.pass(20 * kSecond, 50 * kMs);
        EXPECT_EQ(driver_.counter_count(), counters);
        EXPECT_EQ(driver_.log_count(), 0U);
        EXPECT_TRUE(world_.network.sockets.empty());
        EXPECT_EQ(driver_[SystemCounter::bytes_currently_mapped], mapped);
        EXPECT_EQ(driver_[SystemCounter::client_timeouts], static_cast<std::int64_t>(last) + 1);
        EXPECT_EQ(driver_.count(ResponseId::on_client_timeout), 1U);
        driver_.responses.clear();
    }
    EXPECT_EQ(driver_[SystemCounter::errors], 0) << driver_.error_log();
}

TEST_F(Clients, live_while_they_beat_and_go_without_a_word_when_closed) {
    driver_.add_subscription("aeron:ipc");
    for (int i = 0; i < 20; ++i) {
        driver_.keep_alive();
        world_.pass(kSecond);
    }
    EXPECT_EQ(driver_[SystemCounter::client_timeouts], 0);
    ASSERT_FALSE(driver_.responses.empty());
    EXPECT_EQ(driver_.responses[0].id, ResponseId::on_counter_ready) << "the heartbeat comes first";
    EXPECT_EQ(driver_.responses[1].id, ResponseId::on_subscription_ready);
    driver_.send_raw(static_cast<std::int32_t>(CommandId::client_close),
                     TestDriver::encoded(wire::ClientCommand{.client_id = driver_.client_id}));
    world_.pass(2 * kSecond);
    EXPECT_FALSE(driver_.counter_labelled("client-heartbeat"));
    EXPECT_EQ(driver_.count(ResponseId::on_client_timeout), 0U);
    EXPECT_EQ(driver_.count(ResponseId::on_unavailable_counter), 1U);
}

TEST_F(Clients, static_counters_outlive_them_and_are_found_again) {
    const auto add = [&] {
        driver_.responses.clear();
        driver_.send(CommandId::add_static_counter,
                     wire::AddStaticCounter{
                         .registration_id = 42, .type_id = 1002, .key = {}, .label = "mine"});
        world_.pass(5 * kMs, kMs);
        return driver_.find(ResponseId::on_static_counter)->as<wire::CounterUpdate>().counter_id;
    };
    const std::int32_t id = add();
    EXPECT_EQ(driver_.count(ResponseId::on_counter_ready), 1U) << "of the heartbeat only";
    world_.pass(20 * kSecond);  // the client dies
    EXPECT_EQ(driver_.counters().owner_id(id), -1);
    EXPECT_EQ(driver_.counters().registration_id(id), 42);
    driver_.client_id = 77;
    EXPECT_EQ(add(), id);
}

// --- Churn -----------------------------------------------------------------------------------

class Churn : public ::testing::Test {
  protected:
    static constexpr int kAtATime = 1'000;

    void add_and_remove_all() {
        std::vector<std::int64_t> publications, subscriptions;
        for (int i = 0; i < kAtATime; ++i) {
            const bool is_udp = i % 4 == 0;
            const std::string channel =
                is_udp ? fmt::format("aeron:udp?endpoint=localhost:{}|linger=0", 25'000 + i % 40)
                       : "aeron:ipc";
            publications.push_back(driver_.add_publication(channel, i, i % 3 == 0));
            subscriptions.push_back(driver_.add_subscription(channel, i));
            world_.cycle(0);
            world_.cycle(0);
        }
        for (const std::int64_t id : publications) {
            driver_.remove(CommandId::remove_publication, id);
            world_.cycle(0);
        }
        for (const std::int64_t id : subscriptions) {
            driver_.remove(CommandId::remove_subscription, id);
            world_.cycle(0);
        }
        for (int i = 0; i < 4; ++i) world_.cycle(0);  // one may have met padding of the ring
        EXPECT_EQ(driver_.count(ResponseId::on_error), 0U) << driver_.error_log();
        EXPECT_EQ(driver_.count(ResponseId::on_operation_success), 2U * kAtATime);
        driver_.responses.clear();
        world_.pass(6 * kSecond, 200 * kMs);  // drained, lingered, gone
    }
    struct Held {
        std::size_t counters, logs, sockets;
        std::int64_t mapped;
        friend bool operator==(const Held&, const Held&) = default;
    };
    [[nodiscard]] Held held() {
        return {driver_.counter_count(), driver_.log_count(), world_.network.sockets.size(),
                driver_[SystemCounter::bytes_currently_mapped]};
    }

    [[nodiscard]] static DriverContext roomy() {
        DriverContext context = DriverWorld::small_context();
        context.counters_values_buffer_length = 8 << 20;
        return context;
    }

    DriverWorld world_;
    TestDriver& driver_ = world_.start(roomy());
};

TEST_F(Churn, a_thousand_publications_and_subscriptions_ten_times_leave_nothing) {
    driver_.send(CommandId::add_counter,
                 wire::AddCounter{.type_id = 1001, .key = {}, .label = {}});  // makes the client
    add_and_remove_all();
    driver_.responses.shrink_to_fit();
    const Held before = held();
    EXPECT_EQ(before.logs, 0U);
    EXPECT_EQ(before.sockets, 0U);
    for (int round = 1; round < 4; ++round) add_and_remove_all();  // tables grow to their size
    const std::size_t memory = mallinfo2().uordblks;
    for (int round = 4; round < 10; ++round) add_and_remove_all();
    EXPECT_EQ(held(), before);
    EXPECT_EQ(driver_[SystemCounter::errors], 0) << driver_.error_log();
    EXPECT_LT(mallinfo2().uordblks, memory + 64 * 1024);
}

// --- Ids, ports, tags --------------------------------------------------------------------------

class Conductor : public ::testing::Test {
  protected:
    template <typename T>
    T reply(ResponseId id) {
        world_.pass(5 * kMs, kMs);
        const Response* const response = driver_.find(id);
        EXPECT_NE(response, nullptr) << driver_.error_log();
        replies_.push_back(response == nullptr ? Response{} : *response);  // texts point into it
        driver_.responses.clear();
        return replies_.back().bytes.empty() ? T{} : replies_.back().as<T>();
    }
    wire::PublicationReady add_publication(std::string_view channel, std::int32_t stream) {
        driver_.add_publication(channel, stream);
        return reply<wire::PublicationReady>(ResponseId::on_publication_ready);
    }
    std::int32_t next_session_id(std::int32_t stream) {
        driver_.send(CommandId::get_next_available_session_id,
                     wire::GetNextAvailableSessionId{.stream_id = stream});
        return reply<wire::NextAvailableSessionId>(ResponseId::on_next_available_session_id)
            .session_id;
    }

    DriverWorld world_;
    TestDriver& driver_ = world_.start();
    std::vector<Response> replies_;
};

TEST_F(Conductor, next_session_ids_follow_each_other_and_skip_those_in_use) {
    const std::int32_t first = add_publication("aeron:ipc", 1).session_id;
    EXPECT_EQ(next_session_id(2), first + 1);
    EXPECT_EQ(next_session_id(2), first + 2);
    driver_.add_publication(fmt::format("aeron:ipc?session-id={}", first + 3), 2);
    driver_.add_publication(fmt::format("{}|session-id={}", kUdp, first + 4), 2);
    driver_.add_publication(fmt::format("{}|session-id={}", kUdp, first + 5), 3);
    world_.pass(10 * kMs, kMs);
    EXPECT_EQ(next_session_id(2), first + 5) << "in use on another stream only";
}

TEST_F(Conductor, sockets_have_the_traffic_class_of_their_channel_or_of_the_driver) {
    DriverContext context = DriverWorld::small_context();
    context.traffic_class = 8;
    TestDriver& driver = world_.start(context);
    const std::int64_t before = std::ssize(world_.network.sockets);
    driver.add_subscription("aeron:udp?endpoint=localhost:24701");
    driver.add_subscription("aeron:udp?endpoint=localhost:24702|so-tos=184");
    driver.add_subscription("aeron:udp?endpoint=localhost:24703|so-tos=0");
    driver.add_publication("aeron:udp?control=localhost:24704|control-mode=dynamic|so-tos=32");
    // A channel that shares a socket may repeat its class, or name none.
    driver.add_subscription("aeron:udp?endpoint=localhost:24701|so-tos=8");
    driver.add_subscription("aeron:udp?endpoint=localhost:24702|so-tos=184");
    driver.add_subscription("aeron:udp?endpoint=localhost:24702");
    world_.pass(20 * kMs, kMs);
    EXPECT_EQ(driver[SystemCounter::errors], 0);
    ASSERT_EQ(std::ssize(world_.network.sockets), before + 4) << driver.error_log();
    const auto class_of = [&](int port) {
        return int{world_.network.sockets.at(fmt::format("127.0.0.1:{}", port))->traffic_class};
    };
    EXPECT_EQ(class_of(24701), 8);
    EXPECT_EQ(class_of(24702), 184);
    EXPECT_EQ(class_of(24703), 0);
    EXPECT_EQ(class_of(24704), 32);
}

TEST_F(Conductor, one_session_id_at_two_endpoints_is_two_sessions) {
    const auto here = add_publication(kUdp + "|session-id=5", 1);
    const auto there = add_publication("aeron:udp?endpoint=localhost:24599|session-id=5", 1);
    EXPECT_EQ(here.session_id, 5);
    EXPECT_EQ(there.session_id, 5);
    EXPECT_NE(here.registration_id, there.registration_id);
}

TEST_F(Conductor, reuse_returns_the_original_registration) {
    const auto original = add_publication(kUdp, 1);
    const auto shared = add_publication(kUdp + "|mtu=1408", 1);
    EXPECT_EQ(shared.registration_id, original.registration_id);
    EXPECT_NE(shared.correlation_id, original.correlation_id);
    EXPECT_EQ(shared.session_id, original.session_id);
    const auto other = add_publication(kUdp, 2);
    EXPECT_NE(other.registration_id, original.registration_id);
    EXPECT_EQ(other.channel_status_counter_id, original.channel_status_counter_id);
    // It lives until both are removed.
    driver_.remove(CommandId::remove_publication, original.correlation_id);
    world_.pass(10 * kSecond);
    EXPECT_EQ(driver_.log_count(), 2U);
    driver_.remove(CommandId::remove_publication, shared.correlation_id);
    world_.pass(10 * kSecond);
    EXPECT_EQ(driver_.log_count(), 1U);
}

TEST_F(Conductor, tag_of_a_network_publication_gives_its_session_to_others) {
    const auto tagged = add_publication(kUdp + "|tags=1,7|mtu=4096|term-length=128k", 1);
    const auto ipc = add_publication("aeron:ipc?session-id=tag:7", 1);
    EXPECT_EQ(ipc.session_id, tagged.session_id);
    const auto path = std::string(ipc.log_file_name);
    EXPECT_EQ(world_.platform.storage.file_size(path), 3 * 128 * 1024 + 4096);
    const auto by_tag = add_publication("aeron:udp?tags=1", 2);
    EXPECT_EQ(by_tag.channel_status_counter_id, tagged.channel_status_counter_id);
}

TEST_F(Conductor, publication_by_tag_has_the_flow_control_of_its_endpoint) {
    add_publication("aeron:udp?control=localhost:24520|control-mode=dynamic|fc=min|tags=5", 1);
    const auto receivers_of = [&](std::string_view channel, std::int32_t stream) {
        const std::int64_t id = add_publication(channel, stream).registration_id;
        return driver_.counter_labelled(fmt::format("fc-receivers: {} ", id));
    };
    EXPECT_TRUE(receivers_of("aeron:udp?tags=5", 2));
    EXPECT_FALSE(receivers_of("aeron:udp?tags=5|fc=max", 3)) << "its own word counts more";
    EXPECT_FALSE(receivers_of("aeron:udp?control=localhost:24520|control-mode=dynamic", 4))
        << "that asks for the default";
}

TEST_F(Conductor, destination_whose_name_has_moved_can_be_removed) {
    const auto at = [](std::uint8_t host) {
        return platform::SocketAddress::ipv4({127, 0, 1, host}, 0);
    };
    const std::int64_t id = add_publication(kManual, 1).registration_id;
    const auto change = [&](CommandId command, std::string_view endpoint) {
        driver_.change_destination(command, id, fmt::format("aeron:udp?endpoint={}", endpoint));
        world_.pass(5 * kMs, kMs);
        return driver_.counters().value(driver_.counter_labelled("mdc-num-dest").value());
    };
    world_.network.hosts["pod-0"] = at(1);
    EXPECT_EQ(change(CommandId::add_destination, "127.0.1.1:9000"), 1);
    EXPECT_EQ(change(CommandId::add_destination, "pod-0:9000"), 2);
    EXPECT_EQ(change(CommandId::add_destination, "pod-1:9000"), 3) << "nobody knows it yet";
    world_.network.hosts["pod-0"] = at(2);
    world_.network.hosts["pod-1"] = at(3);
    EXPECT_EQ(change(CommandId::remove_destination, "pod-0:9000"), 2);
    EXPECT_EQ(change(CommandId::remove_destination, "pod-1:9000"), 1);
    EXPECT_EQ(change(CommandId::remove_destination, "localhost:9000"), 1) << "another address";
    world_.network.hosts["pod-2"] = at(1);
    EXPECT_EQ(change(CommandId::remove_destination, "pod-2:9000"), 0) << "another name for it";
}

TEST_F(Conductor, counters_have_the_owners_that_upstreams_have) {
    driver_.add_subscription(kUdp);
    add_publication(kUdp, 1);
    add_publication("aeron:udp?control=localhost:24520|control-mode=dynamic|fc=min", 1);
    const auto owner_of = [&](std::string_view label) {
        return driver_.counters().owner_id(driver_.counter_labelled(label).value());
    };
    for (const std::string_view label : {"snd-channel", "snd-local-sockaddr", "rcv-channel",
                                         "rcv-local-sockaddr", "mdc-num-dest"}) {
        EXPECT_EQ(owner_of(label), 0) << label;
    }
    EXPECT_EQ(owner_of("fc-receivers"), -1);
    EXPECT_EQ(owner_of("pub-lmt"), driver_.client_id);
}

TEST_F(Conductor, timeout_of_never_does_not_fire) {
    Properties properties;
    properties.set("aeron.image.liveness.timeout", "9223372036854775807");
    properties.set("aeron.term.buffer.length", "64k");
    properties.set("aeron.publication.unblock.timeout", "9223372036854775807");
    TestDriver& driver = world_.start(driver_context_from(properties, world_.platform));
    driver.add_publication(kUdp, 1);
    driver.add_subscription(kUdp, 1);
    world_.pass(5 * kSecond);
    EXPECT_EQ(driver.count(ResponseId::on_available_image), 1U);
    EXPECT_EQ(driver.count(ResponseId::on_unavailable_image), 0U);
}

TEST_F(Conductor, terminate_asks_the_validator) {
    std::string asked;
    bool hooked = false;
    DriverContext context = DriverWorld::small_context();
    context.termination_validator = [&](ConstBytes token) {
        asked = as_text(token);
        return asked == "please";
    };
    context.termination_hook = [&] { hooked = true; };
    TestDriver& driver = world_.start(std::move(context));
    const auto terminate = [&](std::string_view token) {
        driver.send(CommandId::terminate_driver, wire::TerminateDriver{.token = as_bytes(token)});
        world_.pass(5 * kMs, kMs);
    };
    terminate("now");
    EXPECT_EQ(asked, "now");
    EXPECT_FALSE(hooked);
    terminate("please");
    EXPECT_TRUE(hooked);
    EXPECT_TRUE(driver.responses.empty());
    EXPECT_EQ(driver[SystemCounter::errors], 0);
}

TEST_F(Conductor, wildcard_ports_come_from_the_range_and_go_back) {
    DriverContext context = DriverWorld::small_context();
    context.receiver_wildcard_port_range = {20'700, 20'701};
    TestDriver& driver = world_.start(std::move(context));
    const auto subscribe = [&] {
        return driver.add_subscription("aeron:udp?endpoint=localhost:0");
    };
    const std::int64_t first = subscribe();
    subscribe();
    const std::int64_t refused = subscribe();
    world_.pass(10 * kMs, kMs);
    EXPECT_TRUE(
        driver.counter_labelled("rcv-channel: aeron:udp?endpoint=localhost:0 127.0.0.1:20700"));
    EXPECT_TRUE(
        driver.counter_labelled("rcv-channel: aeron:udp?endpoint=localhost:0 127.0.0.1:20701"));
    ASSERT_TRUE(driver.error_for(refused));
    EXPECT_THAT(std::string(driver.error_for(refused)->message),
                HasSubstr("no available ports in range 20700 20701"));
    driver.remove(CommandId::remove_subscription, first);
    world_.pass(10 * kMs, kMs);
    const std::int64_t again = subscribe();
    world_.pass(10 * kMs, kMs);
    EXPECT_FALSE(driver.error_for(again));
    EXPECT_TRUE(world_.network.sockets.contains("127.0.0.1:20700"));
}

// --- Setups ------------------------------------------------------------------------------------

wire::SetupFrame setup_of(std::int32_t session_id) {
    wire::SetupFrame setup;
    setup.session_id = session_id;
    setup.stream_id = kStreamId;
    setup.term_length = 64 * 1024;
    setup.mtu_length = 1408;
    return setup;
}

/// From somebody else's host to the subscriptions of kUdp.
void deliver(FakeNetwork& network, const wire::SetupFrame& setup) {
    const auto frame = wire::encode(setup);
    SentDatagram sent;
    sent.from = platform::SocketAddress::ipv4({127, 0, 0, 9}, 9999);
    sent.to = platform::SocketAddress::ipv4({127, 0, 0, 1}, 24501);
    sent.bytes.assign(frame.bytes().begin(), frame.bytes().end());
    network.deliver(std::move(sent));
}

TEST_F(Conductor, forged_sessions_stop_at_the_limit_and_leave_again) {
    DriverContext context = impatient();
    context.client_liveness_timeout_ns = 3'000 * kSecond;
    context.publication_unblock_timeout_ns = 4'000 * kSecond;
    context.stream_session_limit = 50;
    TestDriver& driver = world_.start(std::move(context));
    driver.add_subscription(kUdp);
    world_.pass(5 * kMs, kMs);
    const std::size_t counters = driver.counter_count();
    for (std::int32_t session = 0; session < 5'000; ++session) {
        deliver(world_.network, setup_of(session));
        if (session % 16 == 15) world_.cycle(kMs / 10);
        ASSERT_LE(driver.log_count(), 50U);
    }
    EXPECT_EQ(driver.log_count(), 50U);
    EXPECT_THAT(driver.error_log(), HasSubstr("exceeded session limit, stream-id=1001"));
    world_.pass(15 * kSecond);
    EXPECT_EQ(driver.log_count(), 0U);
    EXPECT_EQ(driver.counter_count(), counters);
}

TEST_F(Conductor, setup_that_does_not_fit_the_window_is_told_of) {
    driver_.add_subscription(kUdp + "|rcv-wnd=4k");
    world_.pass(5 * kMs, kMs);
    wire::SetupFrame setup = setup_of(1);
    setup.mtu_length = 8192;
    deliver(world_.network, setup);
    world_.pass(5 * kMs, kMs);
    EXPECT_THAT(driver_.error_log(), HasSubstr("mtuLength=8192 > initialWindowLength=4096"));
    EXPECT_EQ(driver_.log_count(), 0U);
}

TEST_F(Conductor, subscription_that_is_replaced_at_once_keeps_the_publication_connected) {
    const std::string file(add_publication(kUdp, kStreamId).log_file_name);
    const auto mapping = world_.platform.storage.open_mapped(file, platform::Access::read_only);
    const logbuffer::LogBuffers log(mapping->bytes());
    const std::int64_t replaced = driver_.add_subscription(kUdp);
    ASSERT_TRUE(world_.run_until([&] { return log.metadata().is_connected(); }));
    driver_.remove(CommandId::remove_subscription, replaced);
    driver_.add_subscription(kUdp);
    const bool is_lost = world_.run_until([&] { return !log.metadata().is_connected(); });
    EXPECT_FALSE(is_lost);
    EXPECT_EQ(driver_.count(ResponseId::on_available_image), 2U);
}

TEST_F(Conductor, subscription_that_is_replaced_at_once_stays_within_the_session_limit) {
    DriverContext context = DriverWorld::small_context();
    context.stream_session_limit = 1;
    TestDriver& driver = world_.start(std::move(context));
    driver.add_publication(kUdp);
    const std::int64_t replaced = driver.add_subscription(kUdp);
    const auto has_images = [&](std::size_t count) {
        return world_.run_until(
            [&] { return driver.count(ResponseId::on_available_image) == count; }, 500 * kMs);
    };
    ASSERT_TRUE(has_images(1));
    driver.remove(CommandId::remove_subscription, replaced);
    driver.add_subscription(kUdp);
    EXPECT_TRUE(has_images(2)) << driver.error_log();
}

TEST_F(Conductor, many_setups_at_once_leave_it_time_for_its_other_duties) {
    driver_.add_subscription(kUdp);
    world_.pass(5 * kMs, kMs);
    for (std::int32_t session = 0; session < 100; ++session) {
        deliver(world_.network, setup_of(session));
    }
    world_.cycle();  // in which they arrive
    for (std::size_t cycle = 1; cycle <= 100; ++cycle) {
        world_.cycle();
        ASSERT_EQ(driver_.log_count(), cycle) << "the making of one image may take long";
    }
}

TEST_F(Conductor, setup_that_meets_a_closing_endpoint_leaves_the_receiver_nothing_to_do) {
    DriverContext context = impatient();
    context.threading_mode = ThreadingMode::dedicated;
    context.is_owner_driven = true;
    TestDriver& driver = world_.start(std::move(context));
    ASSERT_EQ(driver.agents.size(), 3U);
    Agent& receiver = *driver.agents[1];
    Agent& conductor = *driver.agents[2];
    // With the endpoint these are as many removals as the receiver takes in one turn.
    for (int stream = 1; stream < kReceiverCommandsPerCycle; ++stream) {
        driver.add_subscription(kUdp, stream);
    }
    world_.pass(50 * kMs, kMs);
    driver.send_raw(static_cast<std::int32_t>(CommandId::client_close),
                    TestDriver::encoded(wire::ClientCommand{.client_id = driver.client_id}));
    world_.cycle();
    wire::SetupFrame setup = setup_of(1);
    setup.stream_id = 1;
    deliver(world_.network, setup);
    receiver.do_work();  // asks for an image
    world_.clock.now_ns += 2 * kSecond;
    conductor.do_work();  // ends the client first
    receiver.do_work();   // lets go of the endpoint
    conductor.do_work();  // destroys it
    EXPECT_TRUE(world_.network.sockets.empty());
    EXPECT_EQ(receiver.do_work(), 0);
}

TEST_F(Conductor, a_spy_finds_the_stream_by_the_port_that_the_system_chose) {
    const std::string channel = "aeron:udp?control-mode=dynamic|control=";
    driver_.add_publication(channel + "localhost:0");
    world_.pass(10 * kMs, kMs);
    ASSERT_EQ(world_.network.sockets.size(), 1U);
    const std::string bound = world_.network.sockets.begin()->first;
    driver_.add_subscription("aeron-spy:" + channel + "127.0.0.1:1");
    world_.pass(10 * kMs, kMs);
    EXPECT_FALSE(driver_.find(ResponseId::on_available_image));
    driver_.add_subscription("aeron-spy:" + channel + bound);
    world_.pass(10 * kMs, kMs);
    EXPECT_TRUE(driver_.find(ResponseId::on_available_image)) << bound;
}

/// Whoever sends first finds room in a socket buffer that is almost full.
TEST_F(Conductor, each_publication_is_the_first_to_send_equally_often) {
    for (int i = 0; i < 3; ++i) driver_.add_publication(kUdp, kStreamId, true);
    world_.pass(10 * kMs, kMs);
    world_.network.keep_sent = true;
    std::map<std::int32_t, int> times_first;
    for (int cycle = 0; cycle < 12; ++cycle) {
        world_.network.sent.clear();
        world_.cycle(kPublicationSetupIntervalNs + 1);  // each sends a SETUP
        ASSERT_EQ(world_.network.sent.size(), 3U);
        ++times_first[wire::decode_setup(world_.network.sent.front().bytes)->session_id];
    }
    EXPECT_THAT(times_first,
                ElementsAre(::testing::Pair(_, 4), ::testing::Pair(_, 4), ::testing::Pair(_, 4)));
}

// --- Response channels ---------------------------------------------------------------------------

class Responses : public Conductor {
  protected:
    [[nodiscard]] std::optional<wire::ImageReady> image_of(TestDriver& driver,
                                                           std::int64_t subscription) {
        for (const Response& response : driver.responses) {
            if (response.id != ResponseId::on_available_image) continue;
            const auto image = response.as<wire::ImageReady>();
            if (image.subscription_registration_id == subscription) return image;
        }
        return std::nullopt;
    }
};

TEST_F(Responses, find_the_requester_over_udp) {
    TestDriver& requester = driver_;
    TestDriver& responder = world_.start();
    const std::string control = "aeron:udp?control-mode=response|control=localhost:24510";
    const std::int64_t answers = requester.add_subscription(control, 11);
    const std::int64_t requests = responder.add_subscription(kUdp, 10);
    world_.pass(10 * kMs, kMs);
    requester.add_publication(fmt::format("{}|response-correlation-id={}", kUdp, answers), 10,
                              true);
    ASSERT_TRUE(world_.run_until([&] { return image_of(responder, requests).has_value(); }));
    const std::int64_t image = image_of(responder, requests)->correlation_id;

    const std::string answering = fmt::format("{}|response-correlation-id={}", control, image);
    responder.add_publication(answering, 11);
    ASSERT_TRUE(world_.run_until([&] { return image_of(requester, answers).has_value(); }))
        << requester.error_log() << responder.error_log();
    const auto ready =
        responder.find(ResponseId::on_publication_ready)->as<wire::PublicationReady>();
    EXPECT_EQ(image_of(requester, answers)->session_id, ready.session_id);
    // RSP_SETUP ends once the publication has its receiver.
    world_.pass(2 * kSecond);
    world_.network.keep_sent = true;
    world_.pass(2 * kSecond);
    for (const SentDatagram& sent : world_.network.sent) {
        EXPECT_NE(wire::decode_frame_header(sent.bytes)->type, wire::kResponseSetupFrameType);
    }
    EXPECT_EQ(requester[SystemCounter::errors], 0) << requester.error_log();
    EXPECT_EQ(responder[SystemCounter::errors], 0) << responder.error_log();
}

/// Each request of an archive's client waits for this, and each replay.
TEST_F(Responses, connect_without_waiting_for_a_timer) {
    TestDriver& requester = driver_;
    TestDriver& responder = world_.start();
    const std::string control = "aeron:udp?control-mode=response|control=localhost:24510";
    const std::int64_t answers = requester.add_subscription(control, 11);
    const std::int64_t requests = responder.add_subscription(kUdp, 10);
    world_.pass(10 * kMs, kMs);
    requester.add_publication(fmt::format("{}|response-correlation-id={}", kUdp, answers), 10,
                              true);
    ASSERT_TRUE(world_.run_until([&] { return image_of(responder, requests).has_value(); }));
    world_.pass(10 * kMs, kMs);
    const std::int64_t image = image_of(responder, requests)->correlation_id;

    responder.add_publication(fmt::format("{}|response-correlation-id={}", control, image), 11);
    EXPECT_TRUE(
        world_.run_until([&] { return image_of(requester, answers).has_value(); }, 20 * kMs));
}

/// Those before went to nobody, less and less often.
TEST_F(Responses, setup_goes_to_the_requester_as_soon_as_it_is_heard) {
    TestDriver& requester = driver_;
    TestDriver& responder = world_.start();
    const std::string control = "aeron:udp?control-mode=response|control=localhost:24510";
    const std::int64_t answers = requester.add_subscription(control, 11);
    const std::int64_t requests = responder.add_subscription(kUdp, 10);
    world_.pass(10 * kMs, kMs);
    requester.add_publication(fmt::format("{}|response-correlation-id={}", kUdp, answers), 10,
                              true);
    ASSERT_TRUE(world_.run_until([&] { return image_of(responder, requests).has_value(); }));
    const std::int64_t image = image_of(responder, requests)->correlation_id;

    bool is_lost = true;
    std::optional<std::int64_t> heard_ns;
    world_.network.drop = [&](const SentDatagram& datagram) {
        const bool is_to_responder = datagram.to.port() == 24510;
        if (is_to_responder && !is_lost && !heard_ns) heard_ns = world_.clock.now_ns;
        return is_to_responder && is_lost;
    };
    responder.add_publication(fmt::format("{}|response-correlation-id={}", control, image), 11);
    world_.pass(kSecond, kMs);
    is_lost = false;
    ASSERT_TRUE(world_.run_until([&] { return image_of(requester, answers).has_value(); }));
    EXPECT_LT(world_.clock.now_ns - heard_ns.value(), 10 * kMs);
}

TEST_F(Responses, refuse_an_image_that_did_not_ask) {
    const std::int64_t requests = driver_.add_subscription(kUdp, 10);
    driver_.add_publication(kUdp, 10);
    ASSERT_TRUE(world_.run_until([&] { return image_of(driver_, requests).has_value(); }));
    const std::int64_t image = image_of(driver_, requests)->correlation_id;
    const std::int64_t refused = driver_.add_publication(
        fmt::format("aeron:udp?control-mode=response|control=localhost:24510|"
                    "response-correlation-id={}",
                    image),
        11);
    world_.pass(10 * kMs, kMs);
    ASSERT_TRUE(driver_.error_for(refused));
    EXPECT_THAT(
        std::string(driver_.error_for(refused)->message),
        HasSubstr(fmt::format("image.correlationId={} did not request a response channel", image)));
}

TEST_F(Responses, prototype_needs_no_image_and_little_room) {
    const auto ready = add_publication(
        "aeron:udp?control-mode=response|control=localhost:24510|"
        "response-correlation-id=prototype|term-length=1m",
        11);
    EXPECT_EQ(world_.platform.storage.file_size(std::string(ready.log_file_name)),
              3 * 64 * 1024 + 4096);
}

TEST_F(Responses, find_the_requester_over_ipc) {
    const std::int64_t answers = driver_.add_subscription("aeron:ipc?control-mode=response", 11);
    driver_.add_publication("aeron:ipc", 11);  // somebody else's stream
    const std::int64_t request =
        driver_.add_publication(fmt::format("aeron:ipc?response-correlation-id={}", answers), 10);
    world_.pass(10 * kMs, kMs);
    EXPECT_FALSE(image_of(driver_, answers));
    driver_.responses.clear();
    driver_.add_publication(fmt::format("aeron:ipc?response-correlation-id={}", request), 11);
    world_.pass(10 * kMs, kMs);
    ASSERT_TRUE(image_of(driver_, answers));
    const auto ready = driver_.find(ResponseId::on_publication_ready)->as<wire::PublicationReady>();
    EXPECT_EQ(image_of(driver_, answers)->session_id, ready.session_id);
}

// --- Rejection, revocation ---------------------------------------------------------------------

TEST_F(Conductor, rejected_ipc_images_come_back_after_the_cool_down) {
    TestDriver& driver = world_.start(impatient());
    driver.add_subscription("aeron:ipc");
    const std::int64_t id = driver.add_publication("aeron:ipc");
    world_.pass(10 * kMs, kMs);
    ASSERT_EQ(driver.count(ResponseId::on_available_image), 1U);
    driver.send(CommandId::reject_image,
                wire::RejectImage{.image_correlation_id = id, .reason = "not today"});
    world_.pass(10 * kMs, kMs);
    EXPECT_EQ(driver.count(ResponseId::on_unavailable_image), 1U);
    const auto error =
        driver.find(ResponseId::on_publication_error)->as<wire::PublicationErrorResponse>();
    EXPECT_EQ(error.error_code, 13);
    EXPECT_EQ(error.message, "not today");
    EXPECT_EQ(driver[SystemCounter::images_rejected], 1);
    EXPECT_EQ(driver[SystemCounter::errors], 1);
    EXPECT_THAT(driver.error_log(), HasSubstr("onPublicationError: registrationId="));
    for (int i = 0; i < 5; ++i) {
        driver.keep_alive();
        world_.pass(kSecond);
    }
    EXPECT_EQ(driver.count(ResponseId::on_available_image), 2U);
}

TEST_F(Conductor, revoked_publication_ends_at_once_for_all) {
    driver_.add_subscription("aeron:ipc");
    const std::int64_t id = driver_.add_publication("aeron:ipc");
    const std::int64_t second = driver_.add_publication("aeron:ipc");
    world_.pass(10 * kMs, kMs);
    driver_.send(
        CommandId::remove_publication,
        wire::RemovePublication{.registration_id = id, .flags = wire::RemovePublication::kRevoke});
    world_.pass(3 * kSecond);
    EXPECT_EQ(driver_.count(ResponseId::on_unavailable_image), 1U);
    EXPECT_EQ(driver_[SystemCounter::publications_revoked], 1);
    EXPECT_EQ(driver_.log_count(), 1U) << "the second add still holds it";
    driver_.remove(CommandId::remove_publication, second);
    world_.pass(3 * kSecond);
    EXPECT_EQ(driver_.log_count(), 0U);
}

TEST_F(Conductor, revoked_publication_is_not_joined) {
    for (const std::string_view channel : {std::string_view("aeron:ipc"), std::string_view(kUdp)}) {
        SCOPED_TRACE(channel);
        const std::int64_t revoked = add_publication(channel, 1).registration_id;
        driver_.send(CommandId::remove_publication,
                     wire::RemovePublication{.registration_id = revoked,
                                             .flags = wire::RemovePublication::kRevoke});
        EXPECT_NE(add_publication(channel, 1).registration_id, revoked);
    }
}

TEST_F(Conductor, rejected_ipc_image_that_cannot_come_back_hurts_nobody_else) {
    DriverContext context = impatient();
    context.client_liveness_timeout_ns = 3'000 * kSecond;
    context.publication_unblock_timeout_ns = 4'000 * kSecond;
    context.counters_free_to_reuse_timeout_ns = 3'000 * kSecond;
    TestDriver& driver = world_.start(std::move(context));
    std::vector<std::int64_t> older;
    for (int stream = 1; stream <= 6; ++stream) {
        older.push_back(driver.add_publication("aeron:ipc", stream));
    }
    const std::int64_t rejected = driver.add_publication("aeron:ipc");
    driver.add_subscription("aeron:ipc");
    while (driver.count(ResponseId::on_error) == 0) {
        driver.send(CommandId::add_counter,
                    wire::AddCounter{.type_id = 1001, .key = {}, .label = {}});
        world_.cycle(0);
    }
    driver.send(CommandId::reject_image,
                wire::RejectImage{.image_correlation_id = rejected, .reason = "not today"});
    // One of them is freed in every tick, also in the one that ends the cool-down.
    for (const std::int64_t id : older) {
        driver.remove(CommandId::remove_publication, id);
        world_.pass(kSecond);
    }
    world_.pass(3 * kSecond);
    EXPECT_THAT(driver.error_log(), HasSubstr("buffer is full"));
    EXPECT_EQ(driver.log_count(), 1U);
    driver.remove(CommandId::remove_publication, rejected);
    world_.pass(3 * kSecond);
    EXPECT_EQ(driver.log_count(), 0U);
}

}  // namespace
}  // namespace tern::driver::testing
