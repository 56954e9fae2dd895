package dev.varve.replication.transport;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.storage.io.Ticker;
import dev.varve.testkit.network.Conditions;
import dev.varve.testkit.network.FaultProxy;
import dev.varve.testkit.network.Framing;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Nodes connect although every handshake takes longer than the first time limit of the caller, or of both nodes. */
@Timeout(60)
class SlowConnectionTest {

    private static final int FIRST_MILLIS = 40;
    private static final long DELAY_MILLIS = 60;
    private static final int ATTEMPTS_MAX = 40;

    private final Peers peers = new Peers();
    private final List<String> failures = new ArrayList<>();

    @AfterEach
    void close() throws IOException {
        peers.close();
    }

    private RaftTransport start(String node, TransportSecurity security, int connectMillis) throws IOException {
        return peers.start(
                node, security, new TransportOptions(1 << 20, 16, 1 << 20, 256, connectMillis), Ticker.system());
    }

    private FaultProxy slowWayTo(TransportSecurity security, int connectMillis) throws IOException {
        RaftTransport b = start("b", security, connectMillis);
        b.handle(Echo.answering());
        FaultProxy proxy = new FaultProxy(b.address(), Framing.NONE, new SplittableRandom(1));
        proxy.set(Conditions.delayed(TimeUnit.MILLISECONDS.toNanos(DELAY_MILLIS), 0));
        return proxy;
    }

    private void failed(String why) {
        failures.add(why);
        assertThat(failures).hasSizeLessThan(ATTEMPTS_MAX);
    }

    private void assertOnlyTimeouts() {
        assertThat(failures)
                .isNotEmpty()
                .allSatisfy(words -> assertThat(words).contains("timed out").doesNotContain("cert", "TLS"));
    }

    @ParameterizedTest
    @ValueSource(ints = {FIRST_MILLIS, 15_000})
    void aLinkConnectsInTheEnd(int calleeMillis) throws Exception {
        Authority authority = new Authority();
        try (FaultProxy proxy = slowWayTo(authority.of("b"), calleeMillis)) {
            peers.move("b", proxy.address());
            RaftTransport a = start("a", authority.of("a"), FIRST_MILLIS);
            while (!a.connect("b")) {
                String trouble = a.trouble("b");
                if (!trouble.isEmpty() && !failures.contains(trouble)) {
                    failed(trouble);
                }
                LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(5));
            }
            assertThat(Peers.call(peers.client(a), "b", 7, 20_000)).isEqualTo(7);
        }
        assertOnlyTimeouts();
    }

    @ParameterizedTest
    @ValueSource(ints = {FIRST_MILLIS, 15_000})
    void anEnquiryIsAnsweredInTheEnd(int calleeMillis) throws Exception {
        Authority authority = new Authority();
        try (FaultProxy proxy = slowWayTo(authority.of("b"), calleeMillis)) {
            ClusterEnquiry enquiry = new ClusterEnquiry("a", authority.of("a"), FIRST_MILLIS);
            String cluster = null;
            while (cluster == null) {
                try {
                    cluster = enquiry.cluster("b", proxy.address());
                } catch (IOException e) {
                    failed(String.valueOf(e.getMessage()));
                }
            }
            assertThat(cluster).isEqualTo(Peers.CLUSTER);
        }
        assertOnlyTimeouts();
    }
}
