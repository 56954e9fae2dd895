package dev.varve.quotas;

import dev.varve.replication.node.Replica;
import dev.varve.replication.node.ServedStore;
import dev.varve.sequencer.Consistency;
import dev.varve.sequencer.quotas.LastReads;
import dev.varve.sequencer.quotas.NodeQuotas;
import dev.varve.sequencer.quotas.Quota;
import dev.varve.sequencer.quotas.QuotaMeter;
import dev.varve.sequencer.quotas.QuotaMeters;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sequencer.users.Users;
import dev.varve.service.admin.Questions;
import dev.varve.storage.KeyRange;
import dev.varve.storage.StoreException;
import dev.varve.storage.engine.StateMachine;
import dev.varve.storage.io.Environment;
import dev.varve.storage.io.OwnedThread;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.Queue;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import java.util.random.RandomGenerator;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps the quotas on one node. One thread counts the parts that the node leads, evicts from them, exchanges the sizes
 * with the other nodes, and tells each meter how much may be written. The thread starts with the first quota.
 * Thread-safe.
 */
public final class QuotaKeeper implements AutoCloseable {

    private static final Logger logger = LoggerFactory.getLogger(QuotaKeeper.class);

    /** The time between calls of {@link #look}. */
    public static final long LOOK_MILLIS = 1000;

    /** So often the thread looks for changes that do not wake it, and lets late writers fail. */
    private static final long TICK_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

    /** Each job has about 1 MiB of buffers. Half of these places are kept for urgent jobs. */
    private static final int JOBS_MAX = 8;

    /** Counts that are not urgent leave the thread idle for so many times as long as they have taken. */
    private static final int IDLE_FACTOR = 10;

    /** Such a count of one part is repeated at most so often. */
    private static final long RECOUNT_NANOS = TimeUnit.MILLISECONDS.toNanos(250);

    /** The tables of reads share this part of the heap equally. */
    private static final int READS_HEAP_DIVISOR = 32;

    /** A table takes at most this part of its quota: a slot for each 64 bytes. */
    private static final int READS_QUOTA_DIVISOR = 8;

    /** So long an eviction waits for the root. */
    private static final long ROOT_NANOS = TimeUnit.SECONDS.toNanos(5);

    private record Lead(Replica replica, KeyRange keys) {}

    private record Place(Ledger ledger, Replica replica, KeyRange range) {}

    final QuotaExchange exchange;
    final RandomGenerator random;
    final AtomicLong evictedKeys;
    private final ServedStore served;
    private final Environment environment;
    private final Consumer<QuotaMeters> readers;
    private final OwnedThread thread = new OwnedThread("varve-quotas", this::run);
    private final AtomicBoolean isStarted = new AtomicBoolean();

    /** Changes when a node replaces its only store. Written under the monitor. */
    private volatile @Nullable NodeQuotas node;

    /** The former values of {@link #node}, whose writers the thread has yet to release. */
    private final Queue<NodeQuotas> replaced = new ConcurrentLinkedQueue<>();

    /** By prefix. The thread replaces the map, and never changes it. */
    private volatile NavigableMap<byte[], Ledger> ledgers = new TreeMap<>(Arrays::compareUnsigned);

    /** Returns the time of a read. */
    private volatile LongSupplier clock = () -> 0;

    // Only the thread uses the other fields.
    private QuotaMeters meters = QuotaMeters.NONE;
    private List<Lead> leads = List.of();
    private Map<Place, LedPart> parts = Map.of();
    private @Nullable LedPart idleCount;
    private long idleUntilNanos;
    private long retriedNanos;

    /**
     * Creates the keeper, which does nothing before the first {@link #look}.
     *
     * @param questions reaches the other nodes; null on a single server
     * @param readers receives the meters in which reads are to be noted
     * @param evictedKeys counts the keys that this node evicts
     */
    @SuppressWarnings("exports") // The environment is exported only to some modules.
    public QuotaKeeper(
            ServedStore served,
            @Nullable Questions questions,
            Environment environment,
            Consumer<QuotaMeters> readers,
            AtomicLong evictedKeys) {
        this.served = served;
        this.environment = environment;
        this.readers = readers;
        this.random = new SplittableRandom(environment.ticker().nanos());
        this.evictedKeys = evictedKeys;
        this.exchange = new QuotaExchange(this, served.view().node(), questions);
        this.idleUntilNanos = environment.ticker().nanos();
        this.retriedNanos = idleUntilNanos;
    }

