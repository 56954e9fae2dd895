package dev.varve.replication.group;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.replication.rpc.Calls;
import dev.varve.replication.transport.Peers;
import dev.varve.replication.transport.RaftTransport;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.storage.io.Ticker;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(60)
class AppliedQuestionsTest {

    @Test
    void aClosedReplicaAnswersItsOpenCountsAndLaterOnes() throws Exception {
        try (Peers peers = new Peers()) {
            RaftTransport transport = peers.start("a").child();
            Ticker ticker = Ticker.system();
            AppliedQuestions questions = new AppliedQuestions(Calls.of(transport), transport, List::of);
            long deadlineNanos = ticker.nanos() + TimeUnit.DAYS.toNanos(1);
            BlockingQueue<String> answers = new LinkedBlockingQueue<>();
            questions.count(Tenant.SYSTEM, 1, 1, deadlineNanos, count -> answers.add("open " + count));
            assertThat(answers).isEmpty();

            questions.close();
            transport.close();
            questions.count(Tenant.SYSTEM, 1, 1, deadlineNanos, count -> answers.add("later " + count));

            assertThat(List.of(answers.take(), answers.take())).containsExactlyInAnyOrder("open 0", "later 0");
        }
    }
}
