package dev.varve.sequencer;

/**
 * The load of a sequencer at one moment.
 *
 * @param commandsInFlight commands that are not answered yet
 * @param bytesInFlight bytes of their keys and values
 * @param waitingCommands commands in flight that are not decided yet. They wait for a slow run, a commit, or an
 *     earlier command on one of their keys
 * @param heldKeys keys with an uncommitted write or a waiting command
 * @param coldReads reads for which a slow run has waited for the disk, since the start
 * @param expiry what this node knows of deadlines, while it leads
 * @param sweptCollections replaced collections whose rows this node has deleted since the start
 */
public record SequencerStats(
        int commandsInFlight,
        long bytesInFlight,
        int waitingCommands,
        int heldKeys,
        long coldReads,
        KeyExpiry.Stats expiry,
        long sweptCollections) {}
