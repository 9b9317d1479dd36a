// Pays out the holds of example_bank_member, and tells the bank. It can be killed at any moment
// without paying twice, because the provider knows each payout by the id of its hold.
//
//   example_bank_worker alpha:9000,beta:9000,gamma:9000 DIRECTORY

#include <fmt/format.h>

#include <cstdio>
#include <filesystem>
#include <fstream>

#include "tern/cluster/client/typed_json.hpp"
#include "tern/node/embedded_client.hpp"

namespace {

/// This mock provider keeps a file for each idempotency key, so a repeated request changes nothing.
void request_payout(const std::filesystem::path& directory, const std::string& key,
                    const std::string& payout) {
    std::filesystem::create_directories(directory);
    std::ofstream file(directory / key);
    if (!(file << payout << '\n' << std::flush)) throw tern::Error("the provider has failed");
}

[[noreturn]] void work(tern::cluster::ExactlyOnceClient& bank, const char* provider) {
    tern::cluster::EventCursor done;
    for (const auto& consumer : bank.event_status().consumers) {
        if (consumer.name == "payouts") done = consumer.cursor;
    }
    for (;;) {
        for (const auto& event : bank.read_events(done)) {
            const nlohmann::json hold = nlohmann::json::parse(event.data).at("hold");
            request_payout(provider, hold.dump(), event.data);
            tern::cluster::call_handler(bank, "paid", {{"hold", hold}},
                                        {.cursor = event.cursor, .consumer = "payouts"});
            done = event.cursor;
            fmt::print("paid {}\n", event.data);
            std::fflush(stdout);
        }
    }
}

}  // namespace

int main(int argc, char** argv) try {
    if (argc != 3) {
        std::fputs("usage: example_bank_worker MEMBERS DIRECTORY\n", stderr);
        return 2;
    }
    tern::cluster::ClusterClientContext context;
    context.ingress_endpoints = argv[1];
    work(*tern::node::exactly_once_client(context), argv[2]);
} catch (const std::exception& error) {
    std::fprintf(stderr, "%s. Start the worker again, and it continues where it stopped.\n",
                 error.what());
    return 1;
}
