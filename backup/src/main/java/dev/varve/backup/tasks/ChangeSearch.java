package dev.varve.backup.tasks;

import dev.varve.backup.catalog.Catalog;
import dev.varve.backup.catalog.EntryStream;
import dev.varve.backup.catalog.Period;
import dev.varve.backup.catalog.PieceGroup;
import dev.varve.backup.catalog.PieceStream;
import dev.varve.backup.catalog.StoredPiece;
import dev.varve.backup.format.Piece;
import dev.varve.backup.format.Times;
import dev.varve.backup.progress.Pause;
import dev.varve.backup.progress.ProgressListener;
import dev.varve.commands.collections.Head;
import dev.varve.storage.format.FrameCursor;
import dev.varve.storage.format.FrameKind;
import dev.varve.storage.format.Frames;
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
import java.util.Objects;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Function;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** Finds changes of users' keys in the log archive. It reads only the pieces of the times in question. */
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

    /** The entries of a piece after an index. Earlier ones repeat another piece, or precede the first backup. */
    private record Slice(Period period, StoredPiece piece, long afterIndex) {}

    private final Catalog catalog;
    private final List<Period> periods;
    private final Predicate<ArchivedChange> filter;
    private final ProgressListener progress;

    public ChangeSearch(Catalog catalog, Predicate<ArchivedChange> filter, ProgressListener progress) {
        this.catalog = catalog;
        this.periods = catalog.periods().stream()
                .sorted(Comparator.comparing(Period::from))
                .toList();
        this.filter = filter;
        this.progress = progress;
    }

    /** Finds the changes from one time to another, both inclusive. */
    public void between(Instant from, Instant to, Sink sink) throws IOException {
        long total = 0;
        for (Period period : periods) {
            total += groups(period, from, to).stream()
                    .mapToLong(PieceGroup::sizeBytes)
                    .sum();
        }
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

    private void forward(Instant from, Instant to, long limit, Sink sink) throws IOException {
        AtomicLong left = new AtomicLong(limit);
        for (Period period : periods) {
            for (PieceGroup group : groups(period, from, to)) {
                for (Slice slice : slices(period, group, from, to)) {
                    read(slice, from, to, change -> {
                        if (left.getAndDecrement() > 0) {
                            sink.accept(change);
                        }
                    });
                    if (left.get() <= 0) {
                        return;
                    }
                }
            }
        }
    }

    private Deque<ArchivedChange> before(Instant time, int limit) throws IOException {
        Instant to = time.minusNanos(1);
        Deque<ArchivedChange> found = new ArrayDeque<>();
        for (Period period : periods.reversed()) {
            for (PieceGroup group : groups(period, Instant.MIN, to).reversed()) {
                for (Slice slice : slices(period, group, Instant.MIN, to).reversed()) {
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

    private List<Slice> slices(Period period, PieceGroup group, Instant from, Instant to) throws IOException {
        int at = period.groups().indexOf(group);
        long index = Math.max(
                period.backups().getFirst().checkpoint().index(),
                at == 0 ? 0 : period.groups().get(at - 1).last().lastIndex());
        List<Slice> slices = new ArrayList<>();
        PieceStream pieces = catalog.pieces(period, index);
        while (index < group.last().lastIndex()) {
            StoredPiece piece = Objects.requireNonNull(pieces.next());
            slices.add(new Slice(period, piece, index));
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
        Piece piece = catalog.repository().piece(slice.piece().name());
        for (LogEntry entry : piece.entries()) {
            Instant time = piece.time(entry);
            if (entry.index() > slice.afterIndex()
                    && entry.type() == RecordType.WRITES
                    && WriteParts.numberOf(entry.payload()) == WriteParts.NONE
                    && !time.isBefore(from)
                    && !time.isAfter(to)) {
                long incarnation = piece.name().timeline().incarnation();
                readParts(slice.period(), entry, time, incarnation, sink);
                read(entry, entry.firstRevision() - 1, time, incarnation, sink);
            }
        }
        progress.advance(slice.piece().sizeBytes());
    }

    /** Reads the parts that an entry commits, if it does. They may lie in earlier pieces. */
    private void readParts(Period period, LogEntry commit, Instant time, long incarnation, Sink sink)
            throws IOException {
        int parts = WriteParts.committedBy(commit.payload());
        if (parts == WriteParts.NONE) {
            return;
        }
        long revision = Piece.lastRevision(commit);
        long index = commit.index() - parts;
        EntryStream entries;
        LogEntry entry;
        do { // Configurations may stand between the parts.
            entries = catalog.entries(period, --index, ProgressListener.NONE);
            entry = Objects.requireNonNull(entries.next()).entry();
        } while (WriteParts.numberOf(entry.payload()) != 0);
        while (entry.index() < commit.index()) {
            if (entry.type() == RecordType.WRITES) {
                read(entry, revision, time, incarnation, sink);
            }
            entry = Objects.requireNonNull(entries.next()).entry();
        }
    }

    /** @param before the revision of the frames that precede the first one of a client write */
    private void read(LogEntry entry, long before, Instant time, long incarnation, Sink sink) throws IOException {
        long revision = before;
        FrameCursor frame = FrameCursor.plain(entry.payload());
        while (frame.next()) {
            revision = frame.revisionAfter(revision);
            ArchivedChange.Kind kind = kind(frame);
            if (kind != null && frame.keyspace() == Frames.USER) {
                ArchivedChange change = new ArchivedChange(
                        time,
                        incarnation,
                        revision,
                        kind,
                        frame.key(),
                        kind == ArchivedChange.Kind.DELETE_RANGE ? frame.value() : new byte[0],
                        kind == ArchivedChange.Kind.PUT ? frame.originalLength() : 0,
                        frame.hasAttributes() ? Head.decode(frame.value()) : null);
                if (filter.test(change)) {
                    sink.accept(change);
                }
            }
        }
    }

    private static ArchivedChange.@Nullable Kind kind(FrameCursor frame) {
        return switch (frame.kind()) {
            case FrameKind.PUT -> ArchivedChange.Kind.PUT;
            case FrameKind.DELETE ->
                frame.deadlineMicros() == 0 ? ArchivedChange.Kind.DELETE : ArchivedChange.Kind.EXPIRE;
            case FrameKind.RANGE_DELETE -> ArchivedChange.Kind.DELETE_RANGE;
            default -> null;
        };
    }
}
