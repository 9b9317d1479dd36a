// The description of each setting, in one or two sentences, as `tern settings` and
// docs/reference/settings.md show it. Add every new setting here; setting_list_test.cpp reports
// those that are missing.

#include <array>

#include "tern/tools/settings/setting_list.hpp"

namespace tern::tools {
namespace {

constexpr SettingMeaning kWhere[] = {
    {"aeron.dir",
     "Sets the directory in which the media driver creates its shared-memory files and clients "
     "find them. It should be on a memory file system such as /dev/shm.",
     "/dev/shm/aeron-USER"},
    {"aeron.dir.warn.if.exists",
     "If true, the driver logs a warning at startup when its directory already exists."},
    {"aeron.dir.delete.on.start",
     "If true, the driver deletes the files of a previous driver at startup without checking "
     "whether that driver is still running."},
    {"aeron.dir.delete.on.shutdown",
     "If true, the driver deletes its own files when it shuts down. With `--data`, the default is "
     "true."},
    {"aeron.driver.timeout",
     "Sets how long a client waits for the driver's heartbeat or response before it considers the "
     "driver dead. The value is a plain number of milliseconds."},
    {"aeron.print.configuration",
     "If true, the process prints its effective configuration at startup."},
    {"tern.metrics.listen",
     "Sets the HOST:PORT on which the process serves Prometheus metrics (see "
     "docs/monitoring.md). The tern program also serves the web console there.",
     "no metrics"},
    {"tern.metrics.host.names",
     "Lists, separated by commas, additional host names that the metrics server accepts in the "
     "HTTP Host header."},
    {"tern.host.resolve.timeout",
     "Sets how long a process waits at startup for its own host names to resolve. 0 disables the "
     "wait."},
    {"aeron.fallback.logger",
     "Selects where errors are printed as they occur: stderr, stdout or no_op (nowhere)."},
    {"aeron.enable.experimental.features",
     "This setting is ignored, because Tern has no experimental features."},
    {"aeron.use.windows.high.res.timer",
     "This setting is ignored, because it applies only to Windows."},
    {"aeron.driver.termination.validator",
     "Controls whether a client may ask the driver to shut down: allow or deny."},
};

constexpr std::string_view kIdleStrategyMeaning =
    "Sets how this thread of the driver waits when it has no work: backoff, yield, spin, noop, "
    "sleep-ns or sleep-ms. The threading mode determines which threads exist.";
constexpr std::string_view kIdleOptionsMeaning =
    "Sets the options of this thread's idle strategy. The backoff strategy takes "
    "SPINS-YIELDS-MIN_PARK-MAX_PARK, such as 10-20-1us-1ms, and the sleep strategies take a "
    "duration.";
constexpr std::string_view kAffinityMeaning =
    "Pins this thread to a CPU; -1 disables pinning. A SHARED thread uses its conductor's value, "
    "and a SHARED_NETWORK thread the sender's.";
constexpr std::string_view kCycleThresholdMeaning =
    "A duty cycle of this agent that takes longer than this increments a counter.";

constexpr SettingMeaning kThreads[] = {
    {"tern.driver.profile",
     "Selects a predefined group of driver settings: default or low-jitter. The low-jitter profile "
     "uses more CPU to reduce tail latency (see docs/performance.md)."},
    {"aeron.threading.mode",
     "Selects the driver's threads: DEDICATED (up to three), SHARED_NETWORK (two), SHARED (one) or "
     "INVOKER (none; the embedding program runs the driver). `tern node` uses tern.node.threading "
     "instead.",
     "DEDICATED; SHARED with fewer than 4 CPUs"},
    {"aeron.archive.threading.mode",
     "Selects the archive's threads: DEDICATED (three), SHARED (one) or INVOKER (none; the "
     "embedding program runs the archive). `tern node` uses tern.node.threading instead.",
     "SHARED; see docs/performance.md"},
    {"tern.node.data",
     "Sets a member's data directory, as --data does. The member then derives its directories, its "
     "endpoints and safe defaults (docs/cluster.md)."},
    {"tern.node.members",
     "Lists all members, as --members does: alpha:9000,beta:9000,gamma:9000. It needs "
     "tern.node.data.",
     "the list in the data directory"},
    {"tern.node.trusted.network",
     "If true, a member with tern.node.data may run beyond loopback without certificates, which "
     "admits every host that reaches it. The option is `--trusted-network`.",
     "false"},
    {"tern.node.id", "Sets this member's id, as --id does. It needs tern.node.data.",
     "the id in the data directory, or that of this machine's entry"},
    {"tern.node.restart.exec",
     "If true, a member that owns its process restarts itself by running its program again. If "
     "false, it restarts inside the process, where a service's globals keep their values.",
     "true; false in `tern node` with kernel bypass"},
    {"tern.node.source.port.range",
     "Sets the lowest and highest port from which a member sends to the other members. With 0 0, "
     "the system chooses.",
     "0 0; with tern.node.data, the last 25 of the member's 30 ports"},
    {"tern.node.threading",
     "Selects the threads of `tern node`: single (one in total), shared (up to one per component) "
     "or "
     "dedicated (one per agent). The default is explained in docs/performance.md.",
     "shared; single with fewer than 4 CPUs"},
    {"tern.archive.replayer.borrows.thread",
     "If true, an archive replayer that shares a thread moves to a temporary thread of its own "
     "while reading takes much of the shared thread's time.",
     "false; true in a node that defaults to one thread on 2 or 3 CPUs"},
    {"tern.node.idle.strategy",
     "Sets the idle strategy of the threads that run the consensus module and the service in `tern "
     "node`, including the only thread in single mode.",
     "aeron.cluster.idle.strategy"},
    {"aeron.conductor.idle.strategy", kIdleStrategyMeaning},
    {"aeron.sender.idle.strategy", kIdleStrategyMeaning},
    {"aeron.receiver.idle.strategy", kIdleStrategyMeaning},
    {"aeron.sharednetwork.idle.strategy", kIdleStrategyMeaning},
    {"aeron.shared.idle.strategy", kIdleStrategyMeaning},
    {"aeron.conductor.idle.strategy.init.args", kIdleOptionsMeaning},
    {"aeron.sender.idle.strategy.init.args", kIdleOptionsMeaning},
    {"aeron.receiver.idle.strategy.init.args", kIdleOptionsMeaning},
    {"aeron.sharednetwork.idle.strategy.init.args", kIdleOptionsMeaning},
    {"aeron.shared.idle.strategy.init.args", kIdleOptionsMeaning},
    {"aeron.archive.idle.strategy", "Sets the idle strategy of the archive's threads."},
    {"aeron.archive.recorder.idle.strategy",
     "Sets the idle strategy of the archive's recorder in DEDICATED mode.",
     "aeron.archive.idle.strategy"},
    {"aeron.archive.replayer.idle.strategy",
     "Sets the idle strategy of the archive's replayer in DEDICATED mode.",
     "aeron.archive.idle.strategy"},
    {"aeron.cluster.idle.strategy",
     "Sets the idle strategy of the consensus module, the services and the backup."},
    {"aeron.conductor.cpu.affinity", kAffinityMeaning},
    {"aeron.sender.cpu.affinity", kAffinityMeaning},
    {"aeron.receiver.cpu.affinity", kAffinityMeaning},
    {"aeron.archive.conductor.cpu.affinity", kAffinityMeaning},
    {"aeron.archive.recorder.cpu.affinity", kAffinityMeaning},
    {"aeron.archive.replayer.cpu.affinity", kAffinityMeaning},
    {"aeron.cluster.cpu.affinity", kAffinityMeaning},
    {"aeron.cluster.service.cpu.affinity", kAffinityMeaning},
    {"aeron.thread.affinity.use.cpuset.offsets",
     "If true, each CPU affinity is an index into the set of CPUs that the process may use, not an "
     "absolute CPU number."},
    {"aeron.thread.naming",
     "Selects the style of thread names: classic (such as sender) or new (such as aeron-md-snd)."},
    {"aeron.driver.conductor.cycle.threshold", kCycleThresholdMeaning},
    {"aeron.driver.sender.cycle.threshold", kCycleThresholdMeaning},
    {"aeron.driver.receiver.cycle.threshold", kCycleThresholdMeaning},
    {"aeron.archive.conductor.cycle.threshold", kCycleThresholdMeaning},
    {"aeron.archive.recorder.cycle.threshold", kCycleThresholdMeaning},
    {"aeron.archive.replayer.cycle.threshold", kCycleThresholdMeaning},
    {"aeron.cluster.cycle.threshold", kCycleThresholdMeaning},
    {"aeron.cluster.service.cycle.threshold", kCycleThresholdMeaning},
    {"aeron.driver.name.resolver.threshold",
     "A host name lookup that takes longer than this increments a counter."},
};

constexpr SettingMeaning kFiles[] = {
    {"aeron.term.buffer.sparse.file",
     "If true, log buffers are sparse files that take memory as they are used. If false, all of "
     "their memory is allocated when they are created."},
    {"aeron.perform.storage.checks",
     "If true, the driver refuses to create a log buffer unless the file system has space for it "
     "and for the unused parts of the existing log buffers."},
    {"aeron.low.file.store.warning.threshold",
     "The driver logs a warning when less than this much space is free for log buffers."},
    {"aeron.file.page.size",
     "The lengths of log buffer files are rounded up to a multiple of this page size. Set it to 2m "
     "when the driver's directory uses huge pages."},
    {"aeron.conductor.buffer.length",
     "Sets the size of the ring buffer that carries commands from clients to the driver."},
    {"aeron.clients.buffer.length",
     "Sets the size of the broadcast buffer that carries responses from the driver to clients."},
    {"aeron.counters.buffer.length",
     "Sets the size of the buffer for counter values, at 128 bytes per counter. The counters' "
     "metadata takes four times as much in addition."},
    {"aeron.error.buffer.length", "Sets the size of the driver's error log."},
    {"aeron.loss.report.buffer.length", "Sets the size of the loss report that `tern loss` shows."},
    {"aeron.driver.resource.free.limit",
     "Limits how many failed deletions of log buffer files the driver retries per timer interval."},
};

constexpr SettingMeaning kStreams[] = {
    {"aeron.term.buffer.length",
     "Sets the default term length of UDP streams, a power of two from 64k to 1g. Each stream's "
     "log buffer holds three terms."},
    {"aeron.ipc.term.buffer.length",
     "Sets the default term length of IPC streams, a power of two from 64k to 1g. With `--data`, "
     "the default is 8m."},
    {"aeron.mtu.length",
     "Sets the maximum UDP payload of a datagram, a multiple of 32; longer messages are "
     "fragmented. The default fits in a standard Ethernet frame."},
    {"aeron.ipc.mtu.length",
     "Sets the maximum frame length on IPC streams; longer messages are fragmented."},
    {"aeron.publication.term.window.length",
     "Limits how many bytes a UDP publisher may write ahead of the driver's sender before it meets "
     "back pressure. A value of 0 means half a term."},
    {"aeron.ipc.publication.term.window.length",
     "Limits how many bytes an IPC publisher may write ahead of its slowest subscriber before it "
     "meets back pressure. A value of 0 means half a term."},
    {"aeron.publication.reserved.session.id.low",
     "Sets the lower bound of the range of session ids that the driver never assigns "
     "automatically."},
    {"aeron.publication.reserved.session.id.high",
     "Sets the upper bound of the range of session ids that the driver never assigns "
     "automatically."},
    {"aeron.spies.simulate.connection",
     "If true, a UDP publication counts as connected even when its only subscribers are spies, "
     "which read it locally."},
    {"aeron.reliable.stream",
     "If true, subscriptions request the retransmission of lost data. If false, they skip the "
     "gaps."},
    {"aeron.tether.subscriptions",
     "If true, a slow subscriber applies back pressure to the stream. If false, subscribers are "
     "untethered: the stream leaves a slow one behind."},
    {"aeron.rejoin.stream",
     "If true, a subscriber rejoins a stream after its image has timed out or it was left behind."},
    {"aeron.receiver.group.consideration",
     "Controls whether a receiver times its NAKs as one of a group of receivers: true, false or "
     "infer (decide from the channel)."},
    {"aeron.driver.stream.session.limit",
     "Limits the number of concurrent publisher sessions that the driver receives per stream and "
     "endpoint."},
    {"aeron.timer.interval", "Sets how often the driver checks streams and clients for timeouts."},
    {"aeron.client.liveness.timeout",
     "The driver closes a client, and releases its resources, after this long without a heartbeat "
     "from it."},
    {"aeron.publication.unblock.timeout",
     "If a publisher claims space for a message and does not commit it within this time, the "
     "driver replaces the message with padding to unblock the stream."},
    {"aeron.publication.connection.timeout",
     "A publication counts as not connected after this long without a status message from any "
     "receiver."},
    {"aeron.publication.linger.timeout",
     "Sets how long the driver keeps a closed publication so that it can still retransmit."},
    {"aeron.image.liveness.timeout",
     "A receiver closes an image after this long without data or a heartbeat from its publisher."},
    {"aeron.untethered.window.limit.timeout",
     "Sets how long an untethered subscriber may hold back a stream before it is left behind."},
    {"aeron.untethered.linger.timeout",
     "Sets how long an untethered subscriber lingers after it was left behind, before its resting "
     "period begins.",
     "aeron.untethered.window.limit.timeout"},
    {"aeron.untethered.resting.timeout",
     "Sets how long an untethered subscriber that was left behind rests before it rejoins the "
     "stream."},
    {"aeron.counters.free.to.reuse.timeout",
     "Sets how long the driver waits before it reuses the id of a freed counter."},
};

constexpr SettingMeaning kNetwork[] = {
    {"tern.driver.certs",
     "Names the secret, granted file or certificate directory with which the driver authenticates "
     "its peers and encrypts its UDP traffic (see docs/security.md). The option is `--certs`.",
     "none"},
    {"tern.driver.ipsec.mb",
     "If true, the driver encrypts with Intel's ipsec-mb library where that is installed, which is "
     "faster than OpenSSL. It is never used while OpenSSL is in FIPS mode."},
    {"tern.driver.rekey.interval",
     "Sets how long a sealed link uses its keys before it repeats the handshake. A link ends at "
     "twice this age."},
    {"tern.driver.socket.busy.poll",
     "If true, the driver polls its sockets with a system call in every duty cycle. This can lower "
     "the latency of a spinning driver but reduces throughput (see docs/performance.md)."},
    {"tern.driver.xdp.interfaces",
     "Lists, separated by commas, the network interfaces on which the driver uses AF_XDP kernel "
     "bypass (see docs/performance.md).",
     "none"},
    {"aeron.socket.so_rcvbuf",
     "Sets the receive buffer size (SO_RCVBUF) of UDP sockets; 0 uses the system default. The "
     "kernel caps it at net.core.rmem_max. A member raises it to as much as 4m, unless you set it "
     "or the receiver window."},
    {"aeron.socket.so_sndbuf",
     "Sets the send buffer size (SO_SNDBUF) of UDP sockets; 0 uses the system default. The kernel "
     "caps it at net.core.wmem_max."},
    {"aeron.socket.multicast.ttl",
     "Sets the time to live (hop limit) of multicast datagrams; 0 uses the system default."},
    {"aeron.socket.tos",
     "Sets the IP type-of-service byte, which contains the DSCP, of outgoing datagrams; 0 uses the "
     "system default."},
    {"aeron.rcv.initial.window.length",
     "Sets the receiver window, which limits the bytes in flight to a receiver per stream. It must "
     "not exceed aeron.socket.so_rcvbuf."},
    {"aeron.rcv.status.message.timeout",
     "Sets the longest interval between the status messages in which a receiver reports its "
     "position and window."},
    {"aeron.send.to.status.poll.ratio",
     "The sender polls for status messages and NAKs at least once in this many duty cycles."},
    {"aeron.network.publication.max.messages.per.send",
     "Limits the datagrams that a publication sends per duty cycle. An explicit value must be from "
     "1 to 64.",
     "128"},
    {"aeron.sender.io.vector.capacity",
     "Limits the control datagrams that the sender reads from a socket per duty cycle, from 1 to "
     "64.",
     "64"},
    {"aeron.receiver.io.vector.capacity",
     "Limits the datagrams that the receiver reads from a socket per duty cycle, from 1 to 64.",
     "64"},
    {"aeron.driver.connect",
     "If true, the driver calls connect(2) on sockets that send to a single destination."},
    {"aeron.sender.wildcard.port.range",
     "Sets the range of local ports, such as 30000 30100, for publications that do not name one. "
     "With 0 0, the system chooses the port."},
    {"aeron.receiver.wildcard.port.range",
     "Sets the range of ports, such as 30000 30100, for subscriptions whose endpoint has port 0. "
     "With 0 0, the system chooses the port."},
    {"aeron.nak.unicast.delay",
     "Sets how long a unicast receiver waits for missing data before it requests a retransmission "
     "with a NAK."},
    {"aeron.nak.unicast.retry.delay.ratio",
     "Sets the interval between repeated NAKs for the same gap, as a multiple of "
     "aeron.nak.unicast.delay."},
    {"aeron.nak.multicast.group.size",
     "Sets the expected number of receivers in a multicast group, from which the random NAK delay "
     "is calculated."},
    {"aeron.nak.multicast.max.backoff",
     "Limits the random delay before a multicast receiver sends a NAK. The delay keeps all "
     "receivers from sending one at once."},
    {"aeron.retransmit.unicast.delay",
     "Sets how long a sender waits after a NAK before it retransmits."},
    {"aeron.retransmit.unicast.linger",
     "Sets how long a sender ignores further NAKs for data that it has just retransmitted."},
    {"aeron.max.resend",
     "Limits the concurrent retransmissions of a publication that sends to a group of receivers, "
     "from 1 to 256."},
};

constexpr SettingMeaning kFlow[] = {
    {"aeron.unicast.FlowControl.supplier",
     "Selects the receiver that paces a unicast publisher: unicast_max (the fastest), "
     "multicast_min (the slowest) or multicast_tagged (the slowest with the group tag)."},
    {"aeron.multicast.FlowControl.supplier",
     "Selects the receiver that paces a multicast publisher: multicast_max (the fastest), "
     "multicast_min (the slowest) or multicast_tagged (the slowest with the group tag).",
     "multicast_max"},
    {"aeron.flow.control.receiver.timeout",
     "Flow control stops waiting for a receiver after this long without a status message from it."},
    {"aeron.flow.control.group.tag",
     "Sets the group tag of the receivers that multicast_tagged flow control waits for."},
    {"aeron.flow.control.group.min.size",
     "Sets how many receivers must be present before a publication with multicast_min or "
     "multicast_tagged flow control counts as connected."},
    {"aeron.receiver.group.tag",
     "Sets the group tag that this driver's receivers send in their status messages, for "
     "multicast_tagged flow control."},
    {"aeron.unicast.flow.control.rrwm",
     "Limits the data retransmitted for one NAK on a unicast stream, as a multiple of 128 KiB or "
     "of half a term, whichever is less."},
    {"aeron.multicast.flow.control.rrwm",
     "Limits the data retransmitted for one NAK on a multicast stream, as a multiple of 128 KiB or "
     "of half a term, whichever is less."},
    {"aeron.CongestionControl.supplier",
     "Selects the congestion control: static (a fixed receiver window) or cubic (a window that "
     "shrinks on loss and grows back).",
     "static"},
    {"aeron.CubicCongestionControl.measureRtt",
     "If true, CUBIC congestion control measures the round-trip time."},
    {"aeron.CubicCongestionControl.initialRtt",
     "Sets the round-trip time that CUBIC congestion control assumes until it has measured one."},
    {"aeron.CubicCongestionControl.tcpMode",
     "If true, CUBIC congestion control grows its window at least as fast as standard TCP would."},
};

constexpr SettingMeaning kNames[] = {
    {"aeron.name.resolver.supplier",
     "Selects the name resolver: default (the system's), csv_table (a fixed table) or driver "
     "(names learned from other drivers). The last two fall back to the system's resolver.",
     "default; driver if aeron.driver.resolver.interface is set"},
    {"aeron.name.resolver.init.args",
     "Sets the table of the csv_table resolver. Entries have the form "
     "NAME,FIRST_ADDRESS,ADDRESS_ON_RE_RESOLUTION and are separated by |."},
    {"aeron.driver.resolver.name", "Sets the name by which other drivers can resolve this driver."},
    {"aeron.driver.resolver.interface",
     "Sets the HOST:PORT on which this driver exchanges names with other drivers."},
    {"aeron.driver.resolver.bootstrap.neighbor",
     "Lists the drivers to contact first for names, as at most 20 HOST:PORT entries separated by "
     "commas."},
    {"aeron.driver.resolver.neighbor.timeout",
     "The resolver forgets another driver after this long without news of it."},
    {"aeron.driver.resolver.self.resolution.interval",
     "Sets how often the driver announces its own name to its neighbors."},
    {"aeron.driver.resolver.neighbor.resolution.interval",
     "Sets how often the driver forwards the names of other drivers to its neighbors."},
    {"aeron.driver.resolver.bootstrap.neighbor.resolution.interval",
     "Sets how often the host names of the bootstrap neighbors are resolved again."},
    {"aeron.driver.reresolution.check.interval",
     "Sets how often the driver checks for inactive endpoints and resolves their host names again. "
     "A value of 0 disables re-resolution."},
};

constexpr SettingMeaning kLogs[] = {
    {"aeron.event.log",
     "Selects the driver events to log: event names separated by commas, admin, or all. The value "
     "all logs every datagram."},
    {"aeron.event.log.disable", "Lists driver events to exclude from the event log."},
    {"aeron.event.archive.log",
     "Selects the archive events to log: event names separated by commas, or all."},
    {"aeron.event.archive.log.disable", "Lists archive events to exclude from the event log."},
    {"aeron.event.cluster.log",
     "Selects the consensus module events to log: event names separated by commas, or all."},
    {"aeron.event.cluster.log.disable",
     "Lists consensus module events to exclude from the event log."},
    {"aeron.event.log.filename", "Sets the file to which the events of all components are written.",
     "stdout"},
    {"aeron.event.log.file.max.length",
     "The event log starts a new file when the current one reaches this size. A value of 0 "
     "disables rotation."},
    {"aeron.udp.channel.incoming.interceptors",
     "Lists, separated by commas, interceptors that drop incoming datagrams for testing: loss, "
     "fixed-loss and multi-gap-loss."},
    {"aeron.udp.channel.transport.bindings.loss.args",
     "Configures the loss interceptor, which drops datagrams at random. An example is "
     "rate=0.1|seed=1|recv-msg-mask=0xF."},
    {"aeron.udp.channel.transport.bindings.fixed.loss.args",
     "Configures the fixed-loss interceptor with the keys term-id, term-offset and length."},
    {"aeron.udp.channel.transport.bindings.multi.gap.loss.args",
     "Configures the multi-gap-loss interceptor with the keys term-id, gap-radix, gap-length and "
     "total-gaps."},
};

constexpr SettingMeaning kArchive[] = {
    {"aeron.archive.dir", "Sets the directory that holds the recordings and their catalog."},
    {"aeron.archive.control.channel",
     "Sets the UDP channel on which the archive receives requests, such as "
     "aeron:udp?endpoint=HOST:8010.",
     "localhost:8010 in `tern archive`; otherwise required"},
    {"aeron.archive.replication.channel",
     "Sets the channel on which the archive receives recordings that it replicates from other "
     "archives, such as aeron:udp?endpoint=HOST:0.",
     "localhost:0 in `tern archive`; otherwise required"},
    {"aeron.archive.control.channel.enabled",
     "If false, the archive does not open its UDP control channel and serves only local clients "
     "over IPC."},
    {"aeron.archive.control.stream.id",
     "Sets the stream id of requests on the UDP control channel."},
    {"aeron.archive.local.control.channel",
     "Sets the IPC channel on which the archive receives requests from clients of the same media "
     "driver."},
    {"aeron.archive.local.control.stream.id",
     "Sets the stream id of requests on the local control channel."},
    {"aeron.archive.control.response.channel",
     "Sets the channel on which an archive client receives responses. An archive uses it when it "
     "replicates from another archive.",
     "an ephemeral port on this host; aeron:ipc in a client"},
    {"aeron.archive.control.response.stream.id", "Sets the stream id of the archive's responses."},
    {"aeron.archive.control.term.buffer.length",
     "Sets the term length of the archive's request and response streams."},
    {"aeron.archive.control.term.buffer.sparse",
     "If true, the log buffers of the archive's request and response streams are sparse files."},
    {"aeron.archive.control.mtu.length",
     "Sets the MTU of the archive's request and response streams.", "aeron.mtu.length"},
    {"tern.archive.auth.file",
     "Names the file that lists the archive's users with their secrets and permissions (see "
     "docs/archive.md). It applies to `tern archive`; `tern node` rejects it."},
    {"aeron.archive.authenticator.supplier",
     "In Aeron, this names a Java authenticator class. Tern accepts only Aeron's default, which "
     "admits every client; use tern.archive.auth.file instead."},
    {"aeron.archive.authorisation.service.supplier",
     "Allows (ALLOW_ALL) or denies (DENY_ALL) all requests to the archive.", "ALLOW_ALL"},
    {"aeron.archive.file.sync.level",
     "Controls whether recorded data is synced to disk before it is acknowledged: 0 (no), 1 "
     "(fdatasync) or 2 (fsync). At level 0, a power failure can lose acknowledged data (see "
     "docs/durability.md). Aeron's default is 0."},
    {"aeron.archive.catalog.file.sync.level",
     "Controls whether changes to the catalog are synced to disk: 0 (no), or 1 or 2 (yes). It must "
     "be at least aeron.archive.file.sync.level, which is also its default."},
    {"aeron.archive.record.checksum",
     "Selects one of Aeron's checksums, CRC-32 or CRC-32C, to store with each recorded frame. They "
     "cover payloads only. If it is unset, tern.archive.frame.checksums applies."},
    {"tern.archive.direct.writes",
     "If true, a synced recording writes with O_DIRECT on ext4 and XFS, which "
     "saves CPU time. A DEDICATED archive ignores it.",
     "true in a node; otherwise false"},
    {"tern.archive.frame.checksums",
     "If true, every recorded frame gets a checksum. It covers the header and the payload, unless "
     "aeron.archive.record.checksum or aeron.archive.replay.checksum selects one of Aeron's.",
     "true in a node or backup; otherwise false"},
    {"aeron.archive.replay.checksum",
     "Selects the checksum, CRC-32 or CRC-32C, that replays require of frames for which the "
     "archive knows of none. A checksum that the archive has recorded is always verified."},
    {"aeron.archive.segment.file.length",
     "Sets the size of the segment files of a recording, a power of two from 64k to 1g. With "
     "`--data`, the default is 16m."},
    {"aeron.archive.file.io.max.length",
     "Limits the bytes that the archive reads or writes in one file operation. It must be a power "
     "of two and at least 64k."},
    {"aeron.archive.low.storage.space.threshold",
     "The archive refuses to start or extend a recording when less than this much disk space is "
     "free."},
    {"aeron.archive.max.concurrent.recordings",
     "Limits the number of recordings that are active at the same time."},
    {"aeron.archive.max.concurrent.replays",
     "Limits the number of replays that are active at the same time."},
    {"aeron.archive.catalog.capacity",
     "Sets the initial size of the catalog file, which grows as needed."},
    {"aeron.archive.message.timeout",
     "Sets how long an archive client waits to send a request or to receive its response."},
    {"aeron.archive.connect.timeout",
     "Sets how long the archive waits for a client to connect, or to accept a response, before it "
     "closes the session."},
    {"aeron.archive.session.liveness.check.interval",
     "Sets how often the archive pings each client to check that it is still connected."},
    {"aeron.archive.replay.linger.timeout", "Sets how long a finished replay can still retransmit.",
     "aeron.publication.linger.timeout"},
    {"aeron.archive.recording.events.enabled",
     "If true, the archive publishes the start, progress and stop of recordings on "
     "aeron.archive.recording.events.channel."},
    {"aeron.archive.recording.events.channel",
     "Sets the channel on which recording events are published. It is required if they are "
     "enabled."},
    {"aeron.archive.recording.events.stream.id", "Sets the stream id of recording events."},
    {"aeron.archive.id",
     "Sets the id that distinguishes this archive from others on the same media driver. With -1, "
     "an id is assigned at startup."},
    {"aeron.archive.mark.file.dir",
     "Sets the directory of the archive's mark file, which holds its process id, heartbeat and "
     "error log.",
     "aeron.archive.dir"},
    {"aeron.archive.error.buffer.length", "Sets the size of the archive's error log, at least 1m."},
    {"aeron.archive.dir.delete.on.start",
     "If true, the archive deletes all of its recordings at startup."},
    {"aeron.archive.max.catalog.entries",
     "This setting is ignored, as it is in Aeron, because the catalog grows as needed."},
    {"aeron.secure.random.algorithm",
     "This setting is ignored, because Tern uses the operating system's random numbers."},
};

constexpr SettingMeaning kCluster[] = {
    {"aeron.cluster.members",
     "Lists the members as ID,INGRESS,CONSENSUS,LOG,CATCHUP,ARCHIVE entries separated by |, where "
     "each endpoint is HOST:PORT. Without `--data`, every member requires the same value."},
    {"aeron.cluster.member.id", "Sets the id of this member in aeron.cluster.members."},
    {"aeron.cluster.dir",
     "Sets the directory that holds the member's recording.log, node-state.dat and mark files."},
    {"aeron.cluster.ingress.channel",
     "Sets the channel on which clients send messages to the cluster, usually aeron:udp. It is "
     "required without `--data`."},
    {"aeron.cluster.replication.channel",
     "Sets the channel on which this member receives recordings that it copies from other members, "
     "such as aeron:udp?endpoint=HOST:0. It is required without `--data`."},
    {"aeron.cluster.log.channel",
     "Sets the channel on which the leader replicates the log. Give it a multicast endpoint to "
     "send the log once instead of once per follower."},
    {"aeron.cluster.leader.heartbeat.timeout",
     "Followers start an election after this long without a heartbeat from the leader. With "
     "`--data`, the default is 2s."},
    {"aeron.cluster.leader.heartbeat.interval",
     "Sets how often the leader sends heartbeats. Keep it at or below one fifth of the heartbeat "
     "timeout. With `--data`, the default is 100ms."},
    {"aeron.cluster.startup.canvass.timeout",
     "Sets how long a starting member waits for all members before it proceeds with a quorum. It "
     "must be at least twice the leader heartbeat timeout. With `--data`, the default is three "
     "such timeouts."},
    {"aeron.cluster.election.timeout",
     "Sets how long a candidate waits for votes, and a voter for the result, before the election "
     "starts over. The random delay before a member becomes a candidate is at most half of it."},
    {"aeron.cluster.election.status.interval",
     "Sets how often members send each other their log positions during an election."},
    {"aeron.cluster.session.timeout",
     "The cluster closes a client's session after this long without a message or keep-alive from "
     "it."},
    {"aeron.cluster.max.sessions",
     "Limits the number of concurrent client sessions. With `--data` the default is 1,000, or "
     "fewer if the driver has few counters."},
    {"tern.cluster.lean.sessions",
     "Keeps the clients' log buffers outside the driver's directory, and frees their pages once "
     "they have been read, as well as those of the log. `--data` turns it on."},
    {"aeron.cluster.termination.timeout",
     "Sets how long the leader waits for a silent member to acknowledge a cluster shutdown or "
     "abort. It waits longer for a member that is still catching up."},
    {"tern.cluster.close.timeout",
     "Sets how long a consensus module or backup waits for its archive's acknowledgements while it "
     "closes."},
    {"tern.cluster.suspicion.timeout",
     "Replaces a leader that a quorum has not heard for this long, or whose disk alone has stalled "
     "for this long. 0 turns that off. With --data, the default is a quarter of the heartbeat "
     "timeout, and at least five heartbeat intervals."},
    {"tern.cluster.fast.failover",
     "If true, a follower starts an election as soon as the leader's host reports that its "
     "consensus port is closed (ICMP port unreachable). Otherwise it waits for the heartbeat "
     "timeout."},
    {"tern.cluster.founding.delay",
     "Sets how long an empty member listens for a running cluster that lists it, before it may "
     "found a new one. Keep it above twice the leader heartbeat interval."},
    {"tern.cluster.join",
     "If true, an empty member never founds a cluster, unless `cluster-tool bootstrap` asks for "
     "it. `--join` sets it. With `--data`, the default is true, unless `--members` lists only "
     "loopback addresses."},
    {"tern.cluster.restart.needs.admission",
     "If true, a member does not vote after any start until the others have admitted it. This "
     "protects against a rollback of its disk that cannot be detected. With one of three members "
     "down, restarting another then stops the cluster until the first returns."},
    {"tern.cluster.founding.needs.all",
     "If true, a new cluster is founded only when all its members are present, or by `cluster-tool "
     "bootstrap`. Otherwise a majority of empty members founds one after the startup canvass "
     "timeout. With `--data`, the default is true."},
    {"tern.cluster.recovering.member.votes",
     "If true, a member that has lost its data votes at once, as in Aeron. The cluster then stays "
     "available while another member is down, but can lose acknowledged commands."},
    {"tern.cluster.snapshot.log.length",
     "The leader takes a snapshot when the log has grown by this many bytes since the last one. 0 "
     "turns that off. With `--data`, the default is 1g."},
    {"tern.cluster.snapshot.interval",
     "The leader takes a snapshot when the last one is this old and the log has grown. 0 turns "
     "that off. With `--data`, the default is 1d."},
    {"tern.cluster.snapshot.background.length",
     "From this snapshot length on, the followers take and compare automatic snapshots while the "
     "leader serves, if the snapshots are canonical or read-only. 0 turns that off."},
    {"tern.cluster.log.format",
     "The newest log format that this member lets its cluster begin. With 3, the cluster can still "
     "be rolled back to Tern 1.1."},
    {"tern.cluster.snapshot.read.only",
     "Declares that the services do not change their state while they save it."},
    {"tern.cluster.snapshot.on.follower",
     "If true, one follower or learner takes each automatic snapshot while clients are served, and "
     "the other members copy it. Such a snapshot is not compared between members."},
    {"tern.cluster.retention.snapshots",
     "Sets how many snapshots a member or backup keeps. It deletes older ones, and the log before "
     "the oldest "
     "that it keeps. 0 keeps everything. With `--data`, the default is 3."},
    {"tern.cluster.retention.age",
     "Sets the maximum age of the log and the snapshots of a member or backup, such as 30d. The "
     "newest snapshot always stays. 0 is no limit."},
    {"tern.cluster.retention.events.age",
     "Sets the maximum age of the events that every consumer has acknowledged. 0 is no limit."},
    {"tern.cluster.scrub.interval",
     "Sets how often a member reads its whole log and all its snapshots to look for damage. The "
     "first pass begins an hour after the start, unless this is shorter."},
    {"tern.cluster.scrub.rate",
     "Limits the bytes per second at which a running member reads its data back. 0 turns off the "
     "scrub, and with it the comparison of new snapshots. Retention does not allow 0."},
    {"tern.cluster.new.log",
     "If true, the member starts a new log even though its archive holds a log that recording.log "
     "does not list. Otherwise it refuses to start, because recording.log may have been lost."},
    {"aeron.cluster.ingress.ipc.allowed",
     "If true, clients that share the leader's media driver may connect over IPC."},
    {"aeron.cluster.service.count", "Sets the number of services on each member, from 1 to 10."},
    {"aeron.cluster.clock",
     "Selects the unit of cluster time: io.aeron.cluster.MillisecondClusterClock or "
     "io.aeron.cluster.NanosecondClusterClock. It must be the same on all members."},
    {"aeron.cluster.ingress.fragment.limit",
     "Limits the message fragments that the leader reads from clients in one poll."},
    {"aeron.cluster.log.fragment.limit",
     "Limits the message fragments that are read from the log in one poll."},
    {"aeron.cluster.timer.service.supplier",
     "Selects the timer implementation: io.aeron.cluster.WheelTimerServiceSupplier or "
     "io.aeron.cluster.PriorityHeapTimerServiceSupplier. Only the heap fires timers strictly in "
     "the order of their deadlines."},
    {"aeron.cluster.wheel.tick.resolution",
     "Sets the length of one tick of the timer wheel. Timers that are due within the same tick may "
     "fire in any order."},
    {"aeron.cluster.ticks.per.wheel",
     "Sets the number of ticks in the timer wheel, a power of two."},
    {"tern.cluster.auth.file",
     "Names the file that lists the cluster's users with their secrets and roles, for clients "
     "without a certificate (see docs/security.md). The option is `--users`.",
     "none"},
    {"tern.cluster.consumer.owners",
     "Lists who may acknowledge events for a consumer, as in `warehouse=etl,relay=archiver`. A "
     "consumer that is not listed belongs to the caller of the same name. Owners may also read "
     "events.",
     "none"},
    {"tern.cluster.event.readers",
     "Lists who may read events in a cluster that authenticates its callers, besides members, "
     "operators, backups and the listed owners of consumers. * admits every caller.",
     "none"},
    {"tern.cluster.credentials.file",
     "Names a file with the NAME:SECRET that a tool, a backup or a client with an embedded driver "
     "sends to a cluster with a users file. The option is `--credentials`.",
     "none"},
    {"aeron.cluster.authenticator.supplier",
     "In Aeron, this names a Java authenticator class. Tern accepts only Aeron's default, which "
     "admits every client; a program can supply its own through ConsensusModuleContext."},
    {"aeron.cluster.authorisation.service.supplier",
     "Allows (ALLOW_ALL) or denies (DENY_ALL) backup queries and clients' admin requests, such as "
     "for a snapshot. By default, backup queries are allowed and admin requests are denied.",
     "backups only"},
    {"aeron.cluster.total.snapshot.threshold",
     "A snapshot of the consensus module and all services that takes longer than this increments a "
     "counter."},
    {"aeron.cluster.id",
     "Sets the id that distinguishes clusters on the same media driver. A consensus module and its "
     "services must use the same id."},
    {"aeron.cluster.member.endpoints",
     "Optionally repeats this member's five endpoints. The member refuses to start if they differ "
     "from its entry in aeron.cluster.members."},
    {"aeron.cluster.appointed.leader.id",
     "Names the only member that may become leader, which is meant for tests. With -1, any member "
     "may."},
    {"aeron.cluster.services.dir",
     "Sets the directory in which tools look for the mark files of this member's services.",
     "aeron.cluster.dir"},
    {"aeron.cluster.mark.file.dir",
     "Sets the directory of the mark files, which hold each component's process id, heartbeat and "
     "error log.",
     "aeron.cluster.dir"},
    {"aeron.cluster.error.buffer.length",
     "Sets the size of the error log of the consensus module or backup, at least 1m."},
    {"aeron.cluster.consensus.module.agent.role.name",
     "Sets the name of the consensus module's thread and of its Aeron client.",
     "consensus-module-CLUSTER-MEMBER"},
    {"aeron.cluster.ingress.stream.id",
     "Sets the stream id of messages from clients to the cluster."},
    {"aeron.cluster.egress.channel",
     "On a client, this sets the channel on which it receives responses. On a member, its "
     "parameters override those of each client's response channel."},
    {"aeron.cluster.log.stream.id", "Sets the stream id of the replicated log."},
    {"aeron.cluster.log.control.enable",
     "If true, the leader sends a unicast log from the address of its own log endpoint."},
    {"aeron.cluster.consensus.channel",
     "Sets the channel on which members exchange votes, heartbeats and log positions."},
    {"aeron.cluster.consensus.stream.id", "Sets the stream id of the consensus channel."},
    {"aeron.cluster.consensus.control.enable",
     "If true, a member sends consensus messages from the address of its own consensus endpoint."},
    {"aeron.cluster.follower.catchup.channel",
     "Sets the channel on which a lagging follower receives the part of the log that it missed."},
    {"aeron.cluster.leader.archive.control.channel",
     "Sets the channel on which a member sends requests to another member's archive. The endpoint "
     "comes from aeron.cluster.members."},
    {"aeron.cluster.replay.channel",
     "Sets the channel on which a member replays recordings from its own archive during recovery."},
    {"aeron.cluster.replay.stream.id", "Sets the stream id of the replay channel."},
    {"aeron.cluster.control.channel",
     "Sets the channel between the consensus module and its services. If its term length exceeds "
     "the log's, a service can offer a message that the log cannot take, which is then dropped."},
    {"aeron.cluster.service.stream.id",
     "Sets the stream id of messages from the consensus module to its services."},
    {"aeron.cluster.consensus.module.stream.id",
     "Sets the stream id of messages from the services to the consensus module."},
    {"aeron.cluster.snapshot.channel",
     "Sets the channel on which snapshots are sent to the archive."},
    {"aeron.cluster.snapshot.stream.id", "Sets the stream id of snapshots.",
     "107 in the module, 106 in a service"},
    {"aeron.cluster.accept.standby.snapshots",
     "If true, the member lists in recording.log the snapshots that Aeron standby nodes report to "
     "it."},
    {"aeron.cluster.standby.snapshot.notification.processing.delay",
     "Sets the minimum delay between a standby's report of a snapshot and its entry in "
     "recording.log. The snapshot's log position must also be committed."},
    {"aeron.cluster.consensus.module.extension",
     "In Aeron, this names a Java class that extends the consensus module. Tern refuses to start "
     "if it is set."},
};

constexpr SettingMeaning kService[] = {
    {"aeron.cluster.service.id",
     "Sets the id of this service among the member's services, counting from 0."},
    {"aeron.cluster.service.name", "Sets the name of the service's thread and of its Aeron client.",
     "clustered-service-CLUSTER-SERVICE"},
    {"aeron.cluster.service.responder",
     "If false, the service opens no response streams and never sends to clients."},
    {"tern.cluster.service.slow.session.limit",
     "Sets how long a client may leave its queued responses unread before its session is closed."},
    {"tern.cluster.store.cache.size",
     "Sets how much memory a member uses for the pages of its service's store."},
    {"tern.cluster.store.time.limit",
     "Sets how long the SQL of one call or query may take before it fails."},
    {"tern.cluster.accept.outcomes.until",
     "Lets the service go on although its outcomes up to this log position differ from those that "
     "callers were given."},
    {"aeron.cluster.service.snapshot.threshold",
     "A snapshot of the service that takes longer than this increments a counter."},
    {"aeron.cluster.service.error.buffer.length",
     "Sets the size of the service's error log, at least 1m."},
};

constexpr SettingMeaning kBackup[] = {
    {"tern.bucket.url",
     "Names the bucket to which a member or backup uploads, as `--bucket` does."},
    {"tern.bucket.key.file",
     "Names the file with that bucket's encryption key, as `--bucket-key` does."},
    {"tern.bucket.retention.age",
     "Sets the maximum age of the log and the snapshots in that bucket. The newest snapshot always "
     "stays. 0 is no limit."},
    {"aeron.cluster.consensus.endpoints",
     "Lists the consensus endpoints of the members to back up, as HOST:PORT entries separated by "
     "commas. It is required."},
    {"aeron.cluster.backup.catchup.endpoint",
     "Sets the HOST:PORT on which the backup receives the log and snapshots; port 0 lets the "
     "system choose. It is required."},
    {"aeron.cluster.backup.catchup.channel",
     "Sets the channel on which the backup receives the log and snapshots. The endpoint comes from "
     "aeron.cluster.backup.catchup.endpoint."},
    {"aeron.cluster.backup.source.type",
     "Selects the kind of member that the backup copies from: ANY, LEADER or FOLLOWER."},
    {"cluster.backup.initial.replay.start",
     "Selects where the first copy of the log starts: BEGINNING or LATEST_SNAPSHOT."},
    {"aeron.cluster.backup.interval",
     "Sets how often the backup checks for new snapshots. The log is copied continuously."},
    {"aeron.cluster.backup.response.timeout",
     "Sets how long the backup waits for a member to respond to its query."},
    {"aeron.cluster.backup.progress.timeout",
     "The backup attempt fails if copying the log makes no progress for this long."},
    {"aeron.cluster.backup.cool.down.interval",
     "Sets how long the backup waits after a failure before it tries again."},
    {"aeron.cluster.replication.progress.timeout",
     "The backup attempt fails if copying a snapshot makes no progress for this long."},
    {"aeron.cluster.replication.progress.interval",
     "This setting is ignored, because the backup checks progress continuously."},
};

constexpr SettingMeaning kClients[] = {
    {"aeron.client.name",
     "Sets the name that identifies the client in counter labels, at most 100 characters."},
    {"aeron.client.idle.sleep.duration",
     "Sets the minimum interval between a client's checks of its timeouts and keep-alives."},
    {"aeron.client.resource.linger.duration",
     "Sets the minimum time for which a client keeps a log buffer mapped after its publication or "
     "image is closed."},
    {"aeron.client.pre.touch.mapped.memory",
     "This is the C client's name for aeron.pre.touch.mapped.memory, and takes precedence over it.",
     "aeron.pre.touch.mapped.memory"},
    {"aeron.pre.touch.mapped.memory",
     "If true, a client pre-faults all pages of a log buffer when it maps the buffer."},
    {"aeron.archive.client.name",
     "Sets the name by which an archive client identifies itself to the archive, at most 100 "
     "characters."},
    {"aeron.archive.message.retry.attempts",
     "This setting must be positive but is otherwise ignored. Tern's archive client retries a "
     "request until aeron.archive.message.timeout expires."},
    {"aeron.cluster.ingress.endpoints",
     "Lists the members' ingress endpoints for a cluster client, in the form "
     "0=HOST:PORT,1=HOST:PORT."},
    {"aeron.cluster.egress.stream.id",
     "Sets the stream id of responses from the cluster to a client. With the default, a client on "
     "port 0 chooses one of its own."},
    {"aeron.cluster.message.timeout",
     "Sets how long a cluster client waits to connect, or to reach a new leader. A sealed client "
     "gives a new leader 25 s more."},
    {"aeron.cluster.client.name",
     "Sets the name by which a cluster client identifies itself to the cluster, at most 100 "
     "characters."},
    {"aeron.cluster.tool.timeout",
     "Sets how long `tern cluster-tool` waits for a member, if that is longer than the command's "
     "own timeout."},
};

constexpr SettingMeaning kHttpApi[] = {
    {"tern.http.address", "Serves the HTTP API on this HOST:PORT, as --http does.", "no HTTP API"},
    {"tern.http.insecure", "Serves it without TLS on any address, as --http-insecure does."},
    {"tern.http.origins", "Lists the origins of web pages that may use it, separated by commas."},
    {"tern.http.host.names",
     "Lists further names for the Host header, separated by commas. *.example.com matches its "
     "subdomains, and * every name."},
    {"tern.http.cert.file",
     "Names a PEM file with HTTP's own certificate, followed by any intermediates.",
     "the certificate of --certs"},
    {"tern.http.key.file", "Names a PEM file with the private key of that certificate."},
    {"tern.http.client.ca.file",
     "Names a PEM file with authorities whose certificates identify HTTP callers, with the role "
     "client."},
    {"tern.http.max.connections", "Limits the open connections."},
    {"tern.http.front.ends",
     "Lists the callers that may name their own user in the header Tern-Caller, as operators may."},
    {"tern.http.max.sessions",
     "Limits the cluster sessions that a gateway keeps, one for each caller. Further callers take "
     "turns, and all calls of handlers share two more. In a member, the default is lower if "
     "aeron.cluster.max.sessions is."},
    {"tern.http.buffer.length", "Limits the bytes held for requests and responses above 8 KiB."},
    {"tern.http.timeout", "Sets how long a request waits for the cluster, at least 2s."},
    {"tern.http.transfer.timeout",
     "Limits the time for a TLS handshake, for sending a request, and for reading a response."},
};

constexpr std::array kGroups{SettingGroup{"Directory and process", kWhere},
                             SettingGroup{"Threads", kThreads},
                             SettingGroup{"Driver files", kFiles},
                             SettingGroup{"Streams", kStreams},
                             SettingGroup{"Network", kNetwork},
                             SettingGroup{"Flow and congestion control", kFlow},
                             SettingGroup{"Name resolution", kNames},
                             SettingGroup{"Event logs and loss injection", kLogs},
                             SettingGroup{"Archive", kArchive},
                             SettingGroup{"Cluster", kCluster},
                             SettingGroup{"Services", kService},
                             SettingGroup{"HTTP API", kHttpApi},
                             SettingGroup{"Backup", kBackup},
                             SettingGroup{"Clients and tools", kClients}};

}  // namespace

std::span<const SettingGroup> setting_groups() { return kGroups; }

}  // namespace tern::tools
