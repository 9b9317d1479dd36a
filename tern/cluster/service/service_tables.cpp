#include "tern/cluster/service/service_tables.hpp"

#include <fmt/format.h>

#include "tern/cluster/client/packed.hpp"

namespace tern::cluster {

void ServiceTables::save(std::int32_t service_version,
                         const std::function<void(ConstBytes)>& write) {
    const bool has_events = events(service_version) != nullptr;
    if (has_events || keys_.size() > 0) {
        std::string first(kReplyTableMark);
        append_packed(
            first, Contents{.has_replies = static_cast<std::uint16_t>(replies_.client_count() > 0),
                            .has_events = static_cast<std::uint16_t>(has_events),
                            .key_count = keys_.size()});
        write(as_bytes(first));
    }
    replies_.save(write);
    keys_.save(write);
    if (has_events) events_.save(write);
}

bool ServiceTables::load(std::int32_t service_version, ConstBytes record) {
    if (!std::exchange(has_begun_loading_, true) && ReplyTable::is_first_record(record)) {
        const ConstBytes rest = record.subspan(kReplyTableMark.size());
        if (rest.size() == sizeof(Contents) &&
            tern::load<Contents>(rest.data()).version == unread_.version) {
            unread_ = tern::load<Contents>(rest.data());
            events_.use_version(service_version);
            return true;
        }
        unread_.has_replies = 1;
    }
    if (unread_.has_replies != 0) {
        if (replies_.load(record)) unread_.has_replies = 0;
    } else if (unread_.key_count > 0) {
        keys_.load(record);
        --unread_.key_count;
    } else if (unread_.has_events != 0) {
        has_loaded_events_ = events_.load(record);
        if (has_loaded_events_) unread_.has_events = 0;
    } else {
        return false;
    }
    return true;
}

void ServiceTables::finish_loading(std::int32_t service_version) {
    if (unread_ != Contents{}) throw Error("the snapshot ends inside its exactly-once table");
    if (has_loaded_events_ || events(service_version) == nullptr) return;
    throw Error(
        fmt::format("service version {} has run without events. To enable them, implement version "
                    "{} as well, and set since_version to it",
                    service_version, service_version + 1));
}

}  // namespace tern::cluster
