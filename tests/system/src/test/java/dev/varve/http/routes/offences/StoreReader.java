package dev.varve.http.routes.offences;

import dev.varve.storage.Store;

/** A protocol that bypasses the service. It is never run. */
public final class StoreReader {
    private StoreReader() {}

    static long revision(Store store) {
        return store.revision();
    }
}
