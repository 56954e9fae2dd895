package dev.varve.service;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.replication.node.ServedStore;
import dev.varve.replication.node.StandaloneStore;
import dev.varve.sequencer.Consistency;
import dev.varve.sequencer.Write;
import dev.varve.sequencer.operations.Expiry;
import dev.varve.sequencer.operations.KeyType;
import dev.varve.sequencer.operations.KeyView;
import dev.varve.sequencer.operations.Operation;
import dev.varve.sequencer.operations.Result;
import dev.varve.sequencer.operations.Rows;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.service.keys.KeyValueService;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Store;
import dev.varve.storage.StoreOptions;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.function.ToLongFunction;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Reads of collections on the client's node. */
@Timeout(60)
class OperationsReadTest {

    private static final byte[] KEY = {'k'};
    private static final int ROWS = 5000;
    private static final int VALUE_BYTES = 20;

    private ServedStore served;
    private KeyValueService service;
    private Caller caller;

    private record Script(ToLongFunction<KeyView> body) implements Operation {
        @Override
        public List<byte[]> keys() {
            return List.of(KEY);
        }

        @Override
        public List<byte[]> keysWithValue() {
            return List.of();
        }

        @Override
        public Result apply(KeyView view) {
            return Result.of(body.applyAsLong(view));
        }
    }

    /** Reads all values, as an {@code MGET} in a transaction does. */
    private record GetAll(List<byte[]> keys) implements Operation {
        @Override
        public Result apply(KeyView view) {
            return Result.of(keys.stream()
                    .mapToLong(key -> requireNonNull(view.get(key)).length())
                    .sum());
        }
    }

    private static final class Reader implements ResultsReader {
        final CompletableFuture<String> answer = new CompletableFuture<>();
        final List<Long> reserved = new ArrayList<>();
        final int bytesMax;
        int waits;

        /** How many reservations the thread of the request has measured. */
        int reservedAtOnce;

        Reader(int bytesMax) {
            this.bytesMax = bytesMax;
        }

        @Override
        public Executor suspend() {
            waits++;
            return Runnable::run;
        }

        @Override
        public long memoryFor(int valueBytes) {
            if (valueBytes > bytesMax) {
                throw new ServiceException(ServiceException.Kind.TOO_LARGE, "the limit is " + bytesMax);
            }
            return valueBytes <= 1000 ? 0 : valueBytes;
        }

        @Override
        public void withMemory(long bytes, Runnable then) {
            reserved.add(bytes);
            reservedAtOnce += waits == 0 ? 1 : 0;
            then.run();
        }

        @Override
        public void results(List<Result> results) {
            answer.complete(Long.toString(results.getFirst().number()));
        }

        @Override
        public void failed(ServiceException failure) {
            answer.complete(failure.getMessage());
        }
    }

    @BeforeEach
    void open(@TempDir Path directory) {
        served = new StandaloneStore(Store.open(directory, StoreOptions.defaults()), "a", Runnable::run);
        service = new KeyValueService(served, new ReadPool(Runnable::run, 10));
        AuditLog audit = new AuditLog(() -> "a", InstantSource.system());
        caller = new AccessControl(served, audit, null, false, false).caller(null, "127.0.0.1", true, Tenant.ANONYMOUS);
        write(new Script(view -> {
            Rows rows = view.create(KEY, KeyType.LIST);
            for (int i = 0; i < ROWS; i++) {
                rows.add(row(i), new byte[VALUE_BYTES]);
            }
            return 0;
        }));
        write(new Operation.Expire(KEY, Expiry.in(TimeUnit.DAYS.toMicros(1)), Operation.Expire.Deadlines.ALWAYS, null));
    }

    @AfterEach
    void close() {
        served.close();
    }

    private static byte[] row(int number) {
        return ByteBuffer.allocate(Integer.BYTES).putInt(number).array();
    }

    private static Rows rows(KeyView view) {
        return requireNonNull(view.rows(KEY));
    }

    private void write(Operation operation) {
        CompletableFuture<Long> ended = new CompletableFuture<>();
        Write write = new Write().add(operation).continueOnFailure(1000);
        service.write(caller, write, new WriteTerms(null, null, Long.MAX_VALUE), new WriteOutcome() {
            @Override
            public void committed(long revision, List<Result> results) {
                ended.complete(revision);
            }

            @Override
            public void conditionFailed(int condition, long keyRevision) {
                ended.complete(0L);
            }

            @Override
            public void failed(ServiceException failure) {
                ended.completeExceptionally(failure);
            }
        });
        assertThat(ended.join()).isPositive();
    }

    private Reader read(int bytesMax, ToLongFunction<KeyView> body) {
        return read(bytesMax, new Script(body));
    }

    private Reader read(int bytesMax, Operation operation) {
        Reader reader = new Reader(bytesMax);
        ReadTerms terms = new ReadTerms(Consistency.LINEARIZABLE, null, null, Long.MAX_VALUE);
        service.read(caller, List.of(operation), terms, reader);
        reader.answer.join();
        return reader;
    }

