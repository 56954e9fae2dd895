package dev.varve.sequencer;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.sequencer.operations.Operation;
import dev.varve.sequencer.quotas.NodeQuotas;
import dev.varve.sequencer.quotas.Quota;
import dev.varve.sequencer.quotas.QuotaMeter;
import dev.varve.sequencer.quotas.Quotas;
import dev.varve.sequencer.quotas.WhenFull;
import dev.varve.storage.Durability;
import dev.varve.storage.Store;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.Stored;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** The sequencer and a meter. The test plays the keeper. */
@Timeout(120)
final class QuotaGateTest {

    private static final long MAX = 1 << 20;

    private Store store;
    private LocalSequencer sequencer;
    private NodeQuotas node;
    private Quota quota = new Quota(1, bytes("q/"), MAX, WhenFull.REFUSE);
    private QuotaMeter meter;

    @BeforeEach
    void open(@TempDir Path directory) {
        store = Store.open(directory, StoreOptions.defaults());
        sequencer = new LocalSequencer(store, Runnable::run);
        node = NodeQuotas.of(store.state());
        node.enforce(() -> {});
        define(quota);
        meter = node.meters().all().getFirst();
    }

    @AfterEach
    void close() {
        sequencer.close();
        store.close();
    }

    private static byte[] bytes(String text) {
        return text.getBytes(UTF_8);
    }

    private void define(Quota changed) {
        quota = changed;
        node.define(new Quotas(List.of(changed), null));
    }

    private static Write put(String key, int length) {
        return new Write().put(bytes(key), new byte[length]);
    }

    private static Write set(String key, int length) {
        return new Write().add(new Operation.Set(bytes(key), new byte[length]));
    }

    private CompletableFuture<Outcome> submit(Write write) {
        return submit(write, WriteSequencer.NO_DEADLINE);
    }

    private CompletableFuture<Outcome> submit(Write write, long deadlineNanos) {
        CompletableFuture<Outcome> outcome = new CompletableFuture<>();
        sequencer.submit(write.command(Sender.SYSTEM), Durability.ACCEPTED, deadlineNanos, outcome::complete);
        return outcome.orTimeout(1, TimeUnit.MINUTES); // No interrupt ends a join.
    }

    private void commit(Write write) {
        assertThat(submit(write).join()).isInstanceOf(Outcome.Committed.class);
    }

    private static String failure(CompletableFuture<Outcome> outcome) {
        return ((Outcome.Failed) outcome.join()).failure().getMessage();
    }

    private QuotaMeter.Tally tally() {
        var _ = sequencer.sequencer().stats(); // Releases the writes that have been answered.
        return meter.tally();
    }

    private int length(String key) {
        Stored stored = store.reader().newest().find(bytes(key), false);
        return stored == null ? -1 : stored.length();
    }

    @Test
    void writersWaitAtTheCeilingInTheirOrderAndOthersPass() {
        meter.allow(0, 0, 1, MAX);
        commit(put("q/a", 97));
        List<CompletableFuture<Outcome>> waiting = List.of(submit(set("q/b", 7)), submit(put("q/b", 17)));
        CompletableFuture<Outcome> late =
                submit(put("q/c", 1), store.state().environment().ticker().nanos() - 1);
        commit(put("queue", 1000));
        commit(new Write().delete(bytes("q/a")));
        meter.retryWaiters();

        assertThat(failure(late)).contains("until its deadline");
        assertThat(waiting).noneMatch(CompletableFuture::isDone);
        meter.allow(0, 0, MAX, MAX);

        assertThat(waiting.stream().map(CompletableFuture::join)).hasOnlyElementsOfType(Outcome.Committed.class);
        assertThat(length("q/b")).isEqualTo(17);
        assertThat(tally()).isEqualTo(new QuotaMeter.Tally(100 + 10 + 20, 0, 4, 0, 0, 2));
    }

    @Test
    void aFullPrefixRefusesGrowthAndAlsoThoseThatWait() {
        meter.allow(0, 0, 1, MAX);
        commit(put("q/a", 100));
        CompletableFuture<Outcome> waiting = submit(put("q/b", 1));
        meter.allow(MAX, 0, 0, MAX);

        assertThat(failure(waiting)).contains("\"q/\" have reached their quota");
        assertThat(failure(submit(set("q/a", 101)))).contains("reached");
        assertThat(failure(submit(put("other", 1).put(bytes("q/b"), new byte[0]))))
                .contains("reached");
        commit(set("q/a", 99));
        commit(new Write().add(new Operation.Copy(bytes("q/a"), bytes("q/z"), true, true)));
        commit(new Write().add(new Operation.Copy(bytes("q/z"), bytes("out"), false, true)));
        assertThat(failure(submit(new Write().add(new Operation.Copy(bytes("out"), bytes("q/y"), true, true)))))
                .contains("reached");
        assertThat(List.of(length("other"), length("q/z"), length("out"))).containsExactly(-1, 99, 99);
        assertThat(tally().pendingBytes()).isZero();
    }

