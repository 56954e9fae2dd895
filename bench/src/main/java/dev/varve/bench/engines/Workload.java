package dev.varve.bench.engines;

import java.util.Arrays;
import java.util.List;
import java.util.Locale;

/** The workloads, in the order in which they run within a stage. The first one fills the store. */
enum Workload {
    FILL_100(Stage.SMALL, Action.FILL, "random fill, 100 B"),
    READ_100(Stage.SMALL, Action.READ, "read, 100 B, in memory"),
    MISSING_100(Stage.SMALL, Action.MISSING, "missing key"),
    SCAN_100(Stage.SMALL, Action.SCAN, "scan of 100 x 100 B, in memory"),
    FILL_1K(Stage.LARGE, Action.FILL, "random fill, 1 KiB"),
    READ_1K(Stage.LARGE, Action.READ, "read, 1 KiB, in memory"),
    SCAN_1K(Stage.LARGE, Action.SCAN, "scan of 100 x 1 KiB, in memory"),
    OVERWRITE_1K(Stage.LARGE, Action.OVERWRITE, "random overwrite, 1 KiB, 3x the data"),
    MIXED_1K(Stage.LARGE, Action.MIXED, "read beside a writer that overwrites, 1 KiB"),
    FILL_300(Stage.MEDIUM, Action.FILL, "random fill, 300 B"),
    READ_300(Stage.MEDIUM, Action.READ, "read, 300 B, at rest"),
    OVERWRITE_300(Stage.MEDIUM, Action.OVERWRITE_ONCE, "random overwrite, 300 B"),
    SCAN_300(Stage.MEDIUM, Action.SCAN, "scan of 100 x 300 B, at rest"),
    FILL_4K(Stage.PAGES, Action.FILL, "random fill, 4 KiB"),
    READ_4K(Stage.PAGES, Action.READ, "read, 4 KiB, at rest"),
    OVERWRITE_4K(Stage.PAGES, Action.OVERWRITE_ONCE, "random overwrite, 4 KiB"),
    SCAN_4K(Stage.PAGES, Action.SCAN, "scan of 100 x 4 KiB, at rest"),
    BATCH_100(Stage.BATCHES, Action.BATCH_FILL, "keys in batches of 100, 100 B"),
    DURABLE_1(Stage.DURABLE, Action.DURABLE, "durable put, 1 writer"),
    DURABLE_8(Stage.DURABLE, Action.DURABLE, "durable put, 8 writers"),
    DURABLE_64(Stage.DURABLE, Action.DURABLE, "durable put, 64 writers"),
    REOPEN(Stage.REOPEN, Action.REOPEN, "reopen after kill -9"),
    LIMITED_LOAD(Stage.LIMITED, Action.SORTED_FILL, "512 MiB: sorted load, 1 KiB"),
    LIMITED_READ(Stage.LIMITED, Action.READ, "512 MiB: read"),
    LIMITED_READ_ALL(Stage.LIMITED, Action.READ_ALL, "512 MiB: read of 100 keys at once"),
    LIMITED_MISSING(Stage.LIMITED, Action.MISSING, "512 MiB: missing key"),
    LIMITED_SCAN(Stage.LIMITED, Action.SCAN, "512 MiB: scan of 100"),
    LIMITED_OVERWRITE(Stage.LIMITED, Action.OVERWRITE_STEADILY, "512 MiB: overwrite, 1 KiB, last third of 3x"),
    LIMITED_LOAD_100(Stage.LIMITED_SMALL, Action.SORTED_FILL, "512 MiB: sorted load, 100 B"),
    LIMITED_READ_100(Stage.LIMITED_SMALL, Action.READ, "512 MiB: read, 100 B"),
    LIMITED_OVERWRITE_100(
            Stage.LIMITED_SMALL, Action.OVERWRITE_STEADILY, "512 MiB: overwrite, 100 B, last third of 3x");

    /** How a workload uses the store. */
    enum Action {
        /** Writes every key once, in random order. */
        FILL,
        /** Writes every key once, in ascending order, in batches. */
        SORTED_FILL,
        /** Writes every key once, in random order, in batches. */
        BATCH_FILL,
        READ,
        READ_ALL,
        MISSING,
        SCAN,
        /** Makes three times as many puts as there are keys. */
        OVERWRITE,
        /** Makes as many puts as there are keys. */
        OVERWRITE_ONCE,
        /** Like {@link #OVERWRITE}, but measures only the last third, in which the store must reclaim space. */
        OVERWRITE_STEADILY,
        /** Overwrites in one thread and reads in another. */
        MIXED,
        /** Waits for the device after every put. */
        DURABLE,
        /** Fills and overwrites the store in a process that is killed, then opens it in another. */
        REOPEN
    }

    private final Stage stage;
    private final Action action;
    private final String title;

    Workload(Stage stage, Action action, String title) {
        this.stage = stage;
        this.action = action;
        this.title = title;
    }

    Stage stage() {
        return stage;
    }

    Action action() {
        return action;
    }

    /** Returns the title in the report. */
    String title() {
        return title;
    }

    /** Returns the name on the command line, such as {@code fill-100}. */
    String id() {
        return name().toLowerCase(Locale.ROOT).replace('_', '-');
    }

    /** Returns whether this is the last workload of its stage. */
    boolean isLastOfStage() {
        return Arrays.stream(values()).noneMatch(w -> w.stage == stage && w.compareTo(this) > 0);
    }

    /** Returns the number of threads. */
    int threads() {
        return switch (this) {
            case DURABLE_1 -> 1;
            case DURABLE_8 -> 8;
            case DURABLE_64 -> 64;
            default -> 2;
        };
    }

    /**
     * Returns the workloads that a stage must run to measure the chosen ones. This includes the one that fills the
     * store.
     */
    static List<Workload> of(Stage stage, List<Workload> chosen) {
        List<Workload> all =
                Arrays.stream(values()).filter(w -> w.stage == stage).toList();
        return all.stream().noneMatch(chosen::contains)
                ? List.of()
                : all.stream()
                        .filter(w -> (w == all.getFirst() && stage != Stage.DURABLE) || chosen.contains(w))
                        .toList();
    }
}
