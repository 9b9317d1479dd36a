#include "tern/cluster/tool/node_controls.hpp"

#include <fmt/format.h>

#include "tern/cluster/consensus/module_counters.hpp"
#include "tern/memory/counter.hpp"
#include "tern/memory/counter_types.hpp"
#include "tern/platform/try_open_mapped.hpp"

namespace tern::cluster {

namespace counter_type = memory::counter_type;

namespace {

std::unique_ptr<platform::Mapping> map_cnc(platform::Storage& storage,
                                           const std::string& aeron_directory) {
    const auto path = platform::join_path(aeron_directory, memory::kCncFileName);
    auto mapping = platform::try_open_mapped(storage, path, platform::Access::read_write);
    if (!mapping) {
        throw Error(
            fmt::format("Unable to locate media driver. C`n`C file [{}] does not exist.", path));
    }
    return mapping;
}

}  // namespace

NodeControls::NodeControls(platform::Storage& storage, const std::string& aeron_directory,
                           std::int32_t cluster_id)
    : mapping_(map_cnc(storage, aeron_directory)),
      cnc_(mapping_->bytes()),
      counters_(cnc_.counters()),
      cluster_id_(cluster_id) {}

std::int32_t NodeControls::find(std::int32_t type_id) const {
    std::int32_t found = memory::kNullCounterId;
    counters_.for_each([&](std::int32_t id) {
        // The keys of all these begin with the cluster id.
        if (counters_.type_id(id) != type_id ||
            load<std::int32_t>(counters_.key(id).data()) != cluster_id_) {
            return;
        }
        // The counters of a killed module outlive it by some seconds, so take the newest.
        if (found == memory::kNullCounterId ||
            counters_.registration_id(id) > counters_.registration_id(found)) {
            found = id;
        }
    });
    return found;
}

std::optional<std::int64_t> NodeControls::value(std::int32_t type_id) const {
    const auto id = find(type_id);
    if (id == memory::kNullCounterId) return std::nullopt;
    return counters_.value(id);
}

std::optional<ModuleState> NodeControls::state() const {
    return value(counter_type::kConsensusModuleState).transform([](std::int64_t state) {
        return static_cast<ModuleState>(state);
    });
}

std::optional<Role> NodeControls::role() const {
    return value(counter_type::kClusterNodeRole).transform([](std::int64_t role) {
        return static_cast<Role>(role);
    });
}

std::optional<ElectionState> NodeControls::election() const {
    return value(counter_type::kClusterElectionState).transform([](std::int64_t state) {
        return static_cast<ElectionState>(state);
    });
}

std::optional<std::int64_t> NodeControls::toggle() const {
    return value(counter_type::kClusterControlToggle);
}

std::optional<std::int64_t> NodeControls::snapshot_count() const {
    return value(counter_type::kClusterSnapshotCount);
}

std::optional<std::int64_t> NodeControls::error_count() const {
    return value(counter_type::kConsensusModuleErrorCount);
}

bool NodeControls::try_apply(ControlToggle wanted) {
    const auto id = find(counter_type::kClusterControlToggle);
    if (id == memory::kNullCounterId) return false;
    const memory::Counter counter(cnc_.counters_values(), id);
    const auto swap = [&](ControlToggle expected) {
        return counter.compare_and_set(static_cast<std::int64_t>(expected),
                                       static_cast<std::int64_t>(wanted));
    };
    if (wanted == ControlToggle::resume && swap(ControlToggle::suspend)) return true;
    return swap(ControlToggle::neutral);
}

std::optional<std::int64_t> NodeControls::node_toggle() const {
    return value(counter_type::kNodeControlToggle);
}

bool NodeControls::try_apply(NodeControlToggle wanted) {
    const auto id = find(counter_type::kNodeControlToggle);
    if (id == memory::kNullCounterId) return false;
    return memory::Counter(cnc_.counters_values(), id)
        .compare_and_set(static_cast<std::int64_t>(NodeControlToggle::neutral),
                         static_cast<std::int64_t>(wanted));
}

void NodeControls::withdraw(NodeControlToggle request) {
    const auto id = find(counter_type::kNodeControlToggle);
    if (id == memory::kNullCounterId) return;
    (void)memory::Counter(cnc_.counters_values(), id)
        .compare_and_set(static_cast<std::int64_t>(request),
                         static_cast<std::int64_t>(NodeControlToggle::neutral));
}

std::optional<std::int64_t> NodeControls::successor() const { return value(kSuccessorTypeId); }

bool NodeControls::try_transfer(std::int32_t member_id) {
    const auto id = find(kSuccessorTypeId);
    return id != memory::kNullCounterId &&
           memory::Counter(cnc_.counters_values(), id).compare_and_set(-1, member_id);
}

std::optional<std::int64_t> NodeControls::service_version() const {
    return value(kServiceVersionTypeId);
}

std::string_view to_string(NodeControlToggle toggle) noexcept {
    switch (toggle) {
        case NodeControlToggle::inactive:
            return "INACTIVE";
        case NodeControlToggle::neutral:
            return "NEUTRAL";
        case NodeControlToggle::replicate_standby_snapshot:
            return "REPLICATE_STANDBY_SNAPSHOT";
        case NodeControlToggle::validate_recording_log:
            return "VALIDATE_RECORDING_LOG";
    }
    return "UNKNOWN";
}

std::string_view to_string(ControlToggle toggle) noexcept {
    switch (toggle) {
        case ControlToggle::inactive:
            return "INACTIVE";
        case ControlToggle::neutral:
            return "NEUTRAL";
        case ControlToggle::suspend:
            return "SUSPEND";
        case ControlToggle::resume:
            return "RESUME";
        case ControlToggle::snapshot:
            return "SNAPSHOT";
        case ControlToggle::shutdown:
            return "SHUTDOWN";
        case ControlToggle::abort:
            return "ABORT";
        case ControlToggle::standby_snapshot:
            return "STANDBY_SNAPSHOT";
    }
    return "UNKNOWN";
}

}  // namespace tern::cluster