    @Test
    void theRemovalOfTheQuotaReleasesItsWriters() {
        CompletableFuture<Outcome> waiting = submit(put("q/a", 1));
        node.define(Quotas.NONE);
        assertThat(waiting).isNotDone();
        node.closeRemoved();

        assertThat(waiting.join()).isInstanceOf(Outcome.Committed.class);
    }

    @Test
    void aRemovedQuotaEvictsNothingHoweverLateTheKeeperIs() {
        Quota cache = new Quota(1, quota.prefix(), MAX, WhenFull.EVICT);
        define(cache);
        node.define(Quotas.NONE);
        commit(put("q/a", 1));

        List<EvictKeys.Victim> victims = List.of(new EvictKeys.Victim(bytes("q/a"), 0, 1));
        commit(new Write().add(new EvictKeys(meter, cache, victims, true)));

        assertThat(length("q/a")).isEqualTo(1);
    }

    @Test
    void aKeyWithoutADeadlineIsSparedAlsoIfTheEvictionInsists() {
        define(new Quota(1, quota.prefix(), MAX, WhenFull.EVICT_EXPIRING));
        meter.allow(2 * MAX, MAX - 1, MAX, MAX);
        commit(new Write().put(bytes("q/a"), new byte[1], Duration.ofHours(1)));
        commit(put("q/b", 1));

        List<EvictKeys.Victim> victims =
                List.of(new EvictKeys.Victim(bytes("q/a"), 0, 1), new EvictKeys.Victim(bytes("q/b"), 0, 1));
        commit(new Write().add(new EvictKeys(meter, quota, victims, true)));

        assertThat(List.of(length("q/a"), length("q/b"))).containsExactly(-1, 1);
        meter.allow(MAX, MAX, MAX, MAX);
        assertThat(failure(submit(put("q/c", 1)))).contains("without a deadline");
    }

    @Test
    void oneWriteCannotGoFarBeyondTheLimit() {
        assertThat(meter.admit(18 << 20, false, 0, () -> {})).isEqualTo(QuotaMeter.Verdict.TOO_LARGE);
        define(new Quota(1, quota.prefix(), 18 << 20, WhenFull.EVICT));
        meter.allow(0, 0, 1, MAX);
        assertThat(meter.admit(18 << 20, false, 0, () -> {})).isEqualTo(QuotaMeter.Verdict.PASSES);
    }

    @Test
    void evictionSparesForeignRewrittenAndAwaitedKeysUnlessItInsists() {
        define(new Quota(1, quota.prefix(), MAX, WhenFull.EVICT));
        meter.allow(0, 0, MAX, MAX);
        List<String> keys = List.of("q/cold", "q/rewritten", "q/awaited", "queue");
        keys.forEach(key -> commit(put(key, 1)));
        List<EvictKeys.Victim> victims = keys.stream()
                .map(QuotaGateTest::bytes)
                .map(key -> new EvictKeys.Victim(
                        key,
                        Objects.requireNonNull(store.reader().newest().find(key, false))
                                .revision(),
                        1))
                .toList();
        commit(put("q/rewritten", 2));
        commit(new Write()
                .add(new EvictKeys(meter, new Quota(1, quota.prefix(), 2 * MAX, WhenFull.EVICT), victims, true)));
        assertThat(keys.stream().map(this::length)).as("for another limit").containsExactly(1, 2, 1, 1);
        meter.allow(0, 0, 0, MAX);
        CompletableFuture<Outcome> waiting = submit(put("q/awaited", 3));

        commit(new Write().add(new EvictKeys(meter, quota, victims, false)));
        assertThat(keys.stream().map(this::length)).containsExactly(-1, 2, 1, 1);

        CompletableFuture<Outcome> insisting = submit(new Write().add(new EvictKeys(meter, quota, victims, true)));
        meter.hurry(store.state().environment().ticker().nanos());
        assertThat(List.of(waiting.join(), insisting.join())).hasOnlyElementsOfType(Outcome.Committed.class);
        assertThat(keys.stream().map(this::length)).containsExactly(-1, -1, -1, 1);
    }
}
