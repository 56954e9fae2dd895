package dev.varve.testkit;

import dev.varve.storage.Cursor;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Order;
import dev.varve.storage.Store;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.format.FileKind;
import dev.varve.storage.format.FileName;
import dev.varve.storage.index.TableInfo;
import dev.varve.storage.io.Environment;
import dev.varve.storage.io.FileCache;
import dev.varve.storage.io.StoreFile;
import dev.varve.storage.manifest.Manifest;
import dev.varve.storage.manifest.ManifestState;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/**
 * A store on simulated files that is checked when it is closed:
 *
 * <ul>
 * <li>no file, snapshot or cursor is left open;
 * <li>no temporary file is left over;
 * <li>the manifest records that the log was closed;
 * <li>its counters of live bytes agree with the tables;
 * <li>the next process finds the same data.
 * </ul>
 *
 * <p>Not thread-safe.
 */
public final class CheckedStore implements AutoCloseable {

    /** The directory of the store. */
    public static final Path DIRECTORY = Path.of("/store");

    private final SimulatedEnvironment machine;
    private final Store store;

    private CheckedStore(SimulatedEnvironment machine, Store store) {
        this.machine = machine;
        this.store = store;
    }

    /** Opens the store of a simulated machine. */
    public static CheckedStore open(SimulatedEnvironment machine, StoreOptions options) {
        return new CheckedStore(machine, openUnchecked(machine, options));
    }

    /** Opens the store without the checks. As in a server, its first write raises it to the highest allowed level. */
    public static Store openUnchecked(SimulatedEnvironment machine, StoreOptions options) {
        return openRising(options, machine.environment());
    }

    private static Store openRising(StoreOptions options, Environment environment) {
        Store store = Store.open(DIRECTORY, options, environment);
        try {
            store.writer().raiseLevel();
            return store;
        } catch (RuntimeException e) {
            try (store) {
                throw e;
            }
        }
    }

    /** Like the other method, with a given limit of open files. */
    public static CheckedStore open(SimulatedEnvironment machine, StoreOptions options, FileCache fileCache) {
        return new CheckedStore(
                machine, openRising(options, machine.environment().with(fileCache)));
    }

    /** Returns the store. */
    public Store store() {
        return store;
    }

    /** Returns all strings of a store. */
    public static List<StoredEntry> contents(Store store, Order order) {
        List<StoredEntry> entries = new ArrayList<>();
        try (Cursor cursor = store.range(KeyRange.all(), order)) {
            while (cursor.next()) {
                if (cursor.isString()) {
                    entries.add(StoredEntry.of(cursor));
                }
            }
        }
        return entries;
    }

    /** Converts entries to text, to compare them and to show differences. */
    public static List<String> texts(List<StoredEntry> entries) {
        return entries.stream().map(StoredEntry::text).toList();
    }

    /** Closes the store without the checks. */
    public void abandon() {
        store.close();
    }

    /** Closes the store and checks what it leaves behind. */
    @Override
    public void close() {
        List<String> shown = texts(contents(store, Order.ASCENDING));
        long revision = store.revision();
        int snapshots = store.stats().openSnapshots();
        require(snapshots == 0, snapshots + " snapshots or cursors are still open");
        store.close();
        checkLeftOvers(machine);
        checkClosedInOrder(machine);
        SimulatedEnvironment next =
                machine.with(new SimulatedFileSystem(machine.files().disk().copy()));
        try (Store again = Store.open(DIRECTORY, store.options(), next.environment())) {
            require(again.revision() == revision, "found revision " + again.revision() + " instead of " + revision);
            List<String> found = texts(contents(again, Order.ASCENDING));
            require(found.equals(shown), "the next process finds " + found + "\n  instead of " + shown);
        }
        checkLeftOvers(next);
    }

    /** Fails if a file is still open. */
    public static void checkOpenFiles(SimulatedEnvironment machine) {
        List<String> open = machine.files().openFiles();
        require(open.isEmpty(), "these files are still open: " + open);
    }

    /** Fails if a file is still open or a temporary file is left over. */
    public static void checkLeftOvers(SimulatedEnvironment machine) {
        checkOpenFiles(machine);
        List<Path> temporary = machine.files().disk().paths().stream()
                .filter(path -> path.toString().endsWith(FileName.TEMPORARY_SUFFIX))
                .toList();
        require(temporary.isEmpty(), "these temporary files are left over: " + temporary);
    }

    /**
     * Checks the manifest of a closed store. Its last record must say that the log was closed, so that data missing
     * later counts as damage. It must name exactly the existing tables and value segments. Tables of the same level
     * must not overlap, except in level 0.
     */
    public static void checkClosedInOrder(SimulatedEnvironment machine) {
        SimulatedFileSystem files = machine.files();
        try {
            List<String> names = files.list(DIRECTORY);
            FileName name = Manifest.find(FileName.parseAll(names)).orElseThrow();
            try (StoreFile file = files.open(DIRECTORY.resolve(name.toString()))) {
                ManifestState state = Manifest.scan(file, name).state();
                require(state.closed() != null, name + " does not record that the log was closed");
                checkTables(state, names);
                LiveBytesCheck.check(files.disk());
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static void checkTables(ManifestState state, List<String> names) {
        List<String> known = state.tables().stream()
                .map(table -> new FileName(FileKind.TABLE, table.id()).toString())
                .sorted()
                .toList();
        List<String> found =
                names.stream().filter(name -> name.endsWith(".table")).sorted().toList();
        require(found.equals(known), "the directory has the tables " + found + ", but the manifest names " + known);
        List<String> knownValues = state.values().stream()
                .map(info -> new FileName(FileKind.VALUES, info.id()).toString())
                .sorted()
                .toList();
        List<String> values =
                names.stream().filter(name -> name.endsWith(".values")).sorted().toList();
        require(
                values.equals(knownValues),
                "the directory has the value segments " + values + ", but the manifest names " + knownValues);
        for (TableInfo a : state.tables()) {
            for (TableInfo b : state.tables()) {
                boolean apart = isBefore(a, b) || isBefore(b, a);
                int level = state.level(a.id());
                require(
                        a.id() == b.id() || level == 0 || level != state.level(b.id()) || apart,
                        "tables " + a.id() + " and " + b.id() + " of level " + level + " overlap");
            }
        }
    }

    /**
     * Returns whether a table lies entirely before another. The end of a range tombstone is exclusive, so it may equal
     * the first key of the next table.
     */
    private static boolean isBefore(TableInfo a, TableInfo b) {
        int order = Arrays.compareUnsigned(a.largestKey(), b.smallestKey());
        return order < 0 || (order == 0 && a.rangeTombstones() > 0);
    }

    private static void require(boolean condition, String otherwise) {
        if (!condition) {
            throw new AssertionError(otherwise);
        }
    }
}
