package dev.varve.librarytests;

import java.util.concurrent.CompletableFuture;
import java.util.function.IntConsumer;
import java.util.function.Supplier;
import java.util.stream.IntStream;

/** Runs the clients of a test on threads of their own. */
final class Threads {

    private Threads() {}

    static <T> CompletableFuture<T> start(Supplier<T> task) {
        return CompletableFuture.supplyAsync(task, Thread.ofPlatform().daemon()::start);
    }

    /** The future fails if one of the clients does. */
    static CompletableFuture<Void> startAll(int count, IntConsumer client) {
        return CompletableFuture.allOf(IntStream.range(0, count)
                .mapToObj(number -> start(() -> {
                    client.accept(number);
                    return number;
                }))
                .toArray(CompletableFuture<?>[]::new));
    }
}
