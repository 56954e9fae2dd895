package dev.varve.insight.findings;

import static dev.varve.protocol.Finding.Severity.NOTE;
import static dev.varve.protocol.Finding.Severity.WARNING;

import dev.varve.http.checks.FindingText;
import dev.varve.protocol.Finding;
import dev.varve.protocol.Finding.Severity;
import dev.varve.protocol.NodeFacts;
import dev.varve.storage.io.ByteSizes;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;

/** Checks the disk and the limits of one node. */
public final class MachineChecks {

    /** Fewer fsyncs say nothing about a disk. */
    static final int SYNCS_MIN = 5;

    /** Clients do not notice a shorter fsync. */
    static final long SLOW_SYNC_MICROS = 20_000;

    static final String SLOW_DISK_REMEDY =
            "Look for other users of the disk with 'iostat -x 1', and for errors with 'dmesg'.";

    /** A busy machine with a healthy disk stays below this. */
    private static final long VERY_SLOW_SYNC_MICROS = 250_000;

    /** No device confirms a write in less time. */
    private static final long FAST_SYNC_MICROS = 10;

    /** With less space a store stops rewriting its log, and soon refuses backups. */
    private static final long FREE_BYTES_MIN = 256 << 20;

    /** Descriptors for the files of a small store and of the JVM. */
    private static final long FILES = 200;

    private static final long OPEN_FILES_MIN = 4096;

    private static final Set<String> IN_MEMORY = Set.of("tmpfs", "ramfs", "devtmpfs", "rootfs");
    private static final Set<String> OF_CONTAINERS = Set.of("overlay", "aufs", "fuse.fuse-overlayfs");
    private static final Set<String> REMOTE = Set.of(
            "nfs",
            "nfs4",
            "cifs",
            "smb3",
            "smbfs",
            "afs",
            "afpfs",
            "webdav",
            "ceph",
            "lustre",
            "fuse.glusterfs",
            "fuse.sshfs",
            "fuse.s3fs");

    /** Folders that a host shares with a virtual machine. Docker Desktop shows them as {@code fakeowner}. */
    private static final Set<String> SHARED =
            Set.of("9p", "virtiofs", "fakeowner", "fuse.grpcfuse", "vboxsf", "prl_fs", "fuse.vmhgfs-fuse", "drvfs");

    private static final Set<String> UNFIT = Set.of("vfat", "msdos", "exfat", "macfuse", "osxfuse");

    private final NodeFacts facts;
    private final String node;
    private final String place;

    /** The severity of a risk to durability, which a developer's server may take. */
    private final Severity risk;

    private final List<Finding> found = new ArrayList<>();

    private MachineChecks(NodeFacts facts, boolean onNetwork) {
        this.facts = facts;
        this.node = facts.node();
        this.place = "The data directory of " + node + ", " + facts.directory() + ",";
        this.risk = onNetwork ? WARNING : NOTE;
    }

    /** Checks the measurements of a node. Risks weigh more {@linkplain Exposure#onNetwork on a network}. */
    public static List<Finding> check(NodeFacts facts, boolean onNetwork, int maxConnections) {
        MachineChecks checks = new MachineChecks(facts, onNetwork);
        checks.fileSystem();
        checks.space();
        checks.syncs();
        checks.descriptors(maxConnections);
        checks.memory();
        return checks.found;
    }

    /** Checks only the type of the file system. */
    public static List<Finding> checkFileSystem(NodeFacts facts, boolean onNetwork) {
        MachineChecks checks = new MachineChecks(facts, onNetwork);
        checks.fileSystem();
        return checks.found;
    }

    private void add(String id, Severity severity, String message, String remedy) {
        found.add(new Finding(id, severity, node, message, remedy));
    }

    private void fileSystem() {
        String kind = facts.fileSystem();
        String local = "Move the data to a local disk with ext4 or XFS, and set --data.";
        if (kind == null) {
            return;
        }
        if (IN_MEMORY.contains(kind)) {
            add("file-system", risk, place + " is in memory (" + kind + "), so a reboot deletes it.", local);
        } else if (OF_CONTAINERS.contains(kind)) {
            add(
                    "file-system",
                    risk,
                    place + " belongs to the container (" + kind + "), and is deleted with it.",
                    "Mount a volume there, as with 'docker run -v varve:" + facts.directory() + "'.");
        } else if (REMOTE.contains(kind)) {
            add(
                    "file-system",
                    WARNING,
                    place + " is on a network file system (" + kind + "), where locks and fsync can fail unnoticed.",
                    local);
        } else if (SHARED.contains(kind)) {
            add(
                    "file-system",
                    risk,
                    place + " is a shared folder of a virtual machine (" + kind
                            + "), which may lose data in a power cut.",
                    "Move the data to the virtual machine's own disk, or to a Docker volume as with 'docker run -v varve:"
                            + facts.directory() + "'.");
        } else if (UNFIT.contains(kind) || kind.startsWith("fuse")) {
            add("file-system", risk, place + " is on " + kind + ", which may lose data in a power cut.", local);
        }
    }

