package dev.varve.replication.group;

import dev.varve.sequencer.Command;
import java.util.Arrays;
import java.util.BitSet;

/**
 * One pass of the {@link CommandRouter} over its waiting commands, while a long command and the commands behind it
 * take all places for forwarding. It finds the commands that may take a spare place: those that share no key with a
 * command that they would overtake. Not thread-safe.
 */
final class Overtaking {

    /** The number of spare places. Scripts may be slow themselves, so they get only the first half. */
    static final int PLACES = 256;

    /** Only one larger command at a time gets a spare place, which bounds the bytes there. */
    static final int SMALL_BYTES_MAX = 16 << 10;

    /** Bounds the time of a pass. */
    private static final int KEYS_MAX = 1 << 17;

    private static final int HASH_BITS = 20;

    /** The hashes of the keys whose commands are overtaken. A collision only makes a command wait. */
    private final BitSet heldKeys = new BitSet();

    private long keysLeft = KEYS_MAX;

    /** The position of the last command that this pass has judged, in the order of arrival. */
    long position;

    static boolean hasScript(Command command) {
        return command.has(operation -> operation.extraNanos() > 0);
    }

    /** Returns whether no further command may overtake. */
    boolean isOver() {
        return keysLeft <= 0;
    }

    /** Keeps later commands on the same keys behind a command. None overtakes a change of a range or of users. */
    void holdKeysOf(Command command) {
        if (isOver() || reachesBeyondKeys(command)) {
            keysLeft = 0;
            return;
        }
        for (byte[] key : command.keys()) {
            if (--keysLeft <= 0) {
                return;
            }
            heldKeys.set(hash(key));
        }
    }

    /** @param takenPlaces how many spare places are in use */
    boolean allows(Command command, int takenPlaces) {
        return (takenPlaces < PLACES / 2 || !hasScript(command))
                && !reachesBeyondKeys(command)
                && command.keys().stream().noneMatch(key -> heldKeys.get(hash(key)));
    }

    /** Returns the sorted hashes of a command's keys; none if it reaches beyond its keys. */
    static int[] keyHashes(Command command) {
        return reachesBeyondKeys(command)
                ? new int[0]
                : command.keys().stream().mapToInt(Arrays::hashCode).sorted().toArray();
    }

    private static boolean reachesBeyondKeys(Command command) {
        return command.users() != null
                || command.deletesAll()
                || !command.heldRanges().isEmpty();
    }

    private static int hash(byte[] key) {
        return (Arrays.hashCode(key) * 0x9E3779B9) >>> (Integer.SIZE - HASH_BITS);
    }
}
