package dev.varve.redis.script;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.sequencer.sharing.Tenant;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(value = 120, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class ScriptMemoryTest {

    private static final Tenant APP = Tenant.user("app");
    private static final Tenant GREEDY = Tenant.user("greedy");

    private final ScriptMemory memory = new ScriptMemory(1 << 20);

    @Test
    void aScriptDoesNotWaitBehindAllScriptsOfAnotherTenant() throws Exception {
        List<Tenant> served = new CopyOnWriteArrayList<>();
        memory.awaitReserve(GREEDY, () -> {});
        try (ExecutorService threads = Executors.newCachedThreadPool()) {
            for (int i = 0; i <= 10; i++) {
                Tenant tenant = i < 10 ? GREEDY : APP;
                CountDownLatch waits = new CountDownLatch(1);
                threads.execute(() -> {
                    memory.awaitReserve(tenant, waits::countDown);
                    served.add(tenant);
                    memory.releaseReserve(tenant);
                });
                waits.await();
            }
            memory.releaseReserve(GREEDY);
        }

        assertThat(served).hasSize(11);
        assertThat(served.subList(0, 2)).contains(APP);
    }

    @Test
    void aWaitThatIsEndedLeavesTheReserveToTheNextScript() {
        memory.awaitReserve(GREEDY, () -> {});

        assertThatThrownBy(() -> memory.awaitReserve(APP, () -> {
                    throw RunLimits.exceeded("too late");
                }))
                .hasMessageContaining("too late");
        memory.releaseReserve(GREEDY);
        memory.awaitReserve(GREEDY, () -> {});
    }
}
