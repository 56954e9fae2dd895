package dev.varve.sequencer;

import dev.varve.sequencer.operations.EncodedOperation;
import dev.varve.sequencer.operations.Expiry;
import dev.varve.sequencer.operations.Operation;
import dev.varve.sequencer.users.User;
import dev.varve.storage.Mutation;
import dev.varve.storage.StoreException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.Arrays;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * The name of a request. It identifies repetitions, so the request takes effect only once: see {@link RequestRecord}.
 * The arrays are not copied and must not be modified.
 *
 * @param origin who chose the name
 * @param name the name under which the request is remembered
 * @param mark two requests with the same name are the same request if their marks are equal
 * @param isLocal whether no copy of the request has left this node, so that none can arrive late. Such a request needs
 *     no row if it changes nothing
 */
public record RequestId(Origin origin, byte[] name, byte[] mark, boolean isLocal) {

    /** Ends the user in the name of a request. No name contains it. */
    static final char USER_END = 0;

    private static final int FINGERPRINT_BYTES = 16;

    /** Who chose the name of a request. The numbers are stored on disk and never change. */
    public enum Origin {
        /** A client, with {@code Idempotency-Key}. The mark is a fingerprint of the command. */
        CLIENT(1),
        /**
         * A node that forwards commands. It has a fixed number of slots and uses each for one request at a time. The
         * mark is the request's number. A request with a higher number replaces one with a lower number.
         */
        NODE(2);

        private final int number;

        Origin(int number) {
            this.number = number;
        }

        /** Returns the number that stands for this origin in file and message formats. */
        public int number() {
            return number;
        }

        /** Returns the origin with this number, or null. */
        public static @Nullable Origin of(int number) {
            return number == CLIENT.number ? CLIENT : number == NODE.number ? NODE : null;
        }
    }

    public RequestId(Origin origin, byte[] name, byte[] mark) {
        this(origin, name, mark, false);
    }

    /** Returns this name for a request that stays on this node, or for one that leaves it. */
    public RequestId local(boolean stays) {
        return new RequestId(origin, name, mark, stays);
    }

    /**
     * Creates the identity of a command that a client named. Each user has names of its own. Requests of
     * {@code anonymous} have the name that the client gave, those of others the user and a zero byte in front of it.
     */
    public static RequestId ofClient(byte[] key, Command command) {
        String user = command.sender().user();
        if (user.equals(User.ANONYMOUS)) {
            return new RequestId(Origin.CLIENT, key, fingerprint(command));
        }
        byte[] owner = (user + USER_END).getBytes(StandardCharsets.US_ASCII);
        byte[] name = Arrays.copyOf(owner, owner.length + key.length);
        System.arraycopy(key, 0, name, owner.length, key.length);
        return new RequestId(Origin.CLIENT, name, fingerprint(command));
    }

    /**
     * Creates the identity of a command that a node forwards.
     *
     * @param session a random number, chosen when the node started
     * @param number a number higher than that of every earlier command in this slot
     */
    public static RequestId ofNode(long session, int slot, long number) {
        byte[] name = ByteBuffer.allocate(Long.BYTES + Short.BYTES)
                .putShort((short) slot)
                .putLong(session)
                .array();
        return new RequestId(
                Origin.NODE,
                name,
                ByteBuffer.allocate(Long.BYTES).putLong(number).array());
    }

    /** Returns whether a request that was remembered under this name with the given mark is this request. */
    boolean isMarked(byte[] remembered) {
        return Arrays.equals(mark, remembered);
    }

    /** Returns whether this request replaces the remembered request with the given mark. */
    boolean replaces(byte[] remembered) {
        return origin == Origin.NODE && Arrays.compareUnsigned(mark, remembered) > 0;
    }

    /** Returns the failure for a request whose name belongs to another remembered request. */
    StoreException notTheSame() {
        return switch (origin) {
            case CLIENT ->
                new StoreException(
                        StoreException.Kind.REQUEST_REUSED,
                        "this Idempotency-Key was already used for a different request, or its slot for a newer one;"
                                + " nothing was written");
            case NODE ->
                new StoreException(
                        StoreException.Kind.OUTCOME_UNKNOWN,
                        "a later request of the same node was already processed; the outcome of this one is unknown");
        };
    }

