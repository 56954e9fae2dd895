package dev.varve.http;

import com.sun.management.HotSpotDiagnosticMXBean;
import com.sun.management.VMOption;
import dev.varve.storage.io.Ticker;
import java.lang.management.ManagementFactory;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Turns the periodic garbage collection of G1 on while the server is idle, and off while clients use it. With it, the
 * JVM collects when it has not done so for 10 s, and returns unused heap to the system. That takes about four
 * collections. A server under a light load does not fill its young generation in 10 s either, and would only get extra
 * pauses.
 *
 * <p>A value that the user has given the option stays, also one that is set while the JVM runs. For one thread at a
 * time.
 */
final class IdleCollection {

    static final String OPTION = "G1PeriodicGCInterval";
    static final String ON = "10000";
    static final String OFF = "0";

    private static final long IDLE_NANOS = TimeUnit.SECONDS.toNanos(10);

    /**
     * The most load between two looks that counts as idle: about 100 reads or 20 writes. So probes and background work
     * do not keep the heap from shrinking.
     */
    private static final long IDLE_LOAD_MAX = 200;

    private final HotSpotDiagnosticMXBean jvm;
    private final Ticker ticker;
    private final LongSupplier load;

    private VMOption.Origin origin = VMOption.Origin.DEFAULT;
    private String value = OFF;
    private long lastLoad;
    private long usedNanos;

    /** @param load returns the load of clients so far, counted in reads */
    IdleCollection(HotSpotDiagnosticMXBean jvm, Ticker ticker, LongSupplier load) {
        this.jvm = jvm;
        this.ticker = ticker;
        this.load = load;
        this.lastLoad = load.getAsLong();
        this.usedNanos = ticker.nanos();
    }

    /** Returns null if this JVM has no such option. */
    static @Nullable IdleCollection ofThisJvm(LongSupplier load) {
        try {
            HotSpotDiagnosticMXBean jvm = ManagementFactory.getPlatformMXBean(HotSpotDiagnosticMXBean.class);
            return jvm != null && jvm.getVMOption(OPTION).isWriteable()
                    ? new IdleCollection(jvm, Ticker.system(), load)
                    : null;
        } catch (IllegalArgumentException e) {
            return null;
        }
    }

    /**
     * Sets the option if the server has become idle or busy. To be called once a second.
     *
     * @return false if the user has set the option; then no further call is needed
     */
    boolean look() {
        long now = ticker.nanos();
        long loadNow = load.getAsLong();
        if (loadNow - lastLoad > IDLE_LOAD_MAX) {
            usedNanos = now;
        }
        lastLoad = loadNow;
        String wanted = now - usedNanos >= IDLE_NANOS ? ON : OFF;
        if (wanted.equals(value)) {
            return true;
        }
        VMOption present = jvm.getVMOption(OPTION);
        if (present.getOrigin() != origin || !present.getValue().equals(value)) {
            return false;
        }
        jvm.setVMOption(OPTION, wanted);
        origin = VMOption.Origin.MANAGEMENT;
        value = wanted;
        return true;
    }
}
