// Requests and snapshot records for the reply table, and responses for the call window.

#include <algorithm>
#include <vector>

#include "tern/cluster/client/call_window.hpp"
#include "tern/cluster/service/reply_table.hpp"
#include "tests/fuzz/target.hpp"

using namespace tern;

namespace {

constexpr cluster::ExactlyOnceLimits kSmallLimits{.client_timeout_ns = kNanosPerSecond,
                                                  .max_clients = 3,
                                                  .max_bytes_per_client = 256,
                                                  .max_bytes = 512};
using Records = std::vector<std::vector<std::byte>>;

struct ZeroRandom final : platform::Random {
    std::uint64_t next_u64() noexcept override { return 0; }
};

Records save(const cluster::ReplyTable& table) {
    Records records;
    table.save([&](ConstBytes record) { records.emplace_back(record.begin(), record.end()); });
    return records;
}

void serve(cluster::ReplyTable& table, ConstBytes message, std::int64_t now_ns) {
    const auto request = cluster::CallEnvelope::read(message);
    if (request && table.decide(*request, request->registration % 2, now_ns).is_new_command)
        table.store(message);
}

}  // namespace

/// The input is a series of messages, each after a byte with its length. That byte is also the time
/// that passes before the message.
extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    cluster::ReplyTable served(kSmallLimits);
    cluster::ReplyTable loaded(kSmallLimits);
    bool is_loaded = false;
    ZeroRandom random;
    cluster::CallId last_id = 0;
    cluster::CallWindow window(
        {.on_result = [&](const auto& result) { fuzz::require(result.id == ++last_id); },
         .timeout_ns = kNanosPerSecond},
        random);
    std::int64_t now_ns = 0;
    for (ConstBytes rest = fuzz::input(data, size); !rest.empty();) {
        const std::size_t length =
            std::min(static_cast<std::size_t>(rest.front()), rest.size() - 1);
        const ConstBytes message = rest.subspan(1, length);
        rest = rest.subspan(1 + length);
        now_ns += static_cast<std::int64_t>(length) * kNanosPerMilli;

        serve(served, message, now_ns);
        fuzz::require(served.client_count() <= kSmallLimits.max_clients &&
                      served.stored_bytes() <= kSmallLimits.max_bytes);
        if (is_loaded) {
            serve(loaded, message, now_ns);
        } else {
            fuzz::allow_errors([&] { is_loaded = loaded.load(message); });
        }
        static_cast<void>(window.add(message));
        window.advance(now_ns);
        while (!window.next_message().empty()) window.on_sent();
        window.on_message(message);
    }
    const Records records = save(served);
    cluster::ReplyTable copy(kSmallLimits);
    for (const auto& record : records) copy.load(record);
    fuzz::require(save(copy) == records);
    return 0;
}
