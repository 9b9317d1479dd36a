#include "tern/tools/console/node_documents.hpp"

#include <algorithm>
#include <functional>
#include <map>
#include <nlohmann/json.hpp>
#include <set>
#include <utility>

#include "tern/archive/tool/catalog_file.hpp"
#include "tern/base/error.hpp"
#include "tern/base/version.hpp"
#include "tern/memory/counter_keys.hpp"
#include "tern/memory/counter_types.hpp"
#include "tern/observe/life.hpp"
#include "tern/observe/own_counters.hpp"
#include "tern/tools/console/document_parts.hpp"
#include "tern/tools/console/findings.hpp"
#include "tern/tools/console/member_documents.hpp"
#include "tern/tools/console/ownership.hpp"
#include "tern/tools/health/health.hpp"
#include "tern/tools/stat/driver_documents.hpp"

namespace tern::tools::console {
namespace {

using nlohmann::ordered_json;
namespace type = memory::counter_type;

std::vector<CounterSample> counters_of(const std::string& aeron_directory,
                                       const platform::Platform& platform) {
    try {
        const DriverFiles files(platform.storage, aeron_directory);
        if (observe::life_of(files.cnc(), platform) != observe::Life::alive) return {};
        return sample_counters(files.cnc().counters());
    } catch (const Error&) {  // none is there, or it is just starting
        return {};
    }
}

using Positions = std::map<std::int64_t, std::int64_t>;

Positions recorded_positions(const std::vector<CounterSample>& counters, std::int64_t archive_id) {
    Positions positions;
    for (const CounterSample& counter : counters) {
        if (counter.type_id != type::kRecordingPosition) continue;
        const auto key = memory::parse_recording_position_key(counter.key);
        if (key && key->archive_id == archive_id) positions[key->recording_id] = counter.value;
    }
    return positions;
}

/// `position`: up to which it is there; of one that has not been stopped, and has nobody who writes
/// it, null.
ordered_json recording_json(const archive::CatalogEntry& entry, const Positions& positions) {
    const archive::RecordingSummary& recording = entry.summary;
    const auto active = positions.find(recording.recording_id);
    ordered_json position = nullptr;
    if (active != positions.end()) {
        position = active->second;
    } else if (!recording.is_live()) {
        position = recording.stop_position;
    }
    return {{"recording_id", recording.recording_id},
            {"active", active != positions.end()},
            {"stream_id", recording.stream_id},
            {"session_id", recording.session_id},
            {"channel", std::string(entry.strings[1])},
            {"start_timestamp_ms", recording.start_timestamp_ms},
            {"start_position", recording.start_position},
            {"position", std::move(position)}};
}

void add_recordings(ordered_json& document, const archive::CatalogFile& catalog,
                    const Positions& positions) {
    std::vector<const archive::CatalogEntry*> valid;
    for (const archive::CatalogEntry& entry : catalog.entries()) {
        if (entry.state == archive::RecordingState::valid) valid.push_back(&entry);
    }
    document["recording_count"] = valid.size();
    const auto rank = [&](const archive::CatalogEntry* entry) {
        return std::pair(positions.contains(entry->id()), entry->id());
    };
    const std::size_t count = std::min(valid.size(), NodeDocuments::kMaxRecordings);
    const auto end = valid.begin() + static_cast<std::ptrdiff_t>(count);
    std::ranges::partial_sort(valid, end, std::greater(), rank);
    ordered_json& recordings = document["recordings"];
    for (auto entry = valid.begin(); entry != end; ++entry) {
        recordings.push_back(recording_json(**entry, positions));
    }
}

void add_member_fields(ordered_json& document, const std::optional<MemberKey>& member) {
    document["cluster_id"] = member ? ordered_json(member->cluster_id) : ordered_json();
    document["member_id"] = member ? ordered_json(member->member_id) : ordered_json();
}

ordered_json finding_json(const Finding& finding) {
    ordered_json document{{"bad", finding.is_bad},
                          {"text", finding.text},
                          {"command", finding.command},
                          {"kind", finding_kind_name(finding.kind)},
                          {"purpose", text_or_null(finding.purpose)},
                          {"channel", text_or_null(finding.channel)}};
    add_member_fields(document, finding.member);
    return document;
}

void add_purposes(ordered_json& streams, const std::string& directory, const Ownership& ownership) {
    for (ordered_json& stream : streams) {
        stream["purpose"] =
            text_or_null(ownership.purpose_of(directory, stream["stream_id"].get<std::int32_t>(),
                                              stream["channel"].get<std::string>()));
    }
}

}  // namespace

NodeDocuments::NodeDocuments(std::vector<std::string> directories,
                             const platform::Platform& platform)
    : directories_(std::move(directories)), platform_(platform) {}

std::optional<ordered_json> NodeDocuments::make(std::string_view name) const {
    if (name == "overview") return overview();
    if (name == "counters") {
        return of_drivers([](const DriverFiles& files, std::int64_t now_ms) {
            return counters_document(files, now_ms);
        });
    }
    if (name == "streams") return of_drivers(streams_document);
    if (name == "backlog") return of_drivers(backlog_document);
    if (name == "loss") return of_drivers(loss_document);
    if (name == "errors") return errors();
    if (name == "archives") return with_disks(archives());
    if (name == "members") return members_document(components(), platform_);
    if (name == "peers") return ordered_json::array();  // peers.hpp knows them
    return std::nullopt;
}

std::vector<std::string> NodeDocuments::present_directories(
    const std::function<void(const std::string& what)>& tell_absent) const {
    std::vector<std::string> present;
    for (const std::string& directory : directories_) {
        try {
            static_cast<void>(observe::find_components({directory}, platform_.storage));
            present.push_back(directory);
        } catch (const Error& error) {
            tell_absent(error.what());
        }
    }
    return present;
}

std::vector<observe::ComponentFiles> NodeDocuments::components() const {
    const auto present = present_directories([](const std::string& /*what*/) {});
    return present.empty() ? std::vector<observe::ComponentFiles>()
                           : observe::find_components(present, platform_.storage);
}

ordered_json NodeDocuments::overview() const {
    std::vector<Finding> findings;
    const auto present = present_directories([&](const std::string& what) {
        findings.push_back({true, what, {}});
    });
    const auto components =
        present.empty() ? std::vector<ComponentHealth>() : health_of(present, platform_, stalls_);
    const Ownership ownership(this->components());
    for (Finding& finding : findings_of(components, platform_, ownership)) {
        findings.push_back(std::move(finding));
    }
    ordered_json document{{"timestamp_ms", platform_.clock.epoch_ms()},
                          {"host", platform_.system.host_name()},
                          {"version", kCompatibleVersion}};
    document.update(health_json(components));
    document["healthy"] = std::ranges::none_of(findings, &Finding::is_bad);
    ordered_json& list = document["findings"] = ordered_json::array();
    for (const Finding& finding : findings) list.push_back(finding_json(finding));
    for (ordered_json& component : document["components"]) {
        add_member_fields(component,
                          ownership.member_of(component["directory"].get<std::string>()));
    }
    // The status document asks for this one every second, which keeps the trends current.
    document["components"] = with_disks(std::move(document["components"]));
    return document;
}

ordered_json NodeDocuments::with_disks(ordered_json components) const {
    for (ordered_json& component : components) {
        if (component.value("component", "") == "MEDIA_DRIVER") continue;
        const auto directory = component["directory"].get<std::string>();
        attempt(component, [&] {
            const std::int64_t free_bytes = platform_.storage.free_space(directory);
            component["free_bytes"] = free_bytes;
            component["seconds_until_full"] =
                or_null(disks_.add(directory, platform_.clock.nano_time(), free_bytes));
        });
    }
    return components;
}

ordered_json NodeDocuments::of_drivers(DriverDocument describe) const {
    auto documents = ordered_json::array();
    const std::vector<observe::ComponentFiles> all = components();
    const Ownership ownership(all);
    for (const observe::ComponentFiles& files : all) {
        if (!std::holds_alternative<std::monostate>(files.mark)) continue;
        ordered_json document{{"directory", files.directory}};
        attempt(document, [&] {  // none may be there, or it is just starting
            document.update(describe(DriverFiles(platform_.storage, files.directory),
                                     platform_.clock.epoch_ms()));
        });
        add_member_fields(document, ownership.member_of(files.directory));
        if (document.contains("streams")) {
            add_purposes(document["streams"], files.directory, ownership);
        }
        documents.push_back(std::move(document));
    }
    return documents;
}

ordered_json NodeDocuments::errors() const {
    std::vector<ErrorLogFile> logs;
    std::vector<std::optional<MemberKey>> members;  // of each log
    std::set<std::string> seen;
    const std::vector<observe::ComponentFiles> all = components();
    const Ownership ownership(all);
    for (const observe::ComponentFiles& files : all) {
        try {
            for (ErrorLogFile& log : find_error_logs(platform_.storage, files.directory)) {
                if (!seen.insert(log.path).second) continue;
                logs.push_back(std::move(log));
                members.push_back(ownership.member_of(files.directory));
            }
        } catch (const Error&) {  // of a driver that has ended, or that starts: the overview tells
        }
    }
    ordered_json document = errors_document(logs);
    for (std::size_t i = 0; i < logs.size(); ++i) {
        add_member_fields(document["logs"][i], members[i]);
    }
    return document;
}

ordered_json NodeDocuments::archives() const {
    auto documents = ordered_json::array();
    const std::vector<observe::ComponentFiles> all = components();
    const Ownership ownership(all);
    for (const observe::ComponentFiles& files : all) {
        const auto* const mark = std::get_if<memory::ArchiveMarkFile>(&files.mark);
        if (mark == nullptr) continue;
        const std::int64_t id = mark->fields().archive_id;
        const auto counters = counters_of(mark->fields().aeron_directory, platform_);
        const observe::OwnCounters own(counters, id);
        ordered_json document{
            {"directory", files.directory},
            {"archive_id", id},
            {"alive", observe::life_of(*mark, platform_) == observe::Life::alive},
            {"timestamp_ms", platform_.clock.epoch_ms()},
            {"written_bytes", value_json(own, type::kArchiveRecorderTotalWriteBytes)},
            {"read_bytes", value_json(own, type::kArchiveReplayerTotalReadBytes)},
            {"control_sessions", value_json(own, type::kArchiveControlSessions)},
            {"recording_sessions", value_json(own, type::kArchiveRecordingSessions)},
            {"replay_sessions", value_json(own, type::kArchiveReplaySessions)}};
        add_member_fields(document, ownership.member_of(files.directory));
        document["recording_count"] = 0;
        document["recordings"] = ordered_json::array();
        attempt(document, [&] {
            add_recordings(document,
                           archive::CatalogFile(platform_.storage, files.directory,
                                                platform::Access::read_only),
                           recorded_positions(counters, id));
        });
        documents.push_back(std::move(document));
    }
    return documents;
}

}  // namespace tern::tools::console
