package dev.varve.replication.members;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.replication.transport.Peers;
import dev.varve.replication.transport.RaftTransport;
import dev.varve.storage.io.Ticker;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

class AppliedQuestionsTest {

    @Test
    void aClosedReplicaAnswersItsOpenCountsAndLaterOnes() throws Exception {
        try (Peers peers = new Peers()) {
            RaftTransport transport = peers.start("a").child();
            Ticker ticker = Ticker.system();
            AppliedQuestions questions = new AppliedQuestions(transport, List::of, ticker);
            long deadlineNanos = ticker.nanos() + TimeUnit.DAYS.toNanos(1);
            List<String> answers = new CopyOnWriteArrayList<>();
            questions.count(1, 1, deadlineNanos, count -> answers.add("open " + count));
            assertThat(answers).isEmpty();

            questions.close();
            transport.close();
            questions.count(1, 1, deadlineNanos, count -> answers.add("later " + count));

            assertThat(answers).containsExactly("open 0", "later 0");
        }
    }
}
