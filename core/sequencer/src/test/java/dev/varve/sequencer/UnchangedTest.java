package dev.varve.sequencer;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.sequencer.Condition.Unchanged;
import dev.varve.sequencer.users.Right;
import dev.varve.sequencer.users.User;
import dev.varve.storage.Durability;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Store;
import dev.varve.storage.StoreOptions;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.AbstractList;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** The condition "unchanged since a revision" in one store. */
class UnchangedTest {

    private static final byte[] KEY = bytes("m/1");
    private static final byte[] VALUE = bytes("1");

    private final FakeLog log = new FakeLog();
    private final ManualExecutor pool = new ManualExecutor();
    private final WriteSequencer sequencer = new WriteSequencer(log, log, pool, SequencerLimits.defaults());
    private int commands;

    static Stream<KeyRange> ranges() {
        return Stream.of(KeyRange.closed(KEY, KEY), KeyRange.prefix(bytes("m/")));
    }

    private Answer submit(Write write) {
        Answer answer = new Answer();
        sequencer.submit(write.command(Sender.ANONYMOUS), Durability.MAJORITY, answer);
        return answer;
    }

    private void settle() {
        while (pool.size() > 0 || log.reportFailure() || log.apply() || log.report()) {
            pool.runAll();
        }
    }

    private long write(Write write) {
        Answer answer = submit(write);
        settle();
        assertThat(answer.committed).isPositive();
        return answer.committed;
    }

    private static Write ifUnchanged(KeyRange range, long revision) {
        return new Write().onlyIf(new Unchanged(range, revision)).put(bytes("z"), VALUE);
    }

    private boolean holds(KeyRange range, long revision) {
        Answer answer = submit(ifUnchanged(range, revision));
        settle();
        assertThat(answer.given).isTrue();
        assertThat(answer.failure).isNull();
        return answer.committed > 0;
    }

    @ParameterizedTest
    @MethodSource("ranges")
    void eachPutAndDeleteThereFailsItAndNoneElsewhere(KeyRange range) {
        for (Write change : List.of(
                new Write().put(KEY, VALUE),
                new Write().put(KEY, VALUE),
                new Write().delete(KEY),
                new Write().put(KEY, VALUE),
                new Write().deleteRange(KeyRange.all()))) {
            long revision = write(change);
            write(new Write().put(bytes("m"), VALUE).delete(bytes("m.")).deleteRange(KeyRange.atLeast(bytes("m0"))));

            assertThat(holds(range, revision - 1)).isFalse();
            assertThat(holds(range, revision)).isTrue();
        }
    }

    @ParameterizedTest
    @MethodSource("ranges")
    void writesThatAreNotCommittedYetCount(KeyRange range) {
        for (Write change : List.of(
                new Write().put(KEY, VALUE),
                new Write().deleteRange(KeyRange.all()),
                new Write().put(KEY, VALUE).delete(KEY))) {
            long revision = log.revision();
            submit(change);
            Answer answer = submit(ifUnchanged(range, revision));
            pool.runAll();
            settle();

            assertThat(answer.failedCondition).isZero();
        }
    }

    @ParameterizedTest
    @MethodSource("ranges")
    void aWriteThatOnlyAnotherReplicaHasAppliedIsNoChange(KeyRange range) {
        submit(new Write().put(KEY, VALUE));

        assertThat(holds(range, log.revision() + 1)).isTrue();
    }

    private static byte[] bytes(String text) {
        return text.getBytes(UTF_8);
    }

    @Test
    void noWritePassesTheCheckOfItsRange() {
        Answer checked = submit(ifUnchanged(KeyRange.prefix(bytes("m/")), 0));
        Answer inside = submit(new Write().put(KEY, VALUE));
        Answer outside = submit(new Write().put(bytes("n"), VALUE));
        settle();

        assertThat(List.of(outside.committed, checked.committed, inside.committed))
                .containsExactly(1L, 2L, 3L);
    }

    @ParameterizedTest
    @MethodSource("ranges")
    void aDeadlineThatPassesFailsItOnlyOnce(KeyRange range) {
        log.timeMicros = 1_000_000;
        long revision = write(new Write().put(KEY, VALUE, Duration.ofSeconds(1)));
        assertThat(holds(range, revision)).isTrue();
        log.timeMicros += 1_000_000;

        assertThat(holds(range, log.revision())).isFalse();
        assertThat(holds(range, revision)).isFalse();
        assertThat(holds(range, log.revision())).isTrue();
    }

    private static byte[] numbered(int number) {
        return bytes("m/" + (1000 + number));
    }

    @Test
    void rangesThatOverlapAreWalkedOnce() {
        int count = 300;
        Write checked = new Write().put(bytes("z"), VALUE);
        for (int i = 0; i < count; i++) {
            checked.onlyIf(new Unchanged(new KeyRange(bytes("m/"), numbered(i + 1)), log.preload(numbered(i), VALUE)));
        }
        write(checked);

        assertThat(log.scannedKeys).isEqualTo(count);
    }

