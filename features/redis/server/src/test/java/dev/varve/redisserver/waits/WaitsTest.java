package dev.varve.redisserver.waits;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.redis.Arguments;
import dev.varve.redis.Demand;
import dev.varve.redis.Publication;
import dev.varve.redis.RedisCommands;
import dev.varve.replication.node.Replica;
import dev.varve.replication.node.ServedStore;
import dev.varve.replication.node.StandaloneStore;
import dev.varve.sequencer.sharing.FairBudget;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.sequencer.users.User;
import dev.varve.service.AuditLog;
import dev.varve.service.LocalKeys;
import dev.varve.service.ReadPool;
import dev.varve.service.ServiceException;
import dev.varve.service.feeds.NodeLogs;
import dev.varve.storage.CollectionChanges;
import dev.varve.storage.Durability;
import dev.varve.storage.Store;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.WriteBatch;
import dev.varve.storage.format.ScopedChannel;
import dev.varve.storage.memory.Account;
import dev.varve.storage.memory.Allocator;
import dev.varve.storage.memory.Purpose;
import dev.varve.testkit.Eventually;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.Executor;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** What happens to waiting clients when their node loses its leader, or replaces its store. */
@Timeout(120)
class WaitsTest {

    private static final Executor DIRECT = Runnable::run;

    private static final int MIB = 1 << 20;

    /** Requests have 8 MiB. */
    private final Allocator allocator = new Allocator(24 * MIB, 0, Runnable::run);

    private final AtomicLong skippedNanos = new AtomicLong();
    private final WaitingMemory memory = new WaitingMemory(new FairBudget(4 << 20, 0));
    private volatile boolean cutOff;
    private volatile ServedStore present;
    private Waiters waiters;
    private Channels channels;

    /** Records what a waiter or a subscriber receives. */
    private static final class Client implements Waiter, Subscriber, Channels.Confirmations {
        private final BlockingQueue<String> events = new LinkedBlockingQueue<>();
        private volatile Executor thread = DIRECT;
        private volatile boolean hasRoom = true;

        @Override
        public Executor thread() {
            return thread;
        }

        @Override
        public boolean hasRoom() {
            return hasRoom;
        }

        @Override
        public void attempt(Arguments arguments) {
            events.add("attempt");
        }

        @Override
        public void timedOut() {
            events.add("timed out");
        }

        @Override
        public void failed(ServiceException failure) {
            events.add(failure.kind().name());
        }

        @Override
        public void receive(byte @Nullable [] pattern, Message message) {
            events.add(Names.of(message.payload()));
        }

        @Override
        public void flush() {}

        @Override
        public void disconnect(String reason) {
            events.add(reason);
        }

        @Override
        public void confirmed(byte @Nullable [] name, int count) {}

        @Override
        public void done() {
            events.add("done");
        }
    }

    private static ServedStore open(Path directory) {
        return new StandaloneStore(Store.open(directory, StoreOptions.defaults()), "a", DIRECT);
    }

    @BeforeEach
    @SuppressWarnings("unchecked")
    void start(@TempDir Path directory) {
        present = open(directory);
        ServedStore node = (ServedStore) Proxy.newProxyInstance(
                ServedStore.class.getClassLoader(),
                new Class<?>[] {ServedStore.class, Replica.class},
                (self, method, arguments) -> {
                    if (method.getName().equals("replica")) {
                        return self;
                    } else if (method.getName().equals("nanos")) {
                        return System.nanoTime() + skippedNanos.get();
                    } else if (method.getName().equals("awaitCurrent") && cutOff) {
                        skippedNanos.addAndGet(TimeUnit.SECONDS.toNanos(3));
                        ((Consumer<StoreException>) arguments[2])
                                .accept(new StoreException(StoreException.Kind.NO_LEADER, "no leader"));
                        return null;
                    }
                    try {
                        return method.invoke(present, arguments);
                    } catch (InvocationTargetException e) {
                        throw e.getCause();
                    }
                });
        AuditLog audit = new AuditLog(() -> "a", InstantSource.system());
        NodeLogs logs = new NodeLogs(node, new ReadPool(DIRECT, 1), allocator);
        waiters = new Waiters(logs, new LocalKeys(node, logs.pool(), audit), memory);
        channels = new Channels(logs, memory, 16);
    }

