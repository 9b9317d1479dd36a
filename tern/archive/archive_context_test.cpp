// Every setting of upstream's archive (ARF-12.1 of chapter 40) is honoured, or refused by name.
#include "tern/archive/archive_context.hpp"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace tern::archive {
namespace {

using testing::HasSubstr;

struct Setting {
    const char* name;
    const char* fallback;       ///< what is printed without the setting
    const char* good;           ///< honoured: printed as `printed`, or as it is when that is null
    const char* bad = nullptr;  ///< refused; null: anything is good
    const char* printed = nullptr;
};

constexpr Setting kSettings[] = {
    {"aeron.dir", "", "/dev/shm/x"},
    {"aeron.archive.dir", "aeron-archive", "/data/a"},
    {"aeron.archive.mark.file.dir", "", "/data/m"},
    {"aeron.archive.dir.delete.on.start", "false", "true", "perhaps"},
    {"aeron.archive.id", "-1", "42", "x"},
    {"aeron.archive.control.channel.enabled", "true", "false", "perhaps"},
    {"aeron.archive.control.channel", "", "aeron:udp?endpoint=h:1", "aeron:ipc"},
    {"aeron.archive.control.stream.id", "10", "-7", "ten"},
    {"aeron.archive.local.control.channel", "aeron:ipc?term-length=64k", "aeron:ipc", "aeron:udp"},
    {"aeron.archive.local.control.stream.id", "10", "11", "2147483648"},
    {"aeron.archive.control.term.buffer.sparse", "true", "false", "2"},
    {"aeron.archive.control.term.buffer.length", "65536", "128k", "96k", "131072"},
    {"aeron.archive.control.mtu.length", "1408", "8k", "1400", "8192"},
    {"aeron.archive.recording.events.enabled", "false", "true", "maybe"},
    {"aeron.archive.recording.events.channel", "", "aeron:udp?endpoint=e:1"},
    {"aeron.archive.recording.events.stream.id", "30", "31", ""},
    {"aeron.archive.replication.channel", "", "aeron:udp?endpoint=r:0"},
    {"aeron.archive.control.response.channel", "", "aeron:udp?endpoint=h:0"},
    {"aeron.archive.control.response.stream.id", "20", "21", "x"},
    {"aeron.archive.message.timeout", "10s", "3s", "soon"},
    {"aeron.archive.segment.file.length", "134217728", "1m", "100000", "1048576"},
    {"aeron.archive.file.io.max.length", "1048576", "64k", "32k", "65536"},
    {"aeron.archive.file.sync.level", "1", "2", "3"},
    {"aeron.archive.catalog.file.sync.level", "1", "2", "-1"},
    {"aeron.archive.catalog.capacity", "1048576", "32", "31"},
    {"aeron.archive.low.storage.space.threshold", "134217728", "1g", "-1", "1073741824"},
    {"aeron.archive.max.concurrent.recordings", "20", "50", "0"},
    {"aeron.archive.max.concurrent.replays", "20", "0", "many"},
    {"aeron.archive.threading.mode", "DEDICATED", "SHARED", "shared"},
    {"aeron.archive.idle.strategy", "backoff", "spin"},
    {"aeron.archive.recorder.idle.strategy", "", "yield"},
    {"aeron.archive.replayer.idle.strategy", "", "noop"},
    {"aeron.archive.conductor.cpu.affinity", "-1", "0", "256"},
    {"aeron.archive.recorder.cpu.affinity", "-1", "1", "first"},
    {"aeron.archive.replayer.cpu.affinity", "-1", "2", "-2"},
    {"aeron.thread.naming", "classic", "new", "old"},
    {"aeron.thread.affinity.use.cpuset.offsets", "false", "true", "perhaps"},
    {"aeron.driver.timeout", "10000", "3000", "3s"},
    {"aeron.archive.connect.timeout", "5s", "2s", "5 seconds"},
    {"aeron.archive.session.liveness.check.interval", "1s", "250ms", "1m"},
    {"aeron.archive.replay.linger.timeout", "5s", "0", "x", "0ns"},
    {"aeron.archive.conductor.cycle.threshold", "100ms", "1ms", "x"},
    {"aeron.archive.recorder.cycle.threshold", "100ms", "2ms", "x"},
    {"aeron.archive.replayer.cycle.threshold", "100ms", "3ms", "x"},
    {"aeron.archive.error.buffer.length", "1048576", "2m", "1023k", "2097152"},
    {"aeron.archive.record.checksum", "", "org.agrona.checksum.Crc32c", "MD5", "CRC-32C"},
    {"aeron.archive.replay.checksum", "", "CRC-32", "Crc64"},
    {"tern.archive.frame.checksums", "false", "true", "x"},
    {"tern.archive.auth.file", "", "/etc/archive-users"},
};

/// Without effect here, or refused.
constexpr Setting kUnprinted[] = {
    {"aeron.archive.max.catalog.entries", "", "8192", "x"},
    {"aeron.archive.authenticator.supplier", "", "io.aeron.security.DefaultAuthenticatorSupplier",
     "com.example.Supplier"},
    {"aeron.archive.authorisation.service.supplier", "", "DENY_ALL", "com.example.Supplier"},
    {"aeron.secure.random.algorithm", "", "NativePRNGNonBlocking", "SHA1PRNG"},
    {"aeron.print.configuration", "", "true", "x"},
};

Properties required() {
    Properties properties;
    properties.set("aeron.archive.control.channel", "aeron:udp?endpoint=localhost:8010");
    properties.set("aeron.archive.replication.channel", "aeron:udp?endpoint=localhost:0");
    properties.set("aeron.archive.recording.events.channel", "aeron:udp?endpoint=localhost:8030");
    properties.set("aeron.archive.catalog.file.sync.level", "2");
    return properties;
}

ArchiveContext read(const Properties& properties) {
    auto context = ArchiveContext::from_properties(properties);
    context.validate();
    return context;
}

TEST(ArchiveContext, EverySettingIsHonouredOrRefusedByName) {
    const std::string defaults = describe(ArchiveContext::from_properties({}));
    for (const Setting& setting : kSettings) {
        SCOPED_TRACE(setting.name);
        EXPECT_THAT(defaults, HasSubstr(fmt::format(" {}={}\n", setting.name, setting.fallback)));
        auto properties = required();
        properties.set(setting.name, setting.good);
        EXPECT_THAT(describe(read(properties)),
                    HasSubstr(fmt::format(" {}={}\n", setting.name,
                                          setting.printed ? setting.printed : setting.good)));
    }
    for (const Setting& setting : kUnprinted) {
        auto properties = required();
        properties.set(setting.name, setting.good);
        EXPECT_NO_THROW((void)read(properties)) << setting.name;
        EXPECT_THAT(properties.unused(), testing::Not(testing::Contains(setting.name)));
    }
}

/// Refused, or told of where upstream starts with it.
TEST(ArchiveContext, WhatIsNoValueDoesNotPassInSilence) {
    const auto is_heard_of = [](const Setting& setting) {
        auto properties = required();
        properties.set(setting.name, setting.bad);
        try {
            (void)read(properties);
            return !properties.warnings().empty();
        } catch (const ConfigurationError&) {
            return true;
        }
    };
    for (const Setting& setting : kSettings) {
        if (setting.bad == nullptr || *setting.bad == '\0') continue;
        EXPECT_TRUE(is_heard_of(setting)) << setting.name;
    }
    for (const Setting& setting : kUnprinted) EXPECT_TRUE(is_heard_of(setting)) << setting.name;
}

TEST(ArchiveContext, TakesTheDriversValueWhereUpstreamDoes) {
    auto properties = required();
    properties.set("aeron.mtu.length", "4096");
    properties.set("aeron.publication.linger.timeout", "3s");
    EXPECT_EQ(read(properties).control_mtu_length, 4096);
    EXPECT_EQ(read(properties).replay_linger_timeout_ns, 3'000'000'000);
    properties.set("aeron.archive.control.mtu.length", "2048");
    EXPECT_EQ(read(properties).control_mtu_length, 2048);
}

TEST(ArchiveContext, AFileOfUsersOrSuppliers) {
    auto properties = required();
    properties.set("tern.archive.auth.file", "/users");
    EXPECT_NO_THROW((void)read(properties));
    for (const char* supplier :
         {"aeron.archive.authenticator.supplier", "aeron.archive.authorisation.service.supplier"}) {
        auto both = properties;
        both.set(supplier, "ALLOW_ALL");
        EXPECT_THROW((void)read(both), ConfigurationError) << supplier;
    }
}

TEST(ArchiveContext, NamesWhatNobodyAskedFor) {
    auto properties = required();
    properties.set("aeron.archive.no.such", "1");
    properties.set("aeron.archive.client.name", "me");  // of clients
    properties.set("aeron.cluster.dir", "x");
    (void)read(properties);
    EXPECT_THAT(unknown_archive_settings(properties),
                testing::ElementsAre("aeron.archive.no.such"));
}

}  // namespace
}  // namespace tern::archive
