package dev.varve.server;

import static dev.varve.server.RawClient.head;
import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.http.Node;
import dev.varve.http.options.ServerOptions;
import dev.varve.redisserver.RedisFeature;
import dev.varve.replication.node.Replica;
import dev.varve.replication.node.ServedStore;
import dev.varve.replication.node.StandaloneStore;
import dev.varve.sequencer.Outcome;
import dev.varve.server.RawClient.Answer;
import dev.varve.service.ReadPool;
import dev.varve.service.journal.Journal;
import dev.varve.storage.Durability;
import dev.varve.storage.Store;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.io.Environment;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Proxy;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * A node of a cluster may replace the store that it serves. It may also fail requests that wait for a leader at any
 * time.
 */
@Timeout(60)
class ReplacedStoreTest {

    private static final int MIB = 1 << 20;

    private final List<ServedStore> opened = new ArrayList<>();

    /** Stops the threads of the served stores, which later tests would take for a leak. */
    @AfterEach
    void closeStores() {
        opened.forEach(ServedStore::close);
    }

    private Node serve(ServerOptions options, ServedStore served, ExecutorService reads) {
        opened.add(served);
        ReadPool pool = new ReadPool(reads, options.maxQueuedReads());
        Node ports = new Node(
                options,
                Environment.system(),
                pool,
                VarveServer.features(options, new RedisFeature(options, Environment.system())),
                null);
        ports.serve(served, new Journal(Environment.system(), options.data(), null), null, List.of());
        return ports;
    }

    /** Serves a store, or the one that has taken its place. */
    private static ServedStore replaceable(ServedStore served, AtomicReference<Store> present) {
        return proxy((self, method, arguments) ->
                method.getName().equals("store") ? present.get() : method.invoke(served, arguments));
    }

    @ParameterizedTest
    @ValueSource(strings = {"GET /range?start=a&end=z", "GET /read?key=large"})
    void aReadThatWaitsForMemoryDoesNotGoOnInAnotherStore(String request, @TempDir Path before, @TempDir Path after)
            throws Exception {
        ServerOptions options = ServerOptions.builder(before)
                .http("127.0.0.1", 0)
                .requestMemoryBytes(16L * MIB)
                .build();
        Store confirmed = Store.open(before, StoreOptions.defaults());
        try (Store empty = Store.open(after, StoreOptions.defaults());
                ExecutorService reads = Executors.newCachedThreadPool()) {
            confirmed.put("large".getBytes(US_ASCII), new byte[100_000], Durability.MAJORITY);
            AtomicReference<Store> present = new AtomicReference<>(confirmed);
            Node ports = serve(options, replaceable(new StandaloneStore(confirmed, "a", reads), present), reads);
            try (RawClient reader = new RawClient(ports.http().address())) {
                List<RawClient> holders = new ArrayList<>();
                for (int i = 0; i < 2; i++) {
                    holders.add(new RawClient(ports.http().address())
                            .send(head("PUT /put?key=a", "Content-Length: " + SlowClientTest.EIGHT_REGIONS + "\r\n"))
                            .send(new byte[MIB]));
                }
                SlowClientTest.awaitMetric(ports.http().address(), "varve_request_memory_bytes", 16L * MIB);
                SlowClientTest.useUpReserve(ports.loops().network().memory().large());
                reader.send(head(request));
                SlowClientTest.awaitMetric(ports.http().address(), "varve_requests_waiting_for_memory", 1);

                present.set(empty);
                confirmed.close();
                for (RawClient holder : holders) {
                    holder.close();
                }

                Answer answer = reader.answer();
                assertThat(answer.status()).as(answer.text()).isEqualTo(503);
            } finally {
                ports.close();
            }
        } finally {
            confirmed.close();
        }
    }

    /** A node of a cluster that stops fails what waits for a leader when its HTTP port is closed already. */
    @Test
    void whatIsToldAfterTheEndOfThePortDisturbsNobody(@TempDir Path data) throws Exception {
        List<Runnable> waiting = new CopyOnWriteArrayList<>();
        try (Store store = Store.open(data, StoreOptions.defaults());
                ExecutorService reads = Executors.newCachedThreadPool()) {
            Node ports = serve(
                    ServerOptions.builder(data).http("127.0.0.1", 0).build(),
                    withoutLeader(new StandaloneStore(store, "a", reads), waiting),
                    reads);
            try (RawClient writer = new RawClient(ports.http().address());
                    RawClient reader = new RawClient(ports.http().address())) {
                writer.send(head("PUT /put?key=a", "Content-Length: 1\r\n")).send(new byte[1]);
                reader.send(head("GET /read?key=a"));
                while (waiting.size() < 2) {
                    Thread.sleep(1);
                }
            } finally {
                ports.close();
            }
            waiting.forEach(Runnable::run);
        }
    }

