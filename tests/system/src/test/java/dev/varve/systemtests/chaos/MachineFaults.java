package dev.varve.systemtests.chaos;

import dev.varve.storage.format.FileKind;
import dev.varve.systemtests.BitRot;
import dev.varve.systemtests.ClusterProcesses;
import dev.varve.systemtests.ServerProcess;
import dev.varve.testkit.MissingTool;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.locks.LockSupport;
import java.util.random.RandomGenerator;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** What happens to the disk and the clock of a node, as far as this machine has the tools and the rights for it. */
final class MachineFaults {

    /** A bit is flipped. */
    static final String FLIP = "flip";

    private static final int SLOW_MILLIS_MAX = 300;
    private static final int SLOW_ELECTION_MILLIS_MAX = 900;
    private static final int JUMP_SECONDS_MAX = 10_000;

    /** The clock of one node is always wrong by so much. */
    private static final int WRONG_SECONDS = 7200;

    /** Generous: the machine may be busy with other things. */
    private static final Duration HEALING = Duration.ofMinutes(5);

    private final Chaos chaos;
    private final ClusterProcesses cluster;
    private final Path directory;
    private final SlowDisks slowDisks;
    private final SmallDisk disk;
    private final String nodeOfDisk;
    private final Path clock;
    private final String nodeOfClock;

    /**
     * Faults of the machines of these nodes.
     *
     * @param directory in which each node has its own
     * @param disk of one node
     * @param clock the file from which one node has its time of day
     */
    MachineFaults(
            Chaos chaos,
            ClusterProcesses cluster,
            Path directory,
            SlowDisks slowDisks,
            SmallDisk disk,
            String nodeOfDisk,
            Path clock,
            String nodeOfClock) {
        this.chaos = chaos;
        this.cluster = cluster;
        this.directory = directory;
        this.slowDisks = slowDisks;
        this.disk = disk;
        this.nodeOfDisk = nodeOfDisk;
        this.clock = clock;
        this.nodeOfClock = nodeOfClock;
    }

    Map<String, Fault> all() {
        Map<String, Fault> faults = new TreeMap<>();
        faults.put(FLIP, this::flip);
        if (!slowDisks.library().isEmpty()) {
            faults.put("slow-disk", this::slowDisk);
            faults.put("slow-election", this::slowElection);
        } else {
            System.out.println(MissingTool.skip("no disk will be slow: gcc or libc6-dev is not installed"));
        }
        if (disk.mounted()) {
            faults.put("full-disk", this::fullDisk);
        } else {
            System.out.println(MissingTool.skip("no disk will be full: only root can mount a file system"));
        }
        if (!Tools.faketime().isEmpty()) {
            faults.put("clock", this::clock);
        } else {
            System.out.println(MissingTool.skip("no clock will jump: faketime is not installed"));
        }
        return faults;
    }

    /** Of damage there is one at a time, as long as it lasts: two replicas that lose the same are too many. */
    private String flip(String target, long hold, RandomGenerator random) throws IOException, InterruptedException {
        ServerProcess node = cluster.node(target);
        Path data = MemberFaults.data(directory, target);
        boolean stopped = random.nextInt(3) == 0;
        if (stopped) {
            node.stop();
        }
        BitRot.Flip flip = BitRot.flip(stopped ? anyStore(data, random) : data, random, stopped);
        LockSupport.parkNanos(hold);
        if (stopped) {
            node.launch();
        }
        if (!BitRot.isHealed(node, flip, HEALING)) {
            throw new IllegalStateException(flip + " is still damaged");
        }
        return flip + (stopped ? ", while it was stopped" : "");
    }

    /** Returns the directory of a stopped node, or that of one of its shards. */
    private static Path anyStore(Path data, RandomGenerator random) throws IOException {
        List<Path> stores = new ArrayList<>(List.of(data));
        if (Files.isDirectory(data.resolve("shards"))) {
            try (Stream<Path> shards = Files.list(data.resolve("shards"))) {
                shards.filter(shard -> String.valueOf(shard.getFileName()).matches("\\d+"))
                        .filter(MachineFaults::hasManifest)
                        .sorted()
                        .forEach(stores::add);
            }
        }
        return stores.get(random.nextInt(stores.size()));
    }

