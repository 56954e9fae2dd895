package dev.varve.sequencer;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.time.Duration.ofHours;
import static java.time.Duration.ofMinutes;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.sequencer.operations.Expiry;
import dev.varve.sequencer.operations.Operation;
import dev.varve.sequencer.operations.Result;
import dev.varve.storage.CollectionChanges;
import dev.varve.storage.Durability;
import dev.varve.storage.KeyCacheStats;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Snapshot;
import dev.varve.storage.Store;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.WriteBatch;
import dev.varve.storage.format.ClusterLevel;
import dev.varve.storage.format.DeadlineRow;
import dev.varve.storage.format.FrameEncoder;
import dev.varve.storage.format.FrameKind;
import dev.varve.storage.format.Frames;
import dev.varve.testkit.CheckedStore;
import dev.varve.testkit.SimulatedEnvironment;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Keys expire without deadline rows, in a real store with a simulated clock. */
@Timeout(120)
@SuppressWarnings("NullAway.Init")
final class IndexedDeadlinesTest {

    private static final byte[] ONE = {'1'};
    private static final StoreOptions OPTIONS = StoreOptions.defaults().withSegmentBytes(4 << 20);

    private final SimulatedEnvironment machine = SimulatedEnvironment.create(1);
    private Store store;
    private LocalSequencer local;

    /** Begins with a string whose deadline has a row, as stores below level 8 have them. */
    @BeforeEach
    void start() {
        try (Store old = Store.open(CheckedStore.DIRECTORY, OPTIONS, machine.environment())) {
            long deadline = old.state().log().clock().micros() + TimeUnit.HOURS.toMicros(1);
            WriteBatch put = new WriteBatch().put(bytes("old"), ONE, deadline);
            FrameEncoder frames = old.writer()
                    .encode(put)
                    .add(FrameKind.PUT, false, Frames.SYSTEM, DeadlineRow.of(deadline, bytes("old")), new byte[0]);
            old.writer()
                    .prepare(put, ClusterLevel.add(frames, ClusterLevel.REDIS), Durability.MAJORITY, (_, _) -> {})
                    .submit();
        }
        open();
        assertThat(store.state().clusterLevel()).isEqualTo(ClusterLevel.REDIS);
    }

    private void open() {
        store = Store.open(CheckedStore.DIRECTORY, OPTIONS, machine.environment());
        local = new LocalSequencer(store, Thread::startVirtualThread);
    }

    @AfterEach
    void close() {
        local.close();
        store.close();
    }

    private static byte[] bytes(String text) {
        return text.getBytes(UTF_8);
    }

    private static void until(BooleanSupplier condition) {
        while (!condition.getAsBoolean()) {
            assertThat(Thread.currentThread().isInterrupted()).isFalse();
            LockSupport.parkNanos(1_000_000);
        }
    }

    private Outcome.Committed write(Command command) {
        CompletableFuture<Outcome> outcome = new CompletableFuture<>();
        local.submit(command, Durability.ACCEPTED, outcome::complete);
        return (Outcome.Committed) outcome.join();
    }

    private Outcome.Committed write(Write write) {
        return write(write.command(Sender.SYSTEM));
    }

    private List<String> keysWithRows() {
        return new NoteReader(store)
                .keys(DeadlineRow.of(0), DeadlineRow.end(), 100).stream()
                        .map(row -> new String(DeadlineRow.key(row), UTF_8))
                        .toList();
    }

    private void pass(Duration time) {
        machine.clock().advance(time);
        local.expiry().check();
        until(() -> !local.expiry().isBehind());
    }

    /** Lets the thread find the earliest deadline first. While that is unknown, each write looks up its keys. */
    private void stopExpiry() {
        until(() -> !local.expiry().isBehind());
        local.expiry().close();
    }

    private long expired() {
        return local.sequencer().stats().expiry().expired();
    }

    private List<String> present(String... keys) {
        return List.of(keys).stream()
                .filter(key -> store.get(bytes(key)) != null)
                .toList();
    }

    @Test
    void aPutWithATimeToLiveReadsNothingAndIsOneChange() {
        stopExpiry(); // Its thread reads, too.
        write(new Write().put(bytes("session"), ONE, ofHours(1)));
        KeyCacheStats before = store.reader().keyCache();
        long mutations = store.stats().mutations();

        Outcome.Committed renewed = write(new Write().put(bytes("session"), ONE, ofHours(2)));

        assertThat(renewed.results()).extracting(Result::number).containsExactly(1L);
        assertThat(store.reader().keyCache()).isEqualTo(before);
        assertThat(store.stats().mutations() - mutations).isEqualTo(1);
        assertThat(keysWithRows()).containsExactly("old");
    }

