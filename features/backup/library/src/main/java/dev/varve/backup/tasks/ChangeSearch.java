package dev.varve.backup.tasks;

import dev.varve.backup.catalog.Catalog;
import dev.varve.backup.catalog.ClusterCatalog;
import dev.varve.backup.catalog.EntryStream;
import dev.varve.backup.catalog.Lineage;
import dev.varve.backup.catalog.Period;
import dev.varve.backup.catalog.PieceGroup;
import dev.varve.backup.catalog.PieceStream;
import dev.varve.backup.catalog.StoredPiece;
import dev.varve.backup.format.Piece;
import dev.varve.backup.format.PieceName;
import dev.varve.backup.format.Times;
import dev.varve.backup.progress.Pause;
import dev.varve.backup.progress.ProgressListener;
import dev.varve.storage.format.RecordType;
import dev.varve.storage.format.WriteParts;
import dev.varve.storage.log.LogEntry;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.PriorityQueue;
import java.util.Queue;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Function;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Finds changes of users' keys in the log archive. It reads only the pieces of the times in question. The changes of
 * shards are merged by their commit revisions.
 */
public final class ChangeSearch {

    /** Takes the changes that were found, oldest first. */
    @FunctionalInterface
    public interface Sink {
        void accept(ArchivedChange change) throws IOException;
    }

    /**
     * What a search around a time has left out.
     *
     * @param any true if more changes match than fit on one of the sides
     * @param deletes how many of them are deletes of single keys near the time; expiries do not count
     */
    public record Omitted(boolean any, long deletes) {}

    /** The entries of a period after an index. Earlier ones repeat another period, or precede the first backup. */
    private record Part(Catalog catalog, Period period, long afterIndex) {}

    /** The entries of a piece after an index. */
    private record Slice(Part part, StoredPiece piece, long afterIndex) {}

    /** The place of a change among those of all groups. */
    private record Order(int incarnationRank, long revision) implements Comparable<Order> {
        @Override
        public int compareTo(Order other) {
            return incarnationRank == other.incarnationRank
                    ? Long.compare(revision, other.revision)
                    : Integer.compare(incarnationRank, other.incarnationRank);
        }
    }

    private final Lineage lineage;

    /** The archive of each group, oldest first. */
    private final List<List<Part>> archives;

    private final Predicate<ArchivedChange> filter;
    private final ProgressListener progress;

    public ChangeSearch(ClusterCatalog catalog, Predicate<ArchivedChange> filter, ProgressListener progress) {
        this.lineage = catalog.root().lineage();
        this.archives = catalog.groups().stream()
                .map(group -> catalog.isSharded() ? withoutRepeats(group) : whole(group))
                .toList();
        this.filter = filter;
        this.progress = progress;
    }

    private static List<Part> whole(Catalog group) {
        return group.periods().stream()
                .sorted(Comparator.comparing(Period::from))
                .map(period -> new Part(
                        group, period, period.backups().getFirst().checkpoint().index()))
                .toList();
    }

    /** With shards, periods overlap. Revisions follow the clock then, and ascend also if a recovery reuses indexes. */
    private List<Part> withoutRepeats(Catalog group) {
        List<Part> parts = new ArrayList<>();
        List<Period> periods = group.periods().stream()
                .filter(period -> !period.groups().isEmpty())
                .sorted(Comparator.comparing(period -> order(period.incarnation(), period.firstRevision())))
                .toList();
        for (Period period : periods) {
            Period last = parts.isEmpty() ? null : parts.getLast().period();
            long index = period.backups().getFirst().checkpoint().index();
            if (last != null
                    && last.incarnation() == period.incarnation()
                    && period.backups().getFirst().settledRevision() <= last.lastRevision()) {
                index = Math.max(index, last.lastIndex());
            }
            if (index < period.lastIndex()) {
                parts.add(new Part(group, period, index));
            }
        }
        return parts;
    }

    private Order order(long incarnation, long revision) {
        return new Order(lineage.rank(incarnation), revision);
    }

    private Order order(ArchivedChange change) {
        return order(change.incarnation(), change.revision());
    }

    /** True if any group has archived entries. */
    public boolean hasArchive() {
        return archives.stream()
                .flatMap(List::stream)
                .anyMatch(part -> !part.period().groups().isEmpty());
    }

    /** Finds the changes from one time to another, both inclusive. */
    public void between(Instant from, Instant to, Sink sink) throws IOException {
        long total = archives.stream()
                .flatMap(List::stream)
                .flatMap(part -> groups(part.period(), from, to).stream())
                .mapToLong(PieceGroup::sizeBytes)
                .sum();
        progress.begin("Searching", total, ProgressListener.Unit.BYTES);
        forward(from, to, Long.MAX_VALUE, sink);
    }

