package dev.varve.replication.messages;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.sequencer.failures.FailureReason;
import dev.varve.sequencer.users.UserDecision.Refusal;
import dev.varve.sequencer.users.UserOutcome;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoreException.Kind;
import java.util.List;
import java.util.Objects;
import org.junit.jupiter.api.Test;

class FailureReasonBytesTest {

    private final StoreException plain = new StoreException(Kind.INVALID_ARGUMENT, "no");

    private static BodyWriter written(StoreException failure) {
        BodyWriter out = new BodyWriter(64);
        CommandCodec.failure(out, failure);
        return out;
    }

    private static StoreException read(BodyWriter out) {
        return CommandCodec.failure(new BodyReader(out.bytes()));
    }

    private static UserOutcome sent(UserOutcome outcome) {
        return UserCodec.decodeOutcome(UserCodec.encode(outcome));
    }

    @Test
    void aReasonFollowsTheBytesThatOlderNodesRead() {
        for (FailureReason reason : FailureReason.values()) {
            BodyWriter out = written(reason.addTo(plain));
            assertThat(out.bytes()).isEqualTo(written(plain).text(reason.code()).bytes());
            assertThat(FailureReason.of(read(out))).isEqualTo(reason);
        }
        assertThat(read(written(plain).text("of-a-newer-node")))
                .hasMessage("no")
                .hasNoCause();
    }

    /** Older nodes would take the reason for a descriptor. */
    @Test
    void aBlockedRequestSendsNoReason() {
        StoreException blocked = new StoreException(Kind.BLOCKED, "no");
        assertThat(written(FailureReason.OTHER_GROUP_FIRST.addTo(blocked)).bytes())
                .isEqualTo(written(blocked).bytes());
    }

    @Test
    void anotherNodeLearnsWhetherAnUnconfirmedChangeIsSaved() {
        assertThat(sent(UserOutcome.changed(1, null).unconfirmedBy(List.of(3))).isSaved())
                .isTrue();
        UserOutcome refused =
                sent(UserOutcome.refused(Refusal.CONDITION_FAILED, "no").unconfirmedBy(List.of(3)));
        assertThat(FailureReason.of(Objects.requireNonNull(refused.failure())))
                .isEqualTo(FailureReason.CONDITION_FAILED);
        StoreException ofOlderLeader = new StoreException(Kind.OUTCOME_UNKNOWN, "the change is saved, but shard 3");
        assertThat(sent(UserOutcome.failed(ofOlderLeader)).isSaved()).isTrue();
    }
}
