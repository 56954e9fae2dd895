package dev.varve.sharding.leader;

import static dev.varve.sharding.leader.SimulatedShards.bytes;
import static java.nio.charset.StandardCharsets.UTF_8;

import dev.varve.sequencer.Command;
import dev.varve.sequencer.Commands;
import dev.varve.sequencer.Outcome;
import dev.varve.sequencer.RequestId;
import dev.varve.sequencer.Sender;
import dev.varve.sequencer.SequencerInternals;
import dev.varve.sequencer.Write;
import dev.varve.sequencer.WriteSequencer;
import dev.varve.sequencer.collections.Head;
import dev.varve.sequencer.collections.KeyRows;
import dev.varve.sequencer.operations.EncodedOperation;
import dev.varve.sequencer.operations.KeyType;
import dev.varve.sequencer.operations.KeyView;
import dev.varve.sequencer.operations.Operation;
import dev.varve.sequencer.operations.Result;
import dev.varve.sequencer.operations.Rows;
import dev.varve.sequencer.operations.StoredValue;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.sharding.leader.SimulatedShards.Bug;
import dev.varve.sharding.protocol.LockMemory;
import dev.varve.sharding.protocol.LockSet;
import dev.varve.sharding.protocol.ReadLocks;
import dev.varve.sharding.protocol.RemoteKeys;
import dev.varve.storage.KeyRange;
import dev.varve.storage.StoreException;
import dev.varve.storage.Stored;
import dev.varve.storage.StoredKeys;
import dev.varve.testkit.history.Outcome.Kind;
import dev.varve.testkit.history.Transaction;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.random.RandomGenerator;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Random clients of {@link SimulatedShards}, and what they observe. Each value lists its writers. There are four kinds
 * of keys: shared strings such as {@code a}, shared collections such as {@code a#}, keys that expire such as
 * {@code a!3}, and keys such as {@code a/t7} that one plain put sets.
 */
final class SimulatedClients {

    static final List<String> SHARED = List.of("a", "b#", "c", "d", "e#", "f", "g", "h#", "i", "j");

    /** Exactly one of these keys exists. The lists of writers could not show a delete. */
    private static final List<String> PLACES = List.of("c*", "i*");

    private static final long READ_NANOS = TimeUnit.SECONDS.toNanos(10);

    /** A read across a deadline begins so long before it, and ends at least so long after it. */
    private static final int SPAN_MILLIS = 50;

    final List<Transaction> history = new ArrayList<>();

    /** The commands that have no answer yet. */
    int open;

    /** The reads that have succeeded in two rounds. */
    int readsWithoutLocks;

    private final SimulatedShards cluster;
    private final RandomGenerator random;
    private final SimulatedShards.Node node;
    private final ReadLocks readLocks;
    private final SimulatedRounds rounds;

    /** The keys that expire, by the time of the simulation at which they do. */
    private final TreeMap<Long, String> expiring = new TreeMap<>();

    /** The keys of plain puts, and those of them that are acknowledged. */
    private final List<String> putKeys = new ArrayList<>();

    private final List<String> acknowledged = new ArrayList<>();

    private int scans;

    SimulatedClients(SimulatedShards cluster) {
        this.cluster = cluster;
        this.random = cluster.random;
        this.node = cluster.new Node();
        this.readLocks = new ReadLocks(node, 1, LockMemory.ofHeap(Long.MAX_VALUE));
        this.rounds = new SimulatedRounds(cluster);
    }

    private <T> T any(List<T> choices) {
        return choices.get(random.nextInt(choices.size()));
    }

    private String letter() {
        return any(SHARED).substring(0, 1);
    }

    /** Sends one random command, and runs an action after its answer. */
    void sendAny(Runnable then) {
        int dice = random.nextInt(20);
        if (dice < 12) {
            transact(then);
        } else if (dice < 15) {
            put(then);
        } else if (dice < 16) {
            scan(then);
        } else {
            List<String> keys = someKeys();
            readUnderLocks(new Call(then), keys, 1 + random.nextInt(keys.size()));
        }
    }

    private List<String> someKeys() {
        Set<String> keys = new LinkedHashSet<>();
        for (int left = 2 + random.nextInt(2); left > 0; left--) {
            keys.add(any(SHARED));
        }
        Map.Entry<Long, String> next = expiring.ceilingEntry(cluster.nanos);
        if (next != null && random.nextBoolean()) {
            keys.add(next.getValue());
        }
        return List.copyOf(keys);
    }

    /** One command of the history. */
    private final class Call {
        final long begin = cluster.stamp();
        final String id = "t" + begin;
        final long deadlineNanos = cluster.nanos + READ_NANOS;
        private final Runnable then;

        Call(Runnable then) {
            this.then = then;
            open++;
        }

        void end(Kind outcome, Map<String, List<String>> reads, Set<String> appends) {
            history.add(new Transaction(id, begin, cluster.stamp(), outcome, reads, appends));
            open--;
            cluster.soon(then);
        }

        void end(Outcome outcome, Set<String> appends) {
            if (outcome instanceof Outcome.Committed done) {
                end(
                        Kind.DONE,
                        done.results().isEmpty()
                                ? Map.of()
                                : parse(done.results().getFirst()),
                        appends);
                return;
            }
            StoreException failure = ((Outcome.Failed) outcome).failure();
            if (failure.kind() == StoreException.Kind.IO) {
                cluster.violations.add(id + " has failed: " + failure.getMessage());
            }
            end(failure.outcomeUnknown() ? Kind.UNKNOWN : Kind.REFUSED, Map.of(), appends);
        }
    }

    // ---- Writes ----

    /** Reads keys, and appends to some of them. Like a script it names only the first, and has a reply. */
    private record Appends(String id, List<String> used, int named, Collection<String> appends)
            implements EncodedOperation {

        @Override
        public List<byte[]> keys() {
            return used.stream().limit(named).map(SimulatedShards::bytes).toList();
        }

        @Override
        public byte[] encode() {
            throw new UnsupportedOperationException("the simulation passes commands as objects");
        }

        @Override
        public Result apply(KeyView view) {
            List<String> found = new ArrayList<>();
            for (String key : used) {
                found.add(key + "=" + (key.endsWith("#") ? useRows(view, key) : useString(view, key)));
            }
            return new Result(null, 0, bytes(String.join(";", found)));
        }

        private String useString(KeyView view, String key) {
            StoredValue value = view.get(bytes(key));
            String writers = value == null ? absent(key) : new String(value.bytes(), UTF_8);
            if (appends.contains(key)) {
                view.put(bytes(key), bytes(writers + id + ","), 0);
            }
            return writers;
        }

        private String useRows(KeyView view, String key) {
            Rows rows = view.rows(bytes(key));
            String writers = rows == null ? "" : text(rows);
            if (appends.contains(key)) {
                rows = rows == null ? view.create(bytes(key), KeyType.LIST) : rows;
                rows.put(ByteBuffer.allocate(Long.BYTES).putLong(rows.count()).array(), bytes(id + ","));
            }
            return writers;
        }
    }

    private static String absent(String key) {
        return key.contains("!") ? "end of " + key : "";
    }

    private static String text(Rows rows) {
        StringBuilder text = new StringBuilder();
        rows.forEach(row -> text.append(new String(row.value(), UTF_8)) != null);
        return text.toString();
    }

    private static List<String> writers(String value) {
        return value.isEmpty() ? List.of() : List.of(value.split(",", 0));
    }

    private static Map<String, List<String>> parse(Result result) {
        Map<String, List<String>> reads = new LinkedHashMap<>();
        for (String part : new String(Objects.requireNonNull(result.value()), UTF_8).split(";", -1)) {
            reads.put(part.substring(0, part.indexOf('=')), writers(part.substring(part.indexOf('=') + 1)));
        }
        return reads;
    }

    private void transact(Runnable then) {
        Call call = new Call(then);
        List<String> keys = someKeys();
        Set<String> appends = keys.stream()
                .filter(key -> !key.contains("!") && random.nextInt(3) > 0)
                .collect(Collectors.toCollection(LinkedHashSet::new));
        int named = random.nextInt(4) == 0 ? 1 : keys.size();
        Command command = new Write()
                .add(new Appends(call.id, keys, named, appends))
                .continueOnFailure(Integer.MAX_VALUE)
                .command(Sender.ANONYMOUS);
        boolean hasName = random.nextBoolean() || cluster.bug == Bug.HOME_ABORTS_AFTER_AN_UNKNOWN_OUTCOME;
        cluster.submit(
                node,
                hasName ? command.named(RequestId.ofNode(call.begin, 0, 1)) : command,
                outcome -> call.end(outcome, appends));
    }

    void put(Runnable then) {
        Call call = new Call(then);
        Set<String> keys = new LinkedHashSet<>(List.of(letter() + "/" + call.id));
        if (random.nextBoolean()) {
            keys.add(letter() + "/" + call.id);
        }
        put(call, keys);
    }

    private void put(Call call, Set<String> keys) {
        Write write = new Write();
        keys.forEach(key -> write.put(bytes(key), bytes(call.id)));
        putKeys.addAll(keys);
        Command command = write.command(Sender.ANONYMOUS).named(RequestId.ofNode(call.begin, 0, 1));
        boolean hasName = cluster.bug == Bug.HOME_ABORTS_AFTER_AN_UNKNOWN_OUTCOME || random.nextInt(4) == 0;
        cluster.submit(node, hasName ? command : write.command(Sender.ANONYMOUS), outcome -> {
            if (outcome instanceof Outcome.Committed) {
                acknowledged.addAll(keys);
                if (random.nextInt(4) == 0) {
                    scan(() -> {});
                }
            }
            call.end(outcome, keys);
        });
    }

    /** Lists the keys of all shards. If none of them is a seat of the same round as its home, it takes that seat. */
    record Listing(String home) implements Operation.OnKey {
        @Override
        public byte[] key() {
            return bytes(home);
        }

        @Override
        public Result apply(KeyView view) {
            List<String> found = new ArrayList<>();
            view.scanKeys(List.of(KeyRange.all()), (key, type) -> found.add(new String(key, UTF_8)));
            if (found.stream().noneMatch(key -> key.endsWith(home.substring(1)))) {
                view.put(key(), bytes("sold,"), 0);
            }
            return new Result(null, 0, bytes(String.join(" ", found)));
        }
    }

    /** A scan must find all keys whose puts were acknowledged before it, and no round may sell two seats. */
    private void scan(Runnable then) {
        List<String> expected = List.copyOf(acknowledged);
        open++;
        cluster.submit(node, Commands.transact(new Listing(letter() + "?" + scans++ / 4)), outcome -> {
            if (outcome instanceof Outcome.Committed done) {
                byte[] listed = Objects.requireNonNull(done.results().getFirst().value());
                Set<String> keys = Set.of(new String(listed, UTF_8).split(" ", -1));
                List<String> rounds = keys.stream()
                        .filter(key -> key.contains("?"))
                        .map(key -> key.substring(1))
                        .toList();
                if (!keys.containsAll(expected)) {
                    cluster.violations.add("a scan misses a key whose put was acknowledged");
                } else if (keys.containsAll(PLACES) || Set.copyOf(rounds).size() < rounds.size()) {
                    cluster.violations.add("a scan finds keys that exclude each other");
                }
            }
            open--;
            cluster.soon(then);
        });
    }

    // ---- Deletes ----

    /** Moves the token to its other place, or creates it. */
    private record MoveToken(boolean byRange) implements Operation {
        @Override
        public List<byte[]> keys() {
            return PLACES.stream().map(SimulatedShards::bytes).toList();
        }

        @Override
        public Result apply(KeyView view) {
            List<byte[]> places = view.find(keys().getFirst()) == null ? keys().reversed() : keys();
            if (byRange) {
                view.deleteKeys(KeyRange.closed(places.getFirst(), places.getFirst()));
            } else {
                view.delete(places.getFirst());
            }
            view.put(places.getLast(), bytes("token,"), 0);
            return Result.of(true);
        }
    }

    void moveToken(Runnable then) {
        open++;
        cluster.submit(node, Commands.transact(new MoveToken(random.nextInt(3) == 0)), _ -> {
            open--;
            cluster.after(random.nextDouble(40), then);
        });
    }

    void findToken(Runnable then) {
        open++;
        rounds.read(PLACES, Map.of(), found -> {
            if (found != null && found.values().stream().mapToInt(List::size).sum() != 1) {
                cluster.violations.add("a read does not find the token in one place: " + found);
            }
            open--;
            cluster.soon(then);
        });
    }

    // ---- Expiry ----

    /** Creates a key that expires. Its end is a write that may take effect at any time. */
    void createExpiring(long millis) {
        String key = letter() + "!" + expiring.size();
        long deadlineNanos = cluster.nanos + TimeUnit.MILLISECONDS.toNanos(millis);
        AtomicBoolean created = new AtomicBoolean();
        Write put = new Write().put(bytes(key), bytes(""), Duration.ofMillis(millis));
        cluster.submit(node, put.command(Sender.ANONYMOUS), _ -> created.set(true));
        cluster.runUntil(created::get);
        expiring.put(deadlineNanos, key);
        history.add(new Transaction(absent(key), 0, 0, Kind.UNKNOWN, Map.of(), Set.of(key)));
        cluster.after((double) millis, () -> letExpire(key));
    }

    /** Lets a slow read span the deadline of each key that expires. The usual reads hardly ever do. */
    void readAcrossDeadlines() {
        expiring.forEach((deadlineNanos, key) -> cluster.after(
                Math.max(0, (deadlineNanos - cluster.nanos) / 1e6 - SPAN_MILLIS), () -> readAcrossDeadline(key)));
    }

    /** Round one reaches another shard only after a client has seen the expiry, and has then written there. */
    private void readAcrossDeadline(String key) {
        String other = (key.compareTo("h") < 0 ? "j/" : "a/") + key.replace('!', '-');
        CompletableFuture<Boolean> written = new CompletableFuture<>();
        readInRounds(new Call(() -> {}), List.of(key, other), Map.of(other, written));
        cluster.after(
                2.0 * SPAN_MILLIS, () -> read(key, () -> put(new Call(() -> written.complete(true)), Set.of(other))));
    }

    /** Lets the leader log its time or delete the key, and checks that no client has seen the key too late. */
    private void letExpire(String key) {
        SimulatedReplica replica = cluster.groupWith(bytes(key)).believedLeader();
        if (replica != null) {
            long now = replica.store.clusterMicros();
            List<byte[]> due = replica.store.indexedUntil(now);
            Command command = due.isEmpty() || random.nextInt(4) > 0
                    ? Command.logTime(now)
                    : new Write()
                            .add(SequencerInternals.endKeys(due, random.nextBoolean(), replica.store.revision()))
                            .command(Sender.SYSTEM);
            replica.decide(
                    command,
                    WriteSequencer.NO_DEADLINE,
                    _ -> cluster.soon(() -> read(key, () -> SHARED.forEach(each -> read(each, () -> {})))));
        }
    }

    // ---- Reads ----

    private static List<String> read(StoredKeys keys, String key) {
        return writers(keys, key, keys.key(bytes(key), Integer.MAX_VALUE, false));
    }

    /** @param keys has the rows of the key */
    static List<String> writers(StoredKeys keys, String key, @Nullable Stored found) {
        if (found == null) {
            return writers(absent(key));
        }
        return writers(
                found.isHead()
                        ? text(KeyRows.reading(keys, bytes(key), Objects.requireNonNull(Head.of(found))))
                        : new String(Objects.requireNonNull(found.value()), UTF_8));
    }

    /** Reads a key at any replica, or under a lock if it is prepared or foreign. */
    void read(String key, Runnable then) {
        Call call = new Call(then);
        SimulatedReplica replica = any(cluster.groupWith(bytes(key)).replicas);
        replica.readIndex(succeeded -> {
            SimulatedStore store = replica.store;
            long before = store.revision();
            Stored stored = store.values.get(bytes(key));
            List<String> found = stored != null && store.hasExpired(stored) ? writers(absent(key)) : read(store, key);
            boolean isPrepared =
                    cluster.bug != Bug.READ_IGNORES_PREPARED_KEYS && store.prepared.mayHave(bytes(key), before);
            if (succeeded && !isPrepared && store.descriptor().has(bytes(key))) {
                call.end(Kind.DONE, Map.of(key, found), Set.of());
            } else {
                readUnderLocks(call, List.of(key), 1);
            }
        });
    }

    /** Reads some keys in two rounds, and under locks if these fail. */
    void readInRounds(Runnable then) {
        readInRounds(new Call(then), someKeys(), Map.of());
    }

    private void readInRounds(Call call, List<String> keys, Map<String, CompletableFuture<Boolean>> delays) {
        rounds.read(keys, delays, found -> {
            if (found == null) {
                readUnderLocks(call, keys, keys.size());
            } else {
                readsWithoutLocks++;
                call.end(Kind.DONE, found, Set.of());
            }
        });
    }

    private void readUnderLocks(Call call, List<String> keys, int named) {
        List<byte[]> names =
                keys.stream().limit(named).map(SimulatedShards::bytes).toList();
        readLocks.lock(Tenant.ANONYMOUS, names, List.of(), call.deadlineNanos, (locks, failure) -> {
            if (locks == null) {
                call.end(Kind.REFUSED, Map.of(), Set.of());
            } else {
                cluster.soon(() -> readAndConfirm(call, keys, locks));
            }
        });
    }

    private void readAndConfirm(Call call, List<String> keys, LockSet locks) {
        Map<String, List<String>> found = readAll(keys, locks);
        if (found == null) {
            locks.close();
            readAgain(call, keys);
        } else if (cluster.bug == Bug.READ_CONFIRMS_NO_LOCK) {
            locks.close();
            call.end(Kind.DONE, found, Set.of());
        } else {
            locks.confirm(setback -> {
                if (setback == null) {
                    call.end(Kind.DONE, found, Set.of());
                } else {
                    readAgain(call, keys);
                }
            });
        }
    }

    private static @Nullable Map<String, List<String>> readAll(List<String> keys, LockSet locks) {
        Map<String, List<String>> found = new LinkedHashMap<>();
        try {
            keys.forEach(key -> found.put(key, read(new RemoteKeys(locks), key)));
            return found;
        } catch (StoreException e) {
            if (locks.setback() == null) {
                throw e;
            }
            return null;
        }
    }

    private void readAgain(Call call, List<String> keys) {
        if (cluster.nanos > call.deadlineNanos) {
            call.end(Kind.REFUSED, Map.of(), Set.of());
        } else {
            cluster.after(10, () -> readUnderLocks(call, keys, keys.size()));
        }
    }

    /** Reads each key that was written. */
    void readEverything() {
        SHARED.forEach(key -> read(key, () -> {}));
        putKeys.forEach(key -> read(key, () -> {}));
    }
}
