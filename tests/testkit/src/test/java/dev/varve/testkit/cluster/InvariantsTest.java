package dev.varve.testkit.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.nio.ByteBuffer;
import org.junit.jupiter.api.Test;

class InvariantsTest {

    private final Invariants invariants = new Invariants();

    private static ByteBuffer frames(int value) {
        return ByteBuffer.wrap(new byte[] {(byte) value});
    }

    @Test
    void aTermOfAGroupHasOneLeader() {
        invariants.leads("c", 2, 4, "a:1");
        invariants.leads("c", 2, 4, "a:1");
        invariants.leads("c", 2, 5, "b:1");
        invariants.leads("c", 3, 4, "b:1");
        invariants.leads("other", 2, 4, "b:1");
        assertThat(invariants.violations()).isEmpty();

        invariants.leads("c", 2, 4, "a:2");

        assertThatThrownBy(invariants::close)
                .hasMessage("broken invariant: shard 2 has two leaders in term 4: a:1 and a:2");
    }

    @Test
    void anIndexHasOneEntryUntilARecovery() {
        for (int member = 0; member < 2; member++) {
            for (int index = 1; index < 1000; index++) {
                invariants.applies("c", 0, 0, index, index, frames(1));
            }
        }
        invariants.applies("c", 0, 1, 7, 7, frames(2));
        invariants.applies("c", 1, 0, 7, 7, frames(2));
        assertThat(invariants.violations()).isEmpty();

        invariants.applies("c", 0, 0, 7, 7, frames(2));
        invariants.applies("c", 0, 0, 900, 901, frames(1));

        assertThat(invariants.violations())
                .containsExactly(
                        "the root has committed two different entries at index 7, the second of term 7",
                        "the root has committed two different entries at index 900, the second of term 901");
    }
}
