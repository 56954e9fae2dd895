package dev.varve.storage.format;

/**
 * The rows of users in the system keyspace. A store does not interpret them, but reports when one changes. Their format
 * is described in {@code docs/formats/requests.md}.
 */
public final class UserRows {

    /** The first byte of their keys. */
    public static final byte KIND = 3;

    /** The first byte of the keys of the libraries of Redis functions. A node holds them in memory with the users. */
    public static final byte LIBRARIES = 32;

    /** The key of the setting for keyspace events, which a node holds in the same way. */
    public static final byte EVENTS = 33;

    /** The first byte of the keys of quotas, which a node holds in the same way. */
    public static final byte QUOTAS = 34;

    private UserRows() {}

    /** True if the current frame of a cursor may change the row of a user, a library, a quota or a setting. */
    public static boolean changesTable(FrameCursor frame) {
        return frame.keyspace() == Frames.SYSTEM
                && (changedBy(frame)
                        || changedBy(frame, LIBRARIES)
                        || changedBy(frame, EVENTS)
                        || changedBy(frame, QUOTAS));
    }

    /** True if the current frame of a cursor may change the row of a user. */
    public static boolean changedBy(FrameCursor frame) {
        return changedBy(frame, KIND);
    }

    private static boolean changedBy(FrameCursor frame, byte kind) {
        if (frame.keyspace() != Frames.SYSTEM || frame.keyLength() == 0) {
            return false;
        }
        int first = Byte.toUnsignedInt(frame.payload().get(frame.keyOffset()));
        return switch (frame.kind()) {
            case FrameKind.PUT, FrameKind.DELETE -> first == kind;
            case FrameKind.RANGE_DELETE ->
                first <= kind
                        && (frame.valueLength() == 0
                                || Byte.toUnsignedInt(frame.payload().get(frame.valueOffset())) >= kind);
            default -> false;
        };
    }
}
