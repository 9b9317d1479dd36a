// tern counter: adds to the total of the built-in service `counter`, and reads it.

#include <fmt/format.h>

#include "tern/observe/text.hpp"
#include "tern/tools/clients/calling_client.hpp"
#include "tern/tools/command.hpp"
#include "tern/tools/json.hpp"

namespace tern::tools {
namespace {

struct CounterOptions {
    ServiceOptions service;
    std::int64_t number = 0;
};

int add(const CounterOptions& options, bool is_query) {
    CallingClient client(options.service);
    if (!is_query) client.require_service("counter", sizeof(std::int64_t));
    const std::string reply = is_query
                                  ? client.cluster().query("")
                                  : client.change(std::as_bytes(std::span(&options.number, 1)));
    const ConstBytes answer = as_bytes(reply);
    if (answer.size() != sizeof(std::int64_t)) {
        throw Error(
            "the response is not a total; check that the cluster runs the `counter` service");
    }
    const auto total = load<std::int64_t>(answer.data());
    say("{}", options.service.json ? to_line({{"total", total}}) : fmt::format("{}", total));
    return kExitSuccess;
}

constexpr std::string_view kCounterHelp =
    "For a cluster whose nodes run `tern node --service counter`. Prints the total.\n\n"
    "Examples:\n"
    "  tern counter add 5\n"
    "  tern counter add -2\n"
    "  tern counter read --endpoints alpha:9000,beta:9000,gamma:9000\n\n";

constexpr std::string_view kCounterExitCodes =
    "\n\nExit codes: 0 success, 1 failure, 2 usage error, 4 unconfirmed: the number\n"
    "was sent and may or may not have been added.";

}  // namespace

void add_counter_command(Command& tern) {
    Command counter = tern.add_command("counter", "Update or read the built-in `counter` service");
    counter.require_command();
    const std::string help =
        fmt::format("{}{}{}", kCounterHelp, kServiceClientHelp, kCounterExitCodes);
    counter.footer(help);
    auto options = std::make_shared<CounterOptions>();
    const auto add_one = [&](const std::string& name, const std::string& description) {
        Command command = counter.add_command(name, description);
        add_service_options(command, options->service);
        command.footer(help);
        command.run_for_code([options, is_query = name == "read"] {
            return run_confirmed([&] { return add(*options, is_query); });
        });
        return command;
    };
    add_one("add", "Add a number")
        .add_option("NUMBER", options->number, "A signed 64-bit integer")
        .required();
    add_one("read", "Print the total");
}

}  // namespace tern::tools
