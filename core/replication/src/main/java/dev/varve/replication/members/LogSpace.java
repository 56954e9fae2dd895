package dev.varve.replication.members;

import dev.varve.replication.group.LeaderSequencer;
import dev.varve.replication.group.RaftProposer;
import dev.varve.storage.Store;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoreException.Kind;
import dev.varve.storage.StoreWriter;
import dev.varve.storage.WriteBatch;
import dev.varve.storage.format.SpaceClaim;
import dev.varve.storage.log.Log;
import dev.varve.storage.log.LogPosition;
import dev.varve.storage.log.Segment;
import java.io.IOException;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongUnaryOperator;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps deletes possible when disks are full. The leader accepts a put only while its own disk and those of a majority
 * keep {@value #RESERVE_BYTES} bytes of log for deletes. Followers store the log in order, so a put that does not fit
 * on their disks would block every later delete. Writes that remove members of collections may use half of the reserve.
 *
 * <p>Each node reports how much more log its disk can take, and behind which entry
 * ({@link PeerStatusTable.PeerStatus}). The leader subtracts what its own log has behind that entry, and the writes
 * that have not ended. A write that is in the log and has not ended counts twice for a moment.
 *
 * <p>Thread-safe.
 */
public final class LogSpace implements RaftProposer.Admission {

    private static final Logger logger = LoggerFactory.getLogger(LogSpace.class);

    /** Enough for about 80,000 deletes of one key each. */
    static final long RESERVE_BYTES = 8 << 20;

    /**
     * A disk with space for less log than this counts as full, because the largest usual write would use up the
     * reserve.
     */
    static final long FULL_BYTES = 2 * RESERVE_BYTES;

    private final Store store;
    private final Rooms rooms;

    /** Total log size of all admitted writes. */
    private final AtomicLong admitted = new AtomicLong();

    /** Total log size of the admitted writes that have ended. */
    private final AtomicLong ended = new AtomicLong();

    /** Puts are refused once {@link #admitted} exceeds this. */
    private volatile long limit = Long.MAX_VALUE;

    /** The last entry of the log when the limit was measured. */
    private volatile long measuredIndex;

    /** The nodes whose disks have the least space, for the error message. */
    private volatile String scarce = "";

    private volatile Full full = new Full(List.of(), List.of());

    /**
     * The nodes whose disks are full if puts are refused because of them.
     *
     * @param forAll because no majority has space, so that another leader would not help
     * @param forLeader also because this node has none; counts only while it leads
     */
    private record Full(List<String> forAll, List<String> forLeader) {}

    /** Reports how much more log the disks of the voters can take. */
    public interface Rooms {

        /**
         * Collects the free space of the voters.
         *
         * @param bytesBehind returns how much log this node has behind an entry
         */
        Found look(LongUnaryOperator bytesBehind);
    }

    /**
     * The free space of the voters.
     *
     * @param own bytes of log for which this node has space
     * @param voters bytes of log for which each reachable voter has space, by name; includes this node
     * @param majority the number of voters that form a majority
     */
    public record Found(long own, Map<String, Long> voters, int majority) {}

    public LogSpace(Store store, Rooms rooms) {
        this.store = store;
        this.rooms = rooms;
    }

    /**
     * Returns the space for log that a node reports for one of its stores. Many stores on a small disk have smaller
     * reserves than the leader keeps. Such a reserve is reported as a whole one, so that puts can use all other space.
     * A node that has too many files for its memory reports only the reserve.
     */
    public static long reportedRoom(Store store) {
        long room = diskRoom(store);
        return store.state().resources().hasTooManyFiles() ? Math.min(room, RESERVE_BYTES) : room;
    }

    private static long diskRoom(Store store) {
        long room = store.logRoom();
        if (!store.state().resources().isShared()) {
            return room;
        }
        long reserve = store.state().log().space().deleteBytes();
        return room >= reserve ? room - reserve + RESERVE_BYTES : room * RESERVE_BYTES / reserve;
    }

    /** Measures how much log the disks can take now. May wait for the disk. */
    void look() {
        long before = ended.get(); // Read first: later ends may count twice, but none is missed.
        long lastIndex = store.state().log().lastIndex();
        Found found = rooms.look(this::bytesBehind);
        List<Map.Entry<String, Long>> most = found.voters().entrySet().stream()
                .sorted(Map.Entry.comparingByValue(Comparator.reverseOrder()))
                .toList();
        List<String> lacking = most.stream()
                .filter(each -> each.getValue() < FULL_BYTES)
                .map(Map.Entry::getKey)
                .sorted()
                .toList();
        if (most.size() < found.majority()) {
            limit = Long.MAX_VALUE; // Nodes are missing, not space.
            full = new Full(List.of(), List.of());
            return;
        }
        long room = Math.min(found.own(), most.get(found.majority() - 1).getValue());
        scarce = most.stream()
                .filter(each -> each.getValue() <= room)
                .map(Map.Entry::getKey)
                .sorted()
                .collect(Collectors.joining(", "));
        measuredIndex = lastIndex;
        limit = room == Long.MAX_VALUE ? room : before + room - RESERVE_BYTES;
        // Last: a leader that reports no full disks takes puts.
        boolean enough = most.size() - lacking.size() >= found.majority();
        full = new Full(enough ? List.of() : lacking, enough && found.own() >= FULL_BYTES ? List.of() : lacking);
    }

    /** Subtracts what the former leader has written since the last look. */
    @Override
    public void started() {
        long measured = limit;
        if (measured != Long.MAX_VALUE) {
            limit = measured - bytesBehind(measuredIndex);
        }
    }

    /**
     * Returns the nodes whose disks are full if puts are refused because of them; otherwise none.
     *
     * @param leads whether this node leads: then its own disk must have space too
     */
    public List<String> full(boolean leads) {
        return leads ? full.forLeader() : full.forAll();
    }

    /** Returns how much more log this store may keep for other nodes. All shards may do so at once. Asks the disk. */
    public long spareBytes() {
        var disk = store.state().log().space();
        return Math.min(disk.part(), disk.room() - disk.leastRoomBytes());
    }

    /** Returns the size of this node's log after an entry. May wait for the disk. */
    public long bytesBehind(long index) {
        Log log = store.state().log();
        long next = Math.max(index + 1, log.firstIndex());
        if (next > log.lastIndex()) {
            return 0;
        }
        try {
            long position = log.position(next);
            return log.segments().ofLog().stream()
                            .filter(segment -> segment.number() >= LogPosition.segmentNumber(position))
                            .mapToLong(Segment::end)
                            .sum()
                    - LogPosition.offset(position);
        } catch (IOException | IllegalArgumentException | IllegalStateException e) {
            logger.debug("cannot measure the log behind entry {} now", index, e); // It was just truncated.
            return 0;
        }
    }

    @Override
    public void admit(WriteBatch batch, int logBytes) {
        try {
            store.writer().admit(batch);
        } catch (StoreException e) {
            // A node with a failed log loses leadership soon, if it has not already. The next leader decides the write.
            throw e.kind() == Kind.LOG_FAILED ? LeaderSequencer.notLeading() : e;
        }
        long after = admitted.addAndGet(logBytes);
        if (after > limit && exceeds(after - limit, StoreWriter.claim(batch))) {
            throw refusal(logBytes);
        }
    }

    @Override
    public void reserve(SpaceClaim claim, long logBytes) {
        StoreException tooLarge = claim == SpaceClaim.DATA ? store.writer().tooLarge() : null;
        if (tooLarge != null) {
            throw tooLarge;
        }
        long after = admitted.addAndGet(logBytes);
        if ((after > limit && exceeds(after - limit, claim))
                || (claim == SpaceClaim.DATA && store.state().lacksSpace())) {
            throw refusal(logBytes);
        }
    }

    @Override
    public void release(long logBytes) {
        ended(logBytes);
    }

    /** Takes back the admission of a write, and returns its failure. */
    private StoreException refusal(long logBytes) {
        admitted.addAndGet(-logBytes);
        return new StoreException(
                Kind.DISK_FULL,
                "the disks of too many nodes are full (" + scarce + "): nothing was written. Reads and deletes go"
                        + " on; free some space there, and writing resumes by itself");
    }

    /** True if a write may not take the log this far into the reserve. */
    private static boolean exceeds(long usedBytes, SpaceClaim claim) {
        return claim != SpaceClaim.DELETES && usedBytes > RESERVE_BYTES - claim.keptOf(RESERVE_BYTES);
    }

    @Override
    public boolean lacksSpace() {
        return admitted.get() > limit || !full.forLeader().isEmpty();
    }

    @Override
    public void ended(long logBytes) {
        ended.addAndGet(logBytes);
    }
}
