#include "tern/node/bucket/snapshot_upload.hpp"

#include <fmt/format.h>

#include "tern/cluster/client/packed.hpp"
#include "tern/cluster/restore/recording_copy.hpp"
#include "tern/node/bucket/frame_chunks.hpp"
#include "tern/platform/in_parallel.hpp"

namespace tern::node::bucket {

void create_all(const SealedBucket& bucket, platform::Storage& storage,
                std::span<const NamedObject> objects) {
    platform::in_parallel(storage, kParallelUploads, objects.size(), [&](std::size_t i) {
        bucket.create(objects[i].name, objects[i].content);
    });
}

SnapshotUpload::SnapshotUpload(const cluster::StoredLog& log, const SnapshotSummary& summary,
                               const SnapshotContents& previous)
    : storage_(log.storage()), summary_(summary) {
    for (std::int32_t id = cluster::kConsensusModuleServiceId;; ++id) {
        const auto entries = log.snapshots(id);
        if (entries.empty()) break;
        const auto entry =
            std::ranges::find(entries, summary.position, &cluster::RecordingLogEntry::log_position);
        if (entry == entries.end())
            throw Error(
                fmt::format("the snapshot at position {} lacks service {}", summary.position, id));
        const auto& recording = recordings_.emplace_back(
            cluster::find_recording(storage_, log.directories().archive, entry->recording_id));
        if (recording.has_partial_frame || recording.end <= recording.start())
            throw Error(recording.describe_partial_frame());
        contents_.parts.push_back({*entry, cluster::describe_recording(storage_, recording)});
    }
    for (const auto& directory :
         cluster::StoreDirectory::all(storage_, log.directories().cluster)) {
        const auto checkpoint = directory.at(cluster::StoreFile::checkpoint, summary.position);
        if (!checkpoint) continue;
        const auto known = std::ranges::find(previous.stores, directory.service_id(),
                                             &SnapshotContents::Store::service_id);
        const bool is_known = known != previous.stores.end();
        summary_.is_full = summary_.is_full && !is_known;
        contents_.stores.push_back({directory.service_id(), *checkpoint});
        walks_.push_back(std::make_unique<cluster::CheckpointCopy>(
            directory, *checkpoint, is_known ? known->checkpoint.root : cluster::kZeroPageHash));
    }
    if (contents_.stores.size() < previous.stores.size())
        throw Error(fmt::format("the snapshot at position {} lacks a store's checkpoint",
                                summary.position));
}

NamedObject SnapshotUpload::next_frames() {
    const cluster::StoredRecording& recording = recordings_[part_];
    cluster::StoredMessageReader reader(storage_, recording, 0);
    FrameChunk chunk =
        read_chunk(reader, position_.value_or(recording.start()), recording.end, /*is_log=*/false);
    if (chunk.bytes.empty()) throw Error(recording.describe_partial_frame());
    NamedObject object{part_name(summary_, part_, contents_.parts[part_].object_count++),
                       std::move(chunk.bytes)};
    position_ = chunk.to;
    if (chunk.to == recording.end) {
        position_.reset();
        ++part_;
    }
    return object;
}

NamedObject SnapshotUpload::next_pages() {
    constexpr int kPages = kObjectLength / cluster::kStorePageLength;
    SnapshotContents::Store& store = contents_.stores[store_];
    cluster::CheckpointCopy& walk = *walks_[store_];
    NamedObject object{pages_name(summary_, store.service_id, store.object_count++), {}};
    object.content.reserve(kObjectLength + (kPages * sizeof(cluster::PageAddress)));
    walk.on_read([&](cluster::PageAddress address, const cluster::StorePage& page) {
        cluster::append_packed(object.content, address);
        object.content += as_text(page);
    });
    walk.verify(kPages);
    if (walk.is_complete()) ++store_;
    return object;
}

void SnapshotUpload::read() {
    if (!unsent_.empty()) return;
    while (unsent_.size() < kParallelUploads && !is_read_) {
        is_read_ = part_ == recordings_.size() && store_ == walks_.size();
        if (is_read_) {
            unsent_.push_back({contents_name(summary_), encode_document(contents_)});
        } else {
            unsent_.push_back(part_ < recordings_.size() ? next_frames() : next_pages());
        }
        summary_.bytes += std::ssize(unsent_.back().content);
    }
}

bool SnapshotUpload::send(const SealedBucket& bucket) {
    create_all(bucket, storage_, unsent_);
    unsent_.clear();
    return is_read_;
}

}  // namespace tern::node::bucket
