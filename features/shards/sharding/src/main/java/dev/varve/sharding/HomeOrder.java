package dev.varve.sharding;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.nio.ByteBuffer;
import java.util.Comparator;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import java.util.PriorityQueue;
import java.util.Queue;
import java.util.function.ToIntFunction;
import org.jspecify.annotations.Nullable;

/**
 * Keeps the order of the writes that have the same home key, while a split moves that key. <b>The unanswered writes of
 * a key are all in one shard.</b> When the key has moved, its further writes wait until the former shard has answered
 * or returned all of them. They then go to the new shard in the order of their submission. Other keys are not held up.
 * Thread-safe.
 */
final class HomeOrder {

    /** Stands for the shard of a line from which a write has returned. */
    private static final int LEFT = -1;

    /** A write from its submission to its end. */
    abstract static class Write {

        private final byte[] home;
        private long number;
        private @Nullable Line line;

        Write(byte[] home) {
            this.home = home;
        }

        byte[] home() {
            return home;
        }

        /** Hands the write to a shard. {@link #ended} or {@link #returned} follows, perhaps within this call. */
        abstract void send(int shard);
    }

    /** The writes of one key. Guarded by the monitor. */
    private static final class Line {

        /** Where the sent writes are. */
        int shard;

        int sent;

        /** Whether a thread sends the held writes. */
        boolean sending;

        final Queue<Write> held = new PriorityQueue<>(1, Comparator.comparingLong(write -> write.number));

        boolean mayGoTo(int target) {
            return sent == 0 || shard == target;
        }
    }

    private final ToIntFunction<byte[]> shardWith;

    @GuardedBy("this")
    private final Map<ByteBuffer, Line> lines = new HashMap<>();

    @GuardedBy("this")
    private long submitted;

    /** @param shardWith returns the shard that has a key, as far as this node knows */
    HomeOrder(ToIntFunction<byte[]> shardWith) {
        this.shardWith = shardWith;
    }

    /** Sends a write, now or when its turn has come. */
    void submit(Write write) {
        int shard;
        synchronized (this) {
            Line line = lines.computeIfAbsent(ByteBuffer.wrap(write.home), _ -> new Line());
            write.line = line;
            write.number = ++submitted;
            shard = shardWith.applyAsInt(write.home);
            if (line.sending || !line.held.isEmpty() || !line.mayGoTo(shard)) {
                line.held.add(write);
                return;
            }
            line.shard = shard;
            line.sent++;
        }
        write.send(shard);
    }

    /** Called when a write that was sent has its outcome. */
    void ended(Write write) {
        leave(write, false);
    }

    /** Called when a write that was sent must go to another shard. */
    void returned(Write write) {
        leave(write, true);
    }

    private void leave(Write write, boolean again) {
        Line line;
        synchronized (this) {
            line = Objects.requireNonNull(write.line);
            line.sent--;
            if (again) {
                line.shard = LEFT;
                line.held.add(write);
            }
            if (line.sending) {
                return;
            }
            line.sending = true;
        }
        sendHeld(line, write.home);
    }

    private void sendHeld(Line line, byte[] key) {
        while (true) {
            Write next;
            int shard;
            synchronized (this) {
                shard = line.held.isEmpty() ? LEFT : shardWith.applyAsInt(key);
                if (line.held.isEmpty() || !line.mayGoTo(shard)) {
                    line.sending = false;
                    if (line.sent == 0) {
                        lines.remove(ByteBuffer.wrap(key));
                    }
                    return;
                }
                next = line.held.remove();
                line.shard = shard;
                line.sent++;
            }
            next.send(shard);
        }
    }

    /** Returns how many keys have writes that have not ended. */
    synchronized int keys() {
        return lines.size();
    }
}
