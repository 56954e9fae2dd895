package dev.varve.replication.raft;

import com.alipay.sofa.jraft.entity.EnumOutter.EntryType;
import com.alipay.sofa.jraft.entity.LogEntry;
import com.alipay.sofa.jraft.entity.LogId;
import com.alipay.sofa.jraft.storage.LogManager;
import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.varve.replication.transport.EntryLender;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.Map;
import java.util.WeakHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;

/**
 * The log as JRaft's replicators see it. They never get a {@link StandIn}. A large entry appears as a placeholder, for
 * which the transport sends the real data; see {@link EntryLender}.
 *
 * <p>An entry is withheld while there is no memory to read it. The replicator takes that for the end of the log, and
 * asks again. Heartbeats go on meanwhile. Thread-safe.
 */
final class ReplicatedLog implements InvocationHandler {

    /** The pause before a replicator asks again. */
    static final long RETRY_MILLIS = 10;

    /** The data of a placeholder. It fills a message, so JRaft adds no further entry. */
    private static final class Filler {
        static final ByteBuffer DATA = ByteBuffer.allocate(RaftSettings.MAX_BODY_BYTES);

        private Filler() {}
    }

    /** See {@link VarveLogStorage#tryLoad}. */
    interface Loader {
        LargeEntries.@Nullable Data tryLoad(LogId id, StandIn entry);
    }

    /** A replicator's wait for a new entry. */
    private record Wait(long id, LogManager.NewLogCallback callback) {}

    private final LogManager log;
    private final Loader storage;
    private final LargeEntries large;
    private final Executor later;
    private volatile boolean hasWithheld;

    /** The last wait of each replicator. It may have ended. */
    @GuardedBy("waits")
    private final Map<Object, Wait> waits = new WeakHashMap<>();

    private final AtomicBoolean isWakingDue = new AtomicBoolean();

    private ReplicatedLog(LogManager log, Loader storage, LargeEntries large, Executor later) {
        this.log = log;
        this.storage = storage;
        this.large = large;
        this.later = later;
    }

    /** @param later runs a task after {@link #RETRY_MILLIS}, on a thread that may block */
    static LogManager of(LogManager log, Loader storage, LargeEntries large, Executor later) {
        return (LogManager) Proxy.newProxyInstance(
                LogManager.class.getClassLoader(),
                new Class<?>[] {LogManager.class},
                new ReplicatedLog(log, storage, large, later));
    }

    @Override
    public @Nullable Object invoke(Object proxy, Method method, Object[] arguments) throws Throwable {
        if (method.getName().equals("getEntry")) {
            return entry((long) arguments[0]);
        } else if (method.getName().equals("wait")) {
            return await((long) arguments[0], (LogManager.NewLogCallback) arguments[1], arguments[2]);
        }
        try {
            return method.invoke(log, arguments);
        } catch (InvocationTargetException e) {
            throw e.getTargetException();
        }
    }

    private long await(long lastIndex, LogManager.NewLogCallback callback, Object replicator) {
        if (hasWithheld && lastIndex < log.getLastLogIndex()) {
            hasWithheld = false;
            // The log has further entries, so it would call back at once, again and again.
            LogManager.NewLogCallback delayed = (argument, error) -> {
                later.execute(() -> callback.onNewLog(argument, error));
                return true;
            };
            return log.wait(lastIndex, delayed, replicator);
        }
        long id = log.wait(lastIndex, callback, replicator);
        synchronized (waits) {
            waits.put(replicator, new Wait(id, callback));
        }
        return id;
    }

    /**
     * Ends the waits for new entries. A replicator that must repeat an entry may still wait at the end of the log. If
     * that entry is withheld, it begins no second wait, and would send nothing until the next write.
     */
    private void wakeReplicators() {
        isWakingDue.set(false);
        Map<Object, Wait> last;
        synchronized (waits) {
            last = new HashMap<>(waits);
        }
        last.forEach((replicator, wait) -> {
            if (log.removeWaiter(wait.id())) {
                wait.callback().onNewLog(replicator, 0);
            }
        });
    }

    private @Nullable LogEntry entry(long index) {
        LogEntry entry = log.getEntry(index);
        StandIn standIn = entry == null ? null : StandIn.in(entry.getData());
        if (entry == null || standIn == null) {
            return entry;
        }
        LargeEntries.Data data = storage.tryLoad(entry.getId(), standIn);
        if (data == null) {
            hasWithheld = true;
            if (isWakingDue.compareAndSet(false, true)) {
                later.execute(this::wakeReplicators);
            }
            return null;
        }
        LogEntry sent = new LogEntry(EntryType.ENTRY_TYPE_DATA);
        sent.setId(entry.getId());
        if (standIn.sizeBytes() > LargeEntries.BYTES_MIN) {
            sent.setData(Filler.DATA);
            sent.setChecksum(large.lend(data));
        } else { // The memory for entries was full when it arrived.
            sent.setData(data.data());
            data.close();
        }
        return sent;
    }
}
