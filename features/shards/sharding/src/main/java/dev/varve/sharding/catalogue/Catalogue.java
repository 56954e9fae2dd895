package dev.varve.sharding.catalogue;

import dev.varve.replication.messages.MessageIds;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sequencer.shards.GoneShards;
import dev.varve.sharding.replicas.ShardPlaces;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.Collections;
import java.util.Comparator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.NavigableMap;
import java.util.NavigableSet;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * The rows of the root about shards, at one revision. Only the root's leader changes them. The descriptors and voters
 * are hints: each shard's own copy is authoritative. Immutable.
 */
public final class Catalogue implements ShardPlaces {

    /** The catalogue of a cluster without shards. */
    public static final Catalogue EMPTY = empty(0);

    /** So many ended jobs keep their rows. */
    static final int ENDED_JOBS_MAX = 32;

    private static final int BLOCK_IDS = 1000;

    /** After so many recoveries of the root, an epoch gets the same blocks of ids again. */
    private static final int BLOCK_TURNS = 10;

    private final int rootEpoch;
    private final int replicas;
    private final Balancing balancing;
    private final NavigableSet<String> drained;
    private final NavigableMap<Integer, Listed> listed;
    private final GoneShards gone;
    private final NavigableSet<byte[]> kept;
    private final NavigableSet<byte[]> pins;
    private final NavigableMap<Long, Job> jobs;
    private final List<Job> running;
    private final List<Integer> ids;

    /** The change of one row. */
    public sealed interface Change
            permits Replicas, Balancing, Drained, Listed, Unlisted, Gone, Kept, Pinned, Job, Forgotten {}

    /** The number of replicas that each shard should have. */
    public record Replicas(int count) implements Change {}

    /**
     * The settings of the balancer.
     *
     * @param paused true if it only promotes learners of the root. Running jobs go on
     * @param maxShardBytes a shard with more own keys is split
     * @param replaceAfter the replicas of a node that is silent for so long are replaced
     * @param rest a replica stays for so long after its move, and a leader after its transfer
     */
    public record Balancing(boolean paused, long maxShardBytes, Duration replaceAfter, Duration rest)
            implements Change {
        public static final Balancing DEFAULT =
                new Balancing(false, 16L << 30, Duration.ofMinutes(10), Duration.ofMinutes(10));
    }

    /** Lets the balancer empty a node, or use it again. */
    public record Drained(String node, boolean isDrained) implements Change {}

    /**
     * A shard whose group has committed an entry, with the ids of its voters.
     *
     * @param epoch no hint: replicas of lower epochs stop when their node sees it
     */
    public record Listed(Descriptor descriptor, List<String> voters, int epoch) implements Change {
        public Listed {
            voters = voters.stream().sorted().toList();
        }

        /** Lists a shard that was never recovered. */
        public Listed(Descriptor descriptor, List<String> voters) {
            this(descriptor, voters, 0);
        }

        public int id() {
            return descriptor.id();
        }

        public boolean isRetired() {
            return descriptor.isRetired();
        }
    }

    /** Deletes the row of a shard. See {@link #markingGone}. */
    public record Unlisted(int shard) implements Change {}

    /** All ids that are gone. See {@link #markingGone}. */
    public record Gone(GoneShards ids) implements Change {}

    /** Protects a boundary from the balancer's merges, or ends that. */
    @SuppressWarnings("ArrayRecordComponent") // Never compared.
    public record Pinned(byte[] boundary, boolean isPinned) implements Change {}

    /** Forbids splits inside a prefix, or allows them again. */
    @SuppressWarnings("ArrayRecordComponent") // Never compared.
    public record Kept(byte[] prefix, boolean isKept) implements Change {}

    /** Deletes the row of an ended job. */
    public record Forgotten(long job) implements Change {}

    private Catalogue(
            int rootEpoch,
            int replicas,
            Balancing balancing,
            NavigableSet<String> drained,
            NavigableMap<Integer, Listed> listed,
            GoneShards gone,
            NavigableSet<byte[]> kept,
            NavigableSet<byte[]> pins,
            NavigableMap<Long, Job> jobs) {
        this.rootEpoch = rootEpoch;
        this.replicas = replicas;
        this.balancing = balancing;
        this.drained = drained;
        this.listed = listed;
        this.gone = gone;
        this.kept = kept;
        this.pins = pins;
        this.jobs = jobs;
        this.running = jobs.values().stream().filter(Job::isRunning).toList();
        Set<Integer> all = new TreeSet<>(listed.keySet());
        running.stream().filter(job -> job.child() != 0).forEach(job -> all.add(job.child()));
        listed.values().forEach(shard -> shard.descriptor.children().forEach(child -> all.add(child.id())));
        all.removeIf(gone::contains);
        this.ids = List.copyOf(all);
    }

