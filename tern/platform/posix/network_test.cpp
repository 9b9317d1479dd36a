// Real sockets on loopback: what a peer sees of trains, with every combination of offloads.

#include "tern/platform/posix/network.hpp"
#include "tern/base/duration.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/mman.h>
#include <sys/socket.h>

#include <atomic>
#include <bit>
#include <cerrno>
#include <numeric>
#include <thread>

#include "tern/platform/idle_strategy.hpp"
#include "tern/platform/posix/clock.hpp"
#include "tern/platform/posix/file_descriptor.hpp"
#include "tern/platform/posix/socket_poller.hpp"
#include "tern/platform/posix/udp_socket.hpp"
#include "tern/platform/posix/wake_set.hpp"

namespace tern::platform::posix {
namespace {

constexpr std::int64_t kDeadlineNs = 5'000'000'000;

SocketAddress loopback() { return SocketAddress::ipv4({127, 0, 0, 1}, 0); }

std::vector<std::byte> pattern(std::size_t length) {
    std::vector<std::byte> bytes(length);
    std::uint32_t state = 7;
    for (auto& byte : bytes) {
        state = state * 1664525 + 1013904223;
        byte = static_cast<std::byte>(state >> 24);
    }
    return bytes;
}

std::unique_ptr<UdpSocket> open_socket(Network& network, UdpSocketOptions options = {}) {
    if (options.bind_address.empty()) options.bind_address = loopback();
    options.receive_buffer_length = 4 << 20;
    auto socket = network.open(options);
    EXPECT_TRUE(socket.has_value()) << socket.error().text;
    return std::move(*socket);
}

/// Datagrams as a peer sees them, until `count` of them or the deadline.
std::vector<std::string> receive(UdpSocket& socket, std::size_t count, std::size_t span = 8) {
    PosixClock clock;
    std::vector<std::string> received;
    std::vector<Datagram> batch(span);
    const std::int64_t deadline_ns = clock.nano_time() + kDeadlineNs;
    while (received.size() < count && clock.nano_time() < deadline_ns) {
        const std::size_t got = socket.receive(batch);
        for (std::size_t i = 0; i < got; ++i) received.emplace_back(as_text(batch[i].bytes));
    }
    return received;
}

std::vector<std::string> segments_of(ConstBytes bytes, std::size_t length) {
    std::vector<std::string> segments;
    for (std::size_t at = 0; at < bytes.size(); at += length) {
        segments.emplace_back(as_text(bytes.subspan(at, std::min(length, bytes.size() - at))));
    }
    return segments;
}

class Trains : public testing::TestWithParam<std::tuple<bool, bool>> {
  protected:
    PosixNetwork network_{Offload{std::get<0>(GetParam()), std::get<1>(GetParam())}};
    std::unique_ptr<UdpSocket> sender_ = open_socket(network_);
    std::unique_ptr<UdpSocket> receiver_ = open_socket(network_);
    SocketAddress to_ = receiver_->local_address();
};

std::string offloads_name(const testing::TestParamInfo<std::tuple<bool, bool>>& offloads) {
    return std::string(std::get<0>(offloads.param) ? "Gso" : "Plain") +
           (std::get<1>(offloads.param) ? "Gro" : "Plain");
}

INSTANTIATE_TEST_SUITE_P(Offloads, Trains, testing::Combine(testing::Bool(), testing::Bool()),
                         offloads_name);

TEST_P(Trains, ArriveAsOrdinaryDatagrams) {
    const auto bytes = pattern(10 * 1408 + 96);
    const Train train{bytes, 1408, &to_};
    const SendResult result = sender_->send({&train, 1});
    EXPECT_EQ(result.error, 0);
    EXPECT_EQ(result.bytes, std::ssize(bytes));
    EXPECT_EQ(receive(*receiver_, 11), segments_of(bytes, 1408));
}

TEST_P(Trains, TakeNoMemoryOnceTheirSocketIsClosed) {
    const auto bytes = pattern(40'000);
    const auto page_length = static_cast<std::uintptr_t>(::getpagesize());
    // An allocator may return only its first large blocks to the kernel.
    for (int i = 0; i < 3; ++i) {
        receiver_ = open_socket(network_);
        to_ = receiver_->local_address();
        const Train train{bytes, 40'000, &to_};
        ASSERT_EQ(sender_->send({&train, 1}).bytes, std::ssize(bytes));
        Datagram datagram;
        const std::int64_t deadline_ns = PosixClock().nano_time() + kDeadlineNs;
        while (receiver_->receive({&datagram, 1}) == 0)
            ASSERT_LT(PosixClock().nano_time(), deadline_ns);
        const auto middle = std::bit_cast<std::uintptr_t>(&datagram.bytes[20'000]);
        receiver_.reset();
        unsigned char residency = 0;
        ::mincore(std::bit_cast<void*>(middle - (middle % page_length)), 1, &residency);
        EXPECT_EQ(residency % 2, 0) << i;
    }
}

TEST_P(Trains, LongerThanTheKernelTakesAtOnce) {
    for (const std::size_t segment : {32UZ, 1408UZ, 9000UZ, 40000UZ}) {
        const auto bytes = pattern(segment * 150 / (segment / 1000 + 1) + 11);
        const Train train{bytes, static_cast<std::uint32_t>(segment), &to_};
        EXPECT_EQ(sender_->send({&train, 1}).bytes, std::ssize(bytes));
        const auto expected = segments_of(bytes, segment);
        EXPECT_EQ(receive(*receiver_, expected.size()), expected) << segment;
    }
}

TEST_P(Trains, SeveralToSeveralDestinationsInOneCall) {
    auto other = open_socket(network_);
    const SocketAddress to_other = other->local_address();
    const auto bytes = pattern(5000);
    const std::array trains{Train{ConstBytes(bytes).first(3000), 1000, &to_},
                            Train{ConstBytes(bytes).subspan(3000), 1500, &to_other},
                            Train{ConstBytes(bytes).first(64), 64, &to_}};
    EXPECT_EQ(sender_->send(trains).bytes, 5064);
    auto expected = segments_of(ConstBytes(bytes).first(3000), 1000);
    expected.emplace_back(as_text(ConstBytes(bytes).first(64)));
    EXPECT_EQ(receive(*receiver_, 4), expected);
    EXPECT_EQ(receive(*other, 2), segments_of(ConstBytes(bytes).subspan(3000), 1500));
}

TEST_P(Trains, WhatTheCallersSpanDoesNotHoldComesWithTheNextCall) {
    const auto bytes = pattern(100 * 200);
    const Train train{bytes, 200, &to_};
    sender_->send({&train, 1});
    EXPECT_EQ(receive(*receiver_, 100, 3), segments_of(bytes, 200));
    std::array<Datagram, 1> none;
    EXPECT_EQ(receiver_->receive(none), 0U);
}

TEST_P(Trains, AFullSocketBufferIsAShortCountOfWholeDatagrams) {
    UdpSocketOptions options;
    options.bind_address = loopback();
    options.send_buffer_length = 4096;
    auto small = network_.open(options);
    ASSERT_TRUE(small.has_value());
    const auto bytes = pattern(1 << 20);
    const Train train{bytes, 1000, &to_};
    const SendResult result = (*small)->send({&train, 1});
    EXPECT_TRUE(result.error == 0) << result.error;
    EXPECT_TRUE(result.bytes == std::ssize(bytes) || result.bytes % 1000 == 0) << result.bytes;
}

TEST_P(Trains, ABrokenDestinationIsAnErrorAndEndsThePrefix) {
    const SocketAddress nowhere = loopback();  // port 0
    const auto bytes = pattern(4000);
    const std::array trains{Train{bytes, 1000, &to_}, Train{bytes, 1000, &nowhere}};
    const SendResult result = sender_->send(trains);
    EXPECT_EQ(result.bytes, 4000);
    EXPECT_EQ(result.error, EINVAL);
    EXPECT_EQ(dynamic_cast<PosixUdpSocket&>(*sender_).segmentation(), std::get<0>(GetParam()));
    EXPECT_EQ(receive(*receiver_, 4), segments_of(bytes, 1000));
}

TEST_P(Trains, APollerTellsWhichSocketsHaveSomething) {
    auto other = open_socket(network_);
    auto poller = network_.make_poller();
    poller->add(*receiver_, 17);
    poller->add(*other, 23);
    std::array<std::uint64_t, 4> tokens;
    EXPECT_EQ(poller->poll(tokens), 0U);

    const auto bytes = pattern(4000);
    const Train train{bytes, 1000, &to_};
    sender_->send({&train, 1});
    std::array<Datagram, 1> one;
    for (int i = 0; i < 4; ++i) {  // also while datagrams lie in the socket's own slots
        ASSERT_GE(poller->poll(tokens), 1U) << i;
        EXPECT_EQ(tokens[0], 17U);
        EXPECT_EQ(receiver_->receive(one), 1U);
    }
    EXPECT_EQ(poller->poll(tokens), 0U);

    const SocketAddress to_other = other->local_address();
    const Train second{bytes, 1000, &to_other};
    sender_->send({&second, 1});
    poller->remove(*other);
    EXPECT_EQ(poller->poll(tokens), 0U);
    receiver_.reset();  // leaves the poller by itself
    EXPECT_EQ(poller->poll(tokens), 0U);
}

class SocketPollers : public testing::TestWithParam<Readiness> {};
INSTANTIATE_TEST_SUITE_P(Ways, SocketPollers, testing::Values(Readiness::told, Readiness::asked),
                         [](const auto& instance) {
                             return instance.param == Readiness::told ? "Told" : "Asked";
                         });

TEST_P(SocketPollers, TellOfManySocketsAsOfFew) {
    PosixNetwork network;
    auto sender = open_socket(network);
    const auto poller = std::make_unique<PosixSocketPoller>(GetParam());
    std::vector<std::unique_ptr<UdpSocket>> sockets;
    const auto expect_all_told = [&] {
        std::vector<std::uint64_t> expected;
        for (std::size_t i = 0; i < sockets.size(); ++i) {
            const SocketAddress to = sockets[i]->local_address();
            const auto bytes = pattern(100);
            const Train train{bytes, 100, &to};
            ASSERT_EQ(sender->send({&train, 1}).bytes, 100);
            expected.push_back(i);
        }
        std::vector<std::uint64_t> tokens(2 * kFewSockets);
        tokens.resize(poller->poll(tokens));
        EXPECT_THAT(tokens, testing::UnorderedElementsAreArray(expected));
        for (const auto& socket : sockets) EXPECT_EQ(receive(*socket, 1).size(), 1U);
        EXPECT_EQ(poller->poll(tokens), 0U);
    };
    for (int round = 0; round < 2; ++round) {
        while (sockets.size() < kFewSockets + 4) {
            sockets.push_back(open_socket(network));
            poller->add(*sockets.back(), sockets.size() - 1);
            if (sockets.size() % 5 == 0) expect_all_told();
        }
        while (sockets.size() > 4) {
            sockets.pop_back();  // leaves the poller by itself
            if (sockets.size() % 5 == 4) expect_all_told();
        }
    }
}

TEST(SocketPoller, ReadsTheLastActiveSocketDirectlyOnlyWhileItsThreadSpins) {
    PosixNetwork network;
    auto sender = open_socket(network);
    PosixSocketPoller poller;
    const std::array sockets{open_socket(network), open_socket(network)};
    for (std::size_t i = 0; i < sockets.size(); ++i) poller.add(*sockets[i], i);
    std::array<std::uint64_t, 4> tokens{};
    ASSERT_EQ(poller.poll(tokens), 0U);
    if (!ReadinessRing::open()) GTEST_SKIP() << "io_uring is not available";
    const auto deliver_to = [&](std::size_t index) {
        const SocketAddress to = sockets.at(index)->local_address();
        const auto bytes = pattern(100);
        const Train train{bytes, 100, &to};
        ASSERT_EQ(sender->send({&train, 1}).bytes, 100);
        ASSERT_EQ(poller.poll(tokens), 1U);
        ASSERT_EQ(tokens[0], index);
        ASSERT_EQ(receive(*sockets.at(index), 1).size(), 1U);
    };
    for (const std::size_t index : {1U, 0U}) {
        deliver_to(index);
        EXPECT_EQ(poller.poll(tokens), 0U);
        make_idle_strategy("spin")->idle(0);
        ASSERT_EQ(poller.poll(tokens), 1U);
        EXPECT_EQ(tokens[0], index);
        std::array<Datagram, 1> none;
        EXPECT_EQ(sockets.at(index)->receive(none), 0U);
        EXPECT_EQ(poller.poll(tokens), 0U);
    }
}

/// Idle strategies park there: who waits for a datagram does not wait for a timer.
TEST_P(SocketPollers, EndTheParksOfWhoPollsWhenSomethingArrives) {
    PosixNetwork network;
    auto sender = open_socket(network);
    PosixSocketPoller poller(GetParam());
    const std::array sockets{open_socket(network), open_socket(network)};
    for (std::size_t i = 0; i < sockets.size(); ++i) poller.add(*sockets[i], i);
    std::array<std::uint64_t, 4> tokens{};
    ASSERT_EQ(poller.poll(tokens), 0U);
    const auto is_woken = [](std::int64_t within_ns) {
        return WakeSet::of_this_thread().park(within_ns);
    };
    EXPECT_FALSE(is_woken(1));
    const SocketAddress to = sockets[1]->local_address();
    const auto bytes = pattern(100);
    const Train train{bytes, 100, &to};
    ASSERT_EQ(sender->send({&train, 1}).bytes, 100);
    EXPECT_TRUE(is_woken(60 * kNanosPerSecond));
    std::thread([&] { EXPECT_FALSE(is_woken(1)); }).join();
    EXPECT_EQ(receive(*sockets[1], 1).size(), 1U);
    EXPECT_FALSE(is_woken(1));
}

/// The kernel tells one thread only; an invoker's may change, and end.
TEST_P(SocketPollers, TellWhicheverThreadPolls) {
    PosixNetwork network;
    auto sender = open_socket(network);
    PosixSocketPoller poller(GetParam());
    const std::array sockets{open_socket(network), open_socket(network)};
    for (std::size_t i = 0; i < sockets.size(); ++i) poller.add(*sockets[i], i);
    const auto expect_told = [&](std::size_t index) {
        const SocketAddress to = sockets[index]->local_address();
        const auto bytes = pattern(100);
        const Train train{bytes, 100, &to};
        ASSERT_EQ(sender->send({&train, 1}).bytes, 100);
        std::array<std::uint64_t, 4> tokens{};
        ASSERT_EQ(poller.poll(tokens), 1U);
        EXPECT_EQ(tokens[0], index);
        EXPECT_EQ(receive(*sockets[index], 1).size(), 1U);
        EXPECT_EQ(poller.poll(tokens), 0U);
    };
    for (int round = 0; round < 10; ++round) {
        std::thread([&] { expect_told(0); }).join();
        std::thread([&] { expect_told(1); }).join();
        expect_told(0);
    }
}

/// Reads as a duty cycle does, until two in a row find nothing, since a socket may be told of in
/// vain; returns how many datagrams came.
std::size_t read_all_told(SocketPoller& poller,
                          std::span<const std::unique_ptr<UdpSocket>> sockets) {
    std::size_t received = 0;
    std::array<Datagram, 64> batch;
    for (int fruitless = 0; fruitless < 2; ++fruitless) {
        std::array<std::uint64_t, 2 * kFewSockets> tokens{};
        const std::size_t count = poller.poll(tokens);
        for (std::size_t i = 0; i < count; ++i) {
            const std::size_t last = sockets[tokens[i]]->receive(batch);
            received += last;
            if (last > 0) fruitless = -1;
        }
    }
    return received;
}

std::size_t send_to_each(UdpSocket& sender, std::span<const std::unique_ptr<UdpSocket>> sockets) {
    const auto bytes = pattern(32);
    for (const auto& socket : sockets) {
        const SocketAddress to = socket->local_address();
        const Train train{bytes, 32, &to};
        EXPECT_EQ(sender.send({&train, 1}).bytes, 32);
    }
    return sockets.size();
}

TEST(ReadinessRing, ForgetsASocketThatHasAPendingEvent) {
    const auto ring = ReadinessRing::open();
    if (!ring) GTEST_SKIP() << "io_uring is not available";
    PosixNetwork network;
    const std::array sockets{open_socket(network)};
    ASSERT_TRUE(ring->watch(dynamic_cast<PosixUdpSocket&>(*sockets[0]).fd(), 1));
    send_to_each(*sockets[0], sockets);
    ring->forget(1);
    ring->ask();
    while (ring->next()) continue;
    send_to_each(*sockets[0], sockets);
    ring->ask();
    EXPECT_FALSE(ring->next());
}

/// The first socket has been so busy that its spinning thread no longer watches it.
class AnUnwatchedSocket : public ::testing::Test {
  protected:
    void SetUp() override {
        if (!ReadinessRing::open()) GTEST_SKIP() << "io_uring is not available";
        add_sockets(2);
        keep_busy(0);
    }
    void add_sockets(std::size_t count) {
        for (std::size_t i = 0; i < count; ++i) {
            sockets_.push_back(open_socket(network_));
            poller_.add(*sockets_.back(), sockets_.size() - 1);
        }
    }
    void keep_busy(std::size_t index) {
        for (std::uint64_t i = 0; i < 2 * kEventsBeforeUnwatching; ++i) {
            WakeSet::of_this_thread().note_spin();
            send_to_each(*sender_, std::span(sockets_).subspan(index, 1));
            ASSERT_EQ(read_all_told(poller_, sockets_), 1U);
        }
        std::array<std::uint64_t, 4> tokens{};
        ASSERT_EQ(poller_.poll(tokens), 1U) << "it is read without an event or a spin";
        ASSERT_EQ(tokens[0], index);
    }
    void expect_all_read() {
        EXPECT_EQ(read_all_told(poller_, sockets_), 0U);
        const std::size_t sent = send_to_each(*sender_, sockets_);
        EXPECT_EQ(read_all_told(poller_, sockets_), sent);
    }
    void TearDown() override { WakeSet::of_this_thread().park(1); }

    PosixNetwork network_;
    std::unique_ptr<UdpSocket> sender_ = open_socket(network_);
    PosixSocketPoller poller_;
    std::vector<std::unique_ptr<UdpSocket>> sockets_;
};

TEST_F(AnUnwatchedSocket, EndsParksOnceItsThreadStopsSpinning) {
    for (int round = 0; round < 3; ++round) {
        send_to_each(*sender_, std::span(sockets_).first(1));
        EXPECT_TRUE(WakeSet::of_this_thread().park(kDeadlineNs));
        EXPECT_EQ(read_all_told(poller_, sockets_), 1U);
        EXPECT_FALSE(WakeSet::of_this_thread().park(1));
    }
}

TEST_F(AnUnwatchedSocket, CostsABusyThreadNoSystemCall) {
    std::array<std::uint64_t, 4> tokens{};
    for (std::uint64_t i = 0; i < kBusyPollsBeforeWatching; ++i) read_all_told(poller_, sockets_);
    EXPECT_EQ(poller_.poll(tokens), 0U);
    expect_all_read();
}

TEST_F(AnUnwatchedSocket, IsStillReadWhenAnotherTakesItsPlace) {
    expect_all_read();
    keep_busy(1);
    expect_all_read();
    sockets_.pop_back();
    expect_all_read();
}

TEST_F(AnUnwatchedSocket, IsStillReadAmongManyAndByAnotherThread) {
    add_sockets(kFewSockets);
    expect_all_read();
    sockets_.resize(2);
    keep_busy(0);
    std::thread([&] { expect_all_read(); }).join();
}

/// Whoever makes an embedded driver need not be who drives it.
TEST_P(SocketPollers, TellOfSocketsThatCameAndWentInAnotherThread) {
    PosixNetwork network;
    auto sender = open_socket(network);
    std::vector<std::unique_ptr<UdpSocket>> sockets;
    PosixSocketPoller poller(GetParam());
    for (int round = 0; round < 10; ++round) {
        std::thread([&] {
            sockets.push_back(open_socket(network));
            poller.add(*sockets.back(), sockets.size() - 1);
            auto passing = open_socket(network);
            poller.add(*passing, 100);
            passing.reset();
        }).join();
        const std::size_t sent = send_to_each(*sender, sockets);
        EXPECT_EQ(read_all_told(poller, sockets), sent) << round;
    }
}

/// Whoever drives the poller was away, and more has happened than the kernel keeps events for.
TEST_P(SocketPollers, TellAfterALongTurnWithManyDatagrams) {
    PosixNetwork network;
    auto sender = open_socket(network);
    std::vector<std::unique_ptr<UdpSocket>> sockets;
    PosixSocketPoller poller(GetParam());
    for (std::size_t i = 0; i < 4; ++i) {
        sockets.push_back(open_socket(network));
        poller.add(*sockets.back(), i);
    }
    EXPECT_EQ(read_all_told(poller, sockets), 0U);
    for (int round = 0; round < 3; ++round) {
        std::size_t sent = 0;
        while (sent < 3'000) sent += send_to_each(*sender, sockets);
        EXPECT_EQ(read_all_told(poller, sockets), sent);
        sent = send_to_each(*sender, sockets);
        EXPECT_EQ(read_all_told(poller, sockets), sent) << "afterwards";
    }
}

TEST_P(SocketPollers, TellAfterManySocketsCameAndWent) {
    PosixNetwork network;
    auto sender = open_socket(network);
    const auto passing = open_socket(network);
    std::vector<std::unique_ptr<UdpSocket>> sockets;
    PosixSocketPoller poller(GetParam());
    sockets.push_back(open_socket(network));
    poller.add(*sockets.front(), 0);
    EXPECT_EQ(read_all_told(poller, sockets), 0U);
    for (int i = 0; i < 3'000; ++i) {
        poller.add(*passing, 1);
        poller.remove(*passing);
    }
    for (int i = 0; i < 3; ++i) {
        const std::size_t sent = send_to_each(*sender, sockets);
        EXPECT_EQ(read_all_told(poller, sockets), sent) << i;
    }
}

/// What arrives while the kernel is asked can leave it saying that there is more, when there is
/// nothing. The last datagram of a stream must not hold the duty cycle until another comes.
TEST_P(SocketPollers, ReturnThoughNothingMoreArrives) {
    PosixNetwork network;
    auto sender = open_socket(network);
    std::vector<std::unique_ptr<UdpSocket>> sockets;
    for (int i = 0; i < 4; ++i) sockets.push_back(open_socket(network));
    std::atomic<std::size_t> received{0};
    std::jthread duty_cycle([&](const std::stop_token& stop) {
        PosixSocketPoller poller(GetParam());
        for (std::size_t i = 0; i < sockets.size(); ++i) poller.add(*sockets[i], i);
        while (!stop.stop_requested()) {
            received += read_all_told(poller, sockets);
            std::this_thread::yield();
        }
    });
    PosixClock clock;
    const std::int64_t end_ns = clock.nano_time() + kNanosPerSecond;  // it takes two idle CPUs
    for (std::size_t sent = 0; clock.nano_time() < end_ns;) {
        sent += send_to_each(*sender, sockets);
        const std::int64_t deadline_ns = clock.nano_time() + kDeadlineNs;
        while (received < sent && clock.nano_time() < deadline_ns) std::this_thread::yield();
        EXPECT_EQ(received, sent);
    }
    duty_cycle.request_stop();
    send_to_each(*sender, sockets);  // for one that is held
}

/// An application that drives an embedded driver has system calls of its own. What the kernel does
/// for an event must not look like a signal to them.
TEST_P(SocketPollers, InterruptNoSystemCallOfTheThreadThatPolls) {
    PosixNetwork network;
    auto sender = open_socket(network);
    std::vector<std::unique_ptr<UdpSocket>> sockets;
    sockets.push_back(open_socket(network));
    sockets.push_back(open_socket(network));
    const FileDescriptor begun(::eventfd(0, EFD_CLOEXEC));
    const FileDescriptor sent(::eventfd(0, EFD_CLOEXEC));
    constexpr int kRounds = 100;
    int interrupted = 0;
    std::thread application([&] {  // a new one: nothing is left of what others polled here
        PosixSocketPoller poller(GetParam());
        for (std::size_t i = 0; i < sockets.size(); ++i) poller.add(*sockets[i], i);
        const FileDescriptor own(::epoll_create1(EPOLL_CLOEXEC));
        epoll_event event{.events = EPOLLIN, .data = {}};
        EXPECT_EQ(::epoll_ctl(own.get(), EPOLL_CTL_ADD, sent.get(), &event), 0);
        for (int round = 0; round < kRounds; ++round) {
            read_all_told(poller, sockets);
            ::eventfd_write(begun.get(), 1);
            while (::epoll_wait(own.get(), &event, 1, -1) != 1) ++interrupted;
            eventfd_t count = 0;
            ::eventfd_read(sent.get(), &count);
        }
    });
    for (int round = 0; round < kRounds; ++round) {
        eventfd_t count = 0;
        ::eventfd_read(begun.get(), &count);
        send_to_each(*sender, sockets);
        ::eventfd_write(sent.get(), 1);
    }
    application.join();
    EXPECT_EQ(interrupted, 0);
}

/// Whoever closes and binds again, and whatever is left of the threads that polled.
TEST_P(SocketPollers, HoldNoPort) {
    PosixNetwork network;
    UdpSocketOptions options;
    options.bind_address = open_socket(network)->local_address();
    std::array<std::uint64_t, 4> tokens{};
    for (int round = 0; round < 200; ++round) {
        PosixSocketPoller poller(GetParam());
        auto socket = network.open(options);
        ASSERT_TRUE(socket.has_value()) << round << ": " << socket.error().text;
        poller.add(**socket, 1);
        const auto poll = [&] { static_cast<void>(poller.poll(tokens)); };
        round % 2 == 0 ? poll() : std::thread(poll).join();
    }
}

TEST(UdpSocket, GoesOnWithoutOffloadWhenTheKernelRefusesIt) {
    PosixNetwork network;
    auto sender = open_socket(network);
    auto receiver = open_socket(network);
    const SocketAddress to = receiver->local_address();
    auto& posix_socket = dynamic_cast<PosixUdpSocket&>(*sender);
    const int on = 1;  // without checksums the kernel segments nothing: EIO
    ASSERT_EQ(::setsockopt(posix_socket.fd(), SOL_SOCKET, SO_NO_CHECK, &on, sizeof(on)), 0);
    ASSERT_TRUE(posix_socket.segmentation());

    const auto bytes = pattern(100 * 500 + 3);
    const Train train{bytes, 500, &to};
    EXPECT_EQ(sender->send({&train, 1}).bytes, std::ssize(bytes));
    EXPECT_EQ(receive(*receiver, 101), segments_of(bytes, 500));
    EXPECT_FALSE(posix_socket.segmentation());
}

TEST(UdpSocket, TellsTheSourceAndTheTimestampAndAllowsWriting) {
    PosixNetwork network;
    UdpSocketOptions options;
    options.receive_timestamps = true;
    auto sender = open_socket(network);
    auto receiver = open_socket(network, options);
    const SocketAddress to = receiver->local_address();
    const auto bytes = pattern(100);
    const Train train{bytes, 100, &to};
    const std::int64_t before_ns = PosixClock{}.epoch_ns();
    sender->send({&train, 1});
    std::array<Datagram, 2> received;
    ASSERT_EQ(receiver->receive(received), 1U);
    EXPECT_EQ(received[0].source, sender->local_address());
    EXPECT_NEAR(static_cast<double>(received[0].receive_timestamp_ns),
                static_cast<double>(before_ns), 1e9);
    received[0].bytes[0] = std::byte{1};
}

TEST(UdpSocket, FollowsItsPeerFromLoopbackToAnotherNetworkAndBack) {
    const auto elsewhere = SocketAddress::ipv4({192, 0, 2, 1}, 9);
    PosixNetwork network;
    UdpSocketOptions options;
    options.bind_address = SocketAddress::ipv4({0, 0, 0, 0}, 0);
    // Where there is no other network, nobody gets there.
    const bool is_reachable = open_socket(network, options)->connect(elsewhere);

    auto receiver = open_socket(network);
    const SocketAddress to = receiver->local_address();
    options.peer = to;
    auto sender = open_socket(network, options);
    const std::uint16_t port = sender->local_address().port();
    EXPECT_EQ(sender->connect(elsewhere), is_reachable);
    EXPECT_EQ(sender->local_address().port(), port);
    for (int i = 0; i < 2; ++i) {
        EXPECT_TRUE(sender->connect(to));
        EXPECT_EQ(sender->local_address(), SocketAddress::ipv4({127, 0, 0, 1}, port));
        const auto bytes = pattern(100);
        const Train train{bytes, 100, &to};
        EXPECT_EQ(sender->send({&train, 1}).bytes, 100);
        EXPECT_EQ(receive(*receiver, 1).size(), 1U);
    }
}

TEST(UdpSocket, AnEmptyDatagramIsADatagram) {
    PosixNetwork network;
    auto sender = open_socket(network);
    auto receiver = open_socket(network);
    const int fd = dynamic_cast<PosixUdpSocket&>(*sender).fd();
    sockaddr_storage to{};
    socklen_t length = sizeof(to);
    ::getsockname(dynamic_cast<PosixUdpSocket&>(*receiver).fd(), reinterpret_cast<sockaddr*>(&to),
                  &length);
    ASSERT_EQ(::sendto(fd, "", 0, 0, reinterpret_cast<sockaddr*>(&to), length), 0);
    EXPECT_EQ(receive(*receiver, 1), std::vector<std::string>{""});
}

TEST(UdpSocket, SpeaksIpv6) {
    PosixNetwork network;
    UdpSocketOptions options;
    options.bind_address = *SocketAddress::parse("[::1]:0");
    auto opened = network.open(options);
    if (!opened) GTEST_SKIP() << "no IPv6 loopback: " << opened.error().text;
    auto receiver = open_socket(network, options);
    const SocketAddress to = receiver->local_address();
    EXPECT_EQ(to.host(), "::1");
    const auto bytes = pattern(3000);
    const Train train{bytes, 1000, &to};
    (*opened)->send({&train, 1});
    EXPECT_EQ(receive(*receiver, 3), segments_of(bytes, 1000));
}

TEST(UdpSocket, IsReachedByTheTextOfItsLinkLocalAddress) {
    PosixNetwork network;
    const auto interfaces = network.interfaces();
    const auto found = std::ranges::find_if(interfaces, [](const NetworkInterface& each) {
        return each.up && each.address.scope_id() != 0;
    });
    if (found == interfaces.end()) GTEST_SKIP() << "no interface has a link-local address";
    UdpSocketOptions options;
    options.bind_address = *network.resolve(found->address.host(), 0, false);
    auto receiver = open_socket(network, options);
    auto sender = open_socket(network, options);
    const auto to = SocketAddress::parse(receiver->local_address().to_string());
    ASSERT_TRUE(to) << to.error();
    const auto bytes = pattern(100);
    const Train train{bytes, 100, &*to};
    EXPECT_EQ(sender->send({&train, 1}).bytes, 100);
    EXPECT_EQ(receive(*receiver, 1).size(), 1U);
}

TEST(UdpSocket, JoinsAMulticastGroup) {
    PosixNetwork network;
    UdpSocketOptions options;
    options.bind_address = SocketAddress::ipv4({0, 0, 0, 0}, 0);
    options.multicast_group = SocketAddress::ipv4({224, 20, 30, 39}, 0);
    options.multicast_interface = loopback();
    options.reuse_address = true;
    auto receiver = open_socket(network, options);
    UdpSocketOptions sender_options;
    sender_options.multicast_interface = loopback();
    sender_options.multicast_ttl = 4;
    auto sender = open_socket(network, sender_options);
    const SocketAddress to = options.multicast_group.with_port(receiver->local_address().port());
    const auto bytes = pattern(700);
    const Train train{bytes, 300, &to};
    ASSERT_EQ(sender->send({&train, 1}).error, 0);
    EXPECT_EQ(receive(*receiver, 3), segments_of(bytes, 300));
}

TEST(UdpSocket, HearsNothingOfTheGroupsThatOthersJoined) {
    PosixNetwork network;
    UdpSocketOptions options;
    options.bind_address = SocketAddress::ipv4({0, 0, 0, 0}, 0);
    options.multicast_group = SocketAddress::ipv4({224, 20, 30, 39}, 0);
    options.multicast_interface = loopback();
    options.reuse_address = true;
    auto receiver = open_socket(network, options);
    options.bind_address = receiver->local_address();
    options.multicast_group = SocketAddress::ipv4({224, 20, 30, 41}, 0);
    auto other = open_socket(network, options);

    const std::uint16_t port = receiver->local_address().port();
    const SocketAddress to = SocketAddress::ipv4({224, 20, 30, 39}, port);
    const SocketAddress to_other = SocketAddress::ipv4({224, 20, 30, 41}, port);
    const auto bytes = pattern(200);
    const std::array trains{Train{ConstBytes(bytes).first(100), 100, &to_other},
                            Train{ConstBytes(bytes).subspan(100), 100, &to}};
    UdpSocketOptions sender_options;
    sender_options.multicast_interface = loopback();
    ASSERT_EQ(open_socket(network, sender_options)->send(trains).bytes, 200);
    EXPECT_EQ(receive(*other, 1).front(), as_text(trains[0].bytes));
    EXPECT_EQ(receive(*receiver, 1).front(), as_text(trains[1].bytes));
    std::array<Datagram, 1> none;
    EXPECT_EQ(other->receive(none), 0U);
    EXPECT_EQ(receiver->receive(none), 0U);
}

TEST(Network, AnAddressInUseIsAnErrorThatNamesIt) {
    PosixNetwork network;
    auto first = open_socket(network);
    UdpSocketOptions options;
    options.bind_address = first->local_address();
    const auto second = network.open(options);
    ASSERT_FALSE(second.has_value());
    EXPECT_THAT(second.error().text, testing::HasSubstr(first->local_address().to_string()));
    EXPECT_THAT(second.error().text, testing::HasSubstr("in use"));
}

TEST(Network, ResolvesNamesAndNumbers) {
    PosixNetwork network;
    EXPECT_EQ(network.resolve("localhost", 9, false)->to_string(), "127.0.0.1:9");
    EXPECT_EQ(network.resolve("10.1.2.3", 80, true)->to_string(), "10.1.2.3:80");
    EXPECT_EQ(network.resolve("[::1]", 7, false)->to_string(), "[::1]:7");
    const auto missing = network.resolve("no-such-host.invalid", 1, false);
    ASSERT_FALSE(missing.has_value());
    EXPECT_THAT(missing.error(), testing::HasSubstr("no-such-host.invalid"));
}

TEST(Network, KnowsTheLoopbackInterfaceAndTheBufferLimits) {
    PosixNetwork network;
    const auto interfaces = network.interfaces();
    const auto found = std::ranges::find_if(interfaces, [](const NetworkInterface& candidate) {
        return candidate.loopback && candidate.address.family() == SocketAddress::Family::ipv4;
    });
    ASSERT_NE(found, interfaces.end());
    EXPECT_EQ(found->address.host(), "127.0.0.1");
    EXPECT_EQ(found->prefix_length, 8);
    EXPECT_TRUE(found->up);
    EXPECT_GT(found->index, 0U);
    EXPECT_GT(network.buffer_limits().default_receive, 0U);
    EXPECT_GT(network.buffer_limits().max_receive, 0U);
}

}  // namespace
}  // namespace tern::platform::posix