    /** Hashes a command. Stores keep the hash, so the names of the kinds never change. */
    private static byte[] fingerprint(Command command) {
        MessageDigest digest;
        try {
            digest = MessageDigest.getInstance("SHA-256");
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException("every Java has SHA-256", e);
        }
        for (Condition condition : command.conditions()) {
            switch (condition) {
                case Condition.Exists is -> add(digest, "Exists", is.key());
                case Condition.Absent is -> add(digest, "Absent", is.key());
                case Condition.RevisionIs is -> add(digest, "RevisionIs", is.key(), bytes(is.revision()));
                case Condition.ValueIs is -> add(digest, "ValueIs", is.key(), is.value());
                case Condition.Unchanged is -> {
                    add(digest, "Unchanged", is.key(), bytes(is.revision()));
                    add(digest, is.range().end());
                }
            }
        }
        for (Mutation mutation : command.changes().mutations()) {
            switch (mutation) {
                case Mutation.Put put -> add(digest, "Put", put.key(), put.value());
                case Mutation.PutUntil put -> add(digest, "PutUntil", put.key(), put.value());
                case Mutation.Delete delete -> add(digest, "Delete", delete.key());
                case Mutation.DeleteRange delete -> {
                    add(digest, "DeleteRange");
                    add(digest, delete.range().start());
                    add(digest, delete.range().end());
                }
            }
        }
        boolean aborts = command.onFailure() == Command.OnFailure.ABORT;
        for (Operation operation : command.operations()) {
            switch (operation) {
                case Operation.Add add
                when aborts && add.ifNew().equals(Expiry.NEVER) -> add(digest, "Increment", add.key(), bytes(add.by()));
                case Operation.Add add
                when aborts -> add(digest, "ExpiringIncrement", add.key(), bytes(add.by()), bytes(add.ifNew()));
                case Operation.Set set
                when aborts && set.isExpiringPut() ->
                    add(
                            digest,
                            "ExpiringPut",
                            set.key(),
                            set.value(),
                            bytes(set.expiry().encode()));
                case Operation.Set set
                when aborts && set.isUnconditional() -> add(digest, "Set", set.key(), set.value(), bytes(set.expiry()));
                case Operation.Expire expire
                when aborts && expire.isUnconditional() -> add(digest, "Expire", expire.key(), bytes(expire.expiry()));
                case Operation.Delete delete
                when aborts && delete.isUnconditional() -> add(digest, "DeleteInOrder", delete.key());
                case Operation.DeleteRange delete
                when aborts -> {
                    add(digest, "DeleteRangeInOrder");
                    add(digest, delete.range().start());
                    add(digest, delete.range().end());
                }
                case UploadStep.Finish finish
                when aborts -> { // A repetition has another generation.
                    add(digest, "Upload", finish.key(), bytes(finish.timeToLiveMicros()));
                    add(digest, Objects.requireNonNull(finish.digest()));
                }
                case EncodedOperation encoded when aborts -> add(digest, "Encoded", encoded.encode());
                default -> throw new IllegalArgumentException("the result of this operation cannot be remembered");
            }
        }
        return Arrays.copyOf(digest.digest(), FINGERPRINT_BYTES);
    }

    private static byte[] bytes(Expiry expiry) {
        return expiry.equals(Expiry.NEVER) ? new byte[0] : bytes(expiry.encode());
    }

    private static byte[] bytes(long number) {
        return ByteBuffer.allocate(Long.BYTES).putLong(number).array();
    }

    private static void add(MessageDigest digest, String kind, byte[]... parts) {
        add(digest, kind.getBytes(StandardCharsets.UTF_8));
        for (byte[] part : parts) {
            add(digest, part);
        }
    }

    private static void add(MessageDigest digest, byte @Nullable [] part) {
        digest.update(ByteBuffer.allocate(Integer.BYTES)
                .putInt(part == null ? -1 : part.length)
                .array());
        if (part != null) {
            digest.update(part);
        }
    }
}
