// The memory of a log that frees its pages follows the data in flight.

#include "tests/data_path/host.hpp"

namespace tern::data_path {
namespace {

class LogMemory : public Hosts {
  protected:
    void stream(client::ExclusivePublication* publication, client::Subscription* subscription) {
        await([&] { return publication->is_connected() && subscription->is_connected(); },
              "a connection");

        // The stream passes through the whole log, and then through its beginning again.
        constexpr std::int64_t kMessages = 200'000;
        std::vector<std::byte> sent(1'024, std::byte{1});
        std::vector<std::byte> expected = sent;
        std::int64_t offered = 0;
        std::int64_t received = 0;
        std::int64_t intact = 0;
        store(sent.data(), offered);
        const auto check = [&](ConstBytes message, const client::Header&) {
            store(expected.data(), received++);
            if (as_text(message) == as_text(expected)) ++intact;
        };
        await(
            [&] {
                while (offered < kMessages && publication->offer(sent) > 0)
                    store(sent.data(), ++offered);
                subscription->poll(check, 1'000);
                return received == kMessages;
            },
            "the stream");
        EXPECT_EQ(intact, kMessages);
    }

    void expect_small(Host& host, const char* kind) {
        const std::string directory = host.driver().aeron_directory() + kind;
        const std::string log = directory + platform_.storage.list(directory).at(0);
        EXPECT_LT(platform_.storage.allocated_size(log), 16 << 20) << log;
    }

    Host& start_host(bool frees_group_pages) {
        driver::DriverContext context;
        context.frees_group_pages = frees_group_pages;
        context.perform_storage_checks = false;
        return start(context);
    }
};

TEST_F(LogMemory, OfAGroupIsSmallWhileAllDestinationsKeepUp) {
    Host& host = start_host(true);
    const auto publication = host.aeron().add_exclusive_publication(
        "aeron:udp?control-mode=manual|term-length=64m|fc=min|pub-wnd=1m", kStream);
    const std::string destination = "aeron:udp?endpoint=" + free_endpoint();
    const auto subscription = host.aeron().add_subscription(destination, kStream);
    publication->add_destination(destination);
    stream(publication.get(), subscription.get());
    expect_small(host, "/publications/");
    expect_small(host, "/images/");
}

TEST_F(LogMemory, IsSmallWithFreePages) {
    for (const std::string& medium :
         {"udp?endpoint=" + free_endpoint() + "|", std::string("ipc?")}) {
        Host& host = start_host(false);
        const std::string channel =
            "aeron:" + medium + "term-length=64m|pub-wnd=1m|free-pages=true";
        const auto publication = host.aeron().add_exclusive_publication(channel, kStream);
        const auto subscription = host.aeron().add_subscription(channel, kStream);
        stream(publication.get(), subscription.get());
        expect_small(host, "/publications/");
        if (medium.starts_with("udp")) expect_small(host, "/images/");
    }
}

}  // namespace
}  // namespace tern::data_path
