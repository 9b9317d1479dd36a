// Every public method of upstream's archive client, called on the archive that serves the channel
// tern.control.request at the driver of aeron.dir, and its answer checked; those that a user may get
// wrong are asked for what is not there as well. Prints OK, or how it went wrong.
// With the argument update-channel it checks only that method, which was added in 1.49.

import io.aeron.Aeron;
import io.aeron.ChannelUri;
import io.aeron.CommonContext;
import io.aeron.Counter;
import io.aeron.ExclusivePublication;
import io.aeron.FragmentAssembler;
import io.aeron.Publication;
import io.aeron.Subscription;
import io.aeron.archive.client.AeronArchive;
import io.aeron.archive.client.ArchiveException;
import io.aeron.archive.client.ReplayParams;
import io.aeron.archive.codecs.RecordingSignal;
import io.aeron.archive.codecs.SourceLocation;
import io.aeron.exceptions.TimeoutException;
import java.util.ArrayList;
import java.util.List;
import org.agrona.concurrent.UnsafeBuffer;

public final class ArchiveClientCalls
{
    private static final int STREAM = 3001;
    private static final int REPLAY_STREAM = 3002;
    private static final long NO_RECORDING = 98_765;
    private static final long NULL_POSITION = AeronArchive.NULL_POSITION;
    // The client of 1.47.4 has no names for these values, but it passes them through.
    private static final long REPLAY_ALL_AND_STOP = -2;
    private static final int INVALID_POSITION = 16;

    private final Aeron aeron;
    private final AeronArchive archive;
    private final List<String> signals;
    private final String replayChannel = System.getProperty("tern.replay.channel", "aeron:ipc");
    private final String responseReplayChannel =
        System.getProperty("tern.response.channel", "aeron:ipc?control-mode=response");

    private ArchiveClientCalls(final Aeron aeron, final AeronArchive archive, final List<String> signals)
    {
        this.aeron = aeron;
        this.archive = archive;
        this.signals = signals;
    }

    private static void refused(final int code, final Runnable call, final String what)
    {
        try
        {
            call.run();
        }
        catch (final ArchiveException expected)
        {
            Checks.equal(expected.errorCode(), code, what + ": code of '" + expected.getMessage() + "'");
            return;
        }
        throw new IllegalStateException(what + " was not refused");
    }

    private static void offer(final Publication publication, final int from, final int count)
    {
        final UnsafeBuffer buffer = new UnsafeBuffer(new byte[2000]);
        // A page of zeros at the end of a recording is what upstream's verify takes for a torn write.
        buffer.setMemory(0, buffer.capacity(), (byte)1);
        for (int i = from; i < from + count; i++)
        {
            buffer.putInt(0, i);
            Checks.await(() -> publication.offer(buffer) > 0, "an offer");
        }
    }

    /** The messages come, numbered from 0. */
    private static void expect(final Subscription subscription, final int count, final String what)
    {
        final int[] next = {0};
        final FragmentAssembler assembler = new FragmentAssembler((buffer, offset, length, header) ->
        {
            Checks.equal(buffer.getInt(offset), next[0], what + ": a message");
            next[0]++;
        });
        Checks.await(
            () ->
            {
                subscription.poll(assembler, 10);
                return next[0] >= count;
            },
            what);
        Checks.equal(next[0], count, what + ": messages");
    }

    private void awaitSignal(final RecordingSignal signal, final long id)
    {
        final String wanted = signal + " " + id;
        Checks.await(
            () ->
            {
                archive.pollForRecordingSignals();
                return signals.contains(wanted);
            },
            "signal " + wanted + ", got " + signals);
    }

    private long find(final int streamId, final int sessionId)
    {
        final long[] found = {-1};
        Checks.await(
            () ->
            {
                found[0] = archive.findLastMatchingRecording(0, "aeron:ipc", streamId, sessionId);
                return found[0] >= 0;
            },
            "the recording");
        return found[0];
    }

    private static final class Recorded
    {
        long id;
        long stop;
        int initialTermId;
        int termLength;
    }

