package dev.varve.redis;

import static dev.varve.redis.types.CountingRows.bytes;
import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.sequencer.LocalSequencer;
import dev.varve.sequencer.Outcome;
import dev.varve.sequencer.Sender;
import dev.varve.sequencer.Write;
import dev.varve.sequencer.operations.KeyView;
import dev.varve.sequencer.operations.NodeLimits;
import dev.varve.sequencer.operations.Operation;
import dev.varve.sequencer.operations.Result;
import dev.varve.sequencer.operations.ValueLimits;
import dev.varve.sequencer.quotas.NodeQuotas;
import dev.varve.sequencer.quotas.Quota;
import dev.varve.sequencer.quotas.Quotas;
import dev.varve.sequencer.quotas.WhenFull;
import dev.varve.storage.Durability;
import dev.varve.storage.Store;
import dev.varve.storage.StoreOptions;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The costs and limits of commands on chunked strings, in a store without a server. */
@SuppressWarnings("NullAway.Init")
class ChunkedCommandsTest {

    private final ExecutorService pool = Executors.newCachedThreadPool();
    private final RedisNode node = new RedisNode();

    @TempDir
    private Path directory;

    private Store store;
    private LocalSequencer sequencer;

    private void open(StoreOptions options) {
        store = Store.open(directory, options);
        NodeLimits.of(store).define(new ValueLimits(8 << 20, 8 << 20, ValueLimits.STRING_BYTES_DEFAULT));
        sequencer = new LocalSequencer(store, pool);
        assertThat(call("SETBIT sparse 4000000000 1")).isEqualTo(":0"); // Raises the level.
    }

    @AfterEach
    void close() {
        sequencer.close();
        pool.close();
        store.close();
    }

    private RedisCall parse(String line) {
        byte[][] words = Stream.of(line.split(" ")).map(word -> bytes(word)).toArray(byte[][]::new);
        return new RedisCall(requireNonNull(RedisCommands.find(words[0])), new Arguments(words), false, node);
    }

    private String call(String line) {
        return run(parse(line));
    }

    /** Returns the reply, or the message of the failure. */
    private String run(Operation operation) {
        CompletableFuture<Outcome> outcome = new CompletableFuture<>();
        Write write = new Write().add(operation).continueOnFailure(1 << 20);
        sequencer.submit(write.command(Sender.SYSTEM), Durability.MAJORITY, outcome::complete);
        return outcome.join() instanceof Outcome.Committed done
                ? new String(requireNonNull(done.results().getFirst().value()), ISO_8859_1).strip()
                : outcome.join().toString();
    }

    @ParameterizedTest
    @CsvSource({"COPY a %s, :1", "RENAME a %s, +OK", "BITOP OR %s a, :100001"})
    void aKeyThatIsTooLongForChunksGetsAPlainString(String command, String reply) {
        open(StoreOptions.defaults().withMaxKeyBytes(5000));
        String key = "k".repeat(4097);
        call("SETRANGE a 100000 x");

        assertThat(call(command.formatted(key))).isEqualTo(reply);
        assertThat(store.get(bytes(key))).isEqualTo(bytes("\0".repeat(100_000) + "x"));

        call("RENAME sparse a");
        call("DEL " + key);
        assertThat(call(command.formatted(key))).contains("--max-value-bytes");
    }

    @Test
    void aStringStaysPlainIfABatchHasNoRoomForChunks() {
        open(StoreOptions.defaults().withMaxBatchBytes(4096));

        assertThat(call("APPEND a " + "x".repeat(100_000))).isEqualTo(":100000");
        assertThat(store.get(bytes("a"))).hasSize(100_000);
    }

    /** Adds up the steps that a call spends on computing. */
    private record Metered(RedisCall call, AtomicLong steps) implements Operation {
        @Override
        public List<byte[]> keys() {
            return call.keys();
        }

        @Override
        public Result apply(KeyView view) {
            Class<?>[] type = {KeyView.class};
            return call.apply((KeyView) Proxy.newProxyInstance(type[0].getClassLoader(), type, (_, method, given) -> {
                steps.addAndGet(method.getName().equals("spend") ? (int) given[0] : 0);
                try {
                    return method.invoke(view, given);
                } catch (InvocationTargetException e) {
                    throw e.getTargetException();
                }
            }));
        }
    }

    @ParameterizedTest
    @CsvSource({"AND, 00000", "OR, 11111", "XOR, 11011", "ONE, 11011", "DIFF, 00010", "DIFF1, 11001", "ANDOR, 00100"})
    void bitopSkipsTheGapsOfItsSources(String operation, String bits) {
        open(StoreOptions.defaults());
        long[] offsets = {2_400_007, (1 << 30) - 1, 1 << 30, 4_000_000_000L, 4_100_000_000L};
        call("SET plain " + "\0".repeat(300_000) + "\1");
        call("SETBIT sparse " + offsets[2] + " 1");
        Stream.of(1, 2, 4).forEach(i -> call("SETBIT other " + offsets[i] + " 1"));
        call("SETBIT other 4294967295 0");
        Metered bitop = new Metered(parse("BITOP " + operation + " sparse sparse other plain"), new AtomicLong());

        assertThat(run(bitop)).isEqualTo(":" + (512 << 20)).isEqualTo(call("STRLEN sparse"));

        for (int i = 0; i < offsets.length; i++) {
            assertThat(call("GETBIT sparse " + offsets[i])).isEqualTo(":" + bits.charAt(i));
        }
        assertThat(call("BITCOUNT sparse"))
                .isEqualTo(":" + bits.replace("0", "").length());
        assertThat(bitop.steps).hasValueLessThan(50_000);
    }

    @Test
    void aQuotaRefusesTheInverseOfASparseStringBeforeItsPieces() {
        open(StoreOptions.defaults());
        call("SETRANGE a 20000000 x");
        NodeQuotas.of(store.state())
                .define(new Quotas(List.of(new Quota(1, bytes("q"), 1 << 20, WhenFull.EVICT)), null));
        NodeQuotas.of(store.state()).enforce(() -> {});
        long revision = store.revision();

        assertThat(call("BITOP NOT q a")).contains("quota");

        assertThat(store.revision() - revision).isLessThan(5); // The store may log its time.
        assertThat(call("BITOP OR q a")).isEqualTo(":20000001");
    }
}