    /** Enforces the quotas of the node's present store. Must be called every second. Never blocks. */
    public synchronized void look() {
        try {
            Users users = served.users().known();
            var _ = users.quotas(); // Reads them again if that has failed.
            NodeQuotas former = node;
            if (users.nodeQuotas() != former && !thread.isStopping()) {
                node = users.nodeQuotas();
                users.nodeQuotas().enforce(this::wake);
                if (former != null && !former.meters().isEmpty()) {
                    former.enforce(null);
                    replaced.add(former);
                    wake();
                }
            }
        } catch (StoreException e) {
            logger.debug("The store is being replaced", e);
        }
    }

    /** Returns the state of a quota. Never blocks. */
    public QuotaUse use(Quota quota) {
        Ledger ledger = ledger(quota.prefix());
        return ledger == null
                ? new QuotaUse(quota, false, false, 0, 0, 0, QuotaMeter.Tally.NONE, QuotaMeter.Tally.NONE)
                : ledger.use(nanos());
    }

    /** Returns the memory of the tables of reads. */
    public long readsBytes() {
        return ledgers.values().stream()
                .map(ledger -> ledger.meter.reads())
                .mapToLong(reads -> reads == null ? 0 : reads.sizeBytes())
                .sum();
    }

    /** Answers the keeper of another node. Never blocks. */
    public byte[] answer(byte[] question) {
        return exchange.answer(question);
    }

    // ---- For the parts and the exchange ----

    long nanos() {
        return environment.ticker().nanos();
    }

    @Nullable
    Ledger ledger(byte[] prefix) {
        return ledgers.get(prefix);
    }

    void wake() {
        if (!isStarted.get() && isStarted.compareAndSet(false, true)) {
            thread.start();
        }
        thread.wake();
    }

    /** Ends when this node has applied all that the root has committed so far. Fails if it is cut off. */
    CompletableFuture<Boolean> catchUpWithRoot() {
        CompletableFuture<Boolean> current = new CompletableFuture<>();
        served.replica().awaitCurrent(Consistency.LINEARIZABLE, nanos() + ROOT_NANOS, late -> {
            var _ = late == null ? current.complete(true) : current.completeExceptionally(late);
        });
        return current;
    }

    /** Waits until the meters follow the quotas that this node has applied. Throws if it cannot read them. */
    void awaitMeters() {
        Users users = served.users().known();
        var _ = users.table();
        String trouble = users.quotas().trouble();
        if (trouble != null) {
            throw new StoreException(StoreException.Kind.IO, trouble);
        }
    }

    /** Returns a result whose end wakes the thread. */
    <T> CompletableFuture<T> waking(CompletableFuture<T> result) {
        var _ = result.whenComplete((_, _) -> thread.wake());
        return result;
    }

    // ---- The thread ----

    private void run() {
        while (!thread.isStopping()) {
            long pauseNanos = TICK_NANOS;
            try {
                pauseNanos = round();
            } catch (StoreException e) {
                logger.debug("The store is being replaced", e);
            } catch (RuntimeException | OutOfMemoryError e) { // Writers depend on this thread.
                logger.error("cannot keep the quotas, and will try again", e);
                thread.pause(TimeUnit.SECONDS.toNanos(1));
            }
            thread.await(pauseNanos);
        }
    }

    /** Does what is due. Returns the time until the next round. */
    private long round() {
        NodeQuotas present = Objects.requireNonNull(node);
        releaseWriters(present);
        QuotaMeters now = present.meters();
        List<Lead> led = now.isEmpty() ? List.of() : leads();
        if (now != meters || !led.equals(leads)) {
            adopt(now);
            divide(led);
        }
        if (meters.isEmpty()) {
            return Long.MAX_VALUE;
        }
        StateMachine root = served.replica().store().state();
        boolean isSharded = root.isSharded();
        clock = isSharded ? served.users().known()::nowMicros : root::visibleRevision;
        startJobs();
        boolean goesOn = false;
        for (LedPart part : parts.values()) {
            long beginNanos = part == idleCount ? nanos() : 0;
            goesOn |= part.step();
            if (part == idleCount) {
                long owedNanos = Math.max(0, idleUntilNanos - beginNanos) + IDLE_FACTOR * (nanos() - beginNanos);
                idleUntilNanos = beginNanos + owedNanos;
                idleCount = part.isBusy() ? part : null;
            }
        }
        allow(isSharded);
        long pauseNanos = exchange.startIfDue(ledgers.values(), isSharded, nanos());
        return goesOn ? 0 : Math.min(pauseNanos, TICK_NANOS);
    }

