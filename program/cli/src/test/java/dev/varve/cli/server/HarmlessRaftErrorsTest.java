package dev.varve.cli.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowable;

import ch.qos.logback.classic.spi.LoggingEvent;
import ch.qos.logback.classic.spi.ThrowableProxy;
import java.io.IOException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.RejectedExecutionException;
import org.junit.jupiter.api.Test;

class HarmlessRaftErrorsTest {

    private static boolean isHarmless(String message, Object argument) {
        LoggingEvent event = new LoggingEvent();
        event.setMessage(message);
        if (argument instanceof Throwable cause) {
            event.setThrowableProxy(new ThrowableProxy(cause));
        } else {
            event.setArgumentArray(new Object[] {argument});
        }
        return HarmlessRaftErrors.includes(event);
    }

    @Test
    void anUnreachableNodeIsHarmlessButASecondLeaderIsNot() {
        assertThat(isHarmless("Node {} start the replicator failed, peer={}.", "a"))
                .isTrue();
        assertThat(isHarmless("Another peer {} declares that it is the leader", "a"))
                .isFalse();
    }

    @Test
    void aChangeOfMembersFailsHarmlesslyOnlyIfTheLeaderSteppedDown() {
        String message = "Fail to run ConfigurationChangeDone, status: {}.";
        assertThat(isHarmless(message, "Status[EPERM<1008>: Leader stepped down]"))
                .isTrue();
        assertThat(isHarmless(message, "Status[EINTERNAL<1004>: Fail to append task.]"))
                .isFalse();
    }

    @Test
    void aTaskFailsHarmlesslyOnlyIfItsNodeStops() {
        ExecutorService stopped = Executors.newScheduledThreadPool(1);
        stopped.shutdown();
        String message = "Run timer failed.";
        assertThat(isHarmless(message, catchThrowable(() -> stopped.execute(() -> {}))))
                .isTrue();
        assertThat(isHarmless(message, new IllegalStateException(new InterruptedException())))
                .isTrue();
        assertThat(isHarmless(message, new IllegalStateException("Client service is uninitialized.")))
                .isTrue();
        assertThat(isHarmless(message, new RejectedExecutionException("rejected from pool[Running, pool size = 6]")))
                .isFalse();
        assertThat(isHarmless(message, new IllegalStateException(new IOException("Input/output error"))))
                .isFalse();
    }
}
