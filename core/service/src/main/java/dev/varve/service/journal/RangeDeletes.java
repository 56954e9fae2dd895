package dev.varve.service.journal;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.varve.protocol.Event;
import dev.varve.protocol.ShownKey;
import dev.varve.sequencer.operations.Database;
import dev.varve.storage.KeyRange;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * Deletes of ranges that wait to become events. The thread that commits a write only appends here. If a user has many
 * waiting, the further ones widen the last. Thread-safe.
 */
final class RangeDeletes {

    private static final int WAITING_MAX = 16;
    private static final byte[] NO_KEY = {};
    private static final List<List<KeyRange>> DATABASES = IntStream.range(0, Database.COUNT)
            .mapToObj(number -> Database.of(number).ranges(NO_KEY))
            .toList();

    /** @param database null unless the action is {@code flushdb} */
    private record Source(
            String user, String action, @Nullable String database) {}

    private record Delete(Instant time, KeyRange range, long count) {}

    @GuardedBy("this")
    private Map<Source, List<Delete>> waiting = new LinkedHashMap<>();

    /** Notes the ranges of one write. The user is empty if the server itself wrote. */
    void add(Instant time, String user, List<KeyRange> ranges) {
        if (ranges.stream().anyMatch(range -> start(range).length == 0 && range.end() == null)) {
            add(new Source(user, "flushall", null), time, List.of(KeyRange.all()));
            return;
        }
        List<KeyRange> rest = new ArrayList<>(ranges);
        for (int number = 0; number < DATABASES.size(); number++) {
            List<KeyRange> database = DATABASES.get(number);
            if (rest.containsAll(database)) {
                rest.removeAll(database);
                KeyRange all = hull(database.getFirst(), database.getLast());
                add(new Source(user, "flushdb", Integer.toString(number)), time, List.of(all));
            }
        }
        rest.removeIf(KeyRange::isEmpty);
        if (!rest.isEmpty()) {
            add(new Source(user, "range", null), time, rest);
        }
    }

    private synchronized void add(Source source, Instant time, List<KeyRange> ranges) {
        List<Delete> own = waiting.computeIfAbsent(source, _ -> new ArrayList<>());
        for (KeyRange range : ranges) {
            if (own.size() < WAITING_MAX) {
                own.add(new Delete(time, range, 1));
            } else {
                Delete last = own.removeLast();
                own.add(new Delete(last.time, hull(last.range, range), last.count + 1));
            }
        }
    }

    private static KeyRange hull(KeyRange one, KeyRange other) {
        KeyRange lower = Arrays.compareUnsigned(start(one), start(other)) <= 0 ? one : other;
        boolean endsLater =
                one.end() == null || (other.end() != null && Arrays.compareUnsigned(one.end(), other.end()) >= 0);
        return new KeyRange(lower.start(), (endsLater ? one : other).end());
    }

    private static byte[] start(KeyRange range) {
        return range.start() == null ? NO_KEY : range.start();
    }

    /** Removes the waiting deletes, and returns their events. */
    List<Event> take(String node) {
        Map<Source, List<Delete>> taken;
        synchronized (this) {
            if (waiting.isEmpty()) {
                return List.of();
            }
            taken = waiting;
            waiting = new LinkedHashMap<>();
        }
        List<Event> events = new ArrayList<>();
        taken.forEach((source, deletes) -> deletes.forEach(delete -> events.add(new Event(
                delete.time,
                "delete",
                source.action,
                node,
                source.user.isEmpty() ? null : source.user,
                source.database,
                null,
                shown(delete.range),
                delete.count,
                false,
                switch (source.action) {
                    case "flushall" -> "All keys were deleted.";
                    case "flushdb" -> "All keys of database " + source.database + " were deleted.";
                    default ->
                        delete.count == 1 ? "A range of keys was deleted." : "Parts of a range of keys were deleted.";
                }))));
        return events;
    }

    static Event.Range shown(KeyRange range) {
        byte[] end = range.end();
        return new Event.Range(
                start(range).length == 0 ? null : ShownKey.shortened(start(range)),
                end == null ? null : ShownKey.shortened(end));
    }
}