    private Recorded record(final int messages)
    {
        final Recorded recorded = new Recorded();
        try (ExclusivePublication publication = archive.addRecordedExclusivePublication("aeron:ipc", STREAM))
        {
            Checks.await(publication::isConnected, "the recorder");
            recorded.id = find(STREAM, publication.sessionId());
            awaitSignal(RecordingSignal.START, recorded.id);
            offer(publication, 0, messages);
            recorded.stop = publication.position();
            recorded.initialTermId = publication.initialTermId();
            recorded.termLength = publication.termBufferLength();
            Checks.await(() -> archive.getRecordingPosition(recorded.id) == recorded.stop, "all to be recorded");
            archive.stopRecording(publication);
        }
        Checks.await(() -> archive.getStopPosition(recorded.id) == recorded.stop, "the stop position");
        awaitSignal(RecordingSignal.STOP, recorded.id);
        return recorded;
    }

    private void session()
    {
        Checks.check(archive.state() == AeronArchive.State.CONNECTED, "state " + archive.state());
        Checks.check(archive.controlSessionId() != Aeron.NULL_VALUE, "no control session");
        Checks.check(archive.archiveId() != Aeron.NULL_VALUE, "no archive id");
        Checks.check(archive.context().aeron() == aeron, "context");
        Checks.check(archive.archiveProxy().publication().isConnected(), "proxy");
        Checks.check(archive.controlResponsePoller().subscription().isConnected(), "response poller");
        Checks.check(archive.recordingDescriptorPoller().subscription().isConnected(), "descriptor poller");
        Checks.check(archive.recordingSubscriptionDescriptorPoller().subscription().isConnected(), "subscription poller");
        Checks.check(archive.pollForErrorResponse() == null, "an error that nobody made");
        archive.checkForErrorResponse();
        Checks.equal(AeronArchive.segmentFileBasePosition(0, 140_000, 65_536, 131_072), 131_072, "segment base");
    }

    private void recordingForms()
    {
        final Recorded exclusive = record(10);
        Checks.check(archive.lastCorrelationId() != Aeron.NULL_VALUE, "no correlation id");
        Checks.equal(archive.getStartPosition(exclusive.id), 0, "start position");
        Checks.equal(archive.getRecordingPosition(exclusive.id), NULL_POSITION, "position of a stopped recording");
        Checks.equal(archive.getMaxRecordedPosition(exclusive.id), exclusive.stop, "max recorded position");

        try (Publication shared = archive.addRecordedPublication("aeron:ipc", STREAM + 1))
        {
            Checks.await(shared::isConnected, "the recorder");
            final long id = find(STREAM + 1, shared.sessionId());
            Checks.equal(archive.getStopPosition(id), NULL_POSITION, "stop position of a live recording");
            try
            {
                archive.addRecordedPublication("aeron:ipc", STREAM + 1);
                throw new IllegalStateException("recorded twice");
            }
            catch (final ArchiveException expected)
            {
                Checks.check(expected.getMessage().contains("publication already added"), expected.getMessage());
            }
            final List<Long> listed = new ArrayList<>();
            Checks.equal(archive.listRecordingSubscriptions(0, 10, "ipc", STREAM + 1, true,
                (controlSession, correlation, subscription, stream, channel) -> listed.add(subscription)),
                1, "subscriptions");
            Checks.check(archive.listRecordingSubscriptions(0, 10, "", 0, false, (a, b, c, d, e) -> {}) >= 1, "no subscription");
            Checks.equal(archive.listRecordingSubscriptions(99, 10, "", 0, false, (a, b, c, d, e) -> {}), 0, "beyond the end");
            Checks.check(archive.tryStopRecording(listed.get(0)), "not stopped");
            Checks.check(!archive.tryStopRecording(listed.get(0)), "stopped twice");
        }

        archive.startRecording("aeron:ipc", STREAM + 2, SourceLocation.LOCAL);
        refused(ArchiveException.ACTIVE_SUBSCRIPTION,
            () -> archive.startRecording("aeron:ipc", STREAM + 2, SourceLocation.LOCAL), "a second recording");
        archive.stopRecording("aeron:ipc", STREAM + 2);
        Checks.check(!archive.tryStopRecording("aeron:ipc", STREAM + 2), "stopped twice");
        refused(ArchiveException.UNKNOWN_SUBSCRIPTION,
            () -> archive.stopRecording("aeron:ipc", STREAM + 2), "a stop of nothing");
        final long subscription = archive.startRecording("aeron:ipc", STREAM + 2, SourceLocation.REMOTE, true);
        archive.stopRecording(subscription);
        refused(ArchiveException.UNKNOWN_SUBSCRIPTION, () -> archive.stopRecording(subscription), "a second stop");
        autoStopAndIdentity();
    }

