package dev.varve.testkit;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.storage.memory.Account;
import dev.varve.storage.memory.Allocator;
import dev.varve.storage.memory.Purpose;
import java.time.Duration;
import java.util.Map;
import org.junit.jupiter.api.Test;

class EmptyAccountsTest {

    private static final Eventually AT_ONCE = new Eventually(Duration.ZERO, Duration.ZERO);

    private final Allocator allocator = Allocator.unlimited();
    private final Map<String, Allocator> nodes = Map.of("n1", Allocator.unlimited(), "n2", allocator);

    @Test
    void anAccountThatNobodyClosesIsFound() {
        allocator.open(Purpose.PEER).charge(7);

        assertThatThrownBy(() -> EmptyAccounts.stop(AT_ONCE, nodes, () -> {}))
                .isInstanceOf(AssertionError.class)
                .hasMessageContaining("n2 holds 7 bytes for PEER");
    }

    @Test
    void anAccountMayLastUntilItsNodeStops() {
        Account open = allocator.open(Purpose.REQUEST);
        open.charge(7);

        EmptyAccounts.stop(AT_ONCE, nodes, open::close);

        assertThat(open.heldBytes()).isZero();
    }
}
