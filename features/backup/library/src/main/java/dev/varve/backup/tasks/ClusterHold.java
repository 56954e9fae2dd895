package dev.varve.backup.tasks;

import dev.varve.backup.format.Backup;
import dev.varve.backup.format.BackupException;
import dev.varve.backup.format.BackupName;
import dev.varve.backup.format.Description;
import dev.varve.backup.source.Hold;
import dev.varve.backup.source.HoldEndedException;
import dev.varve.backup.source.UnavailableException;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sequencer.shards.Merge;
import dev.varve.storage.KeyRange;
import dev.varve.storage.io.OwnedThread;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.NavigableSet;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;

/**
 * The holds of one pass of a backup, which it takes at once: of the root, and of each shard that no earlier pass has
 * copied. Each hold names the shards that were split off before it, so none is missed. Retired and gone shards are left
 * out, and others must have their keys. A thread keeps the holds that wait for their turn from ending.
 */
final class ClusterHold implements AutoCloseable {

    /** A retired shard can be deleted when its hold is idle for two minutes. One failed renewal must not cause that. */
    private static final Duration RENEW = Duration.ofSeconds(30);

    /** The hold of one group, and where it is. */
    record Part(int shard, Hold hold, String address) {

        Description describe() {
            return Description.of(hold.state(), hold.files(), address, hold.wallMicros(), hold.clusterMicros());
        }
    }

    @FunctionalInterface
    interface Taker {
        Part take(int shard) throws IOException;
    }

    private final TaskContext context;
    private final NavigableMap<Integer, Part> parts = new TreeMap<>();

    /** The shards that earlier passes have copied. Their holds are released. */
    private final Map<Integer, Part> copied;

    /** The shards that have turned out to be retired or gone. */
    private final Set<Integer> merged = new HashSet<>();

    private final Set<Part> open = ConcurrentHashMap.newKeySet();
    private final OwnedThread renewer = new OwnedThread("varve-backup-holds", this::renewUntilClosed);
    private boolean renews;
    private boolean startedOver;

    /**
     * Takes over the hold of the root.
     *
     * @param copied the shards that need no new hold
     */
    ClusterHold(Part root, Map<Integer, Part> copied, TaskContext context) {
        this.context = context;
        this.copied = new HashMap<>(copied);
        parts.putAll(copied);
        add(root);
    }

    private void add(Part part) {
        parts.put(part.shard(), part);
        open.add(part);
    }

    /**
     * Takes the holds of the shards that are not copied, if the cluster has any.
     *
     * @param known shards whose logs an earlier pass has stored. The root's node may not know them yet
     */
    void takeShards(Set<Integer> known, Taker taker) throws IOException {
        Part root = part(0);
        if (root.hold().shards().isEmpty() && root.hold().state().isSharded()) {
            throw new BackupException(
                    "The store of " + root.address()
                            + " belongs to a cluster with shards, and has only a part of the keys. Back up the cluster with --url.");
        }
        for (Part part : copied.values()) {
            requireSameCluster(part);
        }
        NavigableSet<Integer> lacking = new TreeSet<>(root.hold().shards());
        lacking.addAll(known);
        takeAll(lacking, taker);
        if (!Collections.disjoint(known, merged)) { // The copies of its relatives lead to a log that cannot go on.
            startedOver = true;
            lacking.addAll(copied.keySet());
            parts.keySet().removeAll(copied.keySet());
            copied.clear();
            takeAll(lacking, taker);
        }
        Duration since = context.elapsed();
        while (!hasAllKeys()) {
            if (context.hasPassed(Downloads.PATIENCE, since)) {
                throw new IOException(
                        "No node names the shard that has the keys of the merged shards " + new TreeSet<>(merged)
                                + ". No backup was made. 'varve shards list' shows whether a merge is unfinished.");
            }
            context.pause().sleep(Downloads.RETRY);
            Part again = taker.take(0);
            lacking.addAll(again.hold().shards());
            context.release("the hold on " + again.address(), again.hold());
            takeAll(lacking, taker);
        }
    }

    /** Takes the holds of some shards, and of those that these name. Empties the set. */
    private void takeAll(NavigableSet<Integer> lacking, Taker taker) throws IOException {
        for (Integer shard = lacking.pollFirst(); shard != null; shard = lacking.pollFirst()) {
            if (parts.containsKey(shard) || merged.contains(shard)) {
                continue;
            }
            if (!renews) {
                renewer.start();
                renews = true;
            }
            Part part;
            try {
                part = taker.take(shard);
            } catch (HoldEndedException gone) {
                merged.add(shard);
                continue;
            }
            add(part);
            requireSameCluster(part);
            lacking.addAll(part.hold().shards());
            Descriptor descriptor = part.hold().descriptor();
            Merge merge = descriptor == null ? null : descriptor.mergedInto();
            if (merge != null) {
                release(shard);
                parts.remove(shard);
                merged.add(shard);
                lacking.add(merge.merged());
            }
        }
    }

