package dev.varve.backup.tasks;

import dev.varve.backup.catalog.Lineage;
import dev.varve.backup.format.Backup;
import dev.varve.backup.format.DamagedObjectException;
import dev.varve.backup.format.Description;
import dev.varve.backup.format.EntryMark;
import dev.varve.backup.format.Piece;
import dev.varve.backup.format.PieceName;
import dev.varve.backup.format.ShardEnd;
import dev.varve.backup.format.Times;
import dev.varve.backup.repository.OpenRepository;
import dev.varve.backup.source.BackupSource;
import dev.varve.backup.source.LogAnswer;
import dev.varve.backup.source.LogGoneException;
import dev.varve.backup.source.UnavailableException;
import dev.varve.storage.format.RecordHeader;
import dev.varve.storage.log.LogEntry;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * Appends the log of one group to a timeline, one answer at a time. Each answer must continue the last archived entry.
 * Otherwise the timeline ends, and the next backup begins a new one. The log of a retired shard is archived up to its
 * merge.
 *
 * <p>Thread safety: one thread calls {@link #step}. Any thread may call the other methods.
 */
final class LogArchiver {

    /** An answer of this size is a sign that the node has more. */
    private static final long FULL_BYTES = 1 << 20;

    /** A larger change of the difference between the clocks is not jitter. */
    private static final long OFFSET_CHANGE_MICROS = 1_000_000;

    /** Learns of a split after its link is stored, and before the position passes it. */
    @FunctionalInterface
    interface Splits {
        void linked(int child, Backup link);
    }

    private final OpenRepository repository;
    private final Destination destination;
    private final LogSources sources;
    private final Splits splits;
    private final TaskContext context;

    /** Null while there is no timeline. Only {@link #begin} sets it then; otherwise only {@link #step} changes it. */
    private volatile @Nullable TimelineEnd position;

    /** The newest backup that is known. A new timeline can begin there if it is newer than the end of the old one. */
    private @Nullable Backup spare;

    /** The end that this archiver has stored or found; null if there is none. */
    private volatile @Nullable ShardEnd shardEnd;

    /** A piece whose PUT has failed. It may exist all the same, so the same piece is written again. */
    private @Nullable Piece pending;

    /**
     * Notes of gaps that wait until the node's incarnation is known. A node of another incarnation also lacks the next
     * entries, but that is no gap. Guarded by this.
     */
    private final List<String> gaps = new ArrayList<>();

    /** The incarnation of the last timeline, and its last piece; null if there is none. */
    private volatile @Nullable Long incarnation;

    private volatile @Nullable PieceName lastPiece;

    /** The revision of the last archived write, or of the last backup. A raise is no write. */
    private final AtomicLong writtenRevision = new AtomicLong();

    /** True if the last step has archived every write that was acknowledged before it. */
    private boolean current;

    private volatile boolean continued;

    /** The pieces and ends that were stored; null unless the archiver {@linkplain #recordObjects records} them. */
    private @Nullable List<String> stored;

    /** Makes an archiver without a timeline, for the group of the repository's objects. */
    LogArchiver(OpenRepository repository, Destination destination, Nodes nodes, Splits splits, TaskContext context) {
        this.repository = repository;
        this.destination = destination;
        this.sources = new LogSources(repository.shard(), nodes, context);
        this.splits = splits;
        this.context = context;
    }

    /**
     * Finds the end of the newest timeline. Called before any other method.
     *
     * @param lineage that of this group
     * @param sharded true if each backup begins a timeline. That of an unfinished backup continues nothing
     */
    void continueAfter(Backup newest, Lineage lineage, boolean sharded) throws IOException {
        incarnation = newest.incarnation();
        spare = newest;
        ResumePoint point = ResumePoint.find(repository, newest, sharded ? newest.revision() : Long.MAX_VALUE, context);
        if (point != null) {
            lastPiece = point.lastPiece();
            shardEnd = lineage.end(newest.incarnation(), point.end().last());
            position = point.end();
            writtenRevision.set(point.end().settledRevision());
        }
    }

    /** Starts to record the stored objects. Returns the list, to which each step adds. No step may run meanwhile. */
    List<String> recordObjects() {
        List<String> objects = new ArrayList<>();
        stored = objects;
        return objects;
    }

    int shard() {
        return repository.shard();
    }

    /** The incarnation of the last timeline; null if there was none. */
    @Nullable
    Long incarnation() {
        return incarnation;
    }

    long writtenRevision() {
        return writtenRevision.get();
    }

    /** True if the last step has archived every write that was acknowledged before it. */
    boolean isCurrent() {
        return current;
    }

    /** The piece that was archived last; null if there is none. */
    @Nullable
    PieceName lastPiece() {
        return lastPiece;
    }

    /** True if the repository now follows a later incarnation than the one that was archived. */
    boolean isReplaced(Lineage lineage) {
        Long archived = incarnation;
        return archived != null && lineage.isReplaced(archived);
    }

    /** The end of the current timeline; null if there is none. */
    @Nullable
    TimelineEnd position() {
        return position;
    }

    /** The merge that has retired the shard, if the timeline has reached it; otherwise null. */
    @Nullable
    ShardEnd retirement() {
        TimelineEnd at = position;
        ShardEnd end = shardEnd;
        return at != null
                        && end != null
                        && end.follows(at.timeline().incarnation(), at.last())
                        && at.settledRevision() >= end.revision()
                ? end
                : null;
    }

    boolean isRetired() {
        return retirement() != null;
    }

    /** True once an answer has continued a timeline. */
    boolean hasContinued() {
        return continued;
    }

    /** Begins a timeline at a backup that is being made, unless there is one. */
    synchronized void begin(Backup backup) {
        noteGaps();
        spare = backup;
        incarnation = backup.incarnation();
        if (position == null) {
            position = TimelineEnd.of(backup);
            writtenRevision.set(backup.revision());
        }
    }

    /**
     * Archives one answer of the leader. Returns true if the next step should follow at once.
     *
     * @param raise true if the group must settle the present cluster time, also without a write
     * @param silent the nodes that have not answered in this round, and are not asked again. The step adds to them
     */
    boolean step(boolean raise, Map<BackupSource, UnavailableException> silent) throws IOException {
        current = false;
        if (pending != null) {
            store(pending);
        }
        TimelineEnd at = position;
        if (at == null) {
            return false;
        }
        if (isRetired()) {
            current = true;
            return false;
        }
        LogAnswer answer;
        try {
            answer = sources.askLeader(at.last().index(), raise, silent);
        } catch (LogGoneException e) {
            return askFollowers(at, silent)
                    || end(at, sources.address() + " no longer has the next entries", continued);
        }
        if (answer.incarnation() != at.timeline().incarnation()) {
            destination.checkIncarnation(Lineage.read(repository.shard(0)), answer.incarnation(), sources.address());
            return end(at, sources.address() + " has the accepted incarnation", true);
        }
        LogAnswer ofEpoch = withinEpoch(at, answer);
        if (ofEpoch == null) {
            return end(at, TaskContext.group(shard()) + " was recovered", true);
        }
        if (!follows(at, answer)) {
            return lacksMark(at, answer)
                    ? askFollowers(at, silent)
                            || end(at, sources.address() + " no longer has the last archived entry", true)
                    : end(
                            at,
                            sources.address() + " has another history, as after a reset to an old copy of its disk",
                            true);
        }
        continued = true;
        sources.stopWaiting();
        noteGaps();
        append(at, ofEpoch);
        current = ofEpoch.complete();
        long bytes = answer.entries().stream()
                .mapToLong(entry -> RecordHeader.BYTES + entry.payload().limit())
                .sum();
        return ofEpoch.entries().size() < answer.entries().size() || (!answer.complete() && bytes >= FULL_BYTES);
    }

    /**
     * Returns the part of an answer before the next recovery of the group; null if it begins after one. A timeline must
     * end there even if the survivor has all its entries. It may lack later writes that other groups have archived.
     */
    private static @Nullable LogAnswer withinEpoch(TimelineEnd at, LogAnswer answer) {
        int epoch = at.last().epoch();
        List<LogEntry> entries = answer.entries().stream()
                .takeWhile(entry -> EntryMark.of(entry).epoch() <= epoch)
                .toList();
        boolean whole = entries.size() == answer.entries().size();
        return answer.previous().epoch() > epoch || (entries.isEmpty() && !whole)
                ? null
                : new LogAnswer(
                        answer.incarnation(),
                        answer.previous(),
                        entries,
                        whole && answer.complete(),
                        answer.wallMicros(),
                        answer.clusterMicros());
    }

    private boolean follows(TimelineEnd at, LogAnswer answer) throws IOException {
        return lacksMark(at, answer) ? isLink(at) : answer.previous().matches(at.last());
    }

    private boolean lacksMark(TimelineEnd at, LogAnswer answer) {
        return shard() != 0 && answer.previous().equals(new EntryMark(at.last().index(), 0, 0));
    }

    /**
     * Archives entries that the leader lacks. A replica that has just been moved or refilled has only the log after its
     * checkpoint, and may lead at once.
     *
     * @return false if no replica has the next entry, or the cluster has no shards
     * @throws UnavailableException for a while, if a node that may have the entry does not answer
     */
    private boolean askFollowers(TimelineEnd at, Map<BackupSource, UnavailableException> silent) throws IOException {
        LogAnswer answer = sources.askFollowers(at.last().index(), silent, stale -> {
            LogAnswer part = stale.incarnation() == at.timeline().incarnation() ? withinEpoch(at, stale) : null;
            return part != null && !part.entries().isEmpty() && follows(at, part) ? part : null;
        });
        if (answer != null) {
            // The cluster time of a follower is not exact, so the last offset dates the entries.
            Instant wall = Times.later(Times.ofMicros(answer.wallMicros()), at.until());
            store(piece(at, answer.entries(), at.offsetMicros(), wall, false));
        }
        return answer != null;
    }

    /** True if a position is the split at which this shard began. All its histories have that entry. */
    private boolean isLink(TimelineEnd at) throws IOException {
        try {
            return at.groupPieces() == 0
                    && repository.description(at.timeline()).backup().isLink();
        } catch (DamagedObjectException e) {
            return false;
        }
    }

    /** @param accepted true if the node is known to have an incarnation that the repository takes */
    private synchronized boolean end(TimelineEnd at, String reason, boolean accepted) {
        Backup next = spare;
        spare = null;
        sources.stopWaiting();
        boolean usable = next != null
                && !next.name().equals(at.timeline())
                && (next.incarnation() != at.timeline().incarnation()
                        || TimelineEnd.of(next).place().isAfter(at.place()));
        position = next != null && usable ? TimelineEnd.of(next) : null;
        gaps.add("The log archive" + (shard() == 0 ? "" : " of shard " + shard()) + " has a gap after "
                + Times.show(at.until()) + ": " + reason + ". It continues at " + (usable ? "the newest" : "a new")
                + " backup.");
        if (accepted) {
            noteGaps();
        }
        return usable;
    }

    private synchronized void noteGaps() {
        gaps.forEach(context.progress()::note);
        gaps.clear();
    }

    private void append(TimelineEnd start, LogAnswer answer) throws IOException {
        TimelineEnd at = start;
        List<LogEntry> entries = answer.entries();
        Instant wall = Times.ofMicros(answer.wallMicros());
        long offsetMicros = answer.wallMicros() - answer.clusterMicros();
        if (Math.abs(offsetMicros - at.offsetMicros()) > OFFSET_CHANGE_MICROS && !entries.isEmpty()) {
            // Cluster time may stand still while nobody leads. The old leader's entries need the old difference.
            long term = at.last().term();
            int old = (int)
                    entries.stream().takeWhile(entry -> entry.term() == term).count();
            if (old > 0 && old < entries.size()) {
                at = store(piece(at, entries.subList(0, old), at.offsetMicros(), wall, false));
                entries = entries.subList(old, entries.size());
            }
        }
        if (!entries.isEmpty()) {
            store(piece(at, entries, offsetMicros, wall, answer.complete()));
        } else if (answer.complete()) {
            position = at.until(wall, offsetMicros);
        }
    }

    private Piece piece(TimelineEnd at, List<LogEntry> entries, long offsetMicros, Instant wall, boolean complete)
            throws IOException {
        long index = at.last().index();
        long revision = at.settledRevision();
        for (LogEntry entry : entries) {
            if (entry.index() != ++index) {
                throw new IOException(
                        sources.address() + " sent entry " + entry.index() + " in place of " + index + ".");
            }
            revision = Piece.settledRevision(entry, revision);
        }
        Instant logged = Times.ofMicros(entries.getLast().timeMicros() + offsetMicros);
        Instant until = complete ? wall : Times.earlier(Times.later(logged, at.until()), wall);
        long first = at.last().index() + 1;
        long group = at.groupPieces() == 0 || at.groupPieces() >= PieceName.GROUP_PIECES ? first : at.group();
        PieceName name = new PieceName(at.timeline(), group, first, index, revision, until, Piece.level(entries));
        return new Piece(name, at.last(), at.until(), offsetMicros, entries);
    }

    private TimelineEnd store(Piece piece) throws IOException {
        pending = piece;
        Map<Integer, Description> links = piece.links(shard());
        for (Map.Entry<Integer, Description> link : links.entrySet()) {
            // Otherwise the parent's log could seem to continue with all its keys.
            repository
                    .shard(link.getKey())
                    .write(link.getValue().backup().name().object(), link.getValue()::writeTo);
        }
        ShardEnd end = piece.end(shard());
        if (end != null) { // Otherwise the shard could seem to exist after its merge.
            repository.write(end.object(), out -> {});
            shardEnd = end;
        }
        repository.write(piece.name().object(), piece::writeTo);
        pending = null;
        if (stored != null) {
            stored.add(piece.name().object());
            if (end != null) {
                stored.add(end.object());
            }
        }
        links.forEach((child, link) -> splits.linked(child, link.backup()));
        writtenRevision.accumulateAndGet(piece.writtenRevision(), Math::max);
        lastPiece = piece.name();
        TimelineEnd before = Objects.requireNonNull(position);
        TimelineEnd next =
                TimelineEnd.after(piece, piece.name().group() == before.group() ? before.groupPieces() + 1 : 1);
        position = next;
        return next;
    }
}
