#include "tern/cluster/service/snapshot_records.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "tern/base/error.hpp"
#include "tern/client/exclusive_publication.hpp"
#include "tern/client/fragment_assembler.hpp"
#include "tern/client/image.hpp"

namespace tern::cluster {

namespace {

constexpr std::string_view kRecordsMark = "TERNREC1";
constexpr std::uint32_t kEndOfRecords = UINT32_MAX;
/// Enough to make a message's own costs small. The log may have smaller terms.
constexpr std::size_t kRecordsMessageLength = 64 * 1024;
constexpr int kRecordsFragmentLimit = 16;

}  // namespace

SnapshotWriter::SnapshotWriter(Cluster& cluster, client::ExclusivePublication& snapshot)
    : cluster_(cluster),
      snapshot_(snapshot),
      message_length_(std::min(static_cast<std::size_t>(snapshot.max_message_length()),
                               kRecordsMessageLength)) {
    message_.reserve(message_length_);
    append(as_bytes(kRecordsMark));
}

void SnapshotWriter::write(ConstBytes record) {
    if (record.size() > kMaxSnapshotRecordLength) {
        throw Error(fmt::format("a snapshot record of {} bytes exceeds the maximum of {}",
                                record.size(), kMaxSnapshotRecordLength));
    }
    append_length(static_cast<std::uint32_t>(record.size()));
    append(record);
}

void SnapshotWriter::finish() {
    append_length(kEndOfRecords);
    flush();
}

void SnapshotWriter::append_length(std::uint32_t length) {
    std::array<std::byte, sizeof(length)> bytes;
    store(bytes.data(), length);
    append(bytes);
}

void SnapshotWriter::append(ConstBytes bytes) {
    while (!bytes.empty()) {
        const ConstBytes part =
            bytes.first(std::min(bytes.size(), message_length_ - message_.size()));
        message_.insert(message_.end(), part.begin(), part.end());
        bytes = bytes.subspan(part.size());
        if (message_.size() < message_length_) continue;
        flush();
        cluster_.idle(1);  // A member on one thread records its log here.
    }
}

void SnapshotWriter::flush() {
    if (message_.empty()) return;
    for (;;) {
        const std::int64_t result = snapshot_.offer(message_);
        if (result > 0) break;
        if (result != client::kBackPressured && result != client::kAdminAction) {
            throw Error(fmt::format("snapshot not written: {}", client::offer_result_name(result)));
        }
        cluster_.idle();
    }
    message_.clear();
}

void SnapshotRecords::take(ConstBytes payload) {
    if (is_complete_) throw Error("the snapshot has data after its end marker");
    rest_.insert(rest_.end(), payload.begin(), payload.end());
    ConstBytes unread = rest_;
    if (!has_begun_) {
        const std::size_t length = std::min(unread.size(), kRecordsMark.size());
        if (as_text(unread.first(length)) != kRecordsMark.substr(0, length)) {
            throw Error("the snapshot was not written as records (TERNREC1)");
        }
        if (length < kRecordsMark.size()) return;
        has_begun_ = true;
        unread = unread.subspan(length);
    }
    while (unread.size() >= sizeof(std::uint32_t)) {
        const auto length = load<std::uint32_t>(unread.data());
        const ConstBytes behind = unread.subspan(sizeof(length));
        if (length == kEndOfRecords) {
            if (!behind.empty()) throw Error("the snapshot has data after its end marker");
            is_complete_ = true;
            return;
        }
        if (length > kMaxSnapshotRecordLength) {
            throw Error(fmt::format("invalid snapshot record length: {} bytes", length));
        }
        if (behind.size() < length) break;
        on_record_(behind.first(length));
        unread = behind.subspan(length);
    }
    rest_.erase(rest_.begin(), rest_.end() - static_cast<std::ptrdiff_t>(unread.size()));
}

void read_snapshot(Cluster& cluster, client::Image& snapshot, const RecordHandler& on_record) {
    SnapshotRecords records(on_record);
    client::ImageFragmentAssembler<> assembler(
        [&](ConstBytes message, const client::Header&) { records.take(message); });
    while (!records.is_complete()) {
        const int fragments = snapshot.poll(assembler, kRecordsFragmentLimit);
        if (fragments == 0 && (snapshot.is_closed() || snapshot.is_end_of_stream())) {
            throw Error("the snapshot ended before the state was complete");
        }
        cluster.idle(fragments);
    }
}

}  // namespace tern::cluster