    @Test
    void keysOfBothFormsExpireAtTheirLastDeadline() {
        write(new Write().put(bytes("new"), ONE, ofHours(1)).put(bytes("renewed"), ONE, ofMinutes(30)));
        write(new Write().put(bytes("lasting"), ONE, ofHours(1)));
        store.flush();
        write(new Write().put(bytes("renewed"), ONE, ofHours(3)).put(bytes("lasting"), ONE));

        pass(ofHours(2));
        assertThat(present("old", "new", "renewed", "lasting")).containsExactly("renewed", "lasting");
        assertThat(keysWithRows()).isEmpty();
        pass(ofHours(2));
        assertThat(present("renewed", "lasting")).containsExactly("lasting");
        assertThat(expired()).isEqualTo(3);
    }

    @Test
    void aKeptDeadlineStaysWhatItWas() {
        long inAnHour = store.keyVersion(bytes("old")).deadlineMicros();
        write(Commands.write(new WriteBatch().put(bytes("program"), ONE, inAnHour)));
        write(new Write().put(bytes("new"), ONE, ofHours(1)));
        for (int i = 0; i < 50; i++) { // Some of these meet a pending write.
            for (String key : List.of("old", "new", "program")) {
                local.submit(Commands.increment(bytes(key), 1), Durability.MAJORITY, outcome -> {});
            }
        }
        until(() -> !local.isBusy());
        assertThat(store.get(bytes("new"))).asString().isEqualTo("51");
        assertThat(keysWithRows()).containsExactly("old");

        pass(ofHours(2));
        assertThat(present("old", "new", "program")).containsExactly("program");
    }

    @Test
    void aNewDeadlineReplacesTheRowOfTheFormerOne() {
        write(Commands.transact(new Operation.Set(
                bytes("old"), ONE, Expiry.in(7_200_000_000L), Operation.Set.Only.PRESENT, null, false)));
        assertThat(keysWithRows()).isEmpty();

        pass(ofMinutes(90));
        assertThat(present("old")).isNotEmpty();
        pass(ofHours(1));
        assertThat(present("old")).isEmpty();
    }

    @Test
    void anOverdueKeyIsHiddenAndExpiresBeforeItIsReplaced() {
        List<String> keys = List.of("put", "renewed", "counted", "ranged");
        keys.forEach(key -> write(new Write().put(bytes(key), ONE, ofMinutes(1))));
        store.flush();
        stopExpiry();
        machine.clock().advance(ofMinutes(2));

        OverdueKeys overdue = local.overdue();
        long now = overdue.latestMicros(Consistency.LINEARIZABLE);
        assertThat(overdue.needsTime(now)).isTrue();
        write(Command.logTime(now));
        assertThat(overdue.needsTime(now)).isFalse();
        try (Snapshot snapshot = overdue.snapshot(store, Consistency.LINEARIZABLE)) {
            assertThat(keys).allMatch(key -> snapshot.get(bytes(key)) == null);
        }

        write(new Write().put(bytes("put"), ONE));
        write(new Write().put(bytes("renewed"), ONE, ofHours(1)));
        assertThat(write(Commands.increment(bytes("counted"), 5)).results())
                .extracting(Result::number)
                .containsExactly(5L);
        write(new Write().deleteRange(KeyRange.prefix(bytes("ra"))));
        assertThat(expired()).isEqualTo(4);
    }

    @Test
    void theDeleteOfASmallRangePassesNoOverdueKeyOutsideIt() {
        for (String prefix : List.of("few/", "many/")) {
            Write keys = new Write();
            for (int i = 0; i < (prefix.equals("few/") ? 3 : 3_000); i++) {
                keys.put(bytes(prefix + i), ONE, ofMinutes(1));
            }
            write(keys);
        }
        store.flush();
        stopExpiry();
        machine.clock().advance(ofMinutes(2));
        long blocks = store.stats().cacheHits() + store.stats().cacheMisses();

        write(new Write().deleteRange(KeyRange.prefix(bytes("few/"))));

        assertThat(store.stats().cacheHits() + store.stats().cacheMisses() - blocks)
                .isLessThan(100);
        assertThat(expired()).isEqualTo(3);
        write(new Write().deleteRange(KeyRange.prefix(bytes("many/"))));
        assertThat(expired()).isEqualTo(3_003);
    }

