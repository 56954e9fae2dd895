package dev.varve.service.watch;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.replication.node.ServedStore;
import dev.varve.replication.node.StandaloneStore;
import dev.varve.sequencer.Sender;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.sequencer.users.Right;
import dev.varve.sequencer.users.SettingChange;
import dev.varve.sequencer.users.User;
import dev.varve.sequencer.users.UserOutcome;
import dev.varve.service.AccessControl;
import dev.varve.service.AuditLog;
import dev.varve.service.Caller;
import dev.varve.service.ReadPool;
import dev.varve.service.RevisionToken;
import dev.varve.service.ServiceException;
import dev.varve.service.feeds.NodeLogs;
import dev.varve.service.keys.KeyValueService;
import dev.varve.storage.Durability;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Store;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.WriteBatch;
import java.lang.reflect.Proxy;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Executor;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.LockSupport;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

@Timeout(60)
class WatchesTest {

    private static final AuditLog AUDIT = new AuditLog(() -> "a", InstantSource.system());

    /** Queues the tasks of its watch. */
    private static class Client implements Watcher {

        final CompletableFuture<Watch> watch = new CompletableFuture<>();
        private final BlockingQueue<Runnable> tasks = new LinkedBlockingQueue<>();

        /** Lets the watch join the others. */
        void keepUp() throws InterruptedException {
            assertThat(watch.join().join()).isFalse();
            tasks.take().run();
            assertThat(watch.join().join()).isTrue();
        }

        @Override
        public Executor thread() {
            return tasks::add;
        }

        @Override
        public Executor suspend() {
            return Runnable::run;
        }

        @Override
        public long nowNanos() {
            return 0;
        }

        @Override
        public void refused(ServiceException failure) {
            watch.completeExceptionally(failure);
        }

        @Override
        public void opened(Watch begun) {
            watch.complete(begun);
        }

        @Override
        public boolean changed(WatchedWrite write) {
            return true;
        }

        @Override
        public void flush() {}

        @Override
        public void behind() {}

        @Override
        public void progress() {}
    }

    private static Watches watches(ServedStore served) {
        NodeLogs logs = logs(served);
        return new Watches(logs, new KeyValueService(served, logs.pool()));
    }

    private static NodeLogs logs(ServedStore served) {
        return new NodeLogs(served, new ReadPool(Runnable::run, 1));
    }

    /** Returns a node whose replica is closed for each feed. */
    private static ServedStore unreadable(ServedStore served) {
        return (ServedStore) Proxy.newProxyInstance(
                ServedStore.class.getClassLoader(), new Class<?>[] {ServedStore.class}, (_, method, arguments) -> {
                    if (method.getName().equals("replica")
                            && StackWalker.getInstance()
                                    .walk(frames -> frames.anyMatch(
                                            frame -> frame.getClassName().endsWith("RootFeed")))) {
                        throw new StoreException(StoreException.Kind.CLOSED, "the store is closed");
                    }
                    return method.invoke(served, arguments);
                });
    }

    /** One client never reads on, and the others come one after the other. */
    @Test
    void watchesThatCatchUpReadEachRecordOnce(@TempDir Path data) throws Exception {
        int writes = 6000;
        int prefixes = 100;
        Store store = Store.open(data, StoreOptions.defaults());
        try (ServedStore served = new StandaloneStore(store, "a", Runnable::run)) {
            NodeLogs logs = logs(served);
            Caller caller = new AccessControl(served, AUDIT, null, false, false)
                    .caller(null, "127.0.0.1", true, Tenant.ANONYMOUS);
            store.put(new byte[1], new byte[1], Durability.ACCEPTED);
            long start = store.revision();
            for (int i = 0; i < writes; i++) {
                store.put((i % prefixes + "/" + i).getBytes(US_ASCII), new byte[100], Durability.ACCEPTED);
            }
            try (Watches watches = new Watches(logs, new KeyValueService(served, logs.pool()))) {
                RevisionToken after = new RevisionToken(store.incarnation(), start);
                Client slow = new Client();
                watches.open(caller, KeyRange.prefix(new byte[0]), after, Long.MAX_VALUE, slow);
                assertThat(slow.watch.join().next()).isNotNull();

                for (int prefix = 0; prefix < prefixes; prefix++) {
                    Client client = new Client();
                    watches.open(
                            caller, KeyRange.prefix((prefix + "/").getBytes(US_ASCII)), after, Long.MAX_VALUE, client);
                    Watch watch = client.watch.join();
                    for (int i = prefix; i < writes; i += prefixes) {
                        assertThat(watch.next())
                                .extracting(WatchedWrite::revision)
                                .isEqualTo(start + 1 + i);
                    }
                    assertThat(watch.next()).isNull();
                    watch.close();
                }
                slow.watch.join().close();
            }
            assertThat(logs.excerpts().recordsRead()).isEqualTo(writes);
        }
    }

