package dev.varve.replication.transport;

import java.io.IOException;
import java.util.concurrent.CompletableFuture;

/**
 * The answer to a call, for a caller that waits for it or ignores it. Fails with an {@link IOException} if there is no
 * answer.
 */
public final class CallFuture extends CompletableFuture<byte[]> implements CallCallback {

    @Override
    public void answered(byte[] body) {
        complete(body);
    }

    @Override
    public void failed(boolean unsent, String why) {
        completeExceptionally(new IOException(why));
    }
}
