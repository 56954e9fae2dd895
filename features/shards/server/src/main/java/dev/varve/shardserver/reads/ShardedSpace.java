package dev.varve.shardserver.reads;

import dev.varve.protocol.SpaceUsage;
import dev.varve.sequencer.Consistency;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.service.Folders;
import dev.varve.service.ReadTerms;
import dev.varve.service.ServiceException;
import dev.varve.service.keys.SpaceQuery;
import dev.varve.storage.KeyRange;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;

/**
 * Sums the space under a prefix over the shards, one after the other. A
 * folder that a boundary cuts is counted apart from the other children, so no shard omits its part of it. It checks no
 * rights, and asks no leader. Thread-safe.
 */
final class ShardedSpace {

    /** A count that ends at its deadline has so long to send its result. */
    static final long ANSWER_NANOS = TimeUnit.MILLISECONDS.toNanos(200);

    private static final SpaceUsage NOTHING = new SpaceUsage(0, 0, false, true, 0, List.of());
    private static final SpaceUsage LATE = new SpaceUsage(0, 0, false, false, 0, List.of());

    private final ShardReads reads;

    ShardedSpace(ShardReads reads) {
        this.reads = reads;
    }

    /** Starts a count. The result fails with a {@link ServiceException}. */
    CompletableFuture<SpaceUsage> count(SpaceQuery query) {
        return reads.tasks
                .start(() -> largest(sum(query), query.childrenMax()))
                .exceptionallyCompose(failure -> CompletableFuture.failedFuture(ServiceException.ofFuture(failure)));
    }

    private SpaceUsage sum(SpaceQuery query) {
        Folders folders = new Folders(query.prefix(), query.separator());
        ReadTerms terms = new ReadTerms(Consistency.STALE, null, null, query.deadlineNanos() + ANSWER_NANOS);
        Retries retries = new Retries(reads, terms);
        KeyRange rest = KeyRange.prefix(query.prefix());
        SpaceUsage all = NOTHING;
        while (!reads.at(query.deadlineNanos()).hasPassed()
                && !query.abandoned().getAsBoolean()) {
            KeyRange piece = firstPiece(rest, folders);
            try {
                all = merge(
                        all,
                        reads.replicas.ask(reads.others().access.node(), terms, ShardQuestion.space(piece, query)));
            } catch (ServiceException e) {
                retries.pauseOrThrow(e);
                continue;
            }
            byte[] end = piece.end();
            if (!all.complete() || end == null || Arrays.equals(end, rest.end())) {
                return all;
            }
            boolean cutsFolder = folders.of(end) != null; // Its first part must stay, however small it is.
            all = cutsFolder ? all : largest(all, query.childrenMax());
            rest = new KeyRange(end, rest.end());
        }
        return merge(all, LATE);
    }

    /** Returns the beginning of a range. It lies in one shard, and either within one folder or around whole ones. */
    private KeyRange firstPiece(KeyRange rest, Folders folders) {
        byte[] start = Descriptor.start(rest);
        KeyRange own = reads.shards.map().shardWith(start).descriptor().clip(rest);
        byte[] first = folders.of(start);
        if (first != null) {
            return Descriptor.intersection(own, KeyRange.prefix(first));
        }
        byte[] last = own.end() == null || Arrays.equals(own.end(), rest.end()) ? null : folders.of(own.end());
        return last == null ? own : own.before(last);
    }

    /** Joins the results of two adjoining ranges. The children are in the order of their names. */
    private static SpaceUsage merge(SpaceUsage one, SpaceUsage next) {
        Map<byte[], SpaceUsage.Child> byName = new TreeMap<>(Arrays::compareUnsigned);
        Stream.concat(one.children().stream(), next.children().stream())
                .forEach(child -> byName.merge(child.name().bytes(), child, ShardedSpace::merge));
        return new SpaceUsage(
                one.keys() + next.keys(),
                one.bytes() + next.bytes(),
                one.estimated() || next.estimated(),
                one.complete() && next.complete(),
                one.omitted() + next.omitted(),
                List.copyOf(byName.values()));
    }

    private static SpaceUsage.Child merge(SpaceUsage.Child one, SpaceUsage.Child other) {
        return new SpaceUsage.Child(
                one.name(),
                one.folder(),
                one.keys() + other.keys(),
                one.bytes() + other.bytes(),
                one.estimated() || other.estimated());
    }

    /** Keeps the largest children, the largest first. */
    private static SpaceUsage largest(SpaceUsage all, int childrenMax) {
        List<SpaceUsage.Child> kept = all.children().stream()
                .sorted(Comparator.comparingLong(SpaceUsage.Child::bytes).reversed())
                .limit(Math.max(1, childrenMax))
                .toList();
        long omitted = all.omitted() + all.children().size() - kept.size();
        return new SpaceUsage(all.keys(), all.bytes(), all.estimated(), all.complete(), omitted, kept);
    }
}
