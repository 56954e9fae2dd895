package dev.varve.sequencer;

import dev.varve.sequencer.collections.Generation;
import dev.varve.sequencer.collections.Head;
import dev.varve.sequencer.operations.Operation;
import dev.varve.storage.EarlyKeys;
import dev.varve.storage.StoreException;
import dev.varve.storage.io.DirectReads;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Looks up the keys and members that a command names, before the sequencer's lock. Its first run then only checks that
 * they have not changed. The lookups use only memory, and a limited number of them is made.
 */
final class EarlyLookups {

    /** Longer values are read by the run, which reserves memory for them. */
    private static final int VALUE_BYTES_MAX = 1 << 10;

    /** A score or a counter is read with its row. Most commands only replace a longer value. */
    private static final int ROW_BYTES_MAX = 32;

    private final EarlyKeys keys;

    /** The key that was looked up last. A pipeline often has many commands for one key. */
    private byte @Nullable [] lastKey;

    /** The rows of that key, or null unless it holds a large collection. */
    private @Nullable Generation lastRows;

    private EarlyLookups(EarlyKeys keys) {
        this.keys = keys;
    }

    /** Returns the keys for the first run of a command, or null if there is nothing to look up. */
    static @Nullable EarlyKeys make(Command command, StateReader state, @Nullable DirectReads reads) {
        EarlyKeys keys = command.operations().isEmpty() && command.conditions().isEmpty() ? null : state.earlyKeys();
        if (keys == null) {
            return null;
        }
        if (command.operations().size() > 1) {
            state.keys().expect(command.keys());
        }
        DirectReads.begin(reads);
        try {
            new EarlyLookups(keys).lookUp(command);
        } catch (StoreException e) {
            // The run meets the same failure if it needs the key.
        } finally {
            DirectReads.end(reads);
        }
        return keys;
    }

    private void lookUp(Command command) {
        for (int i = 0; i < command.conditions().size() && !keys.isFull(); i++) {
            Condition condition = command.conditions().get(i);
            lookUp(condition.key(), condition instanceof Condition.ValueIs);
        }
        for (int i = 0; i < command.operations().size() && !keys.isFull(); i++) {
            Operation operation = command.operations().get(i);
            if (operation.share() == null) { // A script may not use the keys that it names.
                lookUp(operation);
            }
        }
    }

    private void lookUp(Operation operation) {
        List<byte[]> named = operation.keys();
        boolean withValue = !operation.keysWithValue().isEmpty();
        for (int i = 0; i < named.size() && !keys.isFull(); i++) {
            lookUp(named.get(i), withValue);
        }
        Generation rows = named.size() == 1 ? lastRows : null;
        if (rows != null) {
            for (byte[] suffix : operation.suffixes(EarlyKeys.LOOKUPS_MAX)) {
                keys.lookUpRow(rows.rowKey(suffix), ROW_BYTES_MAX);
            }
        }
    }

    private void lookUp(byte[] key, boolean withValue) {
        if (!Arrays.equals(key, lastKey)) {
            byte[] stored = keys.lookUpKey(key, withValue ? VALUE_BYTES_MAX : -1);
            Head head = stored == null ? null : Head.decode(stored);
            lastKey = key;
            lastRows = head == null || head.isSmall() ? null : new Generation(key, head.generation());
        }
    }
}
