package dev.varve.replication.group;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.replication.messages.Commands;
import dev.varve.replication.node.InProcessCluster;
import dev.varve.replication.node.Unbounded;
import dev.varve.replication.raft.ReplicaNode;
import dev.varve.replication.transfer.ByteRate;
import dev.varve.sequencer.Command;
import dev.varve.sequencer.Outcome;
import dev.varve.sequencer.SequencerLimits;
import dev.varve.sequencer.StoredState;
import dev.varve.sequencer.Write;
import dev.varve.sequencer.WriteSequencer;
import dev.varve.sequencer.users.Users;
import dev.varve.storage.Store;
import dev.varve.storage.StoreException;
import dev.varve.storage.io.Environment;
import dev.varve.storage.io.Ticker;
import dev.varve.storage.maintenance.WritePacer;
import dev.varve.testkit.SimulatedFileSystem;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class LeaderSequencerTest {

    private final Store store = Store.open(
            InProcessCluster.DATA,
            InProcessCluster.SIZES,
            new Environment(new SimulatedFileSystem(), Ticker.system(), InstantSource.system(), new Random(1)));

    private final List<Consumer<@Nullable String>> rounds = new ArrayList<>();
    private final List<String> told = new ArrayList<>();
    private long leadingTerm = 3;
    private final List<ReplicaNode.EntryCallback> proposed = new ArrayList<>();
    private double replicaDebt;
    private long now;
    private final List<Runnable> timers = new ArrayList<>();
    private final WriteThrottle throttle = new WriteThrottle(
            new WritePacer(() -> now, () -> 0, () -> 0, () -> 0),
            () -> replicaDebt,
            () -> now,
            (task, _) -> timers.add(task));
    private final LeaderSequencer decisions = new LeaderSequencer(
            new WriteSequencer(
                    new StoredState(store, new Users(store.state(), () -> 0, Runnable::run)),
                    (batch, note, durability, callback) -> store.writer().prepare(batch, durability, callback),
                    Runnable::run,
                    SequencerLimits.defaults()),
            new ReadRounds(rounds::add, 1000, () -> 0, (task, millis) -> {}),
            () -> leadingTerm,
            term -> new RaftProposer(
                    store.writer()::encode,
                    new Unbounded(),
                    (writes, callback) -> proposed.add(callback),
                    () -> 0,
                    new ByteRate(() -> 0, 1 << 20),
                    throttle::charge),
            throttle,
            () -> 0);

    @BeforeEach
    void lead() {
        decisions.begin(leadingTerm, () -> {}, () -> told.add("begun"));
    }

    @AfterEach
    void close() {
        store.close();
    }

    /** Commits a write that uses up the writers' rate, and sends a client's put, whose outcome goes to a list. */
    private List<Outcome> sendThrottledPut() {
        replicaDebt = 1;
        decisions.decide(Commands.put(new byte[1], new byte[1 << 20]), _ -> {});
        proposed.removeFirst().applied(1);
        List<Outcome> outcomes = new ArrayList<>();
        decisions.decide(Commands.put(new byte[1], new byte[1]), WriteSequencer.NO_DEADLINE, outcomes::add);
        assertThat(proposed).isEmpty();
        return outcomes;
    }

    @Test
    void aWriteOfTheNodeItselfPassesAThrottledClient() {
        List<Outcome> outcomes = sendThrottledPut();

        decisions.decide(Commands.put(new byte[1], new byte[1]), _ -> {});
        proposed.removeFirst().applied(2);
        assertThat(outcomes).isEmpty();

        now += 1_000_000_000;
        timers.removeFirst().run();
        proposed.removeFirst().applied(3);
        assertThat(outcomes).singleElement().isInstanceOf(Outcome.Committed.class);
    }

    @Test
    void aThrottledCommandIsReturnedUnwrittenWhenLeadershipEnds() {
        List<Outcome> outcomes = sendThrottledPut();

        decisions.end();

        assertThat(proposed).isEmpty();
        assertThat(outcomes)
                .singleElement()
                .isInstanceOfSatisfying(
                        Outcome.Failed.class,
                        failed -> assertThat(failed.failure().kind()).isEqualTo(StoreException.Kind.NO_LEADER));
    }

    private void deleteWhatIsNotThere() {
        decide(Commands.of(new Write().ifExists("k".getBytes(UTF_8)).delete("k".getBytes(UTF_8))));
    }

    private void decide(Command command) {
        decisions.decide(command, answered -> {
            switch (answered) {
                case Outcome.Committed(long revision, var _) -> {
                    told.add("revision " + revision);
                }
                case Outcome.ConditionFailed _ -> {
                    told.add("condition failed");
                }
                case Outcome.Failed(StoreException failure) -> {
                    told.add(failure.kind().toString());
                }
            }
        });
    }

    @Test
    void thatAConditionDidNotHoldIsToldWhenAMajorityHasConfirmedTheLeader() {
        deleteWhatIsNotThere();
        assertThat(told).containsExactly("begun");

        rounds.getFirst().accept(null);

        assertThat(told).containsExactly("begun", "condition failed");
    }

    @Test
    void whatALeaderOfBeforeHasDecidedIsNotToldThoughItsSuccessorAnswersTheRound() {
        deleteWhatIsNotThere();
        deleteWhatIsNotThere();

        leadingTerm = 0;
        rounds.getFirst().accept(null);
        leadingTerm = 5;
        rounds.getLast().accept(null);

        assertThat(told).containsExactly("begun", "NO_LEADER", "NO_LEADER");
    }

    @Test
    void aTermThatGoesOnIsDecidedInWhenItsWritesHaveEnded() {
        decide(Commands.put("k".getBytes(UTF_8), "v".getBytes(UTF_8)));
        decisions.end();
        deleteWhatIsNotThere();
        decisions.begin(leadingTerm, () -> {}, () -> told.add("begun again"));
        assertThat(decisions.isBegun()).isFalse();

        proposed.getFirst().applied(1);

        assertThat(told).containsExactly("begun", "NO_LEADER", "revision 1", "begun again");
        assertThat(decisions.isBegun()).isTrue();
    }

    @Test
    void theFirstCommandOfATermPrecedesThoseOfClients() {
        Command put = Commands.put("k".getBytes(UTF_8), "v".getBytes(UTF_8));
        decisions.end();
        Runnable first = () -> {
            decisions.decide(
                    put,
                    WriteSequencer.NO_DEADLINE,
                    outcome -> told.add("client: " + outcome.getClass().getSimpleName()));
            decide(put);
        };

        decisions.begin(++leadingTerm, first, () -> {});
        proposed.getFirst().applied(1);

        assertThat(told).containsExactly("begun", "client: Failed", "revision 1");
    }

    @Test
    void aTermThatHasEndedMeanwhileIsNotDecidedIn() {
        decide(Commands.put("k".getBytes(UTF_8), "v".getBytes(UTF_8)));
        decisions.end();
        decisions.begin(leadingTerm, () -> {}, () -> told.add("begun again"));
        decisions.end();

        proposed.getFirst().applied(1);

        assertThat(told).containsExactly("begun", "revision 1");
        assertThat(decisions.isBegun()).isFalse();
    }
}
