import io.aeron.AeronVersion;
import io.aeron.Publication;
import org.agrona.concurrent.ShutdownSignalBarrier;

import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;

/**
 * The Aeron release on the class path. These programs compile against 1.47.4, so they use reflection for the methods
 * that later releases added. As a program, this class prints the release's version.
 */
public final class Upstream
{
    public static void main(final String[] args)
    {
        final AeronVersion version = new AeronVersion();
        System.out.println(version.majorVersion() + "." + version.minorVersion() + "." + version.patchVersion());
    }

    /** Calls the public method with this name, and returns false if this release has none. */
    static boolean callIfPresent(final Object target, final String name, final Object... arguments)
    {
        for (final Method method : target.getClass().getMethods())
        {
            if (method.getName().equals(name) && method.getParameterCount() == arguments.length)
            {
                invoke(method, target, arguments);
                return true;
            }
        }
        return false;
    }

    /** A service that retried its reply to a client that has left would never apply another log entry. */
    static boolean shouldRetry(final long offerResult)
    {
        return Publication.BACK_PRESSURED == offerResult || Publication.ADMIN_ACTION == offerResult;
    }

    /** Waits for the signal to stop, and then for as many milliseconds as {@code tern.close.delay.ms} says. */
    static void await(final ShutdownSignalBarrier barrier) throws InterruptedException
    {
        barrier.await();
        Thread.sleep(Long.getLong("tern.close.delay.ms", 0));
    }

    /** In later releases the JVM does not exit until the barrier is closed, so close it last. */
    static void close(final ShutdownSignalBarrier barrier)
    {
        callIfPresent(barrier, "close");
    }

    private static void invoke(final Method method, final Object target, final Object[] arguments)
    {
        try
        {
            method.invoke(target, arguments);
        }
        catch (final InvocationTargetException ex)
        {
            throw ex.getCause() instanceof RuntimeException cause ? cause : new IllegalStateException(ex.getCause());
        }
        catch (final IllegalAccessException ex)
        {
            throw new IllegalStateException(ex);
        }
    }
}
