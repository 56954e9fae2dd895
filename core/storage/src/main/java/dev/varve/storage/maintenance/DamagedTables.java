package dev.varve.storage.maintenance;

import dev.varve.storage.format.CorruptionException;
import dev.varve.storage.io.Ticker;
import dev.varve.storage.versions.Damages;
import java.util.Collection;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * The tables in which merges met damage, by id. Merges exclude them until the damage is repaired. If the device could
 * not read something, a later attempt may succeed. So such a table is excluded only for a while, which doubles with
 * each failure. Not thread-safe.
 */
final class DamagedTables {

    private static final long FIRST_HOLD_NANOS = TimeUnit.MINUTES.toNanos(1);
    private static final long LONGEST_HOLD_NANOS = TimeUnit.HOURS.toNanos(2);

    /**
     * The reason why a table is excluded.
     *
     * @param cause names the damaged file
     * @param untilNanos when the table is tried again without a repair; {@link Long#MAX_VALUE} if never
     * @param nanos length of that period
     */
    private record Held(CorruptionException cause, long untilNanos, long nanos) {}

    private final Ticker ticker;
    private final Damages damages;
    private final Map<Long, Held> tables = new HashMap<>();

    /** @param damages knows which files have been repaired */
    DamagedTables(Ticker ticker, Damages damages) {
        this.ticker = ticker;
        this.damages = damages;
    }

    /** Records that a merge of these tables met damage. */
    void add(Collection<Long> bad, CorruptionException cause) {
        bad.forEach(id -> tables.merge(id, held(cause, FIRST_HOLD_NANOS), (last, _) -> held(cause, 2 * last.nanos())));
    }

    private Held held(CorruptionException cause, long nanos) {
        long bounded = Math.min(nanos, LONGEST_HOLD_NANOS);
        return new Held(cause, cause.isUnreadable() ? ticker.nanos() + bounded : Long.MAX_VALUE, bounded);
    }

    /** True if damage is known in all of these tables. */
    boolean hasAll(Collection<Long> ids) {
        return tables.keySet().containsAll(ids);
    }

    boolean isEmpty() {
        return tables.isEmpty();
    }

    /** Forgets all tables, so that they are tried again. */
    void clear() {
        tables.clear();
    }

    /**
     * Forgets tables whose damage has been repaired, and tables that no longer exist.
     *
     * @param there the ids of all tables
     */
    void forgetRepaired(Set<Long> there) {
        tables.entrySet()
                .removeIf(each -> !there.contains(each.getKey())
                        || !damages.isKnown(each.getValue().cause().file()));
    }

    /** The ids of the tables that merges must exclude now. */
    Set<Long> leftAlone() {
        return tables.keySet().stream().filter(this::isLeftAlone).collect(Collectors.toSet());
    }

    private boolean isLeftAlone(long id) {
        Held held = tables.get(id);
        return held != null && held.untilNanos() > ticker.nanos();
    }

    /**
     * The damage that excludes a table from merges, or may do so again soon; null if there is none.
     *
     * @param busy the ids of tables that are being merged
     */
    @Nullable
    CorruptionException cause(Set<Long> busy) {
        return tables.entrySet().stream()
                .filter(each -> isLeftAlone(each.getKey()) || busy.contains(each.getKey()))
                .map(each -> each.getValue().cause())
                .findFirst()
                .orElse(null);
    }
}
