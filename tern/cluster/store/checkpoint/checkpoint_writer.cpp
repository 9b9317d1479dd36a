#include "tern/cluster/store/checkpoint/checkpoint_writer.hpp"

namespace tern::cluster {

CheckpointWriter::CheckpointWriter(const StoreDirectory& directory, std::int64_t position,
                                   const PageHash& earlier_root)
    : pool_(directory), pack_(directory, position), root_(earlier_root), path_(1) {
    pool_.read({0, root_}, path_.front().page);
}

void CheckpointWriter::write(std::uint32_t number, const StorePage& page) {
    if (number >= TreePlace::kMaxPages) throw Error("a store cannot be larger than 8 TiB");
    const PageAddress address = TreePlace::address_of_page(number);
    while (!path_.back().place.covers(address)) close_node();
    while (path_.back().place.level > 1) {
        const std::uint32_t index = path_.back().place.index_towards(address);
        Node child{path_.back().place.child(index), {}};
        pool_.read({child.place.address, child_hash(path_.back().page, index)}, child.page);
        path_.push_back(child);
    }
    put(address, page);
}

void CheckpointWriter::close_node() {
    const Node node = path_.back();
    path_.pop_back();
    put(node.place.address, node.page);
}

/// The page is the root, or a child of the path's last node.
void CheckpointWriter::put(PageAddress address, const StorePage& page) {
    std::byte* const entry =
        path_.empty() ? root_.data()
                      : path_.back().page.data() +
                            (path_.back().place.index_towards(address) * sizeof(PageHash));
    const PageHash hash = hash_page(page);
    if (hash != load<PageHash>(entry) && hash != kZeroPageHash) pack_.append(address, page);
    store(entry, hash);
}

PageHash CheckpointWriter::finish(std::int64_t page_count) {
    store(path_.front().page.data() + kPageCountOffset, page_count);
    while (!path_.empty()) close_node();
    pack_.seal();
    return root_;
}

}  // namespace tern::cluster
