package dev.varve.transfer.follow;

import dev.varve.client.Change;
import dev.varve.client.CollectionInfo;
import dev.varve.client.Keys;
import dev.varve.client.RangeQuery;
import dev.varve.transfer.importer.Marker;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.SequencedSet;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.function.Predicate;

/** Takes the writes of the target's log in order, and names the keys of a move that others have changed. */
final class ForeignKeys {

    static final int NAMED_MAX = 20;

    /** An announcement stays open until its string comes, or until it is withdrawn. */
    private static final int ANNOUNCED_MAX = 256;

    private final List<RangeQuery> ranges;
    private final Signatures signatures;
    private final SequencedSet<String> announced;
    private final SortedSet<String> named = new TreeSet<>();

    /** @param announced the {@link #announced} words before the first write */
    ForeignKeys(List<RangeQuery> ranges, Signatures signatures, List<String> announced) {
        this.ranges = ranges;
        this.signatures = signatures;
        this.announced = new LinkedHashSet<>(announced);
    }

    /** The announcements whose strings have not come yet. */
    List<String> announced() {
        return List.copyOf(announced);
    }

    /** The first keys and ranges that others have changed, as messages show them. */
    SortedSet<String> named() {
        return named;
    }

    /** Takes one line of a watch. */
    void add(List<Change> changes, List<CollectionInfo> collections) {
        List<Predicate<byte[]>> signed = new ArrayList<>();
        for (Change change : changes) {
            if (change instanceof Change.Put(byte[] key, byte[] value)) {
                Predicate<byte[]> keys = Ticket.isKey(key) ? _ -> true : signatures.signed(key, value);
                String word = signatures.announced(key, value);
                if (keys != null) {
                    signed.add(keys);
                } else if (Signatures.WITHDRAWAL.equals(word)) {
                    announced.clear();
                } else if (word != null && word.startsWith(Signatures.WITHDRAWAL)) {
                    announced.remove(word.substring(Signatures.WITHDRAWAL.length()));
                } else if (word != null) {
                    announced.addLast(word);
                }
            }
        }
        Predicate<byte[]> isSigned = signed.stream().reduce(Predicate::or).orElse(_ -> false);
        for (Change change : changes) {
            switch (change) {
                case Change.Put put -> note(put.key(), put.value().length, isSigned);
                case Change.Delete delete when !delete.expired() -> note(delete.key(), -1, isSigned);
                case Change.DeleteRange range when signed.isEmpty() -> note(range);
                case Change.Delete _, Change.DeleteRange _ -> {}
            }
        }
        for (CollectionInfo collection : collections) {
            note(collection.key(), collection.type().equals("string") ? collection.size() : -1, isSigned);
        }
        while (announced.size() > ANNOUNCED_MAX) {
            announced.removeFirst();
        }
    }

    /** @param valueBytes the length of a new string; -1 for any other change */
    private void note(byte[] key, long valueBytes, Predicate<byte[]> isSigned) {
        if (!isSigned.test(key)
                && !Marker.isKey(key)
                && !Ticket.isKey(key)
                && ranges.stream().anyMatch(range -> !isBefore(key, range.start()) && !isBefore(range.end(), key))
                && !announced.remove(Signatures.announcement(key, valueBytes))) {
            name(Keys.show(key));
        }
    }

    private void note(Change.DeleteRange deleted) {
        byte[] end = deleted.end();
        if (ranges.stream()
                .anyMatch(range ->
                        !isBefore(range.end(), deleted.start()) && (end == null || isBefore(range.start(), end)))) {
            name(
                    deleted.start().length == 0
                            ? "a deleted range"
                            : "a deleted range from " + Keys.show(deleted.start()));
        }
    }

    private void name(String shown) {
        if (named.size() < NAMED_MAX) {
            named.add(shown);
        }
    }

    private static boolean isBefore(byte[] key, byte[] other) {
        return Arrays.compareUnsigned(key, other) < 0;
    }
}