    private void releaseWriters(NodeQuotas present) {
        present.closeRemoved();
        for (NodeQuotas former = replaced.poll(); former != null; former = replaced.poll()) {
            former.closeRemoved();
        }
    }

    private List<Lead> leads() {
        List<Lead> led = new ArrayList<>();
        for (Replica replica : served.replicas()) {
            KeyRange keys = LedPart.ledKeys(replica);
            if (keys != null && !keys.isEmpty()) {
                led.add(new Lead(replica, keys));
            }
        }
        return led;
    }

    /** Gives each meter a ledger, and each cache its table of reads. */
    private void adopt(QuotaMeters now) {
        long caches = now.all().stream().filter(meter -> meter.quota().evicts()).count();
        long shareBytes = environment.heapBytes() / READS_HEAP_DIVISOR / Math.max(1, caches);
        NavigableMap<byte[], Ledger> next = new TreeMap<>(Arrays::compareUnsigned);
        for (QuotaMeter meter : now.all()) {
            Quota quota = meter.quota();
            Ledger known = ledgers.get(quota.prefix());
            next.put(quota.prefix(), known != null && known.meter == meter ? known : new Ledger(meter, nanos()));
            long bytes = LastReads.fitting(Math.min(shareBytes, quota.maxBytes() / READS_QUOTA_DIVISOR));
            LastReads reads = meter.reads();
            if (!quota.evicts() || reads == null || reads.sizeBytes() != bytes) {
                meter.noteReadsIn(quota.evicts() ? new LastReads(bytes, () -> clock.getAsLong()) : null);
            }
        }
        ledgers = next;
        meters = now;
        readers.accept(now);
    }

    /** Finds the parts that this node leads. */
    private void divide(List<Lead> led) {
        Map<Place, LedPart> former = new HashMap<>(parts);
        Map<Place, LedPart> next = new LinkedHashMap<>();
        for (Lead lead : led) {
            for (QuotaMeter meter : meters.in(lead.keys)) {
                KeyRange range = Descriptor.intersection(meter.quota().range(), lead.keys);
                Ledger ledger = Objects.requireNonNull(ledger(meter.quota().prefix()));
                if (!range.isEmpty()) {
                    Place place = new Place(ledger, lead.replica, range);
                    LedPart known = former.remove(place);
                    next.put(place, known != null ? known : new LedPart(this, ledger, lead.replica, range));
                }
            }
        }
        former.values().forEach(LedPart::end);
        idleCount = former.containsValue(idleCount) ? null : idleCount;
        parts = next;
        leads = led;
    }

    /** Starts the jobs that are needed most. Among equal ones, the part with the oldest count comes first. */
    private void startJobs() {
        long now = nanos();
        Map<LedPart.Need, List<LedPart>> needy = parts.values().stream()
                .sorted(Comparator.comparingLong(LedPart::countedNanos))
                .collect(Collectors.groupingBy(part -> part.need(now), TreeMap::new, Collectors.toList()));
        long jobs = parts.values().stream().filter(LedPart::isBusy).count();
        for (Map.Entry<LedPart.Need, List<LedPart>> group : needy.entrySet()) {
            for (LedPart part : group.getValue()) {
                boolean starts = switch (group.getKey()) {
                    case URGENT -> jobs < JOBS_MAX;
                    case FIRST -> jobs < JOBS_MAX / 2;
                    case LATER ->
                        jobs < JOBS_MAX / 2
                                && idleCount == null
                                && now - idleUntilNanos >= 0
                                && now - part.countedNanos() >= RECOUNT_NANOS;
                    case NONE -> false;
                };
                if (starts) {
                    part.start(now);
                    idleCount = group.getKey() == LedPart.Need.LATER ? part : idleCount;
                    jobs++;
                }
            }
        }
    }

    private void allow(boolean isSharded) {
        long now = nanos();
        Set<Ledger> uncounted = parts.values().stream()
                .filter(LedPart::awaitsFirstCount)
                .map(part -> part.ledger)
                .collect(Collectors.toSet());
        boolean retries = now - retriedNanos >= TICK_NANOS;
        retriedNanos = retries ? now : retriedNanos;
        for (Ledger ledger : ledgers.values()) {
            ledger.allow(isSharded, uncounted.contains(ledger), now);
            if (retries) {
                ledger.meter.retryWaiters();
            }
        }
    }

    /** Ends the thread, and lets all writers pass. Must be called before the store is closed. */
    @Override
    public synchronized void close() {
        thread.stop();
        thread.join();
        NodeQuotas present = node;
        if (present != null) {
            present.enforce(null);
            releaseWriters(present);
        }
    }
}
