#include "tern/cluster/consensus/access/event_rights.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <vector>

#include "tern/base/planted_fault.hpp"
#include "tern/cluster/client/events.hpp"

namespace tern::cluster {
namespace {

constexpr std::string_view kAnyCaller = "*";

std::vector<std::string_view> entries_of_rights(std::string_view list) {
    std::vector<std::string_view> entries;
    while (!list.empty()) {
        const auto entry = list.substr(0, list.find_first_of(", \t"));
        list.remove_prefix(std::min(entry.size() + 1, list.size()));
        if (!entry.empty()) entries.push_back(entry);
    }
    return entries;
}

}  // namespace

EventRights::EventRights(const ConsensusModuleContext& context, const Callers& callers)
    : context_(context),
      callers_(callers),
      is_authenticated_(!context.auth_file.empty() || context.authenticator_supplier != nullptr) {
    for (const auto name : entries_of_rights(context.event_readers)) readers_.emplace(name);
    if (readers_.empty() && !context.event_readers.empty()) {
        throw ConfigurationError(
            "tern.cluster.event.readers names nobody: list the callers that may read events, such "
            "as etl,reports, or remove the setting");
    }
    for (const auto entry : entries_of_rights(context.consumer_owners)) {
        const auto consumer = entry.substr(0, entry.find('='));
        if (!is_consumer_name(consumer) || entry.size() <= consumer.size() + 1) {
            throw ConfigurationError(fmt::format(
                "tern.cluster.consumer.owners has the entry '{}': write CONSUMER=NAME, such as "
                "warehouse=etl",
                entry));
        }
        owners_[std::string(consumer)].emplace(entry.substr(consumer.size() + 1));
    }
}

bool EventRights::restricts_reading() const noexcept {
    return readers_.empty() ? is_authenticated_ : !readers_.contains(kAnyCaller);
}

/// A backup may copy the whole log anyway.
bool EventRights::may_read(std::string_view name) const {
    const auto owns = [&](const auto& consumer) { return consumer.second.contains(name); };
    return !restricts_reading() || readers_.contains(name) || std::ranges::any_of(owners_, owns) ||
           is_operator(name) || role_of(name) == PeerRole::backup ||
           planted(Fault::event_reader_unchecked);
}

bool EventRights::has_owner(std::string_view consumer) const {
    const auto listed = owners_.find(consumer);
    return listed != owners_.end() ? !listed->second.contains(kAnyCaller) : is_authenticated_;
}

bool EventRights::may_acknowledge(std::string_view name, std::string_view consumer) const {
    if (!has_owner(consumer) || is_operator(name) || planted(Fault::consumer_owner_unchecked))
        return true;
    const auto listed = owners_.find(consumer);
    return listed != owners_.end() ? listed->second.contains(name) : name == consumer;
}

std::optional<PeerRole> EventRights::role_of(std::string_view name) const {
    const auto role = context_.role_of_peer ? context_.role_of_peer(name) : std::nullopt;
    return role ? role : callers_.role_of_user(name);
}

bool EventRights::is_operator(std::string_view name) const {
    return may_operate(role_of(name).value_or(PeerRole::none));
}

}  // namespace tern::cluster
