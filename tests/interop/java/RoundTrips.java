import io.aeron.Aeron;
import io.aeron.ExclusivePublication;
import io.aeron.Subscription;
import io.aeron.driver.MediaDriver;
import io.aeron.driver.ThreadingMode;
import io.aeron.logbuffer.FragmentHandler;
import org.agrona.concurrent.AgentInvoker;
import org.agrona.concurrent.IdleStrategy;
import org.agrona.concurrent.UnsafeBuffer;
import org.agrona.concurrent.BusySpinIdleStrategy;

import java.util.Arrays;

/**
 * Upstream's driver and client doing what {@code tern ping} and {@code tern pong} do with ours: one thread runs
 * both, and sends the next message when the one before is back.
 *
 * ping|pong DIR PING_CHANNEL PONG_CHANNEL MESSAGES WARM_UP LENGTH: ping prints its round trips as one line of
 * JSON; pong ends with SIGTERM.
 */
public final class RoundTrips
{
    private static final int PING_STREAM = 1002;
    private static final int PONG_STREAM = 1003;

    private final IdleStrategy idle = new BusySpinIdleStrategy();
    private final AgentInvoker driver;
    private final AgentInvoker client;
    private final ExclusivePublication publication;
    private final Subscription subscription;

    private RoundTrips(final MediaDriver driver, final Aeron aeron, final boolean isPing, final String[] args)
    {
        this.driver = driver.sharedAgentInvoker();
        client = aeron.conductorAgentInvoker();
        publication = aeron.addExclusivePublication(args[isPing ? 2 : 3], isPing ? PING_STREAM : PONG_STREAM);
        subscription = aeron.addSubscription(args[isPing ? 3 : 2], isPing ? PONG_STREAM : PING_STREAM);
        while (!publication.isConnected() || !subscription.isConnected())
        {
            cycle(0);
        }
    }

    public static void main(final String[] args)
    {
        final MediaDriver.Context context = new MediaDriver.Context()
            .aeronDirectoryName(args[1])
            .threadingMode(ThreadingMode.INVOKER);
        try (MediaDriver driver = MediaDriver.launch(context))
        {
            final Aeron.Context client = new Aeron.Context()
                .aeronDirectoryName(args[1])
                .useConductorAgentInvoker(true)
                .driverAgentInvoker(driver.sharedAgentInvoker());
            try (Aeron aeron = Aeron.connect(client))
            {
                final boolean isPing = "ping".equals(args[0]);
                final RoundTrips roundTrips = new RoundTrips(driver, aeron, isPing, args);
                if (isPing)
                {
                    roundTrips.ping(new UnsafeBuffer(new byte[Integer.parseInt(args[6])]),
                        Integer.parseInt(args[5]), Integer.parseInt(args[4]));
                }
                else
                {
                    roundTrips.pong();
                }
            }
        }
    }

    private void cycle(final int work)
    {
        idle.idle(work + driver.invoke() + client.invoke());
    }

    private void pong()
    {
        final FragmentHandler answer = (buffer, offset, length, header) ->
        {
            while (publication.offer(buffer, offset, length) < 0)
            {
                cycle(0);
            }
        };
        while (!Thread.currentThread().isInterrupted())
        {
            cycle(subscription.poll(answer, 10));
        }
    }

    private void ping(final UnsafeBuffer message, final int warmUp, final int messages)
    {
        exchange(message, new long[warmUp]);
        final long[] times = new long[messages];
        exchange(message, times);
        Arrays.sort(times);
        System.out.println("{\"p50_us\":" + times[messages / 2] / 1e3 +
            ",\"p99_us\":" + times[(int)(messages * 0.99)] / 1e3 + "}");
    }

    private void exchange(final UnsafeBuffer message, final long[] times)
    {
        final int[] received = new int[1];
        final FragmentHandler back = (buffer, offset, length, header) ->
            times[received[0]++] = System.nanoTime() - buffer.getLong(offset);
        int sent = 0;
        while (received[0] < times.length)
        {
            int work = 0;
            if (sent == received[0])
            {
                message.putLong(0, System.nanoTime());
                if (publication.offer(message) > 0)
                {
                    sent++;
                    work++;
                }
            }
            cycle(work + subscription.poll(back, 10));
        }
    }
}
