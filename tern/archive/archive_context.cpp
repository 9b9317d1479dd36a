#include "tern/archive/archive_context.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "tern/archive/catalog.hpp"
#include "tern/archive/segment_file.hpp"
#include "tern/base/append_format.hpp"
#include "tern/base/duration.hpp"
#include "tern/base/math.hpp"
#include "tern/client/context.hpp"
#include "tern/logbuffer/position.hpp"
#include "tern/memory/mark_file.hpp"
#include "tern/wire/data_header.hpp"
#include "tern/wire/udp_frames.hpp"

namespace tern::archive {
namespace {

constexpr std::int32_t kMinFileIoLength = 64 * 1024;

[[noreturn]] void fail(const std::string& message) { throw ConfigurationError(message); }

ArchiveThreadingMode parse_threading_mode(const std::string& name) {
    if (name == "DEDICATED") return ArchiveThreadingMode::dedicated;
    if (name == "SHARED") return ArchiveThreadingMode::shared;
    if (name == "INVOKER") return ArchiveThreadingMode::invoker;
    fail(fmt::format("aeron.archive.threading.mode={}: expected DEDICATED, SHARED or INVOKER",
                     name));
}

void validate_mtu(std::int32_t mtu) {
    if (mtu <= wire::kDataHeaderLength) fail(fmt::format("mtuLength={} <= HEADER_LENGTH=32", mtu));
    if (mtu > std::int32_t{wire::kMaxUdpPayloadLength}) {
        fail(fmt::format("mtuLength={} > MAX_UDP_PAYLOAD_LENGTH=65504", mtu));
    }
    if (!is_aligned(mtu, wire::kFrameAlignment)) {
        fail(fmt::format("mtuLength={} is not a multiple of FRAME_ALIGNMENT=32", mtu));
    }
}

void validate_channels(const ArchiveContext& context) {
    if (context.control_channel_enabled) {
        if (context.control_channel.empty()) {
            fail(
                "aeron.archive.control.channel must be set (or "
                "aeron.archive.control.channel.enabled=false)");
        }
        if (!context.control_channel.starts_with("aeron:udp")) {
            fail("aeron.archive.control.channel must be UDP media: uri=" + context.control_channel);
        }
    }
    if (!context.local_control_channel.starts_with("aeron:ipc")) {
        fail("local control channel must be IPC media: uri=" + context.local_control_channel);
    }
    if (context.replication_channel.empty()) {
        fail("aeron.archive.replication.channel must be set");
    }
    if (context.recording_events_enabled && context.recording_events_channel.empty()) {
        fail(
            "aeron.archive.recording.events.channel must be set when "
            "aeron.archive.recording.events.enabled is true");
    }
}

void read_supplier_names(const Properties& p, ArchiveContext& context) {
    context.auth_file = p.get("tern.archive.auth.file", "");
    const auto authenticator = p.get("aeron.archive.authenticator.supplier", "");
    if (!authenticator.empty() &&
        authenticator != "io.aeron.security.DefaultAuthenticatorSupplier") {
        fail("aeron.archive.authenticator.supplier=" + authenticator +
             ": Tern cannot load Java classes. List the users in a file and set "
             "tern.archive.auth.file to its path; clients then authenticate as they do with "
             "Aeron's archive (docs/archive.md)");
    }
    const auto service = p.get("aeron.archive.authorisation.service.supplier", "");
    if (!context.auth_file.empty() && !(authenticator.empty() && service.empty())) {
        fail(
            "tern.archive.auth.file replaces aeron.archive.authenticator.supplier and "
            "aeron.archive.authorisation.service.supplier: set either the file or the suppliers");
    }
    if (service.empty()) return;
    if (service == "ALLOW_ALL") {
        context.authorisation_service_supplier = make_allow_all;
    } else if (service == "DENY_ALL") {
        context.authorisation_service_supplier = make_deny_all;
    } else {
        fail("aeron.archive.authorisation.service.supplier=" + service +
             ": expected ALLOW_ALL or DENY_ALL; for per-user permissions, set "
             "tern.archive.auth.file (docs/archive.md)");
    }
}

void read_channels(const Properties& p, ArchiveContext& c) {
    c.control_channel_enabled =
        p.get_bool("aeron.archive.control.channel.enabled", c.control_channel_enabled);
    c.control_channel = p.get("aeron.archive.control.channel", c.control_channel);
    c.local_control_channel = p.get("aeron.archive.local.control.channel", c.local_control_channel);
    c.control_term_buffer_sparse =
        p.get_bool("aeron.archive.control.term.buffer.sparse", c.control_term_buffer_sparse);
    c.recording_events_enabled =
        p.get_bool("aeron.archive.recording.events.enabled", c.recording_events_enabled);
    c.recording_events_channel =
        p.get("aeron.archive.recording.events.channel", c.recording_events_channel);
    c.replication_channel = p.get("aeron.archive.replication.channel", c.replication_channel);
    c.control_response_channel =
        p.get("aeron.archive.control.response.channel", c.control_response_channel);
    c.message_timeout_ns =
        p.get_duration_ns("aeron.archive.message.timeout", c.message_timeout_ns, 1000);
    const auto int32 = [&p](std::string_view name, std::int32_t fallback) {
        return static_cast<std::int32_t>(p.get_int(name, fallback, INT32_MIN, INT32_MAX));
    };
    c.control_stream_id = int32("aeron.archive.control.stream.id", c.control_stream_id);
    c.control_response_stream_id =
        int32("aeron.archive.control.response.stream.id", c.control_response_stream_id);
    c.local_control_stream_id =
        int32("aeron.archive.local.control.stream.id", c.local_control_stream_id);
    c.recording_events_stream_id =
        int32("aeron.archive.recording.events.stream.id", c.recording_events_stream_id);
    const auto length = [&p](std::string_view name, std::int64_t fallback) {
        return static_cast<std::int32_t>(p.get_size(name, fallback, 0, INT32_MAX));
    };
    c.control_term_buffer_length =
        length("aeron.archive.control.term.buffer.length", c.control_term_buffer_length);
    c.control_mtu_length = length("aeron.archive.control.mtu.length",
                                  length("aeron.mtu.length", c.control_mtu_length));
}

void read_files(const Properties& p, ArchiveContext& c) {
    c.aeron_directory = p.get("aeron.dir", c.aeron_directory);
    c.archive_directory = p.get("aeron.archive.dir", c.archive_directory);
    c.mark_file_directory = p.get("aeron.archive.mark.file.dir", c.mark_file_directory);
    c.delete_archive_on_start =
        p.get_bool("aeron.archive.dir.delete.on.start", c.delete_archive_on_start);
    c.archive_id = p.get_int("aeron.archive.id", c.archive_id);
    const auto length = [&p](std::string_view name, std::int64_t fallback) {
        return static_cast<std::int32_t>(p.get_size(name, fallback, 0, INT32_MAX));
    };
    c.segment_file_length = length("aeron.archive.segment.file.length", c.segment_file_length);
    c.file_io_max_length = length("aeron.archive.file.io.max.length", c.file_io_max_length);
    c.error_buffer_length = length("aeron.archive.error.buffer.length", c.error_buffer_length);
    c.file_sync_level = static_cast<int>(p.get_int("aeron.archive.file.sync.level", 1, 0, 2));
    c.catalog_file_sync_level = static_cast<int>(
        p.get_int("aeron.archive.catalog.file.sync.level", c.file_sync_level, 0, 2));
    c.catalog_capacity = p.get_size("aeron.archive.catalog.capacity", c.catalog_capacity);
    c.low_storage_space_threshold =
        p.get_size("aeron.archive.low.storage.space.threshold", c.low_storage_space_threshold);
    c.record_checksum = parse_checksum(p.get("aeron.archive.record.checksum", ""));
    c.replay_checksum = parse_checksum(p.get("aeron.archive.replay.checksum", ""));
    // The default depends on who launches the archive.
    constexpr std::string_view kFrameChecksums = "tern.archive.frame.checksums";
    const bool frame_checksums = p.get_bool(kFrameChecksums, true);
    if (p.find(kFrameChecksums)) c.frame_checksums = frame_checksums;
}

void read_limits(const Properties& p, ArchiveContext& c) {
    c.max_concurrent_recordings = static_cast<std::int32_t>(p.get_int(
        "aeron.archive.max.concurrent.recordings", c.max_concurrent_recordings, 1, INT32_MAX));
    c.max_concurrent_replays = static_cast<std::int32_t>(
        p.get_int("aeron.archive.max.concurrent.replays", c.max_concurrent_replays, 0, INT32_MAX));
    c.driver_timeout_ns = client::driver_timeout_ns(p);
    c.connect_timeout_ns =
        p.get_duration_ns("aeron.archive.connect.timeout", c.connect_timeout_ns, kNanosPerMilli);
    c.session_liveness_check_interval_ns =
        p.get_duration_ns("aeron.archive.session.liveness.check.interval",
                          c.session_liveness_check_interval_ns, kNanosPerMilli);
    c.replay_linger_timeout_ns = p.get_duration_ns(
        "aeron.archive.replay.linger.timeout",
        p.get_duration_ns("aeron.publication.linger.timeout", c.replay_linger_timeout_ns));
    c.conductor_cycle_threshold_ns = p.get_duration_ns("aeron.archive.conductor.cycle.threshold",
                                                       c.conductor_cycle_threshold_ns);
    c.recorder_cycle_threshold_ns =
        p.get_duration_ns("aeron.archive.recorder.cycle.threshold", c.recorder_cycle_threshold_ns);
    c.replayer_cycle_threshold_ns =
        p.get_duration_ns("aeron.archive.replayer.cycle.threshold", c.replayer_cycle_threshold_ns);
}

void read_threads(const Properties& p, ArchiveContext& c) {
    c.threading_mode = parse_threading_mode(p.get("aeron.archive.threading.mode", "DEDICATED"));
    c.idle_strategy = p.get("aeron.archive.idle.strategy", c.idle_strategy);
    c.recorder_idle_strategy = p.get("aeron.archive.recorder.idle.strategy", "");
    c.replayer_idle_strategy = p.get("aeron.archive.replayer.idle.strategy", "");
    constexpr std::string_view kDirectWrites = "tern.archive.direct.writes";
    const bool direct_writes = p.get_bool(kDirectWrites, true);
    if (p.find(kDirectWrites)) c.direct_writes = direct_writes;
    c.replayer_borrows_thread = p.get_bool("tern.archive.replayer.borrows.thread", false);
    c.threads = platform::ThreadSettings::from_properties(p);
    const auto cpu = [&p](std::string_view name) {
        return platform::ThreadSettings::read_cpu(p, name);
    };
    c.conductor_cpu_affinity = cpu("aeron.archive.conductor.cpu.affinity");
    c.recorder_cpu_affinity = cpu("aeron.archive.recorder.cpu.affinity");
    c.replayer_cpu_affinity = cpu("aeron.archive.replayer.cpu.affinity");
}

/// What upstream's archive reads, and what is nothing to choose here.
void read_fixed(const Properties& p) {
    // Upstream ignores it, too, since its catalog grows.
    (void)p.get_int("aeron.archive.max.catalog.entries", 0);
    const auto random = p.get("aeron.secure.random.algorithm", "");
    if (!random.empty() && !random.starts_with("NativePRNG") && random != "Windows-PRNG") {
        p.warn("aeron.secure.random.algorithm=" + random +
               " has no effect: replay tokens come from the operating system's random number "
               "generator");
    }
}

}  // namespace

std::string_view to_string(ArchiveThreadingMode mode) noexcept {
    switch (mode) {
        case ArchiveThreadingMode::dedicated:
            return "DEDICATED";
        case ArchiveThreadingMode::shared:
            return "SHARED";
        case ArchiveThreadingMode::invoker:
            return "INVOKER";
    }
    return "UNKNOWN";
}

ArchiveContext ArchiveContext::from_properties(const Properties& properties) {
    ArchiveContext context;
    read_channels(properties, context);
    read_files(properties, context);
    read_limits(properties, context);
    read_supplier_names(properties, context);
    read_fixed(properties);
    context.print_configuration = properties.get_bool("aeron.print.configuration", false);
    read_threads(properties, context);
    context.event_log = EventChoice::from_properties(properties, "archive");
    return context;
}

void ArchiveContext::validate() const {
    if (catalog_file_sync_level < file_sync_level) {
        fail(fmt::format("catalogFileSyncLevel {} < fileSyncLevel {}", catalog_file_sync_level,
                         file_sync_level));
    }
    if (file_io_max_length < kMinFileIoLength || !is_power_of_two(file_io_max_length)) {
        fail(fmt::format("invalid fileIoMaxLength={}", file_io_max_length));
    }
    validate_mtu(control_mtu_length);
    if (!logbuffer::is_term_length(control_term_buffer_length)) {
        fail(
            fmt::format("invalid control term buffer length {}: expected a power of two from "
                        "64k to 1g",
                        control_term_buffer_length));
    }
    validate_channels(*this);
    if (!auth_file.empty() && (authenticator_supplier || authorisation_service_supplier)) {
        fail(
            "an archive cannot use both an auth file and authenticator or authorisation suppliers: "
            "set only one");
    }
    if (error_buffer_length < memory::kMarkMinErrorLogLength ||
        error_buffer_length > memory::kMarkMaxErrorLogLength) {
        fail(fmt::format("invalid errorBufferLength={}", error_buffer_length));
    }
    if (!is_power_of_two(segment_file_length)) {
        fail(fmt::format("segment file length not a power of 2: {}", segment_file_length));
    }
    if (segment_file_length < kMinSegmentFileLength ||
        segment_file_length > kMaxSegmentFileLength) {
        fail(fmt::format("segment file length not in valid range: {}", segment_file_length));
    }
    if (catalog_capacity < 32 || catalog_capacity > kMaxCatalogCapacity) {
        fail(fmt::format("Invalid catalog capacity provided: expected value >= 32, got {}",
                         catalog_capacity));
    }
}

std::vector<std::string> unknown_archive_settings(const Properties& properties) {
    constexpr std::array<std::string_view, 2> kOfClients{"AERON_ARCHIVE_CLIENT_NAME",
                                                         "AERON_ARCHIVE_MESSAGE_RETRY_ATTEMPTS"};
    std::vector<std::string> unknown;
    for (std::string& name : properties.unused()) {
        const std::string folded = Properties::fold(name);
        const bool is_clients = std::ranges::find(kOfClients, folded) != kOfClients.end();
        if (folded.starts_with("AERON_ARCHIVE_") && !is_clients) unknown.push_back(std::move(name));
    }
    return unknown;
}

std::string describe(const ArchiveContext& c) {
    std::string text = "archive {\n";
    const auto add = [&text](std::string_view name, const auto& value) {
        append_format(text, "    {}={}\n", name, value);
    };
    const auto add_ns = [&text](std::string_view name, std::int64_t value) {
        append_format(text, "    {}={}\n", name, format_duration_ns(value));
    };
    add("aeron.dir", c.aeron_directory);
    add("aeron.archive.dir", c.archive_directory);
    add("aeron.archive.mark.file.dir", c.mark_file_directory);
    add("aeron.archive.dir.delete.on.start", c.delete_archive_on_start);
    add("aeron.archive.id", c.archive_id);
    add("aeron.archive.control.channel.enabled", c.control_channel_enabled);
    add("aeron.archive.control.channel", c.control_channel);
    add("aeron.archive.control.stream.id", c.control_stream_id);
    add("aeron.archive.local.control.channel", c.local_control_channel);
    add("aeron.archive.local.control.stream.id", c.local_control_stream_id);
    add("aeron.archive.control.term.buffer.sparse", c.control_term_buffer_sparse);
    add("aeron.archive.control.term.buffer.length", c.control_term_buffer_length);
    add("aeron.archive.control.mtu.length", c.control_mtu_length);
    add("aeron.archive.recording.events.enabled", c.recording_events_enabled);
    add("aeron.archive.recording.events.channel", c.recording_events_channel);
    add("aeron.archive.recording.events.stream.id", c.recording_events_stream_id);
    add("aeron.archive.replication.channel", c.replication_channel);
    add("aeron.archive.control.response.channel", c.control_response_channel);
    add("aeron.archive.control.response.stream.id", c.control_response_stream_id);
    add_ns("aeron.archive.message.timeout", c.message_timeout_ns);
    add("aeron.archive.segment.file.length", c.segment_file_length);
    add("aeron.archive.file.io.max.length", c.file_io_max_length);
    add("aeron.archive.file.sync.level", c.file_sync_level);
    add("aeron.archive.catalog.file.sync.level", c.catalog_file_sync_level);
    add("aeron.archive.catalog.capacity", c.catalog_capacity);
    add("aeron.archive.low.storage.space.threshold", c.low_storage_space_threshold);
    add("aeron.archive.error.buffer.length", c.error_buffer_length);
    add("aeron.archive.record.checksum", to_string(c.record_checksum));
    add("aeron.archive.replay.checksum", to_string(c.replay_checksum));
    add("tern.archive.frame.checksums", c.frame_checksums.value_or(false));
    add("tern.archive.direct.writes", c.direct_writes.value_or(false));
    add("aeron.archive.max.concurrent.recordings", c.max_concurrent_recordings);
    add("aeron.archive.max.concurrent.replays", c.max_concurrent_replays);
    add("aeron.driver.timeout", c.driver_timeout_ns / kNanosPerMilli);
    add_ns("aeron.archive.connect.timeout", c.connect_timeout_ns);
    add_ns("aeron.archive.session.liveness.check.interval", c.session_liveness_check_interval_ns);
    add_ns("aeron.archive.replay.linger.timeout", c.replay_linger_timeout_ns);
    add_ns("aeron.archive.conductor.cycle.threshold", c.conductor_cycle_threshold_ns);
    add_ns("aeron.archive.recorder.cycle.threshold", c.recorder_cycle_threshold_ns);
    add_ns("aeron.archive.replayer.cycle.threshold", c.replayer_cycle_threshold_ns);
    add("aeron.archive.threading.mode", to_string(c.threading_mode));
    add("tern.archive.replayer.borrows.thread", c.replayer_borrows_thread);
    add("aeron.archive.idle.strategy", c.idle_strategy);
    add("aeron.archive.recorder.idle.strategy", c.recorder_idle_strategy);
    add("aeron.archive.replayer.idle.strategy", c.replayer_idle_strategy);
    add("aeron.archive.conductor.cpu.affinity", c.conductor_cpu_affinity);
    add("aeron.archive.recorder.cpu.affinity", c.recorder_cpu_affinity);
    add("aeron.archive.replayer.cpu.affinity", c.replayer_cpu_affinity);
    add("aeron.thread.naming",
        c.threads.naming == platform::ThreadNaming::prefixed ? "new" : "classic");
    add("aeron.thread.affinity.use.cpuset.offsets", c.threads.are_cpus_offsets);
    add("tern.archive.auth.file", c.auth_file);
    return text + "}\n";
}

}  // namespace tern::archive
