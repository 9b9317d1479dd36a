import io.aeron.Aeron;
import io.aeron.ExclusivePublication;
import io.aeron.Subscription;
import io.aeron.logbuffer.FragmentHandler;
import java.util.Arrays;
import org.agrona.concurrent.UnsafeBuffer;

/**
 * The paced round trips of `tern bench transport`, with Aeron's client. Its arguments are the
 * driver's directory, two channels, the rate, and the times of the warm-up and the measurement in
 * nanoseconds. It prints "RESULT p50 p99", in nanoseconds.
 */
public final class PacedRoundTrips
{
    private static final FragmentHandler IGNORE = (buffer, offset, length, header) -> {};
    private static final UnsafeBuffer MESSAGE = new UnsafeBuffer(new byte[32]);

    public static void main(final String[] args)
    {
        final long intervalNs = 1_000_000_000L / Long.parseLong(args[3]);
        try (Aeron aeron = Aeron.connect(new Aeron.Context().aeronDirectoryName(args[0]));
            Subscription pings = aeron.addSubscription(args[1], 1001);
            Subscription pongs = aeron.addSubscription(args[2], 1002);
            ExclusivePublication ping = aeron.addExclusivePublication(args[1], 1001);
            ExclusivePublication pong = aeron.addExclusivePublication(args[2], 1002))
        {
            final long warmNs = System.nanoTime() + Long.parseLong(args[4]);
            while (System.nanoTime() < warmNs)
            {
                pass(ping, pings);
                pass(pong, pongs);
            }
            final long[] times = new long[(int)Math.max(1, Long.parseLong(args[5]) / intervalNs)];
            // The driver settles at the new rate during the first quarter of a second.
            for (long i = -250_000_000L / intervalNs; i < times.length; i++)
            {
                final long beginNs = System.nanoTime();
                pass(ping, pings);
                pass(pong, pongs);
                times[(int)Math.max(i, 0)] = System.nanoTime() - beginNs;
                while (System.nanoTime() < beginNs + intervalNs)
                {
                    Thread.yield();
                }
            }
            Arrays.sort(times);
            System.out.println("RESULT " + times[times.length / 2] + " " + times[times.length * 99 / 100]);
        }
    }

    private static void pass(final ExclusivePublication publication, final Subscription subscription)
    {
        while (publication.offer(MESSAGE) < 0)
        {
            Thread.yield();
        }
        while (subscription.poll(IGNORE, 1) == 0)
        {
            Thread.yield();
        }
    }
}
