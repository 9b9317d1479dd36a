#include "tern/cluster/node_state_file.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <bit>
#include <cstddef>

#include "tern/base/atomic.hpp"
#include "tern/base/error.hpp"
#include "tern/base/math.hpp"
#include "tern/cluster/cluster_types.hpp"
#include "tern/cluster/damaged_file.hpp"

namespace tern::cluster {

namespace {

constexpr std::int32_t kFileVersion = pack_version(0, 3, 0);
constexpr std::int32_t kRaisedVersion = pack_version(127, 3, 0);
constexpr std::int64_t kFirstEntryOffset = 8;

// Entry header (16 bytes) and candidate term body (CLF-11).
constexpr std::int64_t kEntryHeaderLength = 16;
constexpr std::int64_t kTemplateIdOffset = 2;
constexpr std::int64_t kFrameLengthOffset = 8;
constexpr std::uint16_t kCandidateTermTemplate = 301;
constexpr std::uint16_t kFooterTemplate = 304;
constexpr std::uint16_t kSchemaId = 112;
constexpr std::uint16_t kSchemaVersion = 10;
constexpr std::uint16_t kCandidateTermLength = 24;
constexpr std::int64_t kCandidateTermIdOffset = 0;
constexpr std::int64_t kCandidateTimestampOffset = 8;
constexpr std::int64_t kCandidateLogPositionOffset = 16;

/// A copy of the candidate term and its timestamp, beyond the footer (CLF-22.4). Another writer
/// changes the timestamp with the term, so a term that differs alone has been damaged.
struct TermCopy {
    std::uint64_t magic;
    std::int64_t timestamp_ms;
    std::int64_t candidate_term_id;
};
constexpr std::int64_t kTermCopyOffset = 256;
constexpr std::uint64_t kTermCopyMagic = 0x4554'4F56'4E52'4554;  // "TERNVOTE"

void write_entry_header(std::byte* at, std::uint16_t template_id, std::uint16_t block_length) {
    store(at, block_length);
    store(at + kTemplateIdOffset, template_id);
    store(at + 4, kSchemaId);
    store(at + 6, kSchemaVersion);
    store(at + kFrameLengthOffset, static_cast<std::int32_t>(kEntryHeaderLength + block_length));
    store(at + 12, std::int32_t{0});
}

/// Those of a new file.
void write_entries(std::byte* base) {
    auto* const term = base + kFirstEntryOffset + kEntryHeaderLength;
    write_entry_header(base + kFirstEntryOffset, kCandidateTermTemplate, kCandidateTermLength);
    for (const auto offset :
         {kCandidateTermIdOffset, kCandidateTimestampOffset, kCandidateLogPositionOffset}) {
        store(term + offset, std::int64_t{-1});
    }
    write_entry_header(term + kCandidateTermLength, kFooterTemplate, 0);
}

/// Left by a process that was killed, or lost its power, while it made the file: nobody had voted.
bool is_unfinished(ConstBytes file) {
    constexpr std::size_t kHeadLength =
        kFirstEntryOffset + kEntryHeaderLength + kCandidateTermLength + kEntryHeaderLength;
    if (file.size() != kNodeStateFileLength) return false;
    std::array<std::byte, kHeadLength> head{};
    write_entries(head.data());
    return std::ranges::equal(file.first(kHeadLength), head, [](std::byte is, std::byte would_be) {
        return is == std::byte{0} || is == would_be;
    });
}

constexpr std::string_view kNodeStateRemedy =
    "restore the file from a copy. Only in a single-member cluster is it safe to delete it";

[[noreturn]] void refuse(const std::string& path, std::string_view why) {
    throw DamagedFile(fmt::format("{}: {}; {}", path, why, kNodeStateRemedy));
}

}  // namespace

NodeStateFile::NodeStateFile(platform::Storage& storage, const std::string& directory) {
    const auto path = platform::join_path(directory, kNodeStateFileName);
    if (storage.exists(path) && storage.file_size(path) > 0) {
        mapping_ = storage.open_mapped(path, platform::Access::read_write);
        if (!is_unfinished(mapping_->bytes())) {
            locate_candidate_term();
            return;
        }
    } else {
        mapping_ = storage.create_mapped(path, kNodeStateFileLength,
                                         {.exclusive = false, .sparse = false});
    }
    is_new_ = true;
    initialise();
    storage.sync_directory(directory);
}

void NodeStateFile::initialise() {
    auto* base = mapping_->bytes().data();
    candidate_term_offset_ = kFirstEntryOffset + kEntryHeaderLength;
    has_room_for_copy_ = true;
    write_entries(base);
    store_release(base, kFileVersion);  // last: a reader that sees it sees the entries
    mapping_->sync();
}

void NodeStateFile::locate_candidate_term() {
    const auto bytes = mapping_->bytes();
    const auto size = static_cast<std::int64_t>(bytes.size());
    if (size < kFirstEntryOffset + kEntryHeaderLength) {
        refuse(mapping_->path(), fmt::format("the file is too short ({} bytes)", size));
    }
    const auto version = load_acquire<std::int32_t>(bytes.data());
    if (version_major(version) != version_major(kFileVersion) && !is_raised()) {
        const auto is_one_bit_from = [&](std::int32_t valid) {
            return std::has_single_bit(static_cast<unsigned>(version_major(version ^ valid)));
        };
        // A release that keeps the copy has read this file, and later ones avoid such versions.
        if ((is_one_bit_from(kFileVersion) || is_one_bit_from(kRaisedVersion)) &&
            size == kNodeStateFileLength &&
            load<std::uint64_t>(bytes.data() + kTermCopyOffset) == kTermCopyMagic) {
            refuse(mapping_->path(), "a bit of its major version has flipped");
        }
        if (load<std::uint16_t>(bytes.data() + kFirstEntryOffset + 4) != kSchemaId)
            refuse(mapping_->path(), "it has neither a known version nor a known first entry");
        throw Error(fmt::format("{}: mark file major version {} does not match software: {}; {}",
                                mapping_->path(), version_major(version),
                                version_major(kFileVersion), kNodeStateRemedy));
    }
    bool has_footer = false;
    std::int64_t offset = kFirstEntryOffset;
    while (size - offset >= kEntryHeaderLength) {
        const auto* entry = bytes.data() + offset;
        const auto template_id = load<std::uint16_t>(entry + kTemplateIdOffset);
        const auto length = load<std::int32_t>(entry + kFrameLengthOffset);
        if (length < 0) {
            refuse(mapping_->path(), "Message length < 0, file corrupt?");
        }
        if (template_id == kFooterTemplate) has_footer = true;
        if (template_id == kFooterTemplate || length == 0) break;
        if (template_id == kCandidateTermTemplate && candidate_term_offset_ == 0 &&
            length >= kEntryHeaderLength + kCandidateTermLength && size - offset >= length) {
            candidate_term_offset_ = offset + kEntryHeaderLength;
        }
        offset += std::max<std::int64_t>(align_up<std::int64_t>(length, 8), kEntryHeaderLength);
    }
    if (!has_footer) {
        refuse(mapping_->path(), "failed to find NodeStateFooter entry, file corrupt?");
    }
    if (candidate_term_offset_ == 0) {
        refuse(mapping_->path(), "failed to find CandidateTerm entry");
    }
    has_room_for_copy_ =
        offset + kEntryHeaderLength <= kTermCopyOffset && size == kNodeStateFileLength;
    if (!has_room_for_copy_) return;
    const auto copy = load<TermCopy>(bytes.data() + kTermCopyOffset);
    if (copy.magic == kTermCopyMagic && copy.timestamp_ms == timestamp_ms() &&
        copy.candidate_term_id != candidate_term_id()) {
        refuse(mapping_->path(), "the candidate term differs from its copy");
    }
}

bool NodeStateFile::is_raised() const {
    return version_major(load_acquire<std::int32_t>(mapping_->bytes().data())) ==
           version_major(kRaisedVersion);
}

void NodeStateFile::set_raised(bool is_raised) {
    if (is_raised == this->is_raised()) return;
    store_release(mapping_->bytes().data(), is_raised ? kRaisedVersion : kFileVersion);
    mapping_->sync();
}

void NodeStateFile::keep_copy() {
    is_copy_kept_ = has_room_for_copy_;
    write_copy();
}

/// The magic comes last, so a process that is killed here leaves no copy rather than a wrong one.
void NodeStateFile::write_copy() {
    if (!is_copy_kept_) return;
    auto* at = mapping_->bytes().data() + kTermCopyOffset;
    store(at + offsetof(TermCopy, timestamp_ms), timestamp_ms());
    store(at + offsetof(TermCopy, candidate_term_id), candidate_term_id());
    store_release(at, kTermCopyMagic);
}

std::byte* NodeStateFile::field(std::int64_t offset) const {
    if (mapping_ == nullptr) throw Error("node state file is closed");
    return mapping_->bytes().data() + candidate_term_offset_ + offset;
}

std::int64_t NodeStateFile::candidate_term_id() const {
    return load_acquire<std::int64_t>(field(kCandidateTermIdOffset));  // pairs with update()
}

std::int64_t NodeStateFile::log_position() const {
    return load<std::int64_t>(field(kCandidateLogPositionOffset));
}

std::int64_t NodeStateFile::timestamp_ms() const {
    return load<std::int64_t>(field(kCandidateTimestampOffset));
}

void NodeStateFile::update(std::int64_t candidate_term_id, std::int64_t log_position,
                           std::int64_t timestamp_ms) {
    if (is_copy_kept_) store_release(mapping_->bytes().data() + kTermCopyOffset, std::uint64_t{0});
    store(field(kCandidateLogPositionOffset), log_position);
    store(field(kCandidateTimestampOffset), timestamp_ms);
    store_release(field(kCandidateTermIdOffset), candidate_term_id);  // tools read it live
    write_copy();
    mapping_->sync();  // at every sync level: a forgotten vote could elect two leaders in a term
}

std::int64_t NodeStateFile::propose_max(std::int64_t candidate_term_id, std::int64_t log_position,
                                        std::int64_t timestamp_ms) {
    const auto stored = this->candidate_term_id();
    if (candidate_term_id <= stored) return stored;
    update(candidate_term_id, log_position, timestamp_ms);
    return candidate_term_id;
}

void NodeStateFile::close() { mapping_.reset(); }

}  // namespace tern::cluster