    private void autoStopAndIdentity()
    {
        archive.startRecording("aeron:ipc", STREAM + 3, SourceLocation.LOCAL, true);
        final long id;
        try (ExclusivePublication publication = aeron.addExclusivePublication("aeron:ipc", STREAM + 3))
        {
            Checks.await(publication::isConnected, "the recorder");
            id = find(STREAM + 3, publication.sessionId());
        }
        awaitSignal(RecordingSignal.STOP, id);
        Checks.await(() -> !archive.tryStopRecording("aeron:ipc", STREAM + 3), "the recording to end by itself");
        try (ExclusivePublication publication =
            archive.addRecordedExclusivePublication("aeron:ipc", STREAM + 3))
        {
            Checks.await(publication::isConnected, "the recorder");
            final long live = find(STREAM + 3, publication.sessionId());
            Checks.check(archive.tryStopRecordingByIdentity(live), "not stopped");
            Checks.check(!archive.tryStopRecordingByIdentity(live), "stopped twice");
            refused(ArchiveException.UNKNOWN_RECORDING,
                () -> archive.tryStopRecordingByIdentity(NO_RECORDING), "a stop of nothing");
        }
    }

    private void extend()
    {
        final Recorded recorded = record(10);
        final ChannelUri uri = ChannelUri.parse("aeron:ipc?term-length=" + recorded.termLength);
        for (int i = 1; i <= 2; i++)
        {
            uri.initialPosition(recorded.stop, recorded.initialTermId, recorded.termLength);
            final boolean autoStop = i == 2;
            final long subscription = autoStop ?
                archive.extendRecording(recorded.id, "aeron:ipc", STREAM, SourceLocation.LOCAL, true) :
                archive.extendRecording(recorded.id, "aeron:ipc", STREAM, SourceLocation.LOCAL);
            try (ExclusivePublication publication = aeron.addExclusivePublication(uri.toString(), STREAM))
            {
                Checks.await(publication::isConnected, "the recorder");
                awaitSignal(RecordingSignal.EXTEND, recorded.id);
                refused(ArchiveException.ACTIVE_RECORDING,
                    () -> archive.truncateRecording(recorded.id, 0), "truncation of a live recording");
                offer(publication, 10 * i, 10);
                recorded.stop = publication.position();
                Checks.await(() -> archive.getRecordingPosition(recorded.id) == recorded.stop, "the extension");
            }
            Checks.await(() -> archive.getStopPosition(recorded.id) == recorded.stop, "the new stop position");
            if (!autoStop)
            {
                archive.stopRecording(subscription);
            }
            signals.clear();
        }
        try (Subscription replayed = archive.replay(recorded.id, 0, recorded.stop, replayChannel, REPLAY_STREAM))
        {
            expect(replayed, 30, "the extended recording");
        }
        refused(ArchiveException.UNKNOWN_RECORDING,
            () -> archive.extendRecording(NO_RECORDING, "aeron:ipc", STREAM, SourceLocation.LOCAL), "extending nothing");
    }

    private Subscription subscribe(final long replaySession)
    {
        return aeron.addSubscription(ChannelUri.addSessionId(replayChannel, (int)replaySession), REPLAY_STREAM);
    }

