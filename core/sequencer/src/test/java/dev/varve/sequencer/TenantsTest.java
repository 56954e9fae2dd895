package dev.varve.sequencer;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.sequencer.operations.Operation;
import dev.varve.sequencer.operations.ValueLimits;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.sequencer.users.User;
import dev.varve.storage.Durability;
import dev.varve.storage.StoreException;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** One tenant fills the limits of the sequencer, and another one writes all the same. */
class TenantsTest {

    private static final Sender GREEDY = new Sender(User.ANONYMOUS, 0, 0, Tenant.connection(1));
    private static final Sender MODEST = new Sender(User.ANONYMOUS, 0, 0, Tenant.connection(2));
    private static final long DEADLINE = 1_000_000_000;

    private final FakeLog log = new FakeLog();
    private final ManualExecutor pool = new ManualExecutor();
    private final WriteSequencer sequencer;

    TenantsTest() {
        log.limits = new ValueLimits(50_000, 100_000);
        sequencer = new WriteSequencer(log, log, pool, new SequencerLimits(80, 200_000, 1000, 1000));
    }

    private static byte[] key(Object name) {
        return ("k" + name).getBytes(UTF_8);
    }

    private Answer submit(Sender sender, Command command) {
        Answer answer = new Answer();
        sequencer.submit(command.by(sender), Durability.MAJORITY, DEADLINE, answer);
        return answer;
    }

    private Answer append(Sender sender, Object name) {
        return submit(sender, Commands.transact(new Operation.Append(key(name), new byte[1])));
    }

    @AfterEach
    void finish() {
        while (pool.size() > 0 || log.apply() || log.report()) {
            pool.runAll();
        }
        SequencerStats stats = sequencer.stats();
        assertThat(stats).isEqualTo(new SequencerStats(0, 0, 0, 0, stats.coldReads(), stats.expiry(), 0));
    }

    @Test
    void theLimitOfWritesInFlightRefusesOnlyTheTenantWhoHasFilledIt() {
        List<Answer> greedy = IntStream.range(0, 81)
                .mapToObj(i -> submit(GREEDY, Commands.put(key(i), key(i))))
                .toList();
        Answer modest = submit(MODEST, Commands.put(key("own"), key("own")));
        finish();
        assertThat(greedy.get(79).committed).isPositive();
        assertThat(greedy.getLast().toString()).isEqualTo("failed: OVERLOADED");
        assertThat(modest.committed).isPositive();
    }

    @Test
    void aSmallValueDoesNotWaitBehindTheLargeOnesOfAnotherTenant() {
        IntStream.range(0, 10).forEach(i -> log.preload(key(i), new byte[40_000]));
        log.preload(key("own"), new byte[2_000]);
        List<Answer> greedy =
                IntStream.range(0, 10).mapToObj(i -> append(GREEDY, i)).toList();
        Answer modest = append(MODEST, "own");
        finish();
        assertThat(modest.committed).isPositive().isLessThan(greedy.get(1).committed);
    }

    @Test
    void commandsThatWaitForAThreadOrTheirKeyAreDroppedAtTheirDeadline() {
        log.preload(key("cold"), new byte[10]);
        log.setCold(key("cold"), true);
        long revision = log.revision();
        List<Answer> late = List.of(append(GREEDY, "cold"), submit(GREEDY, Commands.put(key("cold"), key(1))));
        log.nanos = DEADLINE + 1;
        finish();
        assertThat(late).extracting(answer -> answer.failure).allSatisfy(failure -> {
            assertThat(failure).hasMessageContaining("until its deadline; nothing was written");
            assertThat(failure.kind()).isEqualTo(StoreException.Kind.OVERLOADED);
        });
        assertThat(log.revision()).isEqualTo(revision);
    }
}
