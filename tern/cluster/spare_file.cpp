#include "tern/cluster/spare_file.hpp"

#include <algorithm>
#include <cstdint>

#include "tern/archive/checksum.hpp"
#include "tern/cluster/damaged_file.hpp"
#include "tern/cluster/member_state_file.hpp"
#include "tern/cluster/recording_log.hpp"
#include "tern/cluster/whole_file.hpp"

namespace tern::cluster {
namespace {

constexpr std::uint32_t kSpareVersion = 1;

/// The copy of recording.log follows it, and then that of tern-state.dat.
struct SpareHeader {
    std::int32_t checksum = 0;  // It covers the rest of the file.
    std::uint32_t version = kSpareVersion;
    std::uint64_t recording_log_length = 0;
};

std::int32_t spare_checksum(ConstBytes file) {
    return archive::compute_checksum(archive::Checksum::crc32c, file.subspan(sizeof(std::int32_t)));
}

/// RecordingLog passes over a sector of zeros, with a notice.
bool is_recording_log_intact(platform::Storage& storage, const std::string& directory) {
    try {
        return RecordingLog(storage, directory, RecordingLog::Open::read_only, 0).notices().empty();
    } catch (const DamagedFile&) {
        return false;
    }
}

/// The operator has declared the log of a member that accepts loss to be complete.
MemberState in_need_of_admission(MemberState state) {
    if (!state.accepts_loss) state.standing = std::max(state.standing, rules::Standing::incomplete);
    return state;
}

}  // namespace

void write_spare_file(platform::Storage& storage, const std::string& directory) {
    const MemberStateFile member(storage, directory);
    const auto log =
        read_whole_file(storage, platform::join_path(directory, kRecordingLogFileName));
    if (!member.state() || !is_recording_log_intact(storage, directory)) return;
    const auto state = member.encode(in_need_of_admission(*member.state()));

    std::vector<std::byte> bytes(sizeof(SpareHeader));
    store(bytes.data(), SpareHeader{.recording_log_length = log.size()});
    bytes.insert(bytes.end(), log.begin(), log.end());
    bytes.insert(bytes.end(), state.begin(), state.end());
    store(bytes.data(), spare_checksum(bytes));
    const auto path = platform::join_path(directory, kSpareFileName);
    const auto file = storage.exists(path) ? storage.open(path, platform::Access::read_write)
                                           : storage.create(path, {});
    file->write_at(0, bytes);
    if (file->size() > std::ssize(bytes)) file->truncate(std::ssize(bytes));
}

std::vector<std::string> restore_from_spare_file(platform::Storage& storage,
                                                 const std::string& directory) {
    const auto path = platform::join_path(directory, kSpareFileName);
    const auto log_path = platform::join_path(directory, kRecordingLogFileName);
    if (!storage.exists(path) || !storage.exists(log_path)) return {};
    const auto bytes = read_whole_file(storage, path);
    const auto log = read_whole_file(storage, log_path);
    if (bytes.size() < sizeof(SpareHeader) + log.size()) return {};
    const auto header = load<SpareHeader>(bytes.data());
    // Another length also shows that a tool or an earlier release has gone on without this file.
    if (header.checksum != spare_checksum(bytes) || header.version != kSpareVersion ||
        header.recording_log_length != log.size())
        return {};
    const auto log_copy = ConstBytes(bytes).subspan(sizeof header, log.size());

    std::vector<std::string> restored;
    if (const MemberStateFile member(storage, directory); member.is_damaged()) {
        replace_whole_file(storage, directory, member.path(),
                           ConstBytes(bytes).subspan(sizeof header + log.size()));
        restored.push_back(member.path());
    }
    MemberStateFile member(storage, directory);
    if (member.state() && !std::ranges::equal(log, log_copy) &&
        !is_recording_log_intact(storage, directory)) {
        member.save(in_need_of_admission(*member.state()));
        replace_whole_file(storage, directory, log_path, log_copy);
        restored.push_back(log_path);
    }
    return restored;
}

}  // namespace tern::cluster
