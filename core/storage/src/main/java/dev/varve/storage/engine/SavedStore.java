package dev.varve.storage.engine;

import dev.varve.storage.files.LogOwner;
import dev.varve.storage.files.StateOptions;
import dev.varve.storage.files.StoreDirectory;
import dev.varve.storage.io.Environment;
import dev.varve.storage.io.OverlayFiles;
import dev.varve.storage.log.LogEntry;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Path;

/**
 * Reads a {@linkplain dev.varve.storage.files.SavedCopy saved copy} of a replica. It is opened on {@link OverlayFiles},
 * so its files stay unchanged, also those that it shares with a running store. Used by one thread.
 */
public final class SavedStore implements Closeable {

    private final OverlayFiles overlay;
    private final StateMachine state;

    private SavedStore(OverlayFiles overlay, StateMachine state) {
        this.overlay = overlay;
        this.state = state;
    }

    /**
     * Opens a copy at its checkpoint.
     *
     * @param scratch a directory for the end of the log, and for the tables of the applied entries
     */
    public static SavedStore open(Environment machine, Path copy, Path scratch, StateOptions options)
            throws IOException {
        OverlayFiles overlay = new OverlayFiles(machine, copy, scratch);
        try {
            Environment above = new Environment(overlay, machine.ticker(), machine.wallClock(), machine.random())
                    .with(machine.fileCache());
            StoreDirectory directory = StoreDirectory.open(above, copy, () -> {
                throw new IOException("it has no manifest");
            });
            StateMachine state = StateOpening.open(directory, options, LogOwner.GROUP, StoreRestore.UNOBSERVED);
            state.stopMerges(); // They would only fill the scratch directory.
            return new SavedStore(overlay, state);
        } catch (IOException | RuntimeException | Error e) {
            try (overlay) {
                throw e;
            }
        }
    }

    /** Returns the state. It has a {@linkplain StateMachine#pendingSplit pending split} if its last entry is one. */
    public StateMachine state() {
        return state;
    }

    /** Applies the next entry, committed or not. Links no child of a split. Returns false at the end of the log. */
    public boolean applyNext() throws IOException {
        long index = state.appliedIndex() + 1;
        if (index > state.log().lastIndex()) {
            return false;
        }
        LogEntry entry = state.log().entry(index);
        if (entry == null) {
            throw new IOException("its log lacks entry " + index);
        }
        state.skipSplit();
        state.apply(entry, state.log().position(index));
        state.publish();
        return true;
    }

    @Override
    public void close() throws IOException {
        try (overlay) {
            state.close();
        }
    }
}
