package dev.varve.shardserver.reads;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.replication.rpc.Deadline;
import dev.varve.storage.io.Ticker;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(60)
class SharedRoundsTest {

    private final SharedRounds<String, Integer> rounds = new SharedRounds<>();
    private final Deadline never = Deadline.in(Ticker.system(), 3_600_000);
    private final AtomicInteger begun = new AtomicInteger();

    @Test
    void tasksThatArriveDuringARoundShareTheNextOne() {
        List<CompletableFuture<Integer>> answers = new ArrayList<>();

        Integer first = rounds.ask("q", never, () -> {
            int own = begun.incrementAndGet();
            for (int i = 0; i < 5; i++) {
                CompletableFuture<Integer> answer = new CompletableFuture<>();
                Thread task = Thread.startVirtualThread(
                        () -> answer.complete(rounds.ask("q", never, begun::incrementAndGet)));
                while (task.isAlive() && task.getState() != Thread.State.TIMED_WAITING) {
                    never.sleep(1);
                }
                answers.add(answer);
            }
            assertThat(rounds.ask("q", Deadline.in(Ticker.system(), 0), () -> -1))
                    .isNull();
            assertThat(rounds.ask("other", never, () -> -1)).isEqualTo(-1);
            return own;
        });

        assertThat(first).isEqualTo(1);
        assertThat(answers).map(CompletableFuture::join).containsOnly(2);
    }
}