    @Test
    void theFirstOfManyRangesThatHasChangedIsNamed() {
        Random random = new Random(1);
        int count = 20;
        long[] revisions = new long[count];
        for (int i = 0; i < 3 * count; i++) {
            int number = random.nextInt(count);
            revisions[number] = write(new Write().put(numbered(number), VALUE));
        }
        for (int round = 0; round < 200; round++) {
            Write checked = new Write().put(bytes("z"), VALUE);
            int first = -1;
            for (int i = 0; i < 6; i++) {
                int from = random.nextInt(count);
                int to = random.nextInt(from, count);
                long revision = 3L * count - random.nextInt(4);
                checked.onlyIf(new Unchanged(KeyRange.closed(numbered(from), numbered(to)), revision));
                boolean hasChanged = Arrays.stream(revisions, from, to + 1).anyMatch(each -> each > revision);
                first = first < 0 && hasChanged ? i : first;
            }
            Answer answer = submit(checked);
            settle();

            assertThat(answer.committed > 0 ? -1 : answer.failedCondition).isEqualTo(first);
        }
    }

    @Test
    void theOverlayDoesNotPassAllRangesForEachKey() {
        int count = 300;
        int[] reads = {0};
        PendingCommand holder = pending();
        holder.ranges = new AbstractList<>() {
            @Override
            public KeyRange get(int index) {
                reads[0]++;
                return KeyRange.prefix(numbered(index));
            }

            @Override
            public int size() {
                return count;
            }
        };
        Overlay overlay = new Overlay();
        overlay.enqueue(holder);
        for (int i = 0; i < count; i++) {
            assertThat(overlay.use(holder, new HeldKey(numbered(i)), true)).isTrue();
            assertThat(overlay.use(pending(), new HeldKey(numbered(i)), false)).isFalse();
            assertThat(overlay.hasWaiting(pending())).isFalse();
        }

        assertThat(reads[0]).isLessThan(5 * count);
    }

    private PendingCommand pending() {
        Command command = new Write().put(bytes("y" + commands++), VALUE).command(Sender.ANONYMOUS);
        return new PendingCommand(
                sequencer, log, command, null, Durability.MAJORITY, WriteSequencer.NO_DEADLINE, _ -> {}, false);
    }

    @Test
    void itNeedsTheRightToReadAllItsKeys() {
        User user = new User(
                "ann",
                false,
                List.of(new Right(Right.Kind.READ, bytes("m/")), new Right(Right.Kind.WRITE, bytes("z"))),
                List.of(),
                1);

        assertThat(ranges())
                .allMatch(range ->
                        CommandRights.refusal(user, ifUnchanged(range, 1).command(Sender.ANONYMOUS)) == null);
        assertThat(List.of(KeyRange.atLeast(KEY), KeyRange.closed(VALUE, VALUE)))
                .allMatch(range ->
                        CommandRights.refusal(user, ifUnchanged(range, 1).command(Sender.ANONYMOUS)) != null);
    }

    @Test
    void flushesAndMergesChangeNothingAndARestartErrsTowardsChanged(@TempDir Path directory) throws IOException {
        KeyRange below = new KeyRange(null, bytes("n"));
        long present;
        long absent;
        try (Store store = Store.open(directory, StoreOptions.defaults())) {
            store.put(KEY, VALUE);
            present = store.revision();
            store.delete(KEY);
            absent = store.revision();
            for (int i = 0; i < 9; i++) {
                store.put(bytes("n" + i), VALUE);
                store.state().flush();
            }
            store.state().awaitMerged();

            assertThat(ranges()).allMatch(range -> holds(store, range, absent) && !holds(store, range, present));
            assertThat(holds(store, below, absent)).isTrue();
        }
        try (Store store = Store.open(directory, StoreOptions.defaults())) {
            assertThat(ranges())
                    .allMatch(range -> holds(store, range, store.revision()) && !holds(store, range, present));
            assertThat(holds(store, KeyRange.closed(bytes("n0"), bytes("n0")), absent + 1))
                    .isTrue();
        }
    }

    private static boolean holds(Store store, KeyRange range, long revision) {
        try (ExecutorService threads = Executors.newCachedThreadPool();
                LocalSequencer local = new LocalSequencer(store, threads)) {
            CompletableFuture<Outcome> outcome = new CompletableFuture<>();
            local.submit(ifUnchanged(range, revision).command(Sender.SYSTEM), Durability.ACCEPTED, outcome::complete);
            assertThat(outcome.join()).isNotInstanceOf(Outcome.Failed.class);
            return outcome.join() instanceof Outcome.Committed;
        }
    }
}