    @AfterEach
    void stop() {
        waiters.close();
        channels.close();
        present.close();
        assertThat(allocator.usedBytes(Purpose.REQUEST)).isZero();
        assertThat(allocator.waiting()).isZero();
    }

    private Client subscriber() throws InterruptedException {
        return subscriber(1, SubscriptionKind.CHANNEL, "news");
    }

    private Client subscriber(int connection, SubscriptionKind kind, String... names) throws InterruptedException {
        Client client = new Client();
        List<byte[]> bytes = Arrays.stream(names).map(Names::bytes).toList();
        channels.open(client).add(User.ANONYMOUS, Tenant.connection(connection), kind, bytes, 1, client);
        assertThat(client.events.take()).isEqualTo("done");
        return client;
    }

    private Waiters.Wait block(Client client, String line) {
        Arguments arguments = new Arguments(
                Arrays.stream(line.split(" ", -1)).map(Names::bytes).toArray(byte[][]::new));
        int before = waiters.count();
        Demand demand = Demand.of(Objects.requireNonNull(RedisCommands.find(arguments.bytes(0))), arguments);
        Waiters.Wait wait = waiters.add(Tenant.user("ann"), Objects.requireNonNull(demand), client);
        while (waiters.count() == before && !Thread.currentThread().isInterrupted()) {
            LockSupport.parkNanos(100_000);
        }
        return wait;
    }

    @Test
    void aNodeWithoutALeaderSendsItsClientsAway() throws InterruptedException {
        Client subscriber = subscriber();
        Client waiter = new Client();
        Client impatient = new Client();
        block(waiter, "BLPOP k 0");
        Waiters.Wait limited = block(impatient, "BLPOP k 1");

        cutOff = true;
        limited.expire();

        assertThat(impatient.events.take()).as("nil needs a leader").isEqualTo("NO_LEADER");
        assertThat(waiter.events.take()).isEqualTo("NO_LEADER");
        assertThat(subscriber.events.take()).contains("no leader for 10 s");
    }

    /** Subscribes to patterns of 4 KiB, and returns the outcome. */
    private String patterns(Channels.Subscriptions own, String user, int from, int to) throws InterruptedException {
        Client outcome = new Client();
        List<byte[]> names = IntStream.range(from, to)
                .mapToObj(i -> Names.bytes("*%04095d".formatted(i)))
                .toList();
        own.add(user, Tenant.user(user), SubscriptionKind.PATTERN, names, 1, outcome);
        return outcome.events.take();
    }

    @Test
    void aUserLeavesRoomForThePatternsOfOthers() throws InterruptedException {
        Channels.Subscriptions first = channels.open(new Client());
        Channels.Subscriptions second = channels.open(new Client());
        Channels.Subscriptions other = channels.open(new Client());

        assertThat(patterns(first, "ann", 0, 8)).isEqualTo("done");
        assertThat(patterns(second, "ann", 8, 9)).isEqualTo("TOO_LARGE");
        assertThat(patterns(other, "bob", 10, 14)).isEqualTo("done");
        assertThat(patterns(other, "bob", 14, 15)).isEqualTo("OVERLOADED");
        assertThat(patterns(second, "ann", 0, 8)).as("they count once").isEqualTo("done");

        first.close();
        assertThat(patterns(other, "bob", 14, 15)).isEqualTo("OVERLOADED");
        second.close();
        assertThat(patterns(other, "bob", 14, 18)).isEqualTo("done");
    }

    @Test
    void aPatternCostsNothingOnChannelsThatItsUserMayNotRead() throws InterruptedException {
        assertThat(patterns(channels.open(new Client()), "stranger", 0, 8)).isEqualTo("done");
        AtomicLong steps = new AtomicLong();

        channels.audience()
                .receivers(
                        new Publication(Names.bytes("news"), new byte[0], false, ScopedChannel.BY_NAME),
                        steps::addAndGet);

        assertThat(steps).hasValue(1);
    }