    /** One event loop serves several connections, and answers the writes of a commit together. */
    @Test
    void whatGoesWrongForOneConnectionDisturbsNoOther(@TempDir Path data) throws Exception {
        try (Store store = Store.open(data, StoreOptions.defaults());
                ExecutorService reads = Executors.newCachedThreadPool()) {
            List<Consumer<Outcome>> written = new ArrayList<>();
            AtomicBoolean failing = new AtomicBoolean();
            AtomicBoolean serving = new AtomicBoolean();
            CountDownLatch failed = new CountDownLatch(1);
            ServedStore served = overriding(new StandaloneStore(store, "a", reads), (method, arguments) -> {
                switch (method) {
                    case "submit" -> {
                        written.addFirst(callback(arguments[3]));
                        if (written.size() == 2) {
                            written.forEach(callback ->
                                    callback.accept(new Outcome.Committed(7))); // The last one is answered first.
                        }
                        return true;
                    }
                    case "view" -> {
                        if (serving.get()) {
                            throw new IllegalStateException("a defect");
                        }
                    }
                    case "isCurrent" -> throw new StoreException(StoreException.Kind.CLOSED, "another store comes");
                    case "leader" -> {
                        if (failing.getAndSet(false)) {
                            failed.countDown();
                            throw new OutOfMemoryError("there is no memory, as a test has it");
                        }
                    }
                    default -> {}
                }
                return false;
            });
            Node ports = serve(
                    ServerOptions.builder(data)
                            .http("127.0.0.1", 0)
                            .eventLoops(1)
                            .build(),
                    served,
                    reads);
            serving.set(true);
            try (RawClient unlucky = new RawClient(ports.http().address());
                    RawClient other = new RawClient(ports.http().address())) {
                unlucky.send(RawClient.put("a", "x") + head("GET /v1/cluster"));
                other.send(RawClient.put("b", "x"));
                assertThat(other.answer().status()).isEqualTo(200);
                Answer refused = other.exchange(head("GET /read?key=a"));
                assertThat(refused.status()).isEqualTo(503);
                assertThat(refused.text()).contains("shutting-down");

                failing.set(true);
                failed.await();
                other.send(head("PUT /put?key=a&timeout=100ms", "Content-Length: 10\r\n") + "12345");
                assertThat(other.answer().status())
                        .as("deadlines are looked at")
                        .isEqualTo(503);
            } finally {
                ports.close();
            }
        }
    }

    @Test
    void writesAreAnsweredThoughItCannotBeSaidWhoLeads(@TempDir Path data) throws Exception {
        try (Store store = Store.open(data, StoreOptions.defaults());
                ExecutorService reads = Executors.newCachedThreadPool()) {
            AtomicBoolean failing = new AtomicBoolean();
            ServedStore served = overriding(new StandaloneStore(store, "a", reads), (method, arguments) -> {
                if (method.equals("leader") && failing.get()) {
                    throw new OutOfMemoryError("there is no memory, as a test has it");
                }
                return false;
            });
            Node ports = serve(ServerOptions.builder(data).http("127.0.0.1", 0).build(), served, reads);
            try (RawClient client = new RawClient(ports.http().address())) {
                failing.set(true);
                for (int i = 0; i < 2; i++) {
                    assertThat(client.exchange(RawClient.put("a", "x")).status())
                            .isEqualTo(200);
                }
            } finally {
                ports.close();
            }
        }
    }

    /** Says whether it has done what a call is to do, which else the store does. */
    private interface Calls {
        boolean call(String method, Object[] arguments);
    }

    private static ServedStore overriding(ServedStore served, Calls calls) {
        return proxy((self, method, arguments) ->
                calls.call(method.getName(), arguments) ? null : method.invoke(served, arguments));
    }

    /** @param waiting receives the callbacks that fail the waiting writes and reads */
    @SuppressWarnings("unchecked")
    private static ServedStore withoutLeader(ServedStore served, List<Runnable> waiting) {
        StoreException stopping = new StoreException(StoreException.Kind.CLOSED, "the node is stopping");
        return proxy((self, method, arguments) -> {
            switch (method.getName()) {
                case "submit" -> waiting.add(() -> callback(arguments[3]).accept(new Outcome.Failed(stopping)));
                case "awaitCurrent" -> waiting.add(() -> ((Consumer<StoreException>) arguments[2]).accept(stopping));
                case "isCurrent" -> {
                    return false;
                }
                default -> {
                    return method.invoke(served, arguments);
                }
            }
            return null;
        });
    }

    @SuppressWarnings("unchecked") // The type of the parameter.
    private static Consumer<Outcome> callback(Object argument) {
        return (Consumer<Outcome>) argument;
    }

    /** Returns a node that is its own replica. */
    private static ServedStore proxy(InvocationHandler calls) {
        return (ServedStore) Proxy.newProxyInstance(
                ServedStore.class.getClassLoader(),
                new Class<?>[] {ServedStore.class, Replica.class},
                (self, method, arguments) ->
                        method.getName().equals("replica") ? self : calls.invoke(self, method, arguments));
    }
}
