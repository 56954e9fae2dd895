package dev.varve.service.feeds;

import dev.varve.replication.node.Replica;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.service.Caller;
import dev.varve.service.RevisionToken;
import dev.varve.service.ServiceException;
import dev.varve.storage.KeyRange;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiConsumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The logs of the ranges into which the keys are divided. {@link RootLog} has one range with all keys, and the feature
 * of shards has many. Thread-safe; no method blocks.
 */
public interface RangeLogs {

    /**
     * A revision of a range that has all writes which were answered before some moment, and its keys then.
     *
     * @param inDoubt covers the keys of the writes across ranges that wait long for their outcome.
     *     Such a write may have been answered, although the revision lacks it
     */
    record Confirmed(long revision, Descriptor range, List<KeyRange> inDoubt) {

        public Confirmed(long revision, Descriptor range) {
            this(revision, range, List.of());
        }
    }

    /** Receives the position at which a watch begins. It is called once, on any thread. */
    interface Start {

        /** Reports the position, and whether the client has named one that a log has passed. */
        void found(long position, boolean isBehind);

        void refused(ServiceException failure);
    }

    /** Returns the ranges that have some of these keys, as far as this node knows. */
    List<Descriptor> rangesIn(KeyRange keys);

    /** Returns the replica of a range on this node, or null. */
    @Nullable
    Replica replica(int range);

    /** Returns a feed of some keys of a range, which begins at a place of its log. */
    LogFeed open(LogFeeds owner, int range, KeyRange keys, long position, long part, long settled);

    /** Returns the keys that a reader must follow in order to get some. One log needs no list of them. */
    List<KeyRange> toFollow(Supplier<List<KeyRange>> keys);

    /**
     * Finds the ranges with some keys, and for each a revision that has all writes which were answered before this
     * call.
     *
     * @param then receives the ranges, or none and the failure; on any thread
     */
    void confirm(List<KeyRange> keys, long deadlineNanos, BiConsumer<List<Confirmed>, @Nullable ServiceException> then);

    /**
     * Finds the position at which a watch begins. A leader must confirm that, and the logs must have what follows.
     *
     * @param after null to begin with the next write
     */
    void start(Caller caller, KeyRange keys, @Nullable RevisionToken after, long deadlineNanos, Start start);

    /** Returns a position behind all writes so far, for a watch that cannot go on. */
    long newestPosition();

    /** Returns a revision that every later read of a client on this node includes. */
    long applied();

    /** Returns a revision that no write exceeds which a client has read on this node. */
    long answered();

    /** Makes all replicas of a range keep the edits of chunked strings after a position for some more seconds. */
    void holdStrings(int range, long position);

    /** Asks other nodes for a string. The result is empty if none has it, and fails if asking again may help. */
    CompletableFuture<Optional<byte[]>> fetch(Tenant tenant, PastString wanted);

    /** Words the failure of a reader for whom no leader confirms a range. */
    default String withoutLeader(int range) {
        return "no leader confirms that this node has the newest writes";
    }

    // ---- One range needs none of these ----

    /** Lets the later writes of this node's clients exceed a revision that one of them gets. */
    default void answered(long revision) {}

    /** Asks for a raise of a range to a revision. The caller repeats that until it has seen the revision. */
    default void raise(int range, long revision) {}

    /** Returns whether a split, merge or move may keep a range from answering now. */
    default boolean isHeldByJob(int range) {
        return false;
    }
}
