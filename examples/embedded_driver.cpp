// A media driver inside of the program that uses it.
//
//   example_embedded_driver AERON_DIR hello world

#include <fmt/format.h>

#include "tern/client/aeron.hpp"
#include "tern/driver/media_driver.hpp"
#include "tern/platform/idle_strategy.hpp"

namespace {

constexpr std::string_view kGreetings = "aeron:ipc";
constexpr std::int32_t kStream = 1001;

void run(const std::string& aeron_directory, const std::vector<std::string>& lines) {
    // Other processes can use it, too. It ends after the client: what was opened last closes first.
    tern::driver::DriverContext settings;
    settings.aeron_directory = aeron_directory;
    const auto driver = tern::driver::MediaDriver::launch(settings);
    tern::client::Context context;
    context.aeron_directory = aeron_directory;
    const auto aeron = tern::client::Aeron::connect(context);

    const auto subscription = aeron->add_subscription(kGreetings, kStream);
    const auto publication = aeron->add_publication(kGreetings, kStream);
    const auto idle = tern::platform::make_idle_strategy("backoff");
    const auto print = [](tern::ConstBytes line, const tern::client::Header&) {
        fmt::print("{}\n", tern::as_text(line));
    };
    for (const std::string& line : lines) {
        while (publication->offer(line) < 0) idle->idle(0);
        while (subscription->poll(print, 1) == 0) idle->idle(0);
    }
}

}  // namespace

int main(int argc, char** argv) {
    if (argc < 3) {
        fmt::print(stderr, "usage: {} AERON_DIR LINE...\n", argv[0]);
        return 2;
    }
    try {
        run(argv[1], {argv + 2, argv + argc});
        return 0;
    } catch (const std::exception& error) {
        fmt::print(stderr, "{}\n", error.what());
        return 1;
    }
}
