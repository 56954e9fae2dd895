package dev.varve.client;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** The program's code may call the client wherever the client runs it. */
@Timeout(60)
class CallbackTest {

    private static final byte[] KEY = {'k'};

    private final PatientWaiter waiter = new PatientWaiter();

    @Test
    void aCallbackMayJoinAnotherWriteAndCloseTheClient() throws Exception {
        try (ScriptedServer server = ScriptedServer.stalling("", ScriptedServer.answer("200 OK", "", "2"))) {
            VarveClient client = waiter.connect(server.url());
            CompletableFuture<Long> second = client.async().increment(KEY, 1).thenApply(first -> {
                try (client) {
                    return client.async().increment(KEY, 1).join();
                }
            });
            server.awaitRequests(1);
            server.send(0, ScriptedServer.answer("200 OK", "", "1"));
            assertThat(second.get()).isEqualTo(2);
            assertThatThrownBy(() -> client.get(KEY)).isInstanceOf(UnreachableException.class);
        }
    }

    /** A source may block, and would then hold up all other requests. */
    @Test
    void theSourceOfAnUploadIsNeverReadByASelectorThread() throws IOException {
        try (ScriptedServer server = ScriptedServer.stalling("");
                VarveClient client = waiter.connect(server.url())) {
            Set<String> threads = ConcurrentHashMap.newKeySet();
            InputStream source = new ByteArrayInputStream(new byte[100]) {
                @Override
                public synchronized int read(byte[] bytes, int offset, int count) {
                    threads.add(Thread.currentThread().getName());
                    return super.read(bytes, offset, 1);
                }
            };
            assertThatThrownBy(() -> client.put(KEY, 1000, () -> source, PutOptions.defaults()))
                    .hasMessageContaining("does not have the expected 1000");
            assertThat(threads).isNotEmpty().noneMatch(name -> name.contains("Selector"));
        }
    }

    @Test
    void theSourceOfAnUploadMayCloseTheClient() throws IOException {
        try (ScriptedServer server = ScriptedServer.stalling("")) {
            VarveClient client = waiter.connect(server.url());
            CompletableFuture<Boolean> closed = new CompletableFuture<>();
            InputStream source = new InputStream() {
                @Override
                public int read() {
                    client.close();
                    closed.complete(true);
                    return 'v';
                }

                @Override
                public int read(byte[] bytes, int offset, int count) {
                    bytes[offset] = (byte) read();
                    return 1;
                }
            };
            assertThatThrownBy(() -> client.put(KEY, 1000, () -> source, PutOptions.defaults()))
                    .isInstanceOf(UnreachableException.class);
            assertThat(closed.join()).isTrue();
        }
    }
}
