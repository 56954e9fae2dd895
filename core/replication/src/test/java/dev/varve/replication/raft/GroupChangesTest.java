package dev.varve.replication.raft;

import static org.assertj.core.api.Assertions.assertThat;

import com.alipay.sofa.jraft.Status;
import com.alipay.sofa.jraft.error.RaftError;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoreException.Kind;
import java.util.Objects;
import org.junit.jupiter.api.Test;

class GroupChangesTest {

    @Test
    void whoseLeaderSteppedDownMayHaveBeenMade() {
        assertThat(kind(RaftError.EPERM)).isEqualTo(Kind.OUTCOME_UNKNOWN);
        assertThat(kind(RaftError.ENODESHUTDOWN)).isEqualTo(Kind.OUTCOME_UNKNOWN);
    }

    @Test
    void whatWasSurelyNotMadeMayBeTriedAgain() {
        assertThat(kind(RaftError.EBUSY)).isEqualTo(Kind.OVERLOADED);
        assertThat(kind(RaftError.ECATCHUP)).isEqualTo(Kind.NO_LEADER);
    }

    @Test
    void whatWasMadeIsNoFailure() {
        assertThat(GroupChanges.failure(Status.OK())).isNull();
    }

    @Test
    void aNewMemberVotesWhenItLacksFewEntriesAndFewBytes() {
        long mib = 1 << 20;
        assertThat(RaftSettings.catchUpMargin(0, 0)).isEqualTo(128);
        assertThat(RaftSettings.catchUpMargin(mib, 5000)).isEqualTo(128);
        assertThat(RaftSettings.catchUpMargin(32 * mib, 64))
                .as("of half a MiB each")
                .isEqualTo(16);
        assertThat(RaftSettings.catchUpMargin(64 * mib, 8)).as("of 8 MiB each").isEqualTo(8);
    }

    private static Kind kind(RaftError error) {
        StoreException failure = GroupChanges.failure(new Status(error, "some words"));
        assertThat(failure).hasMessageContaining("some words");
        return Objects.requireNonNull(failure).kind();
    }
}