    /** A replica that is being fetched or deleted may have no files. */
    private static boolean hasManifest(Path store) {
        String[] names = store.toFile().list();
        return names != null && Stream.of(names).anyMatch(name -> name.endsWith("." + FileKind.MANIFEST.suffix()));
    }

    private String slowDisk(String target, long hold, RandomGenerator random) throws IOException {
        int millis = 20 + random.nextInt(SLOW_MILLIS_MAX);
        slowDisks.delay(List.of(target), millis);
        LockSupport.parkNanos(hold);
        slowDisks.delay(List.of(target), 0);
        return millis + " ms a sync";
    }

    /**
     * Makes all disks slow, and restarts the target or all nodes. The disks stay slow until a write is acknowledged, so
     * the elections must succeed on them.
     */
    private String slowElection(String target, long hold, RandomGenerator random)
            throws IOException, InterruptedException {
        int millis = random.nextInt(SLOW_MILLIS_MAX, SLOW_ELECTION_MILLIS_MAX + 1);
        List<String> killed = random.nextBoolean() ? cluster.names() : List.of(target);
        slowDisks.delay(cluster.names(), millis);
        try {
            killed.forEach(node -> cluster.node(node).kill());
            long begin = chaos.recorder().nanos();
            for (String node : killed) {
                cluster.node(node).launch();
            }
            LockSupport.parkNanos(hold);
            chaos.await(
                    "nobody can write after a restart of " + killed + ", while each sync takes " + millis + " ms",
                    () -> chaos.timeline().placesWrittenSince(begin) > 0 || chaos.isLate());
        } finally {
            slowDisks.delay(cluster.names(), 0);
        }
        return millis + " ms a sync on all nodes, " + killed + " restarted";
    }

    private String fullDisk(String target, long hold, RandomGenerator random) throws IOException, InterruptedException {
        int left = random.nextInt(8);
        disk.shrink(left);
        try {
            LockSupport.parkNanos(hold);
        } finally {
            disk.enlarge();
        }
        return "of " + nodeOfDisk + ", " + left + " MiB left";
    }

    private String clock(String target, long hold, RandomGenerator random) throws IOException {
        int jump = random.nextInt(-JUMP_SECONDS_MAX, JUMP_SECONDS_MAX);
        setClock(clock, jump);
        LockSupport.parkNanos(hold);
        setClock(clock, 0);
        return "of " + nodeOfClock + " by " + jump + " s";
    }

    /** Sets how far a clock is ahead, besides its lasting error; takes effect within a second. */
    static void setClock(Path clock, int jumpSeconds) throws IOException {
        int seconds = jumpSeconds + WRONG_SECONDS;
        Path next = clock.resolveSibling(clock.getFileName() + ".next");
        Files.writeString(next, "%+d%n".formatted(seconds));
        Files.move(next, clock, StandardCopyOption.ATOMIC_MOVE);
    }

    /**
     * The command of a node whose disk can be made slow, as far as that can be done.
     *
     * @param clock the file from which it has its time of day, or null; monotonic time stays true
     */
    static List<String> command(
            String node, SlowDisks slowDisks, @Nullable SkewedClocks skew, @Nullable Path clock, List<String> command) {
        List<String> whole = new ArrayList<>(List.of("env", slowDisks.variable(node)));
        List<Path> libraries = new ArrayList<>(slowDisks.library());
        if (skew != null) {
            libraries.addAll(skew.library());
            whole.addAll(skew.variables(node));
        }
        if (clock != null) {
            libraries.addAll(Tools.faketime());
            whole.addAll(List.of(
                    "FAKETIME_TIMESTAMP_FILE=" + clock,
                    "FAKETIME_CACHE_DURATION=1",
                    "FAKETIME_DONT_FAKE_MONOTONIC=1",
                    "FAKETIME_FORCE_MONOTONIC_FIX=0", // Otherwise all timed waits of the JVM return at once.
                    "DONT_FAKE_MONOTONIC=1"));
        }
        whole.add(libraries.stream().map(Path::toString).collect(Collectors.joining(":", "LD_PRELOAD=", "")));
        whole.addAll(command);
        return whole;
    }
}
