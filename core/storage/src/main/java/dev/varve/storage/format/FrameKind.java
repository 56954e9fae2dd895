package dev.varve.storage.format;

/**
 * The kinds of frames. Codes never change. A code with the high bit set is <em>critical</em>: a reader that does not
 * know it must refuse the log, since skipping the frame would lose a change. An unknown code without the high bit may
 * be skipped.
 */
public final class FrameKind {

    /** Sets a key. */
    public static final byte PUT = (byte) 0x81;
    /** Deletes a key. It has a value of one byte if its write lists its keyspace events, and otherwise none. */
    public static final byte DELETE = (byte) 0x82;
    /**
     * Deletes all keys of the frame's keyspace from its key (inclusive) to its value (exclusive; empty means no upper
     * bound). Keys that earlier client writes set are deleted. Keys that the same client write sets stay. Deletes
     * nothing if the key is not less than the value. In the keyspace of users it also deletes the rows of these keys.
     */
    public static final byte RANGE_DELETE = (byte) 0x83;
    /** A part of a value that is too large for one record. The key is the chunk's id. Reserved. */
    public static final byte CHUNK = (byte) 0x84;
    /** Bytes that the log does not interpret, such as a Raft configuration. */
    public static final byte OPAQUE = (byte) 0x85;

    /** Begins a record that is a part of a large write: see {@link WriteParts}. */
    public static final byte PART = (byte) 0x86;

    /** Begins the record that makes the preceding parts a client write. */
    public static final byte COMMIT = (byte) 0x87;

    /** Begins an entry in a sharded cluster: see {@link RevisionFrame}. */
    public static final byte REVISION = (byte) 0x88;

    /** Names the {@link CommitRevision} of its write. */
    public static final byte COMMIT_REVISION = (byte) 0x89;

    /** Makes its write a split: see {@link SplitMark}. */
    public static final byte SPLIT = (byte) 0x8a;

    /** The request id of the client write that starts here. The key is the id, the value its fingerprint. Reserved. */
    public static final byte REQUEST = 0x06;
    /** A published message. The key is the channel, the value the message. The index skips it. */
    public static final byte MESSAGE = 0x07;

    /** Stands for a client write that changes nothing. In a slice it begins a write: {@code docs/formats/shards.md}. */
    public static final byte STEP = 0x08;

    private FrameKind() {}

    /** True if this version does not know the kind and must not skip it. */
    public static boolean isUnsupported(byte kind) {
        return kind < 0 && (kind < PUT || kind == CHUNK || kind > SPLIT);
    }

    /** True if a frame counts as data on a full disk. An event does not, since a delete must be able to have one. */
    public static boolean addsData(byte kind, int keyspace) {
        return (kind == PUT && keyspace != Frames.SYSTEM) || (kind == MESSAGE && keyspace != Frames.EVENTS);
    }

    /** True for the kinds that only a sharded cluster writes. */
    static boolean isOfShards(byte kind) {
        return kind >= REVISION && kind <= SPLIT;
    }
}
