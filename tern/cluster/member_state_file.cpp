#include "tern/cluster/member_state_file.hpp"

#include <fmt/format.h>

#include <array>
#include <cstddef>
#include <cstring>
#include <utility>

#include "tern/archive/checksum.hpp"
#include "tern/base/assert.hpp"
#include "tern/base/error.hpp"
#include "tern/cluster/checked_record.hpp"
#include "tern/cluster/whole_file.hpp"

namespace tern::cluster {
namespace {

constexpr std::uint32_t kMemberStateVersion = 1;
/// The file has a configuration. It is written only at level 1.
constexpr std::uint32_t kVersionWithConfiguration = 2;
/// The version of the fields that a release without them ignores, and erases when it writes the
/// file.
constexpr std::uint32_t kStateExtensionVersion = 1;
/// Version 2 of the first page adds `agrees_since`, and version 3 a field that is no longer used.
/// Earlier ones have zeros there.
constexpr std::uint32_t kPageExtensionVersion = 3;
constexpr std::array kMemberStateMagic{'T', 'E', 'R', 'N', 'S', 'T', 'A', 'T'};

/// The first page of the file (CLF-22.1).
struct StatePage {
    std::int32_t checksum;  // of the rest of the page
    std::uint32_t version;
    std::array<char, 8> magic;
    ClusterIdentity identity;
    std::int32_t member_id;
    std::uint8_t standing;
    std::uint8_t pending;
    std::uint8_t is_sealed;
    std::uint8_t accepts_loss;
    std::uint32_t boot_id_length;
    std::uint32_t recording_count;
    std::array<char, kMaxBootIdLength> boot_id;
    std::array<std::int64_t, MemberState::kMaxDisposableRecordings> recordings;
    std::uint32_t extension_version;
    std::uint32_t is_diverged;
    std::uint64_t origin;
    std::int64_t installed_position;
    std::int64_t agrees_since;
    std::int64_t unused;
    std::array<std::byte, 744> reserved;
};
static_assert(sizeof(StatePage) == 4096);

/// It has a page of its own, so that a torn write cannot damage the state.
struct CommittedSlot {
    std::int32_t checksum;  // of the rest of the slot
    std::int32_t start_time;
    std::int64_t recording_id;
    std::int64_t position;
};

struct TermsSlot {
    std::int32_t checksum;  // of the rest of the slot
    std::uint32_t extension_version;
    StoredTerms terms;
};

struct StateFileImage {
    StatePage page;
    CommittedSlot slot;
    TermsSlot terms;
};

/// It has a page of its own too, and the member list follows it.
struct ConfigurationRecord {
    std::int32_t checksum;  // of the rest of the file
    std::int32_t next_member_id;
    std::int64_t term_id;
    std::int64_t version;
    std::int32_t voter_count;
    std::uint32_t list_length;
};
constexpr std::size_t kConfigurationOffset = 2 * sizeof(StatePage);
constexpr std::size_t kMemberListOffset = kConfigurationOffset + sizeof(ConfigurationRecord);

std::int32_t configuration_checksum(ConstBytes file) {
    return archive::compute_checksum(archive::Checksum::crc32c,
                                     file.subspan(kConfigurationOffset + sizeof(std::int32_t)));
}

void append_configuration(std::vector<std::byte>& file, const Configuration& configuration) {
    const auto list = as_bytes(configuration.member_list);
    file.resize(kMemberListOffset);
    file.insert(file.end(), list.begin(), list.end());
    store(file.data() + kConfigurationOffset,
          ConfigurationRecord{0, configuration.next_member_id, configuration.id.term.value(),
                              configuration.id.version.value(), configuration.voter_count,
                              static_cast<std::uint32_t>(list.size())});
    store(file.data() + kConfigurationOffset, configuration_checksum(file));
}

std::optional<Configuration> read_configuration(ConstBytes file) {
    if (file.size() < kMemberListOffset) return std::nullopt;
    const auto record = load<ConfigurationRecord>(file.data() + kConfigurationOffset);
    const auto list = file.subspan(kMemberListOffset);
    if (record.checksum != configuration_checksum(file) || record.list_length != list.size())
        return std::nullopt;
    const Configuration configuration{
        .id = {rules::Term(record.term_id), rules::Version(record.version)},
        .next_member_id = record.next_member_id,
        .voter_count = record.voter_count,
        .member_list = std::string(as_text(list))};
    return configuration.problem().empty() ? std::optional(configuration) : std::nullopt;
}

CommittedSlot committed_slot(CommittedLog committed) {
    return with_checksum(
        CommittedSlot{0, committed.start_time, committed.recording_id, committed.position});
}

TermsSlot terms_slot(StoredTerms terms) {
    return with_checksum(TermsSlot{0, kStateExtensionVersion, terms});
}

std::optional<MemberState> read_state_page(const StatePage& page) {
    if (page.standing > std::to_underlying(rules::Standing::lost) ||
        page.pending > std::to_underlying(PendingInstall::everything) ||
        page.boot_id_length > page.boot_id.size() ||
        page.recording_count > page.recordings.size()) {
        return std::nullopt;
    }
    return MemberState{.member_id = page.member_id,
                       .identity = page.identity,
                       .standing = static_cast<rules::Standing>(page.standing),
                       .pending = static_cast<PendingInstall>(page.pending),
                       .is_sealed = page.is_sealed != 0,
                       .accepts_loss = page.accepts_loss != 0,
                       .boot_id = {page.boot_id.data(), page.boot_id_length},
                       .disposable_recordings = {page.recordings.begin(),
                                                 page.recordings.begin() + page.recording_count},
                       .origin = page.origin,
                       .installed_position = page.installed_position,
                       .is_diverged = page.is_diverged != 0,
                       .agrees_since = page.agrees_since};
}

StatePage state_page(const MemberState& state) {
    StatePage page{};
    TERN_ASSERT(state.boot_id.size() <= page.boot_id.size() &&
                    state.disposable_recordings.size() <= page.recordings.size(),
                "the state fits its page");
    page.version =
        state.configuration.id.is_set() ? kVersionWithConfiguration : kMemberStateVersion;
    page.magic = kMemberStateMagic;
    page.identity = state.identity;
    page.member_id = state.member_id;
    page.standing = std::to_underlying(state.standing);
    page.pending = std::to_underlying(state.pending);
    page.is_sealed = state.is_sealed ? 1 : 0;
    page.accepts_loss = state.accepts_loss ? 1 : 0;
    page.boot_id_length = static_cast<std::uint32_t>(state.boot_id.size());
    page.recording_count = static_cast<std::uint32_t>(state.disposable_recordings.size());
    std::ranges::copy(state.boot_id, page.boot_id.begin());
    std::ranges::copy(state.disposable_recordings, page.recordings.begin());
    page.extension_version = kPageExtensionVersion;
    page.is_diverged = state.is_diverged ? 1 : 0;
    page.agrees_since = state.agrees_since;
    page.origin = state.origin;
    page.installed_position = state.installed_position;
    return with_checksum(page);
}

}  // namespace

std::string to_string(ClusterIdentity identity) {
    return identity.is_set() ? fmt::format("{:016x}{:016x}", identity.high, identity.low) : "none";
}

std::string_view to_string(rules::Standing standing) {
    constexpr std::array<std::string_view, 3> kNames{"voter", "incomplete", "lost"};
    return kNames.at(std::to_underlying(standing));
}

MemberStateFile::MemberStateFile(platform::Storage& storage, std::string directory)
    : storage_(storage),
      directory_(std::move(directory)),
      path_(platform::join_path(directory_, kMemberStateFileName)) {
    if (!storage_.exists(path_)) return;
    std::vector<std::byte> bytes(kMemberListOffset + kMaxMemberListLength);
    const auto length = storage_.open(path_, platform::Access::read_only)->read_at(0, bytes);
    const auto image = load<StateFileImage>(bytes.data());
    if (image.page.magic == kMemberStateMagic &&
        image.page.checksum == record_checksum(image.page)) {
        if (image.page.version != kMemberStateVersion &&
            image.page.version != kVersionWithConfiguration) {
            throw Error(
                fmt::format("{} has format version {}, but this release of Tern reads only up to "
                            "version {}. Run the "
                            "release that wrote it",
                            path_, image.page.version, kVersionWithConfiguration));
        }
        state_ = read_state_page(image.page);
    }
    if (state_ && image.page.version == kVersionWithConfiguration) {
        const auto configuration = read_configuration(ConstBytes(bytes).first(length));
        if (configuration) {
            state_->configuration = *configuration;
        } else {
            state_.reset();
        }
    }
    is_damaged_ = !state_;
    if (state_ && image.slot.checksum == record_checksum(image.slot)) {
        committed_ = {image.slot.recording_id, image.slot.position, image.slot.start_time};
    }
    if (state_ && image.terms.checksum == record_checksum(image.terms)) terms_ = image.terms.terms;
}

std::vector<std::byte> MemberStateFile::encode(const MemberState& state) const {
    const StateFileImage image{state_page(state), committed_slot(committed_), terms_slot(terms_)};
    std::vector<std::byte> bytes(sizeof image);
    store(bytes.data(), image);
    if (state.configuration.id.is_set()) append_configuration(bytes, state.configuration);
    return bytes;
}

void MemberStateFile::save(const MemberState& state) {
    if (state == state_) return;
    replace_whole_file(storage_, directory_, path_, encode(state));
    state_ = state;
    is_damaged_ = false;
}

void MemberStateFile::save(CommittedLog committed) {
    if (committed == committed_) return;
    committed_ = committed;
    const auto slot = committed_slot(committed);
    storage_.open(path_, platform::Access::read_write)
        ->write_at(sizeof(StatePage), std::as_bytes(std::span(&slot, 1)));
}

void MemberStateFile::save(StoredTerms terms) {
    if (terms == terms_) return;
    storage_.open(path_, platform::Access::read_write)
        ->write_at(offsetof(StateFileImage, terms), record_bytes(terms_slot(terms)));
    terms_ = terms;
}

void MemberStateFile::sync() { storage_.open(path_, platform::Access::read_write)->sync(false); }

}  // namespace tern::cluster
