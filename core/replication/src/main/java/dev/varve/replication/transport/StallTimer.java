package dev.varve.replication.transport;

import io.netty.channel.Channel;
import java.io.IOException;
import java.util.concurrent.TimeUnit;

/**
 * Ends a connection that stops in the middle of a large frame. The frame holds memory for which other work may wait,
 * and TCP never reports a peer that is only frozen. A receiver that pauses on purpose has not stopped. Confined to the
 * event loop.
 */
final class StallTimer {

    private static final int LOOK_MILLIS_MIN = 2000;

    /** Several looks, so that a pause of this node alone ends no connection. */
    private static final int LOOKS = 3;

    private final Channel channel;
    private final int lookMillis;
    private final boolean isOfInput;
    private boolean inFrame;
    private boolean scheduled;
    private int idleLooks;

    private StallTimer(Channel channel, TransportOptions options, boolean isOfInput) {
        this.channel = channel;
        this.lookMillis = Math.max(LOOK_MILLIS_MIN, options.patienceMillis());
        this.isOfInput = isOfInput;
    }

    /** Returns the timer for the frames that a connection receives. */
    static StallTimer ofInput(Channel channel, TransportOptions options) {
        return new StallTimer(channel, options, true);
    }

    /** Returns the timer for the frames that a connection sends. */
    static StallTimer ofOutput(Channel channel, TransportOptions options) {
        return new StallTimer(channel, options, false);
    }

    /** Notes that the peer has sent something. It is not frozen, even if it does not read. */
    void heard() {
        idleLooks = 0;
    }

    /** Notes that a frame has begun, or has advanced. */
    void advance() {
        inFrame = true;
        idleLooks = 0;
        if (!scheduled) {
            schedule();
        }
    }

    /** Notes that the frame has ended. */
    void stop() {
        inFrame = false;
    }

    private void schedule() {
        scheduled = true;
        var _ = channel.eventLoop().schedule(this::look, lookMillis, TimeUnit.MILLISECONDS);
    }

    /** A connection also pauses while its peer takes no answers. That is the peer's stall. */
    private boolean isPaused() {
        return isOfInput && !channel.config().isAutoRead() && channel.isWritable();
    }

    private void look() {
        scheduled = false;
        if (!inFrame || !channel.isOpen()) {
            return;
        } else if (isPaused()) {
            advance();
            return;
        } else if (idleLooks++ < LOOKS) {
            schedule();
            return;
        }
        channel.pipeline()
                .fireExceptionCaught(
                        new IOException("a large message has not advanced for " + LOOKS * lookMillis + " ms"));
        TlsCredentials.abort(channel);
    }
}
