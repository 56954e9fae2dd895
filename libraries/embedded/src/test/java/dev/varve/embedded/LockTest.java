package dev.varve.embedded;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.database.Backend;
import dev.varve.database.Database;
import dev.varve.database.DatabaseException;
import dev.varve.database.Key;
import dev.varve.database.Lock;
import dev.varve.database.Locks;
import dev.varve.storage.StoreOptions;
import dev.varve.testkit.CheckedStore;
import dev.varve.testkit.Eventually;
import dev.varve.testkit.SimulatedEnvironment;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Proxy;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Locks on a clock that moves only when the test says so. Their threads still wake up in real time. */
@Timeout(120)
class LockTest {

    private static final Key KEY = Key.of("job");
    private static final Duration TTL = Duration.ofMillis(150);

    private final SimulatedEnvironment machine = SimulatedEnvironment.create(1);
    private final EmbeddedStore store = EmbeddedStore.open(
            CheckedStore.DIRECTORY,
            StoreOptions.defaults()
                    .withSegmentBytes(1 << 20)
                    .withMaxBatchBytes(1 << 19)
                    .withLogRetentionBytes(64 << 20),
            machine.environment());
    private final Database db = store.database();
    private final Locks locks = db.locks("locks");

    @AfterEach
    void close() {
        store.close();
    }

    /** Returns the same locks, with an action before each call of the store, which gets its name. */
    private Locks locksWith(Consumer<String> before) {
        Backend real = new EmbeddedBackend(store, machine.clock());
        Backend backend = (Backend) Proxy.newProxyInstance(
                Backend.class.getClassLoader(), new Class<?>[] {Backend.class}, (proxy, method, arguments) -> {
                    if (method.isDefault()) {
                        return InvocationHandler.invokeDefault(proxy, method, arguments);
                    } else if (!method.getName().equals("nanoTime")) {
                        before.accept(method.getName());
                    }
                    return method.invoke(real, arguments);
                });
        return backend.database().locks("locks");
    }

    private void advance(Duration time) {
        machine.clock().advance(time);
        store.checkDeadlines();
    }

    @Test
    void aLockRenewsItselfAlsoAfterFailures() {
        AtomicInteger calls = new AtomicInteger();
        AtomicBoolean told = new AtomicBoolean();
        Locks unreliable = locksWith(_ -> {
            if (calls.incrementAndGet() % 2 == 0) {
                throw new DatabaseException(DatabaseException.Kind.UNAVAILABLE, "no server", null);
            }
        });
        try (Lock lock = unreliable.lock(KEY, TTL)) {
            lock.whenLost(() -> told.set(true));
            for (int round = 0; round < 3; round++) {
                advance(TTL.dividedBy(2));
                int before = calls.get();
                Eventually.until("a later renewal has ended", () -> calls.get() >= before + 4);
            }
            assertThat(lock.isHeld()).isTrue();
            assertThat(locks.tryLock(KEY, "", TTL, Duration.ZERO)).isNull();
        }
        assertThat(told).isFalse();
    }

    @Test
    void aPausedHolderIsToldBeforeItsSuccessorGetsAHigherToken() {
        AtomicInteger calls = new AtomicInteger();
        CompletableFuture<Boolean> resumed = new CompletableFuture<>();
        CompletableFuture<Boolean> told = new CompletableFuture<>();
        Lock first = locksWith(_ -> {
                    if (calls.incrementAndGet() > 1) {
                        resumed.join();
                    }
                })
                .lock(KEY, "first", TTL);
        first.whenLost(() -> told.complete(true));
        Eventually.until("a renewal hangs", () -> calls.get() == 2);

        advance(TTL.minusMillis(14));
        told.join();
        assertThat(first.isHeld()).isFalse();
        assertThat(locks.tryLock(KEY, "second", TTL, Duration.ZERO)).isNull();
        advance(TTL);

        try (Lock second = locks.lock(KEY, "second", TTL)) {
            assertThat(second.token()).isGreaterThan(first.token());
            resumed.complete(true);
            first.close();
            assertThat(db.get(locks.holders(), KEY)).isEqualTo("second");
        }
    }

    @Test
    void aRenewalFindsThatTheLockWasTakenAway() {
        try (Lock lock = locks.lock(KEY, TTL)) {
            CompletableFuture<Boolean> told = new CompletableFuture<>();
            lock.whenLost(() -> told.complete(lock.isHeld()));

            db.delete(locks.holders(), KEY);

            assertThat(told.join()).isFalse();
            assertThat(db.get(locks.holders(), KEY)).isNull();
        }
    }

    @Test
    void aWaiterWatchesAndDoesNotPoll() {
        List<String> calls = new CopyOnWriteArrayList<>();
        Lock first = locks.lock(KEY, TTL);
        CompletableFuture<Lock> waiter = CompletableFuture.supplyAsync(
                () -> locksWith(calls::add).lock(KEY, Duration.ofHours(1)), Thread::startVirtualThread);
        Eventually.until("the waiter watches", () -> calls.contains("watch"));
        long revision = store.revision();
        Eventually.until("the lock was renewed twice", () -> store.revision() >= revision + 2);

        first.close();

        try (Lock _ = waiter.join()) {
            assertThat(calls).containsExactly("commit", "get", "watch", "commit");
        }
    }

    @Test
    void aLockWhoseAnswerComesTooLateIsTakenAgain() {
        AtomicBoolean slow = new AtomicBoolean(true);
        Locks late = locksWith(_ -> advance(slow.getAndSet(false) ? TTL : Duration.ZERO));

        try (Lock lock = late.lock(KEY, TTL)) {
            assertThat(lock.isHeld()).isTrue();
        }
    }
}
