package dev.varve.http.net;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.varve.protocol.UserStatus;
import java.time.Instant;
import java.time.InstantSource;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * The addresses from which the latest requests without a secret came. So an operator sees which clients still need one.
 * Thread-safe.
 */
public final class AnonymousClients {

    private static final int ADDRESSES_MAX = 20;

    private final InstantSource clock;

    /** The time of the last request of each address, the oldest one first. */
    @GuardedBy("this")
    private final Map<String, Instant> seen = new LinkedHashMap<>();

    public AnonymousClients(InstantSource clock) {
        this.clock = clock;
    }

    synchronized void note(String address) {
        seen.remove(address);
        seen.put(address, clock.instant().truncatedTo(ChronoUnit.SECONDS));
        if (seen.size() > ADDRESSES_MAX) {
            seen.remove(seen.keySet().iterator().next());
        }
    }

    /** Returns the addresses, the latest one first. */
    public synchronized List<UserStatus.Client> latest() {
        List<UserStatus.Client> latest = new ArrayList<>();
        seen.forEach((address, time) -> latest.addFirst(new UserStatus.Client(address, time)));
        return latest;
    }
}
