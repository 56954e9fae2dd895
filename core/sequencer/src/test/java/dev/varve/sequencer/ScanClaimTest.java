package dev.varve.sequencer;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.sequencer.operations.Expiry;
import dev.varve.sequencer.operations.KeyView;
import dev.varve.sequencer.operations.Operation;
import dev.varve.sequencer.operations.Result;
import dev.varve.storage.Durability;
import dev.varve.storage.KeyRange;
import dev.varve.storage.StoreException;
import dev.varve.storage.WriteBatch;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** A scan within a write claims its range. */
final class ScanClaimTest {

    private static final byte[] ONE = bytes("1");

    private final FakeLog log = new FakeLog();
    private final ManualExecutor pool = new ManualExecutor();
    private final WriteSequencer sequencer = new WriteSequencer(log, log, pool, SequencerLimits.defaults());

    /** The keys that the last complete scan has found. */
    private List<String> found = List.of();

    private int runs;

    private record Script(byte[] key, Consumer<KeyView> body) implements Operation.OnKey {
        @Override
        public Result apply(KeyView view) {
            body.accept(view);
            return Result.of(true);
        }
    }

    @AfterEach
    void nothingIsLeftInFlight() {
        settle();
        assertThat(sequencer.stats().commandsInFlight()).isZero();
    }

    private static byte[] bytes(String text) {
        return text.getBytes(US_ASCII);
    }

    private void settle() {
        while (pool.size() > 0 || log.apply() || log.report()) {
            pool.runAll();
        }
    }

    private Answer submit(Command command) {
        Answer answer = new Answer();
        sequencer.submit(command, Durability.MAJORITY, answer);
        return answer;
    }

    private Answer script(String key, Consumer<KeyView> body) {
        return submit(Commands.transact(new Script(bytes(key), view -> {
            runs++;
            body.accept(view);
        })));
    }

    private List<String> scan(KeyView view, String prefix) {
        List<String> keys = new ArrayList<>();
        view.scanKeys(List.of(KeyRange.prefix(bytes(prefix))), (key, _) -> keys.add(new String(key, US_ASCII)));
        found = keys;
        return keys;
    }

    private Answer buy(String seat) {
        return script(seat, view -> {
            if (scan(view, "seat").isEmpty()) {
                view.put(bytes(seat), ONE, 0);
            }
        });
    }

    @Test
    void oneOfManyBuyersGetsTheSeat() {
        List<Answer> buyers = List.of(buy("seat1"), buy("seat2"), buy("seat3"));
        settle();

        assertThat(buyers).map(buyer -> buyer.committed).containsExactly(1L, 0L, 0L);
    }

    @Test
    void aScanSeesPendingPutsDeletesAndRangeDeletes() {
        List.of("seat1", "seat2", "seat3").forEach(seat -> log.preload(bytes(seat), ONE));
        for (Command pending : List.of(
                Commands.delete(bytes("seat1")),
                Commands.put(bytes("seat4"), ONE),
                Commands.write(new WriteBatch().deleteRange(new KeyRange(null, bytes("seat3")))))) {
            submit(pending);
            buy("seat0");
            pool.runAll();
            settle();

            assertThat(found)
                    .isEqualTo(log.entries().stream()
                            .map(entry -> new String(entry.key(), US_ASCII))
                            .toList());
        }
    }

    @Test
    void aScanDoesNotSeeAPendingWriteThatFails() {
        submit(Commands.put(bytes("seat1"), ONE));
        Answer buyer = buy("seat2");
        pool.runAll();
        log.fail(new StoreException(StoreException.Kind.DISK_FULL, "full"), false);
        log.reportFailures();
        settle();

        assertThat(buyer.committed).isPositive();
    }

    @Test
    void onlyWritesInTheRangeWaitForAScan() {
        Answer buyer = buy("seat1");
        Answer inside = submit(Commands.put(bytes("seat2"), ONE));
        Answer flush = submit(Commands.write(new WriteBatch().deleteRange(KeyRange.prefix(bytes("s")))));
        submit(Commands.put(bytes("table"), ONE));
        pool.runAll();
        assertThat(log.pending())
                .as("the scan has not waited for the put outside")
                .isEqualTo(4);
        settle();

        assertThat(List.of(buyer.committed, inside.committed, flush.committed)).containsExactly(2L, 3L, 4L);
    }

    @Test
    void aSteadyStreamOfWritersDoesNotStarveAScan() {
        submit(Commands.put(bytes("seat1"), ONE));
        Answer buyer = buy("seat0");
        for (int i = 0; i < 3; i++) {
            submit(Commands.put(bytes("seat1"), ONE));
            submit(Commands.increment(bytes("seat0"), 1));
            pool.runAll();
            log.apply();
            log.report();
        }

        assertThat(buyer.given).isTrue();
        assertThat(found).containsExactly("seat1");
    }

    @Test
    void aWriteWaitsForOneOfManyScans() {
        List<Answer> scans = IntStream.range(0, 300)
                .mapToObj(i -> script(
                        "buyer" + i,
                        view -> view.put(
                                bytes("seat" + i), bytes("" + scan(view, "seat").size()), 0)))
                .toList();
        Answer put = submit(Commands.put(bytes("seats"), ONE));
        settle();

        assertThat(put.committed).isEqualTo(2);
        assertThat(scans).map(scan -> scan.committed).isSorted().doesNotContain(-1L, 0L);
        assertThat(found).hasSize(300);
    }

    @Test
    void aScanThatWaitsDoesNotRestartTheScriptAheadOfIt() {
        log.setCold(bytes("seat1"), true);
        Answer script = script("seat1", view -> {
            for (int i = 1; i < 100; i++) {
                view.put(bytes("seat" + i), ONE, 0);
            }
        });
        Answer buyer = buy("seat0");
        settle();

        assertThat(script.committed).isPositive();
        assertThat(buyer.committed).isZero();
    }

    @Test
    void scansOfManyPrefixesRunOnlyAFewTimes() {
        Answer answer = script("a", view -> {
            for (int i = 1000; i < 1100; i++) {
                scan(view, "p" + i);
            }
        });
        settle();

        assertThat(answer.failure).isNull();
        assertThat(runs).isEqualTo(5);
    }

    @Test
    void aScanRunsAgainIfOneOfItsKeysExpiresMeanwhile() {
        log.timeMicros = 1;
        submit(Commands.transact(new Operation.Set(bytes("seat1"), ONE, Expiry.in(5))));
        settle();
        Answer answer = script("count", view -> {
            view.put(bytes("count"), bytes("" + scan(view, "seat").size()), 0);
            log.timeMicros = 10;
            submit(Command.logTime(10));
        });
        settle();

        assertThat(answer.committed).isPositive();
        assertThat(found).isEmpty();
    }
}