    @Test
    void aStringThatIsBorrowedOftenNeedsItsMemoryOnce() {
        write(new Operation.Set(row(0), new byte[100_000], Expiry.NEVER));
        Reader reader = read(
                150_000,
                view -> IntStream.range(0, 200)
                        .mapToLong(_ -> requireNonNull(view.borrow(row(0))).length())
                        .sum());
        assertThat(reader.answer.join()).isEqualTo("20000000");
    }

    @Test
    void aScriptThatReadsManyValuesIsRepeatedOnlyAFewTimes() {
        for (int i = 0; i < 200; i++) {
            write(new Operation.Set(row(i), new byte[1000], Expiry.NEVER));
        }
        Reader reader = read(
                Integer.MAX_VALUE,
                view -> IntStream.range(0, 200)
                        .mapToLong(i -> requireNonNull(view.get(row(i))).length())
                        .sum());
        assertThat(reader.answer.join()).isEqualTo("200000");
        assertThat(reader.reserved).hasSizeBetween(1, 6);
    }

    @Test
    void onlyFewKeysAreMeasuredOnTheThreadOfTheRequest() {
        write(new Operation.Set(row(0), new byte[VALUE_BYTES], Expiry.NEVER));

        Reader few = read(Integer.MAX_VALUE, new GetAll(Collections.nCopies(100, row(0))));
        Reader many = read(Integer.MAX_VALUE, new GetAll(Collections.nCopies(5000, row(0))));

        assertThat(few.answer).isCompletedWithValue("2000");
        assertThat(few.reservedAtOnce).isOne();
        assertThat(few.waits).isZero();
        assertThat(many.answer).isCompletedWithValue("100000");
        assertThat(many.reservedAtOnce).isZero();
    }

    private static long readAll(KeyView view, boolean keeps, int[] visited) {
        long[] bytes = {0};
        rows(view).forEach(row -> {
            visited[0]++;
            view.hold(keeps ? row.length() : 0);
            bytes[0] += row.value().length;
            return true;
        });
        return bytes[0];
    }

    @Test
    void aWriteBetweenAHeadAndItsRowIsNotSeenAndCostsNoThread() {
        int[] attempts = {0};
        Reader reader = read(1000, view -> {
            Rows rows = rows(view);
            int first = (int) (ROWS - rows.count());
            attempts[0]++;
            write(new Script(other -> rows(other).delete(row(first)) ? 1 : 0));
            return requireNonNull(rows.get(row(first))).length;
        });
        assertThat(reader.answer).isCompletedWithValue("20");
        assertThat(attempts[0]).isEqualTo(1);
        assertThat(reader.waits).isZero();
    }

    @Test
    void muchWorkLeavesTheThreadOfTheRequest() {
        Reader reader = read(1000, view -> {
            view.spend(Integer.MAX_VALUE);
            return rows(view).count();
        });
        assertThat(reader.answer).isCompletedWithValue("5000");
        assertThat(reader.waits).isEqualTo(1);
    }

    @Test
    void aScanThatKeepsNothingNeedsNoMemory() {
        Reader reader = read(1000, view -> readAll(view, false, new int[1]));
        assertThat(reader.answer).isCompletedWithValue("100000");
        assertThat(reader.reserved).isEmpty();
    }

    @Test
    void aLargeReplyGetsItsMemoryInFewStepsUpToTheLimit() {
        Reader reader = read(ROWS * VALUE_BYTES, view -> readAll(view, true, new int[1]));
        assertThat(reader.answer).isCompletedWithValue("100000");
        assertThat(reader.reserved).hasSizeBetween(1, 4).endsWith(100_000L);
    }

    @Test
    void aReplyAboveTheLimitIsRefusedBeforeTheCollectionIsRead() {
        int[] visited = {0};
        Reader reader = read(10_000, view -> readAll(view, true, visited));
        assertThat(reader.answer).isCompletedWithValue("the limit is 10000");
        assertThat(visited[0]).isLessThan(1000);
    }

    /** Otherwise a draw that stops its attempt would be drawn again. */
    @Test
    void allAttemptsGetTheSameRandomNumbers() {
        List<Long> numbers = new ArrayList<>();
        read(1000, view -> {
            numbers.add(view.random().nextLong());
            view.scanKeys(List.of(KeyRange.all()), (_, _) -> false);
            return 0;
        });
        assertThat(numbers).hasSizeGreaterThan(1).containsOnly(numbers.getFirst());
    }

    @Test
    void aKeyScanReportsTypes() {
        write(new Operation.Set(new byte[] {'s'}, KEY));
        List<KeyType> types = new ArrayList<>();
        read(1000, view -> {
            view.scanKeys(List.of(KeyRange.all()), (key, type) -> types.add(type.get()));
            return 0;
        });
        assertThat(types).containsExactly(KeyType.LIST, KeyType.STRING);
    }
}
