package dev.varve.storage;

/**
 * A part of a client write, as {@link Changes#events} reports it to the modules of the server. The caller may keep the
 * arrays.
 *
 * @hidden
 */
@SuppressWarnings("InvalidBlockTag") // Javadoc takes @hidden on types.
public sealed interface Event {

    /** A string was set, or keys of any type were deleted. */
    record Plain(Change change) implements Event {}

    /**
     * A collection was created or changed.
     *
     * @param value its attributes and its head
     */
    record Head(byte[] key, byte[] value) implements Event {}

    /** A message was published. */
    record Message(byte[] channel, byte[] message, boolean sharded) implements Event {}
}
