package dev.varve.testkit;

import dev.varve.storage.memory.Allocator;
import dev.varve.storage.memory.Purpose;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/** Checks that a test has left nothing in the accounts of its nodes. Empty accounts cost no wait. */
@SuppressWarnings("exports") // Tests run on the class path, and so see the allocator.
public final class EmptyAccounts {

    private static final Eventually BRIEF = new Eventually(Duration.ofSeconds(10), Duration.ofMillis(2));

    private EmptyAccounts() {}

    /** Fails unless all accounts become empty, and none waits. The clients must have closed their connections. */
    public static void await(Allocator allocator) {
        await(Eventually.USUAL, Map.of("the node", allocator));
    }

    /**
     * Stops nodes, and fails if their accounts become empty neither before nor afterwards. A test may leave requests
     * open, which only the stop ends. A stopping node may in turn drop the tasks that would close an account.
     *
     * @param allocators by the names of their nodes
     */
    public static void stop(Map<String, Allocator> allocators, Runnable stop) {
        stop(BRIEF, allocators, stop);
    }

    static void stop(Eventually patience, Map<String, Allocator> allocators, Runnable stop) {
        boolean wereEmpty = patience.holds(() -> held(allocators).isEmpty());
        stop.run();
        if (!wereEmpty) {
            await(patience, allocators);
        }
    }

    private static void await(Eventually patience, Map<String, Allocator> allocators) {
        patience.await(
                "all accounts are empty", () -> held(allocators).isEmpty(), () -> String.join("\n", held(allocators)));
    }

    private static List<String> held(Map<String, Allocator> allocators) {
        List<String> held = new ArrayList<>();
        allocators.forEach((node, allocator) -> {
            for (Purpose purpose : Purpose.values()) {
                if (allocator.usedBytes(purpose) != 0) {
                    held.add(node + " holds " + allocator.usedBytes(purpose) + " bytes for " + purpose);
                }
            }
            if (allocator.waiting() > 0) {
                held.add(node + " has " + allocator.waiting() + " accounts that wait");
            }
        });
        return held;
    }
}