    private void space() {
        Long free = facts.freeBytes();
        Long total = facts.totalBytes();
        if (free == null) {
            return;
        }
        long reserve = total == null ? FREE_BYTES_MIN : Math.min(FREE_BYTES_MIN, total / 4);
        long twentieth = total == null ? 0 : total / 20;
        boolean low = free < reserve + facts.storeBytes() / 4; // Merges need space before they free any.
        if (low || free < twentieth) {
            boolean deletesHelp = free + facts.storeBytes() >= (low ? reserve : twentieth);
            add(
                    "disk-low",
                    low ? WARNING : NOTE,
                    "The disk of " + node + " has only " + ByteSizes.show(free) + " free"
                            + (total == null ? "" : " of " + ByteSizes.show(total)) + ", and the store takes "
                            + ByteSizes.show(facts.storeBytes()) + ".",
                    deletesHelp
                            ? StoreChecks.SPACE_REMEDY
                            : "Remove other files from the disk, or enlarge it. Deleting keys cannot free enough.");
        }
    }

    private void syncs() {
        Long micros = facts.syncMicros();
        String kind = facts.fileSystem();
        if (micros == null || facts.syncs() < SYNCS_MIN) {
            return;
        }
        String message = "An fsync takes " + FindingText.micros(micros) + " on " + node;
        if (micros >= SLOW_SYNC_MICROS) {
            add(
                    "slow-fsync",
                    micros >= VERY_SLOW_SYNC_MICROS ? WARNING : NOTE,
                    message + ", and writes wait for it.",
                    SLOW_DISK_REMEDY + " An SSD takes about 1 ms.");
        } else if (micros < FAST_SYNC_MICROS && (kind == null || !IN_MEMORY.contains(kind))) {
            add(
                    "fast-fsync",
                    risk,
                    message + ", which is too fast for a disk: a power cut can lose acknowledged writes.",
                    "Remove the setting that ignores fsync, such as cache=unsafe of a virtual disk, sync=disabled of"
                            + " ZFS, or eatmydata.");
        }
    }

    private void descriptors(int maxConnections) {
        Long open = facts.openFiles();
        Long max = facts.openFilesMax();
        if (open == null || max == null) {
            return;
        }
        long wanted = Math.max(65_536, 2 * Math.max(max, maxConnections));
        String remedy = "Start the server after 'ulimit -n " + wanted + "', or with LimitNOFILE=" + wanted
                + " in its systemd unit.";
        if (open >= max - max / 5) {
            add(
                    "open-files",
                    WARNING,
                    node + " uses " + open + " of its " + max + " descriptors, and refuses connections near the limit.",
                    remedy);
        } else if (max < maxConnections + FILES) {
            add(
                    "open-files",
                    max < OPEN_FILES_MIN ? risk : NOTE,
                    node + " may open " + max + " descriptors, too few for --max-connections=" + maxConnections + ".",
                    remedy);
        }
    }

    /** A budget below 256 MiB would not hold, so it is no remedy. */
    private void memory() {
        Long machine = facts.machineMemoryBytes();
        if (machine != null && facts.memoryBytes() > machine) {
            add(
                    "memory",
                    WARNING,
                    node + " can take " + ByteSizes.show(facts.memoryBytes())
                            + " of memory, but its machine or container" + " has " + ByteSizes.show(machine)
                            + ", so the system may kill it under load.",
                    machine * 3 / 4 < 256 << 20
                            ? "Give it more memory. Or lower --max-value-bytes and --max-batch-bytes, since the heap"
                                    + " grows with them."
                            : "Set --memory=" + ((machine * 3 / 4) >> 20) + "MiB, or give it more memory. The heap"
                                    + " exceeds that budget if -Xms, -Xmx or the largest writes demand it.");
        }
    }
}
