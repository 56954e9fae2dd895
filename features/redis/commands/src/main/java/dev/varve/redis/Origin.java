package dev.varve.redis;

import dev.varve.sequencer.operations.EncodedOperation;
import dev.varve.sequencer.users.User;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import org.jspecify.annotations.Nullable;

/**
 * The node of the client whose call may publish. The leader runs the call, and adds the subscribers of that node to its
 * own count. A call from a node without subscribers has no origin.
 *
 * @param receivers the subscriptions on that node that get the call's message; or {@link #UNCOUNTED}
 */
public record Origin(String node, long receivers) {

    /** The leader has to ask for the count, as for a script, whose channels only the run shows. */
    public static final long UNCOUNTED = -1;

    private static final byte[] NONE = {};

    /** A call that may publish. */
    public interface Publisher {

        /** Returns this call with its origin, if it needs one. */
        EncodedOperation from(Source source);
    }

    /** Gives the calls of one write their origins. It counts only as much as an event loop can afford. */
    public static final class Source {

        private static final int STEPS_PER_WRITE = 1 << 15;
        private static final int STEPS_PER_CALL = 64;

        private final Audience audience;
        private final Origin uncounted;
        private final User user;
        private long stepsLeft = STEPS_PER_WRITE;

        private static final class TooMuchWork extends RuntimeException {
            private static final long serialVersionUID = 1L;

            TooMuchWork() {
                super("the patterns take too long for an event loop", null, false, false);
            }
        }

        private Source(Audience audience, String node, User user) {
            this.audience = audience;
            this.uncounted = new Origin(node, UNCOUNTED);
            this.user = user;
        }

        /** Returns the source for a user's write, or null if its calls need no origin. */
        public static @Nullable Source of(RedisNode node, User user) {
            String name = node.audience().originName();
            return name == null ? null : new Source(node.audience(), name, user);
        }

        public Origin uncounted() {
            return uncounted;
        }

        /** Returns the origin of {@code PUBLISH} or {@code SPUBLISH}. */
        Origin of(RedisCommand command, Arguments arguments) {
            stepsLeft += STEPS_PER_CALL;
            try {
                return new Origin(
                        uncounted.node, audience.receivers(Publishing.expected(command, arguments, user), this::spend));
            } catch (TooMuchWork e) {
                return uncounted;
            }
        }

        private void spend(int steps) {
            if (steps > stepsLeft) {
                throw new TooMuchWork();
            }
            stepsLeft -= steps;
        }
    }

    /** Returns the optional end of an encoded call. */
    public static byte[] encode(@Nullable Origin origin) {
        if (origin == null) {
            return NONE;
        }
        byte[] name = origin.node.getBytes(StandardCharsets.US_ASCII);
        return ByteBuffer.allocate(1 + name.length + Long.BYTES)
                .put((byte) name.length)
                .put(name)
                .putLong(origin.receivers)
                .array();
    }

    /** Reads the optional end of an encoded call. */
    public static @Nullable Origin decode(ByteBuffer in) {
        if (!in.hasRemaining()) {
            return null;
        }
        byte[] name = new byte[Byte.toUnsignedInt(in.get())];
        in.get(name);
        return new Origin(new String(name, StandardCharsets.US_ASCII), in.getLong());
    }
}
