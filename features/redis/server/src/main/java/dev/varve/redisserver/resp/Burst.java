package dev.varve.redisserver.resp;

import dev.varve.http.net.Intake;
import io.netty.buffer.ByteBuf;
import java.nio.charset.StandardCharsets;
import java.util.BitSet;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * The commands that a client sends until it has all replies. They may be one pipeline for the client, and many
 * {@link Pipeline}s for the server.
 *
 * <p>Some clients send all of them again after one {@code LOADING} or {@code NOAUTH}. So the connection holds such an
 * error back, with the replies behind it, while another command may still write. If one writes, the error becomes
 * {@code REFUSED} or {@code NOPERM}, which clients report for that command only. Used only on the event loop.
 */
final class Burst {

    /** Held replies are sent if no further reply has joined them for so long. Clients give up after three seconds. */
    private static final long PAUSE_NANOS = TimeUnit.MILLISECONDS.toNanos(500);

    private static final int HELD_BYTES_MAX = 4 * Pipeline.BYTES_MAX;

    // Each is as long as the word that it overwrites.
    private static final byte[] REFUSED = Errors.REFUSED.getBytes(StandardCharsets.US_ASCII);
    private static final byte[] NOPERM = "NOPERM ".getBytes(StandardCharsets.US_ASCII);

    private final RespConnection connection;

    /** Where the words of the held errors begin in the connection's gathered replies; null if none is held. */
    private @Nullable BitSet held;

    private long firstHeldNanos;
    private long lastHeldNanos;
    private boolean hadInput;

    private int unansweredWrites;

    /** Whether an answered write has taken effect, or may do so. */
    private boolean wrote;

    Burst(RespConnection connection) {
        this.connection = connection;
    }

    void writeBegan() {
        unansweredWrites++;
    }

    void writeAnswered() {
        unansweredWrites--;
    }

    /** Records that a write has taken effect, or may do so. */
    void wrote() {
        wrote = true;
    }

    /** Returns whether one of the commands that were read so far has written, or may do so. */
    boolean hasWrites() {
        return wrote || unansweredWrites > 0;
    }

    /** Holds back the {@code LOADING} or {@code NOAUTH} that begins at this index of the gathered replies. */
    void hold(int index) {
        if (held == null) {
            held = new BitSet();
            firstHeldNanos = connection.loop().now();
            hadInput = connection.reader().hasInput();
        }
        held.set(index + 1);
    }

    /** Records that a reply has been added to the gathered ones. */
    void replied() {
        if (held != null) {
            lastHeldNanos = connection.loop().now();
        }
    }

    boolean holdsReplies() {
        return held != null;
    }

    /** Returns whether replies are held, and commands were already waiting in the input when the first one failed. */
    boolean holdsForInput() {
        return held != null && hadInput;
    }

    /**
     * Gives the held errors their final words, if these are known or the replies cannot wait. Returns whether the
     * replies may be sent.
     *
     * @param moreBytes the size of a reply that is about to be added
     * @param closes whether no further command begins
     */
    boolean release(ByteBuf replies, int moreBytes, boolean closes) {
        BitSet errors = held;
        if (errors == null) {
            return true;
        }
        boolean mayWrite = hasWrites() || (!closes && hasMoreCommands());
        if (mayWrite && !wrote && !closes && mayHold((long) replies.readableBytes() + moreBytes)) {
            return false;
        } else if (mayWrite) {
            errors.stream().forEach(at -> replies.setBytes(at, replies.getByte(at) == 'L' ? REFUSED : NOPERM));
        }
        held = null;
        connection.plans().heldRepliesSent();
        return true;
    }

    private boolean mayHold(long bytes) {
        long now = connection.loop().now();
        return bytes <= Math.min(HELD_BYTES_MAX, connection.server().shareBytes())
                && now - lastHeldNanos < PAUSE_NANOS
                && now - firstHeldNanos < PlanRunner.WRITE_NANOS;
    }

    /** Begins the next burst if all commands are answered. */
    void endIfAnswered() {
        if (wrote && held == null && connection.allAnswered() && !hasMoreCommands()) {
            wrote = false;
        }
    }

    private boolean hasMoreCommands() {
        CommandReader reader = connection.reader();
        return reader.state() != Intake.State.HEAD || reader.hasInput() || connection.hasSkippedInput();
    }
}
