#include "tern/cluster/service/running_record.hpp"

#include <fmt/format.h>

#include <utility>

#include "tern/cluster/boot_id.hpp"
#include "tern/cluster/service/crc64.hpp"
#include "tern/cluster/whole_file.hpp"

namespace tern::cluster {

std::string RunningRecord::path_of(const std::string& directory, std::int32_t service_id) {
    return platform::join_path(directory, fmt::format("service-{}-running.dat", service_id));
}

RunningRecord::RunningRecord(platform::Storage& storage, const std::string& directory,
                             std::int32_t service_id, std::int64_t started_ms) {
    constexpr std::uint64_t kVersion = 2;
    const std::string path = path_of(directory, service_id);
    const Page first{.boot = crc64(as_bytes(read_boot_id(storage)), kVersion)};
    if (!storage.exists(path) || storage.file_size(path) < std::int64_t{sizeof(Page)})
        replace_whole_file(storage, directory, path, std::as_bytes(std::span(&first, 1)));
    mapping_ = storage.open_mapped(path, platform::Access::read_write);
    page_ = reinterpret_cast<Page*>(mapping_->bytes().data());
    if (page_->boot != first.boot)
        *page_ = {.boot = first.boot, .finished = {INT64_MAX, started_ms}};
    if (const CommandPoint death = std::exchange(page_->running, {}); death != CommandPoint{}) {
        page_->deaths = death == page_->last_death ? page_->deaths + 1 : 1;
        page_->last_death = death;
    }
}

}  // namespace tern::cluster