    private void replays()
    {
        final Recorded recorded = record(20);
        try (Subscription s = subscribe(
            archive.startReplay(recorded.id, 0, AeronArchive.NULL_LENGTH, replayChannel, REPLAY_STREAM)))
        {
            expect(s, 20, "a replay");
        }
        try (Subscription s = subscribe(archive.startReplay(recorded.id, replayChannel, REPLAY_STREAM,
            new ReplayParams().position(0).length(REPLAY_ALL_AND_STOP).fileIoMaxLength(4096))))
        {
            expect(s, 20, "a replay with parameters");
        }
        final boolean[] seen = {false};
        try (Subscription s = archive.replay(recorded.id, NULL_POSITION, AeronArchive.NULL_LENGTH, replayChannel,
            REPLAY_STREAM, (image) -> seen[0] = true, (image) -> {}))
        {
            expect(s, 20, "a replay with handlers");
            Checks.check(seen[0], "no image was announced");
        }
        try (Subscription s = archive.replay(recorded.id, replayChannel, REPLAY_STREAM, new ReplayParams()))
        {
            expect(s, 20, "a replay of defaults");
        }
        boundedReplays(recorded);
        responseReplays(recorded);

        final long stopped = archive.startReplay(recorded.id, 0, Long.MAX_VALUE, replayChannel, REPLAY_STREAM);
        try (Subscription s = subscribe(stopped))
        {
            expect(s, 20, "a replay without end");
            archive.stopReplay(stopped);
            Checks.await(() -> s.imageCount() == 0, "the end of the stopped replay");
        }
        final long other = archive.startReplay(recorded.id, 0, Long.MAX_VALUE, replayChannel, REPLAY_STREAM);
        try (Subscription s = subscribe(other))
        {
            expect(s, 20, "another replay without end");
            archive.stopAllReplays(recorded.id);
            Checks.await(() -> s.imageCount() == 0, "the end of all replays");
        }
        archive.stopReplay(999_999);
        archive.stopAllReplays(NO_RECORDING);
        refused(ArchiveException.UNKNOWN_RECORDING,
            () -> archive.startReplay(NO_RECORDING, 0, 1, replayChannel, REPLAY_STREAM), "a replay of nothing");
        refused(INVALID_POSITION,
            () -> archive.startReplay(recorded.id, recorded.stop + 32, 1, replayChannel, REPLAY_STREAM), "a position");
    }

    private void boundedReplays(final Recorded recorded)
    {
        try (Counter counter = aeron.addCounter(10_001, "bound"))
        {
            counter.set(recorded.stop);
            try (Subscription s = subscribe(archive.startBoundedReplay(
                recorded.id, 0, recorded.stop, counter.id(), replayChannel, REPLAY_STREAM)))
            {
                expect(s, 20, "a bounded replay");
            }
            try (Subscription s = archive.replay(recorded.id, replayChannel, REPLAY_STREAM,
                new ReplayParams().position(0).boundingLimitCounterId(counter.id())))
            {
                expect(s, 20, "a bounded replay with parameters");
            }
        }
    }

    private void responseReplays(final Recorded recorded)
    {
        try (Subscription s = archive.replay(
            recorded.id, responseReplayChannel, REPLAY_STREAM, new ReplayParams().position(0)))
        {
            expect(s, 20, "a replay over a response channel");
        }
        try (Subscription s = aeron.addSubscription(responseReplayChannel, REPLAY_STREAM))
        {
            final ReplayParams params = new ReplayParams().position(0);
            params.subscriptionRegistrationId(s.registrationId());
            archive.startReplay(recorded.id, responseReplayChannel, REPLAY_STREAM, params);
            expect(s, 20, "a replay over a response channel of one's own");
        }
    }

    private void listings()
    {
        final Recorded first = record(3);
        final Recorded second = record(3);
        final List<Long> ids = new ArrayList<>();
        Checks.equal(archive.listRecordings(first.id, 100, (a, b, id, d, e, f, g, h, i, j, k, l, m, n, o, p) -> ids.add(id)),
            2, "recordings");
        Checks.check(ids.get(0) == first.id && ids.get(1) == second.id, "ids " + ids);
        Checks.equal(archive.listRecordings(first.id, 1, (a, b, c, d, e, f, g, h, i, j, k, l, m, n, o, p) -> {}), 1, "one of them");
        Checks.equal(archive.listRecordings(NO_RECORDING, 5, (a, b, c, d, e, f, g, h, i, j, k, l, m, n, o, p) -> {}), 0, "none");
        Checks.equal(archive.listRecordingsForUri(first.id, 100, "ipc", STREAM,
            (a, b, c, d, e, f, g, h, i, j, k, l, m, n, o, p) -> {}), 2, "recordings of the channel");
        Checks.equal(archive.listRecordingsForUri(0, 100, "no-such-channel", STREAM,
            (a, b, c, d, e, f, g, h, i, j, k, l, m, n, o, p) -> {}), 0, "recordings of another channel");
        Checks.equal(archive.listRecording(second.id, (a, b, c, d, e, f, g, h, i, j, k, l, m, n, o, p) -> {}), 1, "the one");
        Checks.equal(archive.listRecording(NO_RECORDING, (a, b, c, d, e, f, g, h, i, j, k, l, m, n, o, p) -> {}), 0, "nothing");
        refused(ArchiveException.UNKNOWN_RECORDING,
            () -> archive.findLastMatchingRecording(-1, "ipc", STREAM, 1), "a search from -1");
        Checks.equal(archive.findLastMatchingRecording(0, "ipc", STREAM, 0x7eadbeef), -1, "search for nothing");
    }

