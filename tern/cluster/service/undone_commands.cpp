#include "tern/cluster/service/undone_commands.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "tern/base/planted_fault.hpp"
#include "tern/cluster/client/packed.hpp"
#include "tern/cluster/service/crc64.hpp"
#include "tern/cluster/whole_file.hpp"

namespace tern::cluster {
namespace {

constexpr std::uint64_t kUndoneVersion = 1;
constexpr std::size_t kMaxCauseLength = 1024;
/// A start from an earlier snapshot, after the latest has been damaged, needs the older commands.
constexpr std::size_t kKeptBeforeSnapshot = 1000;

}  // namespace

std::string encode_undone(const UndoneCauses& causes) {
    std::string bytes;
    append_packed(bytes, kUndoneVersion);
    for (const auto& [command, cause] : causes) {
        append_packed(bytes, command);
        append_packed(bytes, std::uint64_t{cause.size()});
        bytes += cause;
    }
    append_packed(bytes, crc64(as_bytes(bytes)));
    return bytes;
}

UndoneCauses decode_undone(ConstBytes bytes) {
    PackedReader whole(bytes, "the list of undone commands");
    const ConstBytes content = whole.bytes(bytes.size() - std::min(bytes.size(), std::size_t{8}));
    whole.require(whole.value<std::uint64_t>() == crc64(content), "its checksum is wrong");
    PackedReader reader(content, "the list of undone commands");
    reader.require(reader.value<std::uint64_t>() == kUndoneVersion, "its version is unknown");
    UndoneCauses causes;
    while (!reader.rest().empty()) {
        const auto command = reader.value<CommandPoint>();
        causes[command] = as_text(reader.bytes(reader.value<std::uint64_t>()));
    }
    return causes;
}

UndoneCommands::UndoneCommands(platform::Storage& storage, std::string directory,
                               std::int32_t service_id, std::int64_t start_position)
    : storage_(storage),
      directory_(std::move(directory)),
      path_(platform::join_path(directory_, fmt::format("service-{}-undone.dat", service_id))) {
    if (!storage.exists(path_) || planted(Fault::undone_command_forgotten)) return;
    try {
        causes_ = decode_undone(read_whole_file(storage, path_));
    } catch (const platform::StorageError&) {
        throw;
    } catch (const Error&) {  // NOLINT(bugprone-empty-catch): If it matters, the member diverges.
    }
    auto older = static_cast<std::size_t>(
        std::distance(causes_.begin(), causes_.lower_bound({start_position, 0})));
    for (; older > kKeptBeforeSnapshot; --older) causes_.erase(causes_.begin());
}

void UndoneCommands::undo(CommandPoint command, std::string_view cause) {
    causes_[command] = cause.substr(0, kMaxCauseLength);
    replace_whole_file(storage_, directory_, path_, as_bytes(encode_undone(causes_)));
}

void UndoneCommands::erase_causes(std::int64_t position) {
    UndoneCauses erased = causes_;
    for (auto& [command, cause] : erased) {
        if (command.position < position) cause = "the cause has been erased";
    }
    if (erased == causes_) return;
    replace_whole_file(storage_, directory_, path_, as_bytes(encode_undone(erased)));
    causes_ = std::move(erased);
}

}  // namespace tern::cluster
