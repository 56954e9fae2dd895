package dev.varve.replication.transport;

import static org.assertj.core.api.Assertions.assertThat;

import com.alipay.sofa.jraft.rpc.InvokeCallback;
import com.alipay.sofa.jraft.rpc.RpcContext;
import com.alipay.sofa.jraft.rpc.RpcProcessor;
import com.alipay.sofa.jraft.rpc.RpcRequests.AppendEntriesRequest;
import com.alipay.sofa.jraft.rpc.RpcRequests.AppendEntriesResponse;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Executor;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Confirmations of a read are counted right, though JRaft looks at the answers of all peers through one closure. */
@Timeout(60)
class HeartbeatAnswersTest {

    private static final int ROUNDS = 300;
    private static final List<String> PEERS = List.of("b", "c", "d", "e");

    /** Confirms heartbeats, or refuses them. */
    private record Voter(boolean confirms) implements RpcProcessor<AppendEntriesRequest> {

        @Override
        public void handleRequest(RpcContext context, AppendEntriesRequest request) {
            context.sendResponse(AppendEntriesResponse.newBuilder()
                    .setTerm(request.getTerm())
                    .setSuccess(confirms)
                    .build());
        }

        @Override
        public String interest() {
            return AppendEntriesRequest.class.getName();
        }
    }

    /** Takes an answer and looks at it in two steps, as JRaft's closure does. */
    private static final class Round {
        private final AtomicInteger confirmed = new AtomicInteger();
        private final CountDownLatch answers = new CountDownLatch(PEERS.size());
        private volatile @Nullable AppendEntriesResponse response;

        InvokeCallback callback(Executor executor) {
            return new InvokeCallback() {
                @Override
                public void complete(@Nullable Object result, @Nullable Throwable error) {
                    if (error == null) {
                        response = (AppendEntriesResponse) result;
                        LockSupport.parkNanos(1);
                        AppendEntriesResponse seen = response;
                        if (seen != null && seen.getSuccess()) {
                            confirmed.incrementAndGet();
                        }
                    }
                    answers.countDown();
                }

                @Override
                public Executor executor() {
                    return executor;
                }
            };
        }
    }

    @Test
    void aRefusalNeverCountsAsAConfirmation() throws Exception {
        try (Peers peers = new Peers();
                ExecutorService one = Executors.newSingleThreadExecutor();
                ExecutorService other = Executors.newSingleThreadExecutor()) {
            NettyRpcClient client = peers.client(peers.start("a"));
            for (String peer : PEERS) {
                start(peers, peer);
            }
            AppendEntriesRequest heartbeat = AppendEntriesRequest.newBuilder()
                    .setGroupId("g")
                    .setServerId("a:0")
                    .setPeerId("b:0")
                    .setTerm(1)
                    .setPrevLogTerm(1)
                    .setPrevLogIndex(1)
                    .setCommittedIndex(1)
                    .build();
            for (int i = 0; i < ROUNDS; i++) {
                Round round = new Round();
                for (String peer : PEERS) {
                    Executor own = PEERS.indexOf(peer) % 2 == 0 ? one : other;
                    client.invokeAsync(Peers.endpoint(peer), heartbeat, round.callback(own), 10_000);
                }
                round.answers.await();
                assertThat(round.confirmed.get())
                        .as("confirmations in round %d", i)
                        .isLessThanOrEqualTo(1);
            }
        }
    }

    private static void start(Peers peers, String peer) throws IOException {
        peers.start(peer).handle(new Voter(peer.equals("b")));
    }
}
