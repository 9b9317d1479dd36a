#include "tern/cluster/store/checkpoint/pack.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "tern/base/planted_fault.hpp"
#include "tern/cluster/word_hash.hpp"

namespace tern::cluster {
namespace {

struct PackFooter {
    std::array<char, 8> mark{'T', 'E', 'R', 'N', 'P', 'A', 'C', 'K'};
    std::uint32_t format = 1;
    std::uint32_t run_count = 0;
    std::uint64_t checksum = 0;

    [[nodiscard]] std::uint64_t checksum_with(ConstBytes runs) const {
        return mix_bytes(mix_word(format, run_count), runs);
    }
};

}  // namespace

bool free_end_of(platform::File& file) {
    constexpr std::int64_t kFreedAtOnce = 4 << 20;
    const std::int64_t size = std::max<std::int64_t>(file.size() - kFreedAtOnce, 0);
    file.truncate(size);
    if (size > 0) file.sync(true);
    return size > 0;
}

std::optional<PackIndex> PackIndex::read(platform::File& file) {
    PackFooter footer;
    const std::int64_t end = file.size() - std::int64_t{sizeof footer};
    if (end < 0 || file.read_at(end, std::as_writable_bytes(std::span(&footer, 1))) < sizeof footer)
        return std::nullopt;
    const std::int64_t begin = end - (footer.run_count * std::int64_t{sizeof(Run)});
    if (footer.mark != PackFooter{}.mark || begin < offset_of_slot(footer.run_count))
        return std::nullopt;
    PackIndex index;
    index.runs_.resize(footer.run_count);
    const Bytes runs = std::as_writable_bytes(std::span(index.runs_));
    if (file.read_at(begin, runs) < runs.size() || footer.checksum != footer.checksum_with(runs))
        return std::nullopt;
    if (footer.format != PackFooter{}.format) {
        throw Error(fmt::format("{} has format {}, which needs a later release of Tern",
                                file.path(), footer.format));
    }
    std::int64_t next_address = 0;
    for (const Run& run : index.runs_) {
        if (run.address < next_address ||
            offset_of_slot(run.slot) + offset_of_slot(run.count) > begin)
            return std::nullopt;
        next_address = std::int64_t{run.address} + run.count;
    }
    return next_address <= TreePlace{}.end() ? std::optional(std::move(index)) : std::nullopt;
}

std::optional<std::uint32_t> PackIndex::slot_of(PageAddress address) const {
    const auto next = std::ranges::upper_bound(runs_, address, {}, &Run::address);
    if (next == runs_.begin()) return std::nullopt;
    const Run& run = *std::prev(next);
    const std::uint32_t skipped = address - run.address;
    return skipped < run.count ? std::optional(run.slot + skipped) : std::nullopt;
}

PackWriter::~PackWriter() {
    try {
        if (file_) directory_.remove(StoreFile::open_pack, name_);
    } catch (const std::exception&) {  // NOLINT(bugprone-empty-catch): The next start deletes it.
    }
}

void PackWriter::append(PageAddress address, const StorePage& page) {
    constexpr std::uint32_t kPagesPerWrite = 64;
    has_failed_ = true;
    if (!file_) {
        directory_.create();
        name_ = directory_.unused_pack_name(position_);
        file_ = directory_.storage().create(directory_.path(StoreFile::open_pack, name_), {});
    }
    if (runs_.empty() || runs_.back().address + runs_.back().count != address)
        runs_.push_back({address, 0, page_count_});
    ++runs_.back().count;
    buffer_.insert(buffer_.end(), page.begin(), page.end());
    if (++page_count_ % kPagesPerWrite == 0) flush();
    if (page_count_ % kPagesPerSync == 0) file_->sync(false);
    has_failed_ = false;
}

void PackWriter::flush() {
    file_->write_at(length_, buffer_);
    length_ += std::ssize(buffer_);
    buffer_.clear();
}

void PackWriter::seal() {
    if (has_failed_) throw Error("a pack cannot be completed after a failed write");
    if (!file_) return;
    has_failed_ = true;
    std::ranges::sort(runs_, {}, &PackIndex::Run::address);
    const ConstBytes runs = std::as_bytes(std::span(runs_));
    PackFooter footer{.run_count = static_cast<std::uint32_t>(runs_.size())};
    footer.checksum = footer.checksum_with(runs);
    for (const ConstBytes part : {runs, ConstBytes(std::as_bytes(std::span(&footer, 1)))})
        buffer_.insert(buffer_.end(), part.begin(), part.end());
    flush();
    if (!planted(Fault::checkpoint_not_synced)) file_->sync(true);
    directory_.storage().rename(directory_.path(StoreFile::open_pack, name_),
                                directory_.path(StoreFile::pack, name_));
    file_.reset();
    runs_.clear();
    length_ = page_count_ = 0;
    directory_.sync();
    has_failed_ = false;
}

}  // namespace tern::cluster