    /**
     * Finds the last changes before a time, the first ones from that time on, and all range deletes near it.
     *
     * @param near how far from the time the range deletes are searched
     */
    public Omitted around(Instant time, int eachSide, Duration near, Sink sink) throws IOException {
        progress.begin("Searching", -1, ProgressListener.Unit.BYTES);
        Selection selection = new Selection(eachSide, sink);
        // One more change on each side shows whether the list is cut.
        Deque<ArchivedChange> last = before(time, eachSide + 1);
        if (!last.isEmpty()) {
            Instant from = Times.earlier(time.minus(near), last.getFirst().time());
            forward(from, time.minusNanos(1), Long.MAX_VALUE, selection::addBefore);
            selection.endBefore();
        }
        Instant to = time.plus(near);
        forward(time, to, Long.MAX_VALUE, selection::addAfter);
        if (selection.after <= eachSide) {
            forward(to.plusNanos(1), Instant.MAX, eachSide + 1 - selection.after, selection::addAfter);
        }
        return new Omitted(selection.cut, selection.deletes);
    }

    /** Passes on the changes next to a time, and every range delete. */
    private static final class Selection {

        private final int eachSide;
        private final Sink sink;
        private final Deque<ArchivedChange> before = new ArrayDeque<>();
        private long after;
        private boolean cut;
        private long deletes;

        Selection(int eachSide, Sink sink) {
            this.eachSide = eachSide;
            this.sink = sink;
        }

        void addBefore(ArchivedChange change) throws IOException {
            before.addLast(change);
            if (before.size() > eachSide) {
                addFar(before.removeFirst());
            }
        }

        void endBefore() throws IOException {
            for (ArchivedChange change : before) {
                sink.accept(change);
            }
        }

        void addAfter(ArchivedChange change) throws IOException {
            if (after++ < eachSide) {
                sink.accept(change);
            } else {
                addFar(change);
            }
        }

        private void addFar(ArchivedChange change) throws IOException {
            cut = true;
            if (change.kind() == ArchivedChange.Kind.DELETE_RANGE) {
                sink.accept(change);
            } else if (change.kind() == ArchivedChange.Kind.DELETE) {
                deletes++;
            }
        }
    }

    /** Lists the slices of one group's archive between two times, one folder at a time. */
    private final class Slices {

        private final Deque<Part> parts;
        private final Instant from;
        private final Instant to;
        private final Deque<PieceGroup> groups = new ArrayDeque<>();
        private final Deque<Slice> slices = new ArrayDeque<>();
        private @Nullable Part part;

        /** All changes that are not read yet come after this. */
        Order settled = new Order(-1, 0);

        Slices(List<Part> archive, Instant from, Instant to) {
            this.parts = new ArrayDeque<>(archive);
            this.from = from;
            this.to = to;
        }

        @Nullable
        Slice next() throws IOException {
            while (slices.isEmpty() && !(groups.isEmpty() && parts.isEmpty())) {
                Part current = part;
                if (current == null || groups.isEmpty()) {
                    current = parts.removeFirst();
                    part = current;
                    groups.addAll(groups(current.period(), from, to));
                } else {
                    slices.addAll(slices(current, groups.removeFirst(), from, to));
                }
            }
            Slice next = slices.pollFirst();
            if (next != null) {
                PieceName name = next.piece().name();
                settled = order(name.timeline().incarnation(), name.lastRevision());
            }
            return next;
        }
    }

    /** Reads on in the group that has settled least, and passes on the changes that all groups have settled. */
    private void forward(Instant from, Instant to, long limit, Sink sink) throws IOException {
        AtomicLong left = new AtomicLong(limit);
        Sink limited = change -> {
            if (left.getAndDecrement() > 0) {
                sink.accept(change);
            }
        };
        NavigableMap<Order, List<ArchivedChange>> waiting = new TreeMap<>();
        Sink merged = change ->
                waiting.computeIfAbsent(order(change), _ -> new ArrayList<>()).add(change);
        Queue<Slices> groups = new PriorityQueue<>(Comparator.comparing((Slices each) -> each.settled));
        archives.forEach(archive -> groups.add(new Slices(archive, from, to)));
        while (!groups.isEmpty() && left.get() > 0) {
            Slices group = groups.remove();
            Slice slice = group.next();
            if (slice != null) {
                read(slice, from, to, archives.size() == 1 ? limited : merged);
                groups.add(group);
            }
            Map<Order, List<ArchivedChange>> due =
                    groups.isEmpty() ? waiting : waiting.headMap(groups.element().settled, true);
            for (List<ArchivedChange> write : due.values()) {
                for (ArchivedChange change : write) {
                    limited.accept(change);
                }
            }
            due.clear();
        }
    }

