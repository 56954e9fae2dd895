package dev.varve.shardserver.feeds;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.sun.management.ThreadMXBean;
import dev.varve.replication.node.ServedStore;
import dev.varve.replication.node.StandaloneStore;
import dev.varve.replication.rpc.Codec;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.service.ReadPool;
import dev.varve.service.feeds.FeedRpc;
import dev.varve.service.feeds.Interest;
import dev.varve.service.feeds.NodeLogs;
import dev.varve.service.feeds.Refusal;
import dev.varve.sharding.Shards;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Store;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.WriteVisitor;
import dev.varve.storage.memory.Account;
import dev.varve.storage.memory.Allocator;
import dev.varve.storage.memory.Purpose;
import java.lang.management.ManagementFactory;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The memory of a page with a large record. */
class LogPageTest {

    private static final int MIB = 1 << 20;
    private static final int SMALL_PAGE = 256 << 10;
    private static final int LARGE_PAGE = 6 * MIB + 100;

    private final Queue<Runnable> wakeUps = new ArrayDeque<>();
    private final Queue<Runnable> timers = new ArrayDeque<>();
    private final Allocator allocator = new Allocator(96 * MIB, 0, wakeUps::add);
    private final ThreadMXBean threads = (ThreadMXBean) ManagementFactory.getThreadMXBean();
    private final byte[] large = new byte[6 * MIB];
    private ServedStore served;
    private ShardLogs logs;

    /** The revision before the large record. */
    private long before;

    private record Values(Consumer<Supplier<byte[]>> receiver) implements WriteVisitor {
        @Override
        public void put(byte[] key, boolean isHead, Supplier<byte[]> value) {
            receiver.accept(value);
        }

        @Override
        public void delete(byte[] key, boolean expired) {}

        @Override
        public void deleteRange(KeyRange range) {}

        @Override
        public void message(byte[] channel, boolean sharded, int scope, Supplier<byte[]> message) {}
    }

    @BeforeEach
    void write(@TempDir Path data) {
        Store store = Store.open(data, StoreOptions.defaults());
        served = new StandaloneStore(store, "a", Runnable::run);
        logs = new ShardLogs(new NodeLogs(served, new ReadPool(Runnable::run, 1), allocator), Shards.of(served));
        new Random(1).nextBytes(large);
        store.put(new byte[] {'a'}, new byte[1]);
        before = store.revision();
        store.put(new byte[] {'b'}, large);
    }

    @AfterEach
    void close() {
        served.close();
        assertThat(allocator.usedBytes(Purpose.WORK)).isZero();
        assertThat(allocator.waiting()).isZero();
    }

    private CompletableFuture<List<ByteBuffer>> ask(Interest.Kind kind, long after, int bytesMax) {
        Interest all = Interest.of(kind).with(new byte[0]);
        var request = new PageCall.Request(Tenant.user("ann"), after, 0, bytesMax, KeyRange.all(), all);
        return PageCall.read(logs, served.replica(), request, timers::add);
    }

    private static LogPage readAll(CompletableFuture<List<ByteBuffer>> answer) {
        assertThat(answer).isCompleted();
        LogPage page = new LogPage(answer.join());
        while (page.next(WriteVisitor.NONE)) {
            // Only the end counts.
        }
        return page;
    }

    private Account fill() {
        Account others = allocator.open(Purpose.WORK);
        others.charge(allocator.clientBytes());
        return others;
    }

    @Test
    void aSmallPageLoadsNoLargeValueAndNeedsNoFreeMemory() {
        var _ = readAll(ask(Interest.Kind.KEYS, before, SMALL_PAGE)); // Loads the classes.
        try (Account _ = fill()) {
            long allocated = threads.getCurrentThreadAllocatedBytes();
            LogPage changes = readAll(ask(Interest.Kind.CHANGES, before - 1, SMALL_PAGE));
            assertThat(threads.getCurrentThreadAllocatedBytes() - allocated).isLessThan(3 * MIB);

            assertThat(changes.position()).isEqualTo(before);
            assertThat(changes.neededBytes()).isBetween(large.length, LARGE_PAGE);
            assertThat(readAll(ask(Interest.Kind.KEYS, before, SMALL_PAGE)).position())
                    .isEqualTo(before + 1);
        }
    }

    @Test
    void aLargePageWaitsForItsMemoryAndHoldsItWhileItIsEncoded() {
        Account others = fill();
        CompletableFuture<List<ByteBuffer>> answer = ask(Interest.Kind.CHANGES, before, LARGE_PAGE);
        CompletableFuture<Long> held = answer.thenApply(_ -> allocator.usedBytes(Purpose.WORK));
        assertThat(answer).isNotDone();

        others.close();
        wakeUps.remove().run();
        timers.remove().run();

        assertThat(readAll(answer).position()).isEqualTo(before + 1);
        assertThat(held).isCompletedWithValue(2 * Allocator.sizeOf(LARGE_PAGE));
    }

    @Test
    void aLargePageIsRefusedAfterAShortWait() {
        try (Account _ = fill()) {
            CompletableFuture<List<ByteBuffer>> answer = ask(Interest.Kind.CHANGES, before, LARGE_PAGE);
            timers.remove().run();
            assertThat(answer).isDone();
            assertThatThrownBy(answer::join).hasCauseInstanceOf(Refusal.class);
        }
    }

    @Test
    void aPageThatCannotBeReadFreesItsMemory() {
        served.replica().store().close();
        assertThat(ask(Interest.Kind.CHANGES, before, LARGE_PAGE)).isCompletedExceptionally();
    }

    @Test
    void theSenderMakesTwoCopiesOfAValueAndTheReceiverOne() {
        Codec<FeedRpc.Answer<List<ByteBuffer>>> codec = PageCall.PAGE.rpc().answer();
        List<byte[]> values = new ArrayList<>();
        Values visitor = new Values(value -> values.add(value.get()));

        long begin = threads.getCurrentThreadAllocatedBytes();
        List<ByteBuffer> pieces = ask(Interest.Kind.CHANGES, before, LARGE_PAGE).join();
        byte[] message = codec.encoder().apply(new FeedRpc.Answer<>(1, pieces));
        long sent = threads.getCurrentThreadAllocatedBytes();
        var _ = new LogPage(codec.decoder().apply(message).value()).next(visitor);
        long received = threads.getCurrentThreadAllocatedBytes();

        assertThat(values).containsExactly(large);
        assertThat(sent - begin).isLessThan(3L * large.length);
        assertThat(received - sent).isLessThan(2L * large.length);
    }

    @Test
    void aRecordComesAgainIfItsVisitorHasThrown() {
        LogPage page =
                new LogPage(ask(Interest.Kind.CHANGES, before, LARGE_PAGE).join());
        List<byte[]> values = new ArrayList<>();
        Values refusing = new Values(_ -> {
            throw new IllegalStateException("no memory");
        });

        assertThatThrownBy(() -> page.next(refusing)).hasMessage("no memory");
        var _ = page.next(new Values(value -> values.add(value.get())));

        assertThat(values).containsExactly(large);
    }
}
