// The memory of a log that frees its pages follows the data in flight.

#include "tests/data_path/host.hpp"

namespace tern::data_path {
namespace {

using LogMemory = Hosts;

TEST_F(LogMemory, OfAGroupIsSmallWhileAllDestinationsKeepUp) {
    driver::DriverContext context;
    context.frees_group_pages = true;
    context.perform_storage_checks = false;
    Host& host = start(context);
    const auto publication = host.aeron().add_exclusive_publication(
        "aeron:udp?control-mode=manual|term-length=64m|fc=min|pub-wnd=1m", kStream);
    const std::string destination = "aeron:udp?endpoint=" + free_endpoint();
    const auto subscription = host.aeron().add_subscription(destination, kStream);
    publication->add_destination(destination);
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
    for (const char* kind : {"/publications/", "/images/"}) {
        const std::string directory = host.driver().aeron_directory() + kind;
        const std::string log = directory + platform_.storage.list(directory).at(0);
        EXPECT_LT(platform_.storage.allocated_size(log), 16 << 20) << log;
    }
}

}  // namespace
}  // namespace tern::data_path
