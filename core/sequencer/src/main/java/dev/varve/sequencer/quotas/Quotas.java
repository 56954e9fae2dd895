package dev.varve.sequencer.quotas;

import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * All quotas as of one revision.
 *
 * @param all in the order of their prefixes, of which none begins with another
 * @param trouble why the rows could not be read, so that the list may be outdated; or null
 */
public record Quotas(List<Quota> all, @Nullable String trouble) {

    /** Every node holds them in memory, and reports on each of them to the others. */
    public static final int COUNT_MAX = 1000;

    public static final Quotas NONE = new Quotas(List.of(), null);

    public Quotas {
        all = List.copyOf(all);
    }

    /** Returns these quotas for a later revision whose rows cannot be read. */
    public Quotas unread(String why) {
        return new Quotas(all, why);
    }

    /** Returns the quota of exactly this prefix, or null. */
    public @Nullable Quota of(byte[] prefix) {
        return all.stream()
                .filter(quota -> Arrays.equals(quota.prefix(), prefix))
                .findFirst()
                .orElse(null);
    }
}
