package dev.varve.testkit;

import dev.varve.storage.Store;
import dev.varve.storage.format.FileKind;
import dev.varve.storage.format.FileName;
import dev.varve.storage.io.Ticker;
import dev.varve.storage.manifest.ManifestState;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.HashSet;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;

/** Waits for the background threads of an open store, so that a test can list, measure, copy or damage its files. */
public final class QuietStore {

    private static final long PATIENCE_NANOS = TimeUnit.MINUTES.toNanos(1);

    private QuietStore() {}

    /**
     * Waits until no flush runs, no merge is due, the replaced tables and value segments are deleted, and the spare
     * segment exists. Nobody may write meanwhile, and the disk must have space for the spare segment. Work that depends
     * on time, such as an idle flush, can still start later.
     */
    public static void await(Store store) {
        long begin = Ticker.system().nanos();
        try {
            while (!isQuiet(store)) {
                if (Ticker.system().nanos() - begin > PATIENCE_NANOS) {
                    throw new AssertionError("the files of " + store.directory() + " still change after a minute");
                }
                LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(1));
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static boolean isQuiet(Store store) throws IOException {
        if (store.stats().memtables() > 1) {
            return false;
        }
        store.state().awaitMerged();
        return hasSpare(store) && !hasReplacedFiles(store);
    }

    /** The manifest names the spare segment before the log uses it. */
    private static boolean hasSpare(Store store) {
        return store.state().manifestState().segments().stream()
                .anyMatch(id -> store.state().log().segments().find(id) == null);
    }

    private static boolean hasReplacedFiles(Store store) throws IOException {
        ManifestState state = store.state().manifestState();
        Set<Long> named = new HashSet<>();
        state.tables().forEach(table -> named.add(table.id()));
        state.values().forEach(values -> named.add(values.id()));
        return FileName.parseAll(store.state().environment().files().list(store.directory())).stream()
                .filter(name -> name.kind() == FileKind.TABLE || name.kind() == FileKind.VALUES)
                .anyMatch(name -> !named.contains(name.id()));
    }
}
