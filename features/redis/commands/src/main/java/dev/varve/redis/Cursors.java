package dev.varve.redis;

import org.jspecify.annotations.Nullable;

/** The cursors of {@code SCAN} in transactions and scripts. Any node can continue from them. Thread-safe. */
public interface Cursors {

    /** For a store that no server serves. Its scans must fit into one page. */
    Cursors NONE = new Cursors() {
        @Override
        public byte @Nullable [] find(String user, long cursor) {
            return null;
        }

        @Override
        public long advance(String user, long former, boolean isOfSameRun, byte @Nullable [] key) {
            if (key != null) {
                throw new CommandException("ERR only a server gives cursors; ask for all keys with a larger COUNT");
            }
            return 0;
        }
    };

    /** Returns the key after which a scan continues, or null if no node knows the cursor. May wait for another node. */
    byte @Nullable [] find(String user, long cursor);

    /**
     * Returns the next cursor of a scan, or 0 at its end.
     *
     * @param former the cursor with which the scan has come so far; 0 at its start
     * @param isOfSameRun whether the same run of the transaction or script has made that cursor
     * @param key the scan continues after this key; null if it is complete
     */
    long advance(String user, long former, boolean isOfSameRun, byte @Nullable [] key);
}