    private void updateChannel()
    {
        final Recorded second = record(3);
        final String renamed = "aeron:udp?endpoint=localhost:24325|alias=renamed";
        Checks.check(Upstream.callIfPresent(archive, "updateChannel", second.id, renamed), "no updateChannel");
        final String[] channel = {""};
        archive.listRecording(second.id,
            (a, b, c, d, e, f, g, h, i, j, k, l, m, stripped, original, source) -> channel[0] = original);
        Checks.check(channel[0].equals(renamed), "channel " + channel[0]);
        try
        {
            Upstream.callIfPresent(archive, "updateChannel", NO_RECORDING, renamed);
            throw new IllegalStateException("renamed nothing");
        }
        catch (final ArchiveException expected)
        {
            Checks.check(expected.getMessage().contains("RECORDING_UNKNOWN"), expected.getMessage());
        }
    }

    private void unknownRecordings()
    {
        final int unknown = ArchiveException.UNKNOWN_RECORDING;
        refused(unknown, () -> archive.getStartPosition(NO_RECORDING), "start position");
        refused(unknown, () -> archive.getStopPosition(NO_RECORDING), "stop position");
        refused(unknown, () -> archive.getRecordingPosition(NO_RECORDING), "recording position");
        refused(unknown, () -> archive.getMaxRecordedPosition(NO_RECORDING), "max recorded position");
        refused(unknown, () -> archive.truncateRecording(NO_RECORDING, 0), "truncation");
        refused(unknown, () -> archive.purgeRecording(NO_RECORDING), "purge");
        refused(unknown, () -> archive.detachSegments(NO_RECORDING, 0), "detach");
        refused(unknown, () -> archive.deleteDetachedSegments(NO_RECORDING), "delete detached");
        refused(unknown, () -> archive.purgeSegments(NO_RECORDING, 0), "purge segments");
        refused(unknown, () -> archive.attachSegments(NO_RECORDING), "attach");
        refused(unknown, () -> archive.migrateSegments(NO_RECORDING, NO_RECORDING + 1), "migrate");
    }

    private long retried(final java.util.function.LongSupplier call, final String what)
    {
        final long[] result = {-1};
        Checks.await(
            () ->
            {
                try
                {
                    result[0] = call.getAsLong();
                    return true;
                }
                catch (final ArchiveException outstandingDelete)
                {
                    return false;
                }
            },
            what);
        return result[0];
    }