    private void publish(String channel, String payload) {
        WriteBatch batch = new WriteBatch();
        CollectionChanges.of(batch).publish(Names.bytes(channel), Names.bytes(payload), false);
        present.replica().store().write(batch, Durability.ACCEPTED);
    }

    @Test
    void aTenantThatIsBehindDelaysNoOtherAndLosesNothing() throws InterruptedException {
        BlockingQueue<Runnable> stalled = new LinkedBlockingQueue<>();
        Client flooded = subscriber(1, SubscriptionKind.PATTERN, "flood*");
        Client other = subscriber(2, SubscriptionKind.CHANNEL, "news");
        flooded.thread = stalled::add;
        String padding = "x".repeat(20_000);

        IntStream.range(0, 500).forEach(i -> publish("flood", i + padding));
        publish("news", "hello");
        assertThat(other.events.take()).isEqualTo("hello");
        Client late = new Client();
        channels.open(late)
                .add(
                        User.ANONYMOUS,
                        Tenant.connection(1),
                        SubscriptionKind.CHANNEL,
                        List.of(Names.bytes("flood")),
                        1,
                        late);

        for (int i = 0; i < 500; i++) {
            while (flooded.events.isEmpty()) {
                stalled.take().run();
            }
            assertThat(flooded.events.take().replace(padding, "")).isEqualTo("" + i);
        }
        assertThat(late.events.take()).as("no earlier message").isEqualTo("done");
        publish("flood", "last");
        assertThat(late.events.take()).isEqualTo("last");
    }

    @Test
    void longPatternsDelayNoOtherTenant() throws InterruptedException {
        String[] patterns = IntStream.range(0, 15)
                .mapToObj(i -> "__key*" + "a".repeat(2000) + i)
                .toArray(String[]::new);
        Client greedy = subscriber(1, SubscriptionKind.PATTERN, patterns);
        Client other = subscriber(2, SubscriptionKind.CHANNEL, "news");
        WriteBatch deletes = new WriteBatch();
        IntStream.range(0, 1500).forEach(i -> deletes.delete(Names.bytes("a".repeat(4000) + i + "b")));

        present.replica().store().write(deletes, Durability.ACCEPTED); // Matching these takes minutes.
        publish("news", "hello");

        assertThat(other.events.take()).isEqualTo("hello");
        assertThat(greedy.events).isEmpty();
    }

    @Test
    void messagesWaitForASubscriberWithoutMemory() throws InterruptedException {
        Client full = subscriber(1, SubscriptionKind.CHANNEL, "news");
        Client other = subscriber(2, SubscriptionKind.CHANNEL, "news");
        full.hasRoom = false;

        publish("news", "hello");
        assertThat(other.events.take()).isEqualTo("hello");
        assertThat(full.events).isEmpty();

        full.hasRoom = true;
        assertThat(full.events.take()).isEqualTo("hello");
    }

    /** Returns an account that leaves so many bytes for messages. */
    private Account leaving(long bytes) {
        Account requests = allocator.open(Purpose.REQUEST);
        requests.charge(allocator.sureBytes(Purpose.REQUEST) - bytes);
        return requests;
    }

    @Test
    void aLargeMessageIsChargedOnceUntilItsLastSubscriberHasIt() throws InterruptedException {
        BlockingQueue<Runnable> stalled = new LinkedBlockingQueue<>();
        Client full = subscriber(1, SubscriptionKind.CHANNEL, "news");
        Client busy = subscriber(2, SubscriptionKind.CHANNEL, "news");
        full.hasRoom = false;
        busy.thread = stalled::add;

        publish("news", "x".repeat(MIB));
        Runnable delivery = stalled.take();
        assertThat(allocator.usedBytes(Purpose.REQUEST)).isBetween(2L * MIB, 2L * MIB + 1000);
        delivery.run();
        assertThat(allocator.usedBytes(Purpose.REQUEST)).isGreaterThan(2 * MIB);

        full.hasRoom = true;
        assertThat(full.events.take()).hasSize(MIB);
        Eventually.until("the memory is free", () -> allocator.usedBytes(Purpose.REQUEST) == 0);
    }

