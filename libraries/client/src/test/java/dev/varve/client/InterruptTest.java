package dev.varve.client;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowable;

import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** An interrupted call says so, keeps the flag, and tells whether its write may have been applied. */
@Timeout(60)
class InterruptTest {

    private static final byte[] KEY = {'k'};
    private static final String BUSY = ScriptedServer.answer("429 Too Many Requests", "Retry-After: 1\r\n", "");
    private static final String UNFINISHED = "HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\n";

    /** Interrupts the caller in its first pause. */
    private final PatientWaiter waiter = new PatientWaiter() {
        @Override
        public void sleep(Duration pause, BooleanSupplier ended) throws InterruptedException {
            Thread.currentThread().interrupt();
            super.sleep(pause, ended);
        }
    };

    private static void assertInterrupted(Class<? extends Exception> type, ThrowingCallable call) {
        Throwable failure = catchThrowable(call);
        assertThat(Thread.interrupted()).as("the flag").isTrue();
        assertThat(failure).isInstanceOf(type).hasMessageContaining("interrupted");
    }

    private static ThrowingCallable afterInterrupt(ThrowingCallable call) {
        return () -> {
            Thread.currentThread().interrupt();
            call.call();
        };
    }

    @Test
    void noCallOfAnInterruptedThreadIsSent() throws IOException {
        try (ScriptedServer server = new ScriptedServer(BUSY);
                VarveClient client = waiter.connect(server.url())) {
            List<ThrowingCallable> calls = List.of(
                    () -> client.get(KEY),
                    () -> client.open(KEY),
                    () -> client.put(KEY, KEY),
                    () -> client.put(KEY, 1, () -> new ByteArrayInputStream(KEY), PutOptions.defaults()),
                    () -> client.increment(KEY, 1),
                    () -> client.write(new WriteBatch().delete(KEY)),
                    () -> client.list(RangeQuery.prefix(KEY)),
                    () -> client.watch(KEY, null),
                    () -> client.copy(KEY),
                    () -> ToolClient.of(client).page("/metrics"),
                    () -> ToolClient.of(client).change("POST", "/v1/cluster/leader"));
            calls.forEach(call -> assertInterrupted(CallInterruptedException.class, afterInterrupt(call)));
            assertThat(server.requests()).isEmpty();
        }
    }

    @Test
    void aPauseAfterARefusalEndsWithNothingApplied() throws IOException {
        try (ScriptedServer server = new ScriptedServer(BUSY, BUSY);
                VarveClient client = waiter.connect(server.url())) {
            assertInterrupted(CallInterruptedException.class, () -> client.put(KEY, KEY));
            assertInterrupted(CallInterruptedException.class, () -> client.watch(KEY, null));
            assertThat(server.requests()).hasSize(2);
        }
    }

    @Test
    void aPauseAfterALostAnswerLeavesTheOutcomeUnknown() throws IOException {
        try (ScriptedServer server = new ScriptedServer("");
                VarveClient client = waiter.connect(server.url())) {
            assertInterrupted(OutcomeUnknownException.class, () -> client.increment(KEY, 1));
        }
    }

    @Test
    void theWaitForAnAnswerLeavesOnlyTheOutcomeOfAWriteUnknown() throws Exception {
        try (ScriptedServer server = ScriptedServer.stalling("", "");
                VarveClient client = waiter.connect(server.url())) {
            interruptAtRequest(server, 1, OutcomeUnknownException.class, () -> client.put(KEY, KEY));
            interruptAtRequest(server, 2, CallInterruptedException.class, () -> client.get(KEY));
        }
    }

    private static void interruptAtRequest(
            ScriptedServer server, int request, Class<? extends Exception> type, ThrowingCallable call)
            throws Exception {
        CompletableFuture<Void> checked = new CompletableFuture<>();
        Thread caller = Thread.ofPlatform()
                .uncaughtExceptionHandler((thread, failure) -> checked.completeExceptionally(failure))
                .start(() -> {
                    assertInterrupted(type, call);
                    checked.complete(null);
                });
        server.awaitRequests(request);
        caller.interrupt();
        checked.get();
    }

    @Test
    void theReadersOfLongAnswersSaySoToo() throws IOException {
        try (ScriptedServer server = ScriptedServer.stalling(UNFINISHED, UNFINISHED, UNFINISHED, UNFINISHED);
                VarveClient client = waiter.connect(server.url());
                LineReader lines = ToolClient.of(client).lines("/v1/watch");
                Watch watch = client.watch(KEY, "7-1");
                ValueStream value = client.open(KEY)) {
            assertInterrupted(CallInterruptedException.class, afterInterrupt(lines::next));
            assertInterrupted(CallInterruptedException.class, afterInterrupt(watch::next));
            assertThatThrownBy(afterInterrupt(value::read)).hasCauseInstanceOf(InterruptedException.class);
            assertThat(Thread.interrupted()).isTrue();
        }
    }

    @Test
    void aRangeSaysSoBeforeAndAfterItsFirstBytes() throws IOException {
        try (ScriptedServer server = ScriptedServer.stalling(UNFINISHED + "[    ", UNFINISHED);
                VarveClient client = waiter.connect(server.url());
                RangeReader range = client.range(RangeQuery.prefix(KEY))) {
            assertInterrupted(CallInterruptedException.class, afterInterrupt(range::next));
            var empty = ToolClient.of(client).download("/range");
            assertInterrupted(CallInterruptedException.class, afterInterrupt(() -> new RangeReader(empty, "").next()));
        }
    }
}