    private void segments()
    {
        final int segment = 128 * 1024;
        final Recorded recorded = record(300);
        final long base = AeronArchive.segmentFileBasePosition(0, segment + 5, recorded.termLength, segment);
        refused(ArchiveException.GENERIC, () -> archive.detachSegments(recorded.id, base + 32), "detach within");
        archive.detachSegments(recorded.id, base);
        Checks.equal(archive.getStartPosition(recorded.id), base, "start after detach");
        Checks.equal(archive.attachSegments(recorded.id), 1, "attached");
        archive.detachSegments(recorded.id, base);
        Checks.equal(archive.deleteDetachedSegments(recorded.id), 1, "deleted");
        awaitSignal(RecordingSignal.DELETE, recorded.id);
        Checks.equal(retried(() -> archive.purgeSegments(recorded.id, 2 * base), "purge of segments"), 1, "purged");

        final long seam = AeronArchive.segmentFileBasePosition(0, recorded.stop, recorded.termLength, segment);
        final ChannelUri uri = ChannelUri.parse("aeron:ipc?term-length=" + recorded.termLength);
        uri.initialPosition(seam, recorded.initialTermId, recorded.termLength);
        final long second;
        try (ExclusivePublication publication = archive.addRecordedExclusivePublication(uri.toString(), STREAM))
        {
            Checks.await(publication::isConnected, "the recorder");
            second = find(STREAM, publication.sessionId());
            offer(publication, 0, 5);
            Checks.await(() -> archive.getRecordingPosition(second) == publication.position(), "the rest");
            archive.stopRecording(publication);
            Checks.await(() -> archive.getStopPosition(second) == publication.position(), "the end of the rest");
        }
        refused(ArchiveException.GENERIC, () -> archive.migrateSegments(recorded.id, second), "migration of what overlaps");
        signals.clear();
        retried(() -> archive.truncateRecording(recorded.id, seam), "truncation");
        awaitSignal(RecordingSignal.DELETE, recorded.id);
        Checks.check(retried(() -> archive.migrateSegments(recorded.id, second), "migration") > 0, "nothing moved");
        Checks.equal(archive.getStartPosition(second), 2 * base, "start after migration");

        signals.clear();
        Checks.check(retried(() -> archive.purgeRecording(second), "purge") > 0, "nothing purged");
        awaitSignal(RecordingSignal.DELETE, second);
    }

    private void replication()
    {
        refused(ArchiveException.UNKNOWN_REPLICATION, () -> archive.stopReplication(999_999), "a stop of nothing");
        Checks.check(!archive.tryStopReplication(999_999), "stopped what is not there");
    }

    private static AeronArchive.Context context(final Aeron aeron, final List<String> signals)
    {
        return new AeronArchive.Context()
            .aeron(aeron)
            .recordingSignalConsumer(
                (controlSessionId, correlationId, recordingId, subscriptionId, position, signal) ->
                    signals.add(signal + " " + recordingId))
            .controlRequestChannel(System.getProperty("tern.control.request", "aeron:ipc"))
            .controlResponseChannel(System.getProperty("tern.control.response", "aeron:ipc"));
    }

    private static AeronArchive connectAsynchronously(final AeronArchive.Context context)
    {
        final AeronArchive.AsyncConnect connect = AeronArchive.asyncConnect(context);
        final AeronArchive[] archive = {null};
        Checks.await(() -> (archive[0] = connect.poll()) != null, "the connection, step " + connect.step());
        return archive[0];
    }

    /** Over a response channel, and without an answer in time. */
    private static void connections(final Aeron aeron)
    {
        final List<String> signals = new ArrayList<>();
        final String response = System.getProperty(
            "tern.control.response.mode", "aeron:ipc?" + CommonContext.MDC_CONTROL_MODE_PARAM_NAME + "=response");
        try (AeronArchive archive = AeronArchive.connect(context(aeron, signals).controlResponseChannel(response)))
        {
            Checks.check(archive.archiveId() != Aeron.NULL_VALUE, "no archive id over a response channel");
        }
        try (AeronArchive archive = AeronArchive.connect(context(aeron, signals)
            .controlRequestStreamId(4711).messageTimeoutNs(200_000_000L)))
        {
            throw new IllegalStateException("connected to " + archive.archiveId());
        }
        catch (final TimeoutException expected)
        {
            Checks.check(expected.getMessage().contains("AWAIT_PUBLICATION_CONNECTED"), expected.getMessage());
        }
    }

    public static void main(final String[] args)
    {
        final List<String> signals = new ArrayList<>();
        try (Aeron aeron = Aeron.connect(new Aeron.Context()))
        {
            connections(aeron);
            try (AeronArchive archive = connectAsynchronously(context(aeron, signals)))
            {
                final ArchiveClientCalls calls = new ArchiveClientCalls(aeron, archive, signals);
                if (List.of(args).contains("update-channel"))
                {
                    calls.updateChannel();
                }
                else
                {
                    calls.session();
                    calls.recordingForms();
                    calls.extend();
                    calls.replays();
                    calls.listings();
                    calls.unknownRecordings();
                    calls.segments();
                    calls.replication();
                }
                Checks.equal(archive.pollForErrorResponse() == null ? 0 : 1, 0, "errors left over");
            }
        }
        System.out.println("OK");
    }
}
