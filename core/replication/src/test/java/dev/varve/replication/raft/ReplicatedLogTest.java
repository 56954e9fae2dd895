package dev.varve.replication.raft;

import static org.assertj.core.api.Assertions.assertThat;

import com.alipay.sofa.jraft.entity.EnumOutter.EntryType;
import com.alipay.sofa.jraft.entity.LogEntry;
import com.alipay.sofa.jraft.entity.LogId;
import com.alipay.sofa.jraft.storage.LogManager;
import dev.varve.storage.memory.Allocator;
import java.lang.reflect.Proxy;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Queue;
import java.util.Set;
import org.junit.jupiter.api.Test;

/** The log has three large entries, and there is no memory to read any of them. */
class ReplicatedLogTest {

    private static final long LAST_INDEX = 3;

    private final Set<Long> waits = new HashSet<>();
    private long lastWait;
    private final Queue<Runnable> later = new ArrayDeque<>();
    private final List<Object> woken = new ArrayList<>();

    private final LogManager log =
            ReplicatedLog.of(jraftLog(), (_, _) -> null, new LargeEntries(Allocator.unlimited()), later::add);

    private LogManager jraftLog() {
        return (LogManager) Proxy.newProxyInstance(
                LogManager.class.getClassLoader(),
                new Class<?>[] {LogManager.class},
                (_, method, arguments) -> switch (method.getName()) {
                    case "getLastLogIndex" -> LAST_INDEX;
                    case "getEntry" -> largeEntry((long) arguments[0]);
                    case "wait" -> {
                        waits.add(++lastWait);
                        yield lastWait;
                    }
                    case "removeWaiter" -> waits.remove((Long) arguments[0]);
                    default -> throw new UnsupportedOperationException(method.getName());
                });
    }

    private static LogEntry largeEntry(long index) {
        LogEntry entry = new LogEntry(EntryType.ENTRY_TYPE_DATA);
        entry.setId(new LogId(index, 1));
        entry.setData(new StandIn(index, 2 << 20).encode());
        return entry;
    }

    private long waitAtTheEnd(String replicator) {
        return log.wait(LAST_INDEX, (argument, _) -> woken.add(argument), replicator);
    }

    private void runLater() {
        while (!later.isEmpty()) {
            later.remove().run();
        }
    }

    /** JRaft begins no second wait, so the follower would get nothing until the next write. */
    @Test
    void aReplicatorThatWaitsAtTheEndIsWokenOnceIfAnEntryThatItRepeatsIsWithheld() {
        waitAtTheEnd("b");
        assertThat(later).isEmpty();

        assertThat(log.getEntry(2)).isNull();
        runLater();
        assertThat(woken).containsExactly("b");

        assertThat(log.getEntry(2)).isNull();
        runLater();
        assertThat(woken).containsExactly("b");
    }

    @Test
    void aWaitThatHasEndedIsNotWoken() {
        log.removeWaiter(waitAtTheEnd("b"));
        waitAtTheEnd("c");

        assertThat(log.getEntry(2)).isNull();
        runLater();

        assertThat(woken).containsExactly("c");
    }
}