    private Deque<ArchivedChange> before(Instant time, int limit) throws IOException {
        List<ArchivedChange> found = new ArrayList<>();
        for (List<Part> archive : archives) {
            found.addAll(before(archive, time.minusNanos(1), limit));
        }
        if (archives.size() > 1) {
            found.sort(Comparator.comparing(ArchivedChange::time));
        }
        return new ArrayDeque<>(found.subList(Math.max(0, found.size() - limit), found.size()));
    }

    private Deque<ArchivedChange> before(List<Part> archive, Instant to, int limit) throws IOException {
        Deque<ArchivedChange> found = new ArrayDeque<>();
        for (Part part : archive.reversed()) {
            for (PieceGroup group : groups(part.period(), Instant.MIN, to).reversed()) {
                for (Slice slice : slices(part, group, Instant.MIN, to).reversed()) {
                    Deque<ArchivedChange> last = new ArrayDeque<>();
                    read(slice, Instant.MIN, to, change -> {
                        last.addLast(change);
                        if (last.size() + found.size() > limit) {
                            last.removeFirst();
                        }
                    });
                    last.reversed().forEach(found::addFirst);
                    if (found.size() == limit) {
                        return found;
                    }
                }
            }
        }
        return found;
    }

    /** Returns the groups that can have entries of these times. */
    private static List<PieceGroup> groups(Period period, Instant from, Instant to) {
        return period.from().isAfter(to)
                ? List.of()
                : within(period.groups(), group -> group.last().until(), from, to);
    }

    private List<Slice> slices(Part part, PieceGroup group, Instant from, Instant to) throws IOException {
        Period period = part.period();
        int at = period.groups().indexOf(group);
        long index = Math.max(
                part.afterIndex(),
                at == 0 ? 0 : period.groups().get(at - 1).last().lastIndex());
        List<Slice> slices = new ArrayList<>();
        PieceStream pieces = part.catalog().pieces(period, index);
        while (index < group.last().lastIndex()) {
            StoredPiece piece = Objects.requireNonNull(pieces.next());
            slices.add(new Slice(part, piece, index));
            index = piece.name().lastIndex();
        }
        return within(slices, slice -> slice.piece().name().until(), from, to);
    }

    /** Of consecutive parts of the log, returns those from the first that ends in time to the first that ends later. */
    private static <T> List<T> within(List<T> parts, Function<T, Instant> until, Instant from, Instant to) {
        List<T> within = new ArrayList<>();
        for (T part : parts) {
            if (!until.apply(part).isBefore(from)) {
                within.add(part);
            }
            if (until.apply(part).isAfter(to)) {
                break;
            }
        }
        return within;
    }

    private void read(Slice slice, Instant from, Instant to, Sink sink) throws IOException {
        Pause.checkInterrupt();
        Piece piece = slice.part().catalog().repository().piece(slice.piece().name());
        for (LogEntry entry : piece.entries()) {
            Instant time = piece.time(entry);
            if (entry.index() > slice.afterIndex()
                    && entry.type() == RecordType.WRITES
                    && WriteParts.numberOf(entry.payload()) == WriteParts.NONE
                    && !time.isBefore(from)
                    && !time.isAfter(to)) {
                EntryChanges changes =
                        new EntryChanges(time, piece.name().timeline().incarnation(), change -> {
                            if (filter.test(change)) {
                                sink.accept(change);
                            }
                        });
                readParts(slice.part(), entry, changes);
                changes.read(entry, entry.firstRevision() - 1);
            }
        }
        progress.advance(slice.piece().sizeBytes());
    }

    /** Reads the parts that an entry commits, if it does. They may lie in earlier pieces. */
    private static void readParts(Part part, LogEntry commit, EntryChanges changes) throws IOException {
        int parts = WriteParts.committedBy(commit.payload());
        if (parts == WriteParts.NONE) {
            return;
        }
        long revision = EntryChanges.commitRevision(commit);
        long index = commit.index() - parts;
        EntryStream entries;
        LogEntry entry;
        do { // Configurations may stand between the parts.
            entries = part.catalog().entries(part.period(), --index, ProgressListener.NONE);
            entry = Objects.requireNonNull(entries.next()).entry();
        } while (WriteParts.numberOf(entry.payload()) != 0);
        while (entry.index() < commit.index()) {
            if (entry.type() == RecordType.WRITES) {
                changes.read(entry, revision);
            }
            entry = Objects.requireNonNull(entries.next()).entry();
        }
    }
}
