package dev.varve.server;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.redis.Arguments;
import dev.varve.redis.RedisCall;
import dev.varve.redis.RedisCommands;
import dev.varve.redis.RedisNode;
import dev.varve.replication.node.StandaloneStore;
import dev.varve.sequencer.Consistency;
import dev.varve.sequencer.Write;
import dev.varve.sequencer.operations.Operation;
import dev.varve.sequencer.operations.Result;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.service.AccessControl;
import dev.varve.service.AuditLog;
import dev.varve.service.Caller;
import dev.varve.service.ReadPool;
import dev.varve.service.ReadTerms;
import dev.varve.service.ResultsReader;
import dev.varve.service.ServiceException;
import dev.varve.service.WriteOutcome;
import dev.varve.service.WriteTerms;
import dev.varve.service.keys.KeyValueService;
import dev.varve.storage.KeyCacheStats;
import dev.varve.storage.Store;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.format.FrameCursor;
import dev.varve.storage.versions.RowListener;
import dev.varve.testkit.SimulatedEnvironment;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.IntFunction;
import java.util.stream.Stream;

/**
 * Carries out Redis commands as a single server does, and counts the rows that its store reads and writes. It has no
 * ports. Its clock stands still, so no background work adds to the counts.
 */
final class LocalRedis implements AutoCloseable {

    private static final int MEMBERS_AT_ONCE = 5000;

    final SimulatedEnvironment environment;
    final Store store;

    private final StandaloneStore served;
    private final KeyValueService service;
    private final Caller caller;
    private final RedisNode node = new RedisNode();
    private final AtomicLong poolTasks = new AtomicLong();
    private final AtomicLong writtenRows = new AtomicLong();

    LocalRedis(SimulatedEnvironment environment, StoreOptions options) {
        this(environment, options, true);
    }

    /** @param countsWrittenRows this takes a listener of rows, for which the store opens all tables ahead */
    LocalRedis(SimulatedEnvironment environment, StoreOptions options, boolean countsWrittenRows) {
        this.environment = environment;
        this.store = Store.open(Path.of("/data"), options, environment.environment());
        this.served = new StandaloneStore(store, "a", task -> {
            poolTasks.incrementAndGet();
            Thread.startVirtualThread(task);
        });
        this.service = new KeyValueService(served, new ReadPool(Runnable::run, 10));
        AuditLog audit = new AuditLog(() -> "a", InstantSource.system());
        this.caller =
                new AccessControl(served, audit, null, false, false).caller(null, "127.0.0.1", true, Tenant.ANONYMOUS);
        if (countsWrittenRows) {
            countWrittenRows();
        }
    }

    private void countWrittenRows() {
        store.state().listenToRows(new RowListener() {
            @Override
            public void entry(long firstRevision) {}

            @Override
            public void row(FrameCursor frame, long revision) {
                writtenRows.incrementAndGet();
            }

            @Override
            public void range(byte[] from, byte[] to, long revision) {
                writtenRows.incrementAndGet();
            }
        });
    }

    /** Returns the lookups, the entries that cursors have passed, and the written rows so far. */
    long rows() {
        return lookups() + store.state().passedEntries() + writtenRows.get();
    }

    /** Returns the point reads of keys and rows so far. */
    long lookups() {
        KeyCacheStats lookups = store.reader().keyCache();
        return lookups.hits() + lookups.misses();
    }

    /** Returns how often writes have needed a thread of the read pool. These threads are virtual. */
    long poolTasks() {
        return poolTasks.get();
    }

    /** Returns the memory of the counts for ranks. */
    long countsBytes() {
        return served.counts().usedBytes();
    }

    Operation operation(String line) {
        byte[][] words = Stream.of(line.split(" "))
                .map(word -> word.getBytes(ISO_8859_1))
                .toArray(byte[][]::new);
        return new RedisCall(requireNonNull(RedisCommands.find(words[0]), line), new Arguments(words), false, node);
    }

    /** Returns the reply to a command, with spaces for line ends. */
    String call(String line) {
        return call(List.of(operation(line))).getFirst();
    }

    /** Carries out operations as one read or one write, and returns their replies. */
    List<String> call(List<Operation> operations) {
        Answer answer = new Answer();
        if (operations.stream().allMatch(Operation::onlyReads)) {
            service.read(
                    caller, operations, new ReadTerms(Consistency.LINEARIZABLE, null, null, Long.MAX_VALUE), answer);
        } else {
            Write write = new Write().continueOnFailure(Integer.MAX_VALUE);
            operations.forEach(write::add);
            service.write(caller, write, new WriteTerms(null, null, Long.MAX_VALUE), answer);
        }
        return answer.results.join().stream()
                .map(result -> new String(requireNonNull(result.value()), ISO_8859_1)
                        .replace("\r\n", " ")
                        .strip())
                .toList();
    }

    /** Sends a command with the arguments for so many members, in parts. */
    void fill(String command, int members, IntFunction<String> arguments) {
        fill(command, members, MEMBERS_AT_ONCE, arguments);
    }

    void fill(String command, int members, int atOnce, IntFunction<String> arguments) {
        for (int first = 0; first < members; first += atOnce) {
            StringBuilder line = new StringBuilder(command);
            for (int i = first; i < Math.min(members, first + atOnce); i++) {
                line.append(' ').append(arguments.apply(i));
            }
            assertThat(call(line.toString())).doesNotStartWith("-");
        }
    }

    @Override
    public void close() {
        served.close();
    }

    private static final class Answer implements ResultsReader, WriteOutcome {
        final CompletableFuture<List<Result>> results = new CompletableFuture<>();

        @Override
        public void results(List<Result> all) {
            results.complete(all);
        }

        @Override
        public void committed(long revision, List<Result> all) {
            results.complete(all);
        }

        @Override
        public void conditionFailed(int condition, long keyRevision) {
            results.completeExceptionally(new AssertionError("there is no condition"));
        }

        @Override
        public void failed(ServiceException failure) {
            results.completeExceptionally(failure);
        }

        @Override
        public Executor suspend() {
            return Runnable::run;
        }

        @Override
        public long memoryFor(int valueBytes) {
            return 0;
        }

        @Override
        public void withMemory(long bytes, Runnable then) {
            then.run();
        }
    }
}