    /** Returns whether the ranges of the holds cover all keys. A hold without a descriptor may have any of them. */
    private boolean hasAllKeys() {
        List<KeyRange> ranges = new ArrayList<>();
        for (Part part : parts.tailMap(1).values()) {
            Descriptor descriptor = part.hold().descriptor();
            if (descriptor == null) {
                return true;
            }
            ranges.add(descriptor.range());
        }
        if (ranges.isEmpty()) {
            return merged.isEmpty();
        }
        ranges.sort(Comparator.comparing(Descriptor::start, Arrays::compareUnsigned));
        byte[] next = {};
        for (KeyRange range : ranges) { // They may overlap, since they are of different moments.
            byte[] end = range.end();
            if (Arrays.compareUnsigned(Descriptor.start(range), next) > 0) {
                return false;
            } else if (end == null) {
                return true;
            } else if (Arrays.compareUnsigned(end, next) > 0) {
                next = end;
            }
        }
        return false;
    }

    /** True if {@link #takeShards} has taken new holds of the copied shards too. Their stored logs are of no use. */
    boolean hasStartedOver() {
        return startedOver;
    }

    private void requireSameCluster(Part part) throws BackupException {
        Part root = part(0);
        if (part.hold().state().identity().incarnation()
                != root.hold().state().identity().incarnation()) {
            throw new BackupException(
                    part.address() + " and " + root.address() + " belong to different clusters. Check --url.");
        }
    }

    /** The holds of this pass, by ascending ids. */
    List<Part> taken() {
        return parts.values().stream()
                .filter(part -> !copied.containsKey(part.shard()))
                .toList();
    }

    Part part(int shard) {
        return Objects.requireNonNull(parts.get(shard));
    }

    /** Describes the backup of each group. That of the root names the others, and is not earlier than their writes. */
    NavigableMap<Integer, Description> describe() {
        NavigableMap<Integer, Description> all = new TreeMap<>();
        parts.forEach((shard, part) -> all.put(shard, part.describe()));
        if (all.size() > 1) {
            Map<Integer, BackupName> names = new HashMap<>();
            all.tailMap(1)
                    .forEach((shard, each) -> names.put(shard, each.backup().name()));
            List<Backup> shards =
                    all.tailMap(1).values().stream().map(Description::backup).toList();
            Hold root = part(0).hold();
            // A shard of an earlier pass has its latest writes only in its log.
            long least = copied.isEmpty() ? 0 : root.clusterMicros();
            Backup.Cut cut = new Backup.Cut(
                    all.values().stream()
                            .mapToLong(each -> each.backup().revision())
                            .reduce(least, Math::max),
                    names,
                    shards.stream().mapToInt(Backup::fileCount).sum(),
                    shards.stream().mapToLong(Backup::sizeBytes).sum());
            long later = Math.max(0, cut.revision() - root.clusterMicros());
            all.put(
                    0,
                    Description.of(
                            root.state(),
                            root.files(),
                            part(0).address(),
                            root.wallMicros() + later,
                            root.clusterMicros() + later,
                            cut));
        }
        return all;
    }

    private void renewUntilClosed() {
        while (renewer.pause(RENEW.toNanos())) {
            renew();
        }
    }

    /** A hold that has ended fails when it is read. A node that hangs must not delay the holds on other nodes. */
    private void renew() {
        Set<String> silent = new HashSet<>();
        for (Part part : open) {
            try {
                if (!renewer.isStopping() && !silent.contains(part.address())) {
                    part.hold().renew();
                }
            } catch (IOException e) { // The next round has another attempt.
                if (e instanceof UnavailableException failure
                        && failure.reason() == UnavailableException.Reason.SILENT) {
                    silent.add(part.address());
                }
            }
        }
    }

    /** Releases the hold of a group whose turn is over. */
    void release(int shard) {
        Part part = part(shard);
        if (open.remove(part)) {
            context.release("the hold on " + part.address(), part.hold());
        }
    }

    @Override
    public void close() {
        if (renews) {
            renewer.stop();
            renewer.join();
        }
        parts.keySet().forEach(this::release);
    }
}
