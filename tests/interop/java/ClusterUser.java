import io.aeron.Aeron;
import io.aeron.cluster.client.AeronCluster;
import io.aeron.cluster.client.EgressListener;
import io.aeron.cluster.codecs.EventCode;
import io.aeron.logbuffer.Header;
import org.agrona.DirectBuffer;
import org.agrona.concurrent.UnsafeBuffer;

import java.io.IOException;
import java.io.PrintWriter;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.concurrent.locks.LockSupport;

/**
 * A client of a cluster's counter service that counts on, whoever leads, until a line comes in. It counts in the
 * upper half of the service's total, so that another client can count in the lower one. What is on its way when a
 * leader dies may be lost; what was answered may not: each total has to be higher than the one before, and no higher
 * than what was sent.
 * Arguments: aeron directory, ingress endpoints, and optionally the host that responses go to and a file for the
 * history, whose lines are {@code sent <time> 0} and {@code reply <time> <total>}.
 * Prints {@code ANSWERS <count so far>} after each ten, and {@code CLOSED} at the end.
 */
public final class ClusterUser
{
    private static final int MAX_UNANSWERED = 16;
    private static final long KEEP_ALIVE_INTERVAL_NS = 1_000_000_000L;
    private static final long PATIENCE_NS = 120_000_000_000L;

    private static long sent;
    private static long total;
    private static long answers;
    private static int unanswered;
    private static String lastEvent;
    private static PrintWriter history;

    public static void main(final String[] args) throws IOException
    {
        history = args.length > 3 ? new PrintWriter(args[3]) : null;
        final EgressListener listener = new EgressListener()
        {
            public void onMessage(
                final long sessionId,
                final long timestamp,
                final DirectBuffer buffer,
                final int offset,
                final int length,
                final Header header)
            {
                final long bothTotals = buffer.getLong(offset, ByteOrder.LITTLE_ENDIAN);
                record("reply", System.nanoTime(), bothTotals);
                onAnswer(bothTotals >>> 32);
            }

            public void onSessionEvent(
                final long correlationId,
                final long sessionId,
                final long leadershipTermId,
                final int leaderMemberId,
                final EventCode code,
                final String detail)
            {
                lastEvent = code + " " + detail + " from member " + leaderMemberId;
            }
        };

        final UnsafeBuffer one = new UnsafeBuffer(ByteBuffer.allocateDirect(8));
        one.putLong(0, 1L << 32, ByteOrder.LITTLE_ENDIAN);
        final AeronCluster.Context context = new AeronCluster.Context();
        Upstream.callIfPresent(context, "newLeaderTimeoutNs", PATIENCE_NS);
        try (Aeron aeron = Aeron.connect(new Aeron.Context().aeronDirectoryName(args[0]));
            AeronCluster cluster = AeronCluster.connect(context
                .aeron(aeron)
                .ownsAeronClient(false)
                .egressListener(listener)
                .messageTimeoutNs(PATIENCE_NS)
                .ingressChannel("aeron:udp?term-length=64k")
                .ingressEndpoints(args[1])
                .egressChannel("aeron:udp?term-length=64k|endpoint=" + (args.length > 2 ? args[2] : "localhost") + ":0")))
        {
            long termId = cluster.leadershipTermId();
            long keepAliveNs = System.nanoTime() + KEEP_ALIVE_INTERVAL_NS;
            while (0 == System.in.available())
            {
                int work = cluster.pollEgress();
                if (cluster.isClosed())
                {
                    throw new IllegalStateException(
                        "the session ended: " + lastEvent + "; " + answers + " answers, " + unanswered + " missing");
                }
                if (termId != cluster.leadershipTermId())
                {
                    termId = cluster.leadershipTermId();
                    unanswered = 0;
                }
                final long sendNs = System.nanoTime();
                while (unanswered < MAX_UNANSWERED && cluster.offer(one, 0, 8) > 0)
                {
                    record("sent", sendNs, 0);
                    sent++;
                    unanswered++;
                    work++;
                }
                if (System.nanoTime() - keepAliveNs > 0 && cluster.sendKeepAlive())
                {
                    keepAliveNs = System.nanoTime() + KEEP_ALIVE_INTERVAL_NS;
                }
                if (0 == work)
                {
                    LockSupport.parkNanos(100_000);
                }
            }
        }
        if (null != history)
        {
            history.close();
        }
        System.out.println("CLOSED");
    }

    private static void record(final String event, final long timeNs, final long value)
    {
        if (null != history)
        {
            history.println(event + " " + timeNs + " " + value);
        }
    }

    private static void onAnswer(final long newTotal)
    {
        if (newTotal <= total || newTotal > sent)
        {
            throw new IllegalStateException("total " + newTotal + " after " + total + " of " + sent + " sent");
        }
        total = newTotal;
        unanswered = Math.max(0, unanswered - 1);
        if (0 == ++answers % 10)
        {
            System.out.println("ANSWERS " + answers);
        }
    }
}
