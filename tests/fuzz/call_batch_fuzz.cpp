// A batch of calls or replies, as a client, a leader or a stored log may present it.

#include <vector>

#include "tern/cluster/batch_entry.hpp"
#include "tern/cluster/client/extended_call.hpp"
#include "tests/fuzz/target.hpp"

using namespace tern;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    std::vector<std::byte> batch(fuzz::input(data, size).begin(), fuzz::input(data, size).end());
    if (cluster::CallBatchReader(batch).count() == 0) return 0;
    // The leader's one decision must hold for every call, whatever the sender has claimed.
    if (cluster::ExtendedCall::needs_decision(batch, cluster::CallEnvelope::kBatchVersion))
        cluster::ExtendedCall::decide(batch, true, false, true);
    cluster::CallBatchReader reader(batch);
    cluster::CallBatch packed_again;
    bool is_packed = true;
    std::int32_t offset = 0;
    for (ConstBytes message = reader.next(); !message.empty(); message = reader.next()) {
        const auto envelope = cluster::CallEnvelope::read(message);
        fuzz::require(envelope && cluster::offset_of_call(reader) > offset);
        offset = cluster::offset_of_call(reader);
        const auto call =
            cluster::ExtendedCall::read(message.subspan(cluster::CallEnvelope::kLength));
        fuzz::require(envelope->kind != cluster::CallEnvelope::Kind::extended || !call ||
                      (!call->is_trusted && call->attributes.consumer.empty() &&
                       call->attributes.operation == cluster::CallOperation::command));
        // A sender begins no batch with a long message, although a receiver accepts one.
        is_packed = is_packed && packed_again.add(message);
        fuzz::require(is_packed || packed_again.count() == 0);
    }
    fuzz::require(!is_packed || packed_again.bytes().size() == size);
    return 0;
}
