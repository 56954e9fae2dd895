package dev.varve.insight.findings;

import static dev.varve.protocol.Finding.Severity.ERROR;

import dev.varve.http.CertificateWatch;
import dev.varve.http.StartupChecks;
import dev.varve.http.StartupException;
import dev.varve.http.options.ServerOptions;
import dev.varve.protocol.ClusterStatus;
import dev.varve.protocol.DamageReport;
import dev.varve.protocol.Finding;
import dev.varve.protocol.FindingsReport;
import dev.varve.protocol.NodeFacts;
import dev.varve.replication.members.NodeProfile;
import dev.varve.storage.io.Environment;
import dev.varve.storage.io.IoErrors;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** Runs the checks of a stopped server, in another process. */
@SuppressWarnings("exports") // The command line reads the modules of these types itself.
public final class Checkup {

    private Checkup() {}

    /**
     * What the caller has found in a data directory.
     *
     * @param exists true if the directory has a store
     * @param sizeBytes the size of its files
     */
    public record StoredData(boolean exists, long sizeBytes, List<DamageReport.Place> damage) {

        /** There is no store. */
        public static final StoredData NONE = new StoredData(false, 0, List.of());
    }

    /**
     * Checks this machine for a server with these options. Opens no port, takes no lock, and leaves no file.
     *
     * @param heapBytes the largest heap that the server will have; null for the default
     */
    public static FindingsReport ofMachine(
            ServerOptions options, @Nullable Long heapBytes, StoredData data, Environment environment) {
        String node = Objects.requireNonNullElse(options.nodeId(), "this server");
        Path directory = options.data().toAbsolutePath().normalize();
        List<Finding> found = new ArrayList<>(startup(options, node, environment));
        found.addAll(StoreChecks.damageAtRest(node, directory.toString(), data.damage()));
        found.addAll(SavedCopyChecks.check(node, environment.files(), directory));
        Exposure exposure = new Exposure(options);
        // Only a running server knows its users, but a new store has none.
        found.addAll(exposure.check(node, !data.exists() && !options.closedWithoutUsers()));
        Path measured = directory;
        long[] syncs = {};
        try {
            while (!environment.files().exists(measured) && measured.getParent() != null) {
                measured = measured.getParent();
            }
            syncs = SyncProbe.run(measured, environment);
        } catch (IOException e) {
            found.add(unwritable(node, measured, e));
        }
        long heap = heapBytes != null ? heapBytes : Objects.requireNonNullElse(Machine.memoryBytes(), 0L) / 4;
        NodeFacts facts = new Machine(options, measured, heap, environment).measure(node, data.sizeBytes(), syncs);
        found.addAll(MachineChecks.check(facts, exposure.onNetwork(), options.maxConnections()));
        return new FindingsReport(found, List.of(facts), List.of());
    }

    /** Checks whether the file system of an existing data directory can lose data. A starting server warns of that. */
    public static List<Finding> ofFileSystem(ServerOptions options, Environment environment) {
        String node = Objects.requireNonNullElse(options.nodeId(), "this server");
        NodeFacts facts = new Machine(options, options.data(), 0, environment).measure(node, 0, new long[0]);
        return MachineChecks.checkFileSystem(facts, new Exposure(options).onNetwork());
    }

    private static Finding unwritable(String node, Path directory, IOException failure) {
        return new Finding(
                "data-directory",
                ERROR,
                node,
                "A test file cannot be written in " + directory + ": " + IoErrors.describe(failure) + ".",
                IoErrors.isDiskFull(failure)
                        ? "Enlarge the disk, or remove other files from it."
                        : "Run this command as the user of the server. If it still fails, correct the owner of the"
                                + " directory with 'chown', and check the disk with 'dmesg'.");
    }

    /** Makes the checks with which a server starts, and checks when its certificates expire. */
    private static List<Finding> startup(ServerOptions options, String node, Environment environment) {
        Instant now = environment.wallClock().instant();
        List<Finding> found = new ArrayList<>();
        try (CertificateWatch certificates = new CertificateWatch(options, environment.wallClock())) {
            for (NodeProfile.Certificate each : certificates.inUse()) {
                found.addAll(ClusterChecks.certificate(
                        new ClusterStatus.Certificate(node, each.port(), each.expires(), false), now));
            }
            StartupChecks.addresses(options);
        } catch (StartupException e) {
            found.add(cannotStart(node, String.valueOf(e.getMessage())));
        }
        return found;
    }

    /** Returns the finding that a server would refuse to start. */
    public static Finding cannotStart(@Nullable String node, String why) {
        return new Finding(
                "cannot-start",
                ERROR,
                node,
                "The server would not start. " + (why.endsWith(".") ? why : why + "."),
                "Correct that, and run 'varve doctor' again.");
    }
}
