package dev.varve.client;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayDeque;
import java.util.HashMap;
import java.util.Map;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

class RequestSlotsTest {

    /** What a server remembers at most. */
    private static final int REMEMBERED_MAX = 1_000_000;

    /**
     * A server refuses names when it remembers too many, and a number that is not above the last one of its slot. Here
     * the outcome of every other write stays unknown, so that its slot is not free at once.
     */
    @Test
    @Tag("proof")
    void threeMillionWritesOfOneClientAreNotRefused() {
        RequestSlots slots = new RequestSlots();
        Map<String, Long> remembered = new HashMap<>();
        ArrayDeque<RequestSlots.Slot> inFlight = new ArrayDeque<>();
        SplittableRandom random = new SplittableRandom(1);
        for (int i = 0; i < 3_000_000; i++) {
            while (inFlight.size() >= Transport.IN_FLIGHT_MAX || (!inFlight.isEmpty() && random.nextBoolean())) {
                slots.release(
                        inFlight.remove(), random.nextBoolean() ? RequestSlots.End.ANSWERED : RequestSlots.End.UNKNOWN);
            }
            RequestSlots.Slot slot = slots.take();
            inFlight.add(slot);
            String name = slot.name();
            int number = name.lastIndexOf('/') + 1;
            Long before = remembered.put(name.substring(0, number), Long.parseLong(name, number, name.length(), 10));
            assertThat(before == null || before < Long.parseLong(name, number, name.length(), 10))
                    .isTrue();
        }
        assertThat(remembered).hasSizeLessThanOrEqualTo(1 << 16).hasSizeLessThan(REMEMBERED_MAX);
    }

    @Test
    void aSlotThatTheServerKnowsIsPreferredToOneWithoutRoom() {
        RequestSlots slots = new RequestSlots();
        RequestSlots.Slot known = slots.take();
        RequestSlots.Slot refused = slots.take();
        slots.release(known, RequestSlots.End.ANSWERED);
        slots.release(refused, RequestSlots.End.NO_ROOM);
        assertThat(slots.take()).isSameAs(known);
    }
}