    @Test
    void aKeyThatExpiresBeforeItsPutIsCommittedExpiresBeforeTheNextPut() {
        stopExpiry();
        CompletableFuture<Boolean> stalled = new CompletableFuture<>();
        CompletableFuture<Boolean> resumed = new CompletableFuture<>();
        store.submit(new WriteBatch().put(ONE, ONE), Durability.ACCEPTED, (revision, failure) -> {
            stalled.complete(true);
            resumed.join(); // Holds the committing thread, as a slow fsync does.
        });
        stalled.join();
        for (Duration ttl : List.of(Duration.ofSeconds(1), ofHours(1))) {
            Command put = new Write().put(bytes("brief"), ONE, ttl).command(Sender.SYSTEM);
            local.submit(put, Durability.ACCEPTED, outcome -> {});
            machine.clock().advance(Duration.ofSeconds(2));
        }
        resumed.complete(true);

        until(() -> !local.isBusy());
        assertThat(expired()).isEqualTo(1);
        assertThat(present("brief")).isNotEmpty();
    }

    @Test
    void aKeyThatIsRenewedAfterItWasFoundDueStays() {
        write(new Write().put(bytes("due"), ONE, ofMinutes(1)).put(bytes("renewed"), ONE, ofMinutes(1)));
        store.flush();
        stopExpiry();
        StateReader state = new StoredState(store, local.users());
        DueKeys due = DueKeys.read(state, DeadlineRow.of(0), state.clusterMicros() + 120_000_000, 10, true);
        assertThat(due.indexed()).hasSize(2);
        write(new Write().put(bytes("renewed"), ONE, ofHours(1)));
        machine.clock().advance(ofMinutes(2));

        write(new Write().add(new EndKeys(due.indexed(), false, due.revision())));
        assertThat(present("due", "renewed")).containsExactly("renewed");
    }

    @Test
    void anIdleStoreLogsItsTimeForIndexedDeadlines() {
        write(new Write().put(bytes("old"), ONE, ofHours(5)).increment(bytes("other"), 1));
        assertThat(keysWithRows()).isEmpty();
        long logged = store.state().log().state().timeMicros();
        machine.clock().advance(ofMinutes(2));
        local.logTime();
        assertThat(store.state().log().state().timeMicros()).isGreaterThan(logged + 60_000_000);
    }

    @Test
    void replacedDeadlinesMakeNoReaderWaitForTheLog() {
        for (int i = 0; i < 40; i++) {
            write(new Write().put(bytes("key" + i), ONE, ofMinutes(1)));
            write(new Write().put(bytes("key" + i), ONE, ofHours(1)));
        }
        machine.clock().advance(ofMinutes(2));
        assertThat(local.overdue().needsTime(local.overdue().latestMicros(Consistency.LINEARIZABLE)))
                .isFalse();
    }

    @Test
    void aNewLeaderSkipsWhatWasSweptButFindsALatePut() {
        int keys = 35_000;
        for (int i = 0; i < keys; i += 1000) {
            Write write = new Write();
            for (int key = i; key < i + 1000; key++) {
                write.put(bytes("key" + key), ONE, ofMinutes(1).plusMillis(key));
            }
            write(write);
        }
        store.flush();
        pass(ofMinutes(2));
        assertThat(expired()).isEqualTo(keys);
        close();

        open();
        assertThat(new NoteReader(store)
                        .indexedKeys(DeadlineRow.of(0), Long.MAX_VALUE, keys, false)
                        .passed())
                .isLessThan(20_000);
        WriteBatch late = new WriteBatch();
        CollectionChanges.of(late).putIndexed(bytes("late"), ONE, 5);
        write(Commands.write(late));
        until(() -> present("late").isEmpty());
    }

    @Test
    void aRepeatedRequestHasItsResultsWhicheverWayItWasDecided() {
        Write write = new Write().put(bytes("a"), ONE, ofHours(1)).put(bytes("b"), ONE, ofHours(1));
        Command command = write.command(Sender.SYSTEM);
        Command named = command.named(RequestId.ofClient(bytes("name"), command));
        Outcome.Committed first = write(named);

        assertThat(write(named)).isEqualTo(first);
        assertThat(write.continueOnFailure(100).command(Sender.SYSTEM).results(new long[0]))
                .as("a row without results, which another leader finds")
                .hasSize(2)
                .isEqualTo(first.results());
    }
}
