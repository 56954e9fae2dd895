package dev.varve.service.waits;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import org.junit.jupiter.api.Test;

class WaitingMemoryTest {

    @Test
    void aUserLeavesRoomForOtherUsers() {
        WaitingMemory memory = new WaitingMemory(1600, bytes -> true, bytes -> {});

        memory.hold("ann", 1200);
        assertThatThrownBy(() -> memory.hold("ann", 1)).hasMessageContaining("the limit is 1200");
        memory.hold("bob", 300);
        assertThatThrownBy(() -> memory.hold("bob", 1)).hasMessageContaining("the limit is 300");
        memory.hold("eve", 75);
        memory.hold("ann", 0); // A client repeats a subscription.

        memory.release("ann", 1200);
        memory.hold("bob", 800);
        assertThat(memory.heldBytes()).isEqualTo(1175);
    }

    @Test
    void whatTheBudgetRefusesDoesNotCountAgainstTheUser() {
        WaitingMemory memory = new WaitingMemory(1600, bytes -> bytes > 1000, bytes -> {});

        assertThatThrownBy(() -> memory.hold("ann", 1000)).hasMessageContaining("too little free memory");
        memory.hold("ann", 1200);
        assertThat(memory.heldBytes()).isEqualTo(1200);
    }
}