    /** Otherwise it would wait for ever for changes that nobody gives it. */
    @Test
    void eachWatchThatJoinsWhileTheLogCannotBeReadFallsBehind(@TempDir Path data) throws Exception {
        try (ServedStore served = new StandaloneStore(Store.open(data, StoreOptions.defaults()), "a", Runnable::run);
                Watches watches = watches(unreadable(served))) {
            Caller caller = new AccessControl(served, AUDIT, null, false, false)
                    .caller(null, "127.0.0.1", true, Tenant.ANONYMOUS);
            for (String prefix : List.of("early", "late")) {
                Client client = new Client();
                watches.open(caller, KeyRange.prefix(prefix.getBytes(US_ASCII)), null, Long.MAX_VALUE, client);
                client.keepUp();
                client.tasks.take().run();

                assertThat(client.watch.join().join()).as(prefix).isFalse();
                client.watch.join().close();
            }
        }
    }

    @Test
    void aWatchBehindTheNewestWriteMissesNoneThatComesJustThen(@TempDir Path data) throws Exception {
        AtomicBoolean stopped = new AtomicBoolean();
        Store store = Store.open(data, StoreOptions.defaults());
        try (ServedStore served = new StandaloneStore(store, "a", Runnable::run);
                Watches watches = watches(served)) {
            Caller caller = new AccessControl(served, AUDIT, null, false, false)
                    .caller(null, "127.0.0.1", true, Tenant.ANONYMOUS);
            CompletableFuture<Void> writer = CompletableFuture.runAsync(() -> {
                while (!stopped.get()) {
                    store.put(new byte[1], new byte[1], Durability.ACCEPTED);
                }
            });
            for (int i = 0; i < 20_000; i++) {
                long after = store.revision();
                Client client = new Client();
                RevisionToken token = new RevisionToken(store.incarnation(), after);
                watches.open(caller, KeyRange.prefix(new byte[1]), token, Long.MAX_VALUE, client);
                Watch watch = client.watch.join();
                assertThat(watch.position()).isEqualTo(after);
                watch.close();
            }
            stopped.set(true);
            writer.join();
        } finally {
            stopped.set(true);
        }
    }

    @Test
    void aWatchThatCatchesUpReadsNoWriteAfterTheLossOfItsRight(@TempDir Path data) {
        Store store = Store.open(data, StoreOptions.defaults());
        try (ServedStore served = new StandaloneStore(store, "a", Runnable::run);
                Watches watches = watches(served)) {
            Caller caller = new AccessControl(served, AUDIT, null, false, false)
                    .caller(null, "127.0.0.1", true, Tenant.ANONYMOUS);
            byte[] key = {'k'};
            RevisionToken after = new RevisionToken(store.incarnation(), store.put(key, key));
            store.put(key, key);
            Client client = new Client();
            watches.open(caller, KeyRange.prefix(key), after, Long.MAX_VALUE, client);
            Watch watch = client.watch.join();
            assertThat(watch.next()).isNotNull();

            CompletableFuture<UserOutcome> changed = new CompletableFuture<>();
            SettingChange narrow = new SettingChange.Put(
                    User.ANONYMOUS,
                    false,
                    List.of(Right.of(Right.Kind.MONITOR)),
                    SettingChange.Put.ALWAYS,
                    SettingChange.Guard.NONE);
            served.users().change(narrow, Sender.ANONYMOUS, Long.MAX_VALUE, changed::complete);
            assertThat(changed.join().revision()).isPositive();
            store.put(key, key);

            assertThatThrownBy(watch::next).isInstanceOf(ServiceException.class);
            assertThatThrownBy(watch::checkRights).as("and it stays refused").isInstanceOf(ServiceException.class);
            watch.close();
        }
    }

