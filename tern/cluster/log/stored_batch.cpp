#include "tern/cluster/log/stored_batch.hpp"

#include <utility>

#include "tern/cluster/batch_entry.hpp"

namespace tern::cluster {

std::deque<CopiedMessage> calls_in_batch(const StoredMessage& entry, std::int64_t from) {
    std::deque<CopiedMessage> messages;
    if (!is_batch_entry(entry.bytes)) return messages;
    std::string header(as_text(entry.bytes.first(kSessionHeaderLength)));
    set_template_id(std::as_writable_bytes(std::span(header)),
                    wire::cluster::SessionMessageHeader::kId.id);
    CallBatchReader calls(entry.bytes.subspan(kSessionHeaderLength));
    for (ConstBytes call = calls.next(); !call.empty(); call = calls.next()) {
        const std::int64_t end = entry.begin + offset_of_call(calls);
        if (end < from) continue;
        messages.push_back(
            {entry.begin, end, entry.first_frame, header + std::string(as_text(call))});
    }
    return messages;
}

std::optional<CopiedMessage> batch_up_to(StoredMessageReader& reader, std::int64_t limit) {
    const std::int64_t begin = reader.position();
    if (begin >= std::min(limit, reader.end())) return std::nullopt;
    const auto [header, payload] = reader.read_frame(begin);
    if (!is_batch_entry(payload)) return std::nullopt;
    std::int64_t end = begin;
    std::size_t length = 0;
    CallBatchReader calls(payload.subspan(kSessionHeaderLength));
    while (!calls.next().empty() && begin + offset_of_call(calls) <= limit) {
        end = begin + offset_of_call(calls);
        length = kSessionHeaderLength + calls.length_read();
    }
    if (length == 0) return std::nullopt;
    return CopiedMessage{begin, end, header, std::string(as_text(payload.first(length)))};
}

}  // namespace tern::cluster