    @Test
    void largeMessagesWaitInTheLogWhileTheNodeIsFull() throws InterruptedException {
        List<Client> clients = new ArrayList<>();
        for (int i = 0; i < 8; i++) {
            clients.add(subscriber(i + 1, SubscriptionKind.CHANNEL, "large" + i));
            clients.getLast().hasRoom = false;
        }
        Client other = subscriber(9, SubscriptionKind.CHANNEL, "news");

        for (int i = 0; i < 16; i++) {
            publish("large" + i % 8, i / 8 + "x".repeat(MIB));
        }
        publish("news", "hello");

        assertThat(other.events.take()).isEqualTo("hello");
        assertThat(allocator.usedBytes(Purpose.REQUEST)).isBetween(6L * MIB, 8L * MIB);
        clients.forEach(client -> client.hasRoom = true);
        for (Client client : clients) {
            assertThat(client.events.take().charAt(0)).isEqualTo('0');
            assertThat(client.events.take().charAt(0)).isEqualTo('1');
        }
    }

    @Test
    void theMessagesOfOneWriteAreChargedByTheirSumAndNoneComesTwice() throws InterruptedException {
        Client client = subscriber();
        WriteBatch batch = new WriteBatch();
        String padding = "x".repeat(10_000);
        for (int i = 0; i < 40; i++) {
            CollectionChanges.of(batch).publish(Names.bytes("news"), Names.bytes(i + padding), false);
        }

        try (Account _ = leaving(50_000)) {
            present.replica().store().write(batch, Durability.ACCEPTED);
            Eventually.until("it waits or sends", () -> allocator.waiting() > 0 || !client.events.isEmpty());
            assertThat(client.events.size()).isZero();
        }
        publish("news", "last");

        for (int i = 0; i < 40; i++) {
            assertThat(client.events.take().replace(padding, "")).isEqualTo("" + i);
        }
        assertThat(client.events.take()).isEqualTo("last");
    }

    @Test
    void aSubscriberThatLeavesEndsItsWaitForMemory() throws InterruptedException {
        Client client = new Client();
        Channels.Subscriptions own = channels.open(client);
        own.add(User.ANONYMOUS, Tenant.connection(1), SubscriptionKind.CHANNEL, List.of(Names.bytes("a")), 1, client);
        assertThat(client.events.take()).isEqualTo("done");

        try (Account _ = leaving(0)) {
            publish("a", "x".repeat(MIB));
            Eventually.until("the feed waits", () -> allocator.waiting() == 1);
            own.close();
            Eventually.until("the wait has ended", () -> allocator.waiting() == 0);
        }
    }

    @Test
    void manyFeedsWithSmallMessagesShareOneLimit() {
        EventMemory events = new EventMemory(allocator);
        long bytes = 0;
        for (int i = 0; i < 100; i++) {
            Feed feed = new Feed(Tenant.user("u" + i), new Topics(_ -> null), events);
            while (feed.eventBytes() <= events.feedBytesMax()) {
                feed.add(new Feed.Event(1, 1000, null, List::of));
            }
            bytes += feed.eventBytes();
        }
        assertThat(bytes).isLessThan(6 * MIB);
    }

    @Test
    void aReplacedStoreDisconnectsSubscribersAndKeepsWaiters(@TempDir Path other) throws InterruptedException {
        Client subscriber = subscriber();
        Client waiter = new Client();
        Waiters.Wait wait = block(waiter, "BLPOP k 1");

        ServedStore before = present;
        ServedStore after = open(other);
        after.replica().store().put(Names.bytes("k"), Names.bytes("text"), Durability.MAJORITY);
        present = after;
        before.close();

        assertThat(subscriber.events.take()).contains("skipped");
        wait.expire();
        assertThat(waiter.events.take()).isEqualTo("timed out");
        Client later = subscriber();
        channels.announce(Names.bytes("news"), Names.bytes("hello"));
        assertThat(later.events.take()).isEqualTo("hello");
    }
}
