package dev.varve.server;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.storage.memory.Allocator;
import dev.varve.storage.memory.Purpose;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Stream;

/** Looks at the allocator of a server. */
public final class Accounts {

    private Accounts() {}

    public static Allocator of(VarveServer server) {
        return server.store().state().environment().allocator();
    }

    /** Fails unless all accounts become empty, and none waits. The clients must have closed their connections. */
    public static void awaitEmpty(VarveServer server) {
        Allocator allocator = of(server);
        long end = System.nanoTime() + TimeUnit.SECONDS.toNanos(60);
        while ((!held(allocator).isEmpty() || allocator.waiting() > 0) && System.nanoTime() - end < 0) {
            LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(2));
        }
        assertThat(System.nanoTime() - end)
                .as("the accounts hold %s, and %d wait", held(allocator), allocator.waiting())
                .isNegative();
    }

    private static List<String> held(Allocator allocator) {
        return Stream.of(Purpose.values())
                .filter(purpose -> allocator.usedBytes(purpose) != 0)
                .map(purpose -> allocator.usedBytes(purpose) + " bytes for " + purpose)
                .toList();
    }
}