    /** Returns a catalogue without rows, for a root that was recovered so many times. */
    public static Catalogue empty(int rootEpoch) {
        return new Catalogue(
                rootEpoch,
                0,
                Balancing.DEFAULT,
                new TreeSet<>(),
                new TreeMap<>(),
                GoneShards.NONE,
                new TreeSet<>(Arrays::compareUnsigned),
                new TreeSet<>(Arrays::compareUnsigned),
                new TreeMap<>());
    }

    /** Returns this catalogue after some changes. */
    public Catalogue with(List<? extends Change> changes) {
        int count = replicas;
        Balancing settings = balancing;
        NavigableSet<String> newDrained = new TreeSet<>(drained);
        NavigableMap<Integer, Listed> newListed = new TreeMap<>(listed);
        GoneShards newGone = gone;
        NavigableSet<byte[]> newKept = new TreeSet<>(kept);
        NavigableSet<byte[]> newPins = new TreeSet<>(pins);
        NavigableMap<Long, Job> newJobs = new TreeMap<>(jobs);
        for (Change change : changes) {
            switch (change) {
                case Replicas wanted -> count = wanted.count;
                case Balancing wanted -> settings = wanted;
                case Drained node when node.isDrained -> newDrained.add(node.node);
                case Drained node -> newDrained.remove(node.node);
                case Listed shard -> newListed.put(shard.id(), shard);
                case Unlisted old -> newListed.remove(old.shard);
                case Gone all -> newGone = all.ids;
                case Pinned pin when pin.isPinned -> newPins.add(pin.boundary);
                case Pinned pin -> newPins.remove(pin.boundary);
                case Kept prefix when prefix.isKept -> newKept.add(prefix.prefix);
                case Kept prefix -> newKept.remove(prefix.prefix);
                case Job job -> newJobs.put(job.number(), job);
                case Forgotten old -> newJobs.remove(old.job);
            }
        }
        return new Catalogue(rootEpoch, count, settings, newDrained, newListed, newGone, newKept, newPins, newJobs);
    }

    /**
     * Returns the changes by which some ids become gone. They are written through {@link #keepingGone}.
     */
    public List<Change> markingGone(Collection<Integer> shards) {
        List<Change> changes = new ArrayList<>();
        shards.stream().filter(listed::containsKey).forEach(shard -> changes.add(new Unlisted(shard)));
        changes.add(new Gone(gone.with(shards)));
        return changes;
    }

    /** Corrects changes that were decided on an earlier catalogue, so that no id comes back once it is gone. */
    public List<Change> keepingGone(List<? extends Change> changes) {
        List<Change> corrected = new ArrayList<>();
        GoneShards all = gone;
        for (Change change : changes) {
            if (change instanceof Gone more) {
                all = all.with(more.ids);
            } else if (!(change instanceof Listed row && gone.contains(row.id()))) {
                corrected.add(change);
            }
        }
        if (!all.equals(gone)) {
            corrected.add(new Gone(all));
        }
        return corrected;
    }

    /**
     * Adds to some changes the deletes of the jobs that have ended first. The highest number always keeps its row, and
     * so does a cancelled split with the highest id of a shard.
     */
    public List<Change> forgettingOldJobs(List<? extends Change> changes) {
        Catalogue after = with(changes);
        List<Change> all = new ArrayList<>(changes);
        after.jobs.values().stream()
                .filter(job -> !job.isRunning())
                .sorted(Comparator.comparingLong(Job::endedMicros)
                        .thenComparingLong(Job::number)
                        .reversed())
                .skip(ENDED_JOBS_MAX)
                .filter(job -> job.number() != after.jobs.lastKey())
                .filter(job -> job.step() != Job.Step.CANCELLED || job.child() + 1 != after.nextShardId())
                .forEach(job -> all.add(new Forgotten(job.number())));
        return all;
    }

    /** Returns whether shards are enabled, or are being enabled. */
    public boolean isEnabled() {
        return replicas != 0;
    }

    /** Returns the number of replicas that each shard should have; 0 without shards. */
    public int replicas() {
        return replicas;
    }

    public Balancing balancing() {
        return balancing;
    }

    /** Returns the names of the nodes that an operator drains, or has drained. */
    public Set<String> drained() {
        return Collections.unmodifiableSet(drained);
    }

    /** Returns the listed shards that have keys, by ascending ids. */
    public List<Listed> listed() {
        return listed.values().stream().filter(row -> !row.isRetired()).toList();
    }

    /** Returns the shards that a merge has retired and that are not gone yet, by ascending ids. */
    public List<Listed> retired() {
        return listed.values().stream().filter(Listed::isRetired).toList();
    }

    /** Returns the {@link #listed} and the {@link #retired} shards, by ascending ids. */
    public List<Listed> rows() {
        return List.copyOf(listed.values());
    }

    /** Returns the row of a shard, also of a retired one. */
    public @Nullable Listed listed(int shard) {
        return listed.get(shard);
    }

