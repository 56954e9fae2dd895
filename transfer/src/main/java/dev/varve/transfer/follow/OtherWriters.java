package dev.varve.transfer.follow;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import dev.varve.client.Change;
import dev.varve.client.Changes;
import dev.varve.client.Entry;
import dev.varve.client.Keys;
import dev.varve.client.PositionLostException;
import dev.varve.client.RangeQuery;
import dev.varve.client.RefusedException;
import dev.varve.client.Watch;
import dev.varve.client.WriteBatch;
import dev.varve.transfer.TransferException;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * Finds what programs have written into the keys of an unfinished move, before a new copy deletes these keys. The move
 * stores its position with each of its writes. So any later write is from another client, and the target's log has it.
 */
final class OtherWriters {

    /** Ends a key that is written to see where the log ends. */
    private static final String PROBE = "probe";

    private static final Duration PROBE_TTL = Duration.ofMinutes(1);
    private static final int NAMED_MAX = 5;

    private final Move move;
    private final Slots slots;
    private final Predicate<byte[]> isInSlots;
    private final Set<String> named = new TreeSet<>();

    OtherWriters(Move move, Slots slots) {
        this.move = move;
        this.slots = slots;
        this.isInSlots = slots.names();
    }

    static boolean isKey(byte[] key) {
        return new String(key, ISO_8859_1).endsWith("/" + PROBE);
    }

    /** Throws a {@link TransferException} if there are such writes, or if the log does not reach back far enough. */
    void requireNone() {
        String finding;
        try {
            find();
            if (named.isEmpty()) {
                return;
            }
            finding = "Another program has written keys of this move in Varve, such as " + String.join(", ", named);
        } catch (PositionLostException e) {
            finding = "Varve has taken too many writes to tell whether programs use the keys of this move";
        } catch (RefusedException e) {
            if (e.status() == Move.FORBIDDEN) {
                return; // Only a user who may read all keys can tell.
            }
            throw e;
        }
        throw new TransferException(finding + ". The move cannot continue without a new copy, which would delete these"
                + " keys. Add --finish to keep the data of Varve. Only if you can do without them, add --restart.");
    }

    private void find() {
        Target target = move.target();
        Entry position = target.request(server -> server.getEntry(Move.bytes(move.stateKey(slots))));
        if (position == null) {
            throw move.positionHasChanged();
        }
        byte[] probe = Move.bytes(Move.STATE_PREFIX + move.scope().identity() + PROBE);
        byte[] token = Move.bytes(move.stateKey(slots) + move.ticker().nanos());
        try (Watch watch = target.request(server -> server.watchWithSizes(new byte[0], position.revision()))) {
            target.write(new WriteBatch().put(probe, token, PROBE_TTL));
            for (Changes write = watch.next(); write != null && named.size() < NAMED_MAX; write = watch.next()) {
                List<Change.Put> puts = write.changes().stream()
                        .flatMap(change -> change instanceof Change.Put put ? Stream.of(put) : Stream.empty())
                        .toList();
                // With shards, the last write of the move can have a later revision than its position.
                if (puts.stream().noneMatch(put -> Arrays.equals(put.key(), position.key()))) {
                    puts.forEach(put -> note(put.key()));
                    watch.collections().forEach(collection -> note(collection.key()));
                }
                if (puts.stream().anyMatch(put -> Arrays.equals(put.value(), token))) {
                    break;
                }
            }
        }
        target.write(new WriteBatch().delete(probe));
    }

    private void note(byte[] key) {
        Scope scope = move.scope();
        for (int database : scope.databases()) {
            for (RangeQuery range : scope.ranges(database)) {
                if (named.size() < NAMED_MAX
                        && Arrays.compareUnsigned(range.start(), key) <= 0
                        && Arrays.compareUnsigned(key, range.end()) <= 0
                        && isInSlots.test(scope.name(database, key))) {
                    named.add(Keys.show(key));
                }
            }
        }
    }
}