    /** The thread of this client runs no further task, so a task would keep its value for ever. */
    @ParameterizedTest
    @ValueSource(ints = {20_000, 1 << 20})
    void aLargeValueIsNotQueuedForAWatch(int length, @TempDir Path data) throws Exception {
        Store store = Store.open(data, StoreOptions.defaults());
        try (ServedStore served = new StandaloneStore(store, "a", Runnable::run);
                Watches watches = watches(served)) {
            Caller caller = new AccessControl(served, AUDIT, null, false, false)
                    .caller(null, "127.0.0.1", true, Tenant.ANONYMOUS);
            Client large = new Client();
            Client small = new Client();
            watches.open(caller, KeyRange.prefix(new byte[] {1}), null, Long.MAX_VALUE, large);
            watches.open(caller, KeyRange.prefix(new byte[] {2}), null, Long.MAX_VALUE, small);
            large.keepUp();
            small.keepUp();

            store.write(
                    new WriteBatch().put(new byte[] {1}, new byte[length]).put(new byte[] {2}, new byte[1]),
                    Durability.ACCEPTED);
            var _ = large.tasks.take();
            var _ = small.tasks.take();

            assertThat(watches.behind()).isEqualTo(1);
        }
    }

    @Test
    void aTenantWithTooMuchWorkInARoundReadsTheLogByItself(@TempDir Path data) throws Exception {
        Store store = Store.open(data, StoreOptions.defaults());
        CountDownLatch inRound = new CountDownLatch(1);
        CountDownLatch written = new CountDownLatch(1);
        class Keeping extends Client {
            final CountDownLatch changes = new CountDownLatch(2);
            volatile boolean behind;
            volatile boolean keepsUp;

            @Override
            public Executor thread() {
                return !keepsUp
                        ? super.thread()
                        : task -> {
                            inRound.countDown();
                            awaitUninterrupted(written);
                            task.run();
                        };
            }

            @Override
            public boolean changed(WatchedWrite write) {
                changes.countDown();
                return true;
            }

            @Override
            public void behind() {
                behind = true;
            }
        }
        try (ServedStore served = new StandaloneStore(store, "a", Runnable::run);
                Watches watches = watches(served)) {
            AccessControl access = new AccessControl(served, AUDIT, null, false, false);
            List<Keeping> clients = new ArrayList<>();
            for (byte i = 0; i <= 100; i++) {
                byte tenant = (byte) (i == 0 ? 1 : 2);
                Keeping client = new Keeping();
                clients.add(client);
                Caller caller = access.caller(null, "127.0.0.1", true, Tenant.connection(tenant));
                watches.open(caller, KeyRange.prefix(new byte[] {tenant}), null, Long.MAX_VALUE, client);
                client.keepUp();
                client.keepsUp = true;
            }

            store.put(new byte[] {1}, new byte[1], Durability.ACCEPTED);
            inRound.await();
            for (int i = 0; i < WatchFeeder.TENANT_WORK_MAX / 50; i++) {
                store.put(new byte[] {2}, new byte[1], Durability.ACCEPTED);
            }
            store.put(new byte[] {1}, new byte[1]);
            written.countDown();

            Keeping modest = clients.removeFirst();
            modest.changes.await();
            assertThat(modest.behind).isFalse();
            while (!clients.stream().allMatch(client -> client.behind)
                    && !Thread.currentThread().isInterrupted()) {
                LockSupport.parkNanos(100_000);
            }
            assertThat(watches.behind()).isEqualTo(100);
        } finally {
            written.countDown();
        }
    }

    private static void awaitUninterrupted(CountDownLatch latch) {
        try {
            latch.await();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }
}
