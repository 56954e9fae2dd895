package dev.varve.storage.engine;

import dev.varve.storage.files.StateListener;
import dev.varve.storage.maintenance.WritePacer;

/** How clients use one store. Thread-safe. */
record StoreUse(StateListener listener, VisibleState visible, WritePacer pacer) {

    /** A number that grows with their point reads and writes. */
    long requests() {
        return listener.load();
    }

    /** See {@link VisibleState#lookups}. */
    long lookups() {
        return visible.lookups();
    }

    /** See {@link VisibleState#valueLoad}. */
    long valueLoad() {
        return visible.valueLoad();
    }
}