    /** Returns the listed shard that has a key, or null. */
    public @Nullable Listed listedWith(byte[] key) {
        return listed.values().stream()
                .filter(shard -> shard.descriptor.has(key))
                .findFirst()
                .orElse(null);
    }

    public GoneShards gone() {
        return gone;
    }

    @Override
    public boolean isGone(int shard) {
        return gone.contains(shard);
    }

    @Override
    public boolean isRetired(int shard) {
        Listed row = listed.get(shard);
        return row != null && row.isRetired();
    }

    /** Returns the pinned boundaries, in the order of keys. */
    public List<byte[]> pins() {
        return List.copyOf(pins);
    }

    public boolean isPinned(byte[] boundary) {
        return pins.contains(boundary);
    }

    /** Returns the kept prefixes, in the order of keys. */
    public List<byte[]> keptPrefixes() {
        return List.copyOf(kept);
    }

    public boolean isKept(byte[] prefix) {
        return kept.contains(prefix);
    }

    /** Returns whether a boundary at a key would leave keys with a prefix on both sides. */
    public static boolean cuts(byte[] key, byte[] prefix) {
        return key.length > prefix.length && Arrays.equals(key, 0, prefix.length, prefix, 0, prefix.length);
    }

    /** Returns the running jobs, and the last ones that have ended, by ascending numbers. */
    public Collection<Job> jobs() {
        return List.copyOf(jobs.values());
    }

    public @Nullable Job job(long number) {
        return jobs.get(number);
    }

    public List<Job> runningJobs() {
        return running;
    }

    /** Returns the running job that changes or creates a shard, or null. Only a repair can run beside it. */
    public @Nullable Job jobOf(int shard) {
        return running.stream().filter(job -> job.concerns(shard)).findFirst().orElse(null);
    }

    /** Returns the running move or refill of a shard, or null. It may run beside an earlier split or merge. */
    public @Nullable Job moveOf(int shard) {
        return running.stream()
                .filter(job -> job.child() == 0 && job.shard() == shard)
                .findFirst()
                .orElse(null);
    }

    public long nextJobNumber() {
        return jobs.isEmpty() ? 1 : jobs.lastKey() + 1;
    }

    /** Returns an id that no shard has had, and that no late order of a cancelled job names. */
    public int nextShardId() {
        int highest = Math.max(gone.highest(), ids.isEmpty() ? 0 : ids.getLast());
        return jobs.values().stream().mapToInt(Job::child).reduce(highest, Math::max) + 1;
    }

    /**
     * Returns the id for a new shard. Nodes that a recovery of the root has left behind may know ids that this
     * catalogue lacks, and may return. So the epochs of the root take turns at the blocks of ids.
     *
     * @param skipped so many of the free ids are left out
     */
    public int newShardId(int skipped) {
        int id = nextShardId() + skipped;
        int foreignBlocks = Math.floorMod(rootEpoch - id / BLOCK_IDS, BLOCK_TURNS);
        return foreignBlocks == 0 ? id : (id / BLOCK_IDS + foreignBlocks) * BLOCK_IDS + skipped;
    }

    @Override
    public List<Integer> shards() {
        return ids;
    }

    /** Returns the nodes of the voters, and then those that a job gives a replica. */
    @Override
    public List<String> nodes(int shard) {
        Set<String> nodes = new LinkedHashSet<>();
        Listed row = listed.get(shard);
        if (row != null) {
            row.voters.forEach(member -> nodes.add(MessageIds.node(member)));
        }
        Job job = jobOf(shard);
        Job move = job == null ? null : moveOf(shard);
        String target = move == null ? null : move.to();
        if (target != null) {
            nodes.add(target);
        } else if (job != null && job.child() == shard && job.step() != Job.Step.TRIM) {
            nodes.addAll(job.nodes());
        }
        return List.copyOf(nodes);
    }

    @Override
    public List<String> voters(int shard) {
        Listed row = listed.get(shard);
        return row == null
                ? nodes(shard)
                : row.voters.stream().map(MessageIds::node).toList();
    }

    @Override
    public boolean isPlanned(int shard) {
        Job job = jobOf(shard);
        return job != null && job.child() == shard && job.isPlanned();
    }

    @Override
    public int splittingParent(int shard) {
        Job job = jobOf(shard);
        return job != null && job.child() == shard && job.isUnwritten() ? job.shard() : 0;
    }

    /** Returns how many replicas a node has when the running jobs have added theirs. */
    public int replicasOn(String node) {
        return (int) ids.stream().filter(shard -> nodes(shard).contains(node)).count();
    }

    @Override
    public int epoch(int shard) {
        Listed row = listed.get(shard);
        return row == null ? 0 : row.epoch;
    }

    @Override
    public boolean holdsJoins() {
        return running.stream().anyMatch(job -> job.kind() == Job.Kind.ENABLE && !listed.containsKey(job.child()));
    }
}
