package dev.varve.replication.group;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.storage.StoreException;
import java.lang.ref.WeakReference;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

class ReadRoundsTest {

    private final List<Consumer<@Nullable String>> rounds = new ArrayList<>();
    private final List<Runnable> delayed = new ArrayList<>();
    private final List<String> told = new ArrayList<>();
    private long now;
    private final ReadRounds reads = new ReadRounds(rounds::add, 1000, () -> now, (task, millis) -> delayed.add(task));

    private void read(String name, long deadlineNanos) {
        reads.await(deadlineNanos, trouble -> told.add(name + " " + (trouble == null ? "ready" : trouble.kind())));
    }

    private void delayed() {
        List<Runnable> due = List.copyOf(delayed);
        delayed.clear();
        due.forEach(Runnable::run);
    }

    @Test
    void readsThatComeWhileRoundsAreOnTheirWayShareTheNextOne() {
        read("a", 100);
        read("b", 100);
        read("c", 100);
        read("d", 100);
        assertThat(rounds).as("a and b have rounds of their own").hasSize(ReadRounds.ROUNDS_IN_FLIGHT);

        rounds.get(0).accept(null);
        assertThat(told).containsExactly("a ready");
        assertThat(rounds).hasSize(3);
        rounds.get(2).accept(null);

        assertThat(told)
                .as("c and d waited for a round that began after them")
                .containsExactly("a ready", "c ready", "d ready");
    }

    @Test
    void aRoundThatFailsIsRepeatedForTheReadsThatHaveTime() {
        read("patient", 100);
        rounds.get(0).accept("no leader");
        assertThat(told).isEmpty();
        delayed();

        rounds.get(1).accept(null);

        assertThat(told).containsExactly("patient ready");
    }

    @Test
    void aRoundWithoutAnAnswerIsRepeatedAndItsLateSuccessCountsForTheReadsBeforeIt() {
        read("patient", Long.MAX_VALUE);
        delayed();
        assertThat(rounds).as("it has time").hasSize(1);
        now = TimeUnit.SECONDS.toNanos(1);
        delayed();
        delayed();
        assertThat(rounds).hasSize(2);

        read("later", Long.MAX_VALUE);
        read("waiting", Long.MAX_VALUE);

        rounds.get(0).accept(null);
        assertThat(told).containsExactly("patient ready");
        rounds.get(1).accept(null);
        assertThat(told).as("once").containsExactly("patient ready");
        rounds.get(2).accept(null);
        assertThat(told).containsExactly("patient ready", "later ready");
    }

    @Test
    void aLateFailureIsIgnored() {
        read("patient", Long.MAX_VALUE);
        now = TimeUnit.SECONDS.toNanos(1);
        delayed();

        rounds.getFirst().accept("no leader");

        assertThat(told).isEmpty();
    }

    /** Raft keeps it until this node has applied what it needs, which may take as long as its disk is full. */
    @Test
    void aRoundThatWasGivenUpHoldsNoReads() {
        WeakReference<Consumer<@Nullable StoreException>> read = await(new byte[1]);
        now = TimeUnit.SECONDS.toNanos(1);
        delayed();
        assertThat(told).containsExactly("late");
        assertThat(rounds).as("what Raft keeps").hasSize(1);

        for (int i = 0; i < 100 && read.get() != null; i++) {
            System.gc();
        }
        assertThat(read.get()).isNull();
    }

    private WeakReference<Consumer<@Nullable StoreException>> await(byte[] memory) {
        Consumer<@Nullable StoreException> read = trouble -> told.add(memory.length == 1 ? "late" : "");
        reads.await(100, read);
        return new WeakReference<>(read);
    }

    @Test
    void aReadWhoseDeadlinePassesIsToldThatNobodyLeads() {
        read("late", 100);
        now = 100;
        rounds.get(0).accept("no leader");
        delayed();

        assertThat(told).containsExactly("late " + StoreException.Kind.NO_LEADER);
        assertThat(rounds).hasSize(1);
    }

    @Test
    void closingFailsTheReadsThatWaitAndThoseOfRoundsOnTheirWayOnce() {
        read("asked", 100);
        read("asked, too", 100);
        read("waits", 100);
        reads.close();
        rounds.get(0).accept(null);
        rounds.get(1).accept("no leader");
        delayed();
        read("comes later", 100);

        assertThat(told)
                .containsExactlyInAnyOrder("asked CLOSED", "asked, too CLOSED", "waits CLOSED", "comes later CLOSED");
        assertThat(rounds).hasSize(2);
    }
}
