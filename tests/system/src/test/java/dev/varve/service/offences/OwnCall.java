package dev.varve.service.offences;

import dev.varve.replication.transport.CallFuture;
import dev.varve.replication.transport.RaftTransport;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/** Calls a node without {@code Peers}, and waits without the ticker. It is never run. */
public final class OwnCall {
    OwnCall() {}

    CompletableFuture<byte[]> ask(RaftTransport transport) {
        CallFuture answer = new CallFuture();
        transport.call("a", 0, new byte[0], 1, answer);
        return answer.orTimeout(1, TimeUnit.SECONDS);
    }
}
