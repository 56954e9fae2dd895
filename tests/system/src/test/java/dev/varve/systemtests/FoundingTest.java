package dev.varve.systemtests;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.security.KeyStore;
import java.util.ArrayList;
import java.util.Base64;
import java.util.DoubleSummaryStatistics;
import java.util.List;
import java.util.Locale;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Founds clusters of three nodes with TLS while other threads keep all processors busy. Prints the time from the start
 * of the processes until all three are members and know the leader. With {@code -Dvarve.founding.count=30} the nodes
 * are started by the launcher, and each founding must end within 30 s.
 *
 * <p>Run it on an idle machine. On two processors a founding takes 10 s on average, and 12 s at worst.
 */
@Tag("proof")
class FoundingTest {

    /** Null in an ordinary build, which measures but demands no time. */
    private static final @Nullable Integer COUNT = Integer.getInteger("varve.founding.count");

    private static final Path LAUNCHER = Path.of(System.getProperty("varve.founding.launcher", Program.launcher()));
    private static final double SECONDS_MAX = 30;
    private static final String PASSWORD = "temporary";

    @TempDir
    private Path directory;

    @Test
    void everyFoundingOnABusyMachineElectsALeader() throws Exception {
        List<String> arguments = tlsArguments();
        ClusterProcesses.Starter starter = COUNT == null
                ? (name, jvmOptions, line) -> Program.command(jvmOptions, line)
                : ClusterProcesses.Starter.of(LAUNCHER);
        DoubleSummaryStatistics times = new DoubleSummaryStatistics();
        List<Thread> otherWork = occupyProcessors();
        try {
            for (int founding = 1; founding <= (COUNT == null ? 1 : COUNT); founding++) {
                try (ClusterProcesses cluster = new ClusterProcesses(
                        directory.resolve("founding" + founding),
                        ClusterProcesses.NAMES,
                        arguments,
                        (from, to, listened) -> listened,
                        starter)) {
                    long begin = System.nanoTime();
                    cluster.start();
                    double seconds = (System.nanoTime() - begin) / 1e9;
                    times.accept(seconds);
                    System.out.printf(
                            Locale.ROOT, "founding %d: all nodes have a leader after %.1f s%n", founding, seconds);
                    if (seconds > SECONDS_MAX) {
                        System.out.println(cluster.logs());
                    }
                    cluster.assertNoComplaints();
                }
            }
        } finally {
            otherWork.forEach(Thread::interrupt);
        }
        System.out.printf(
                Locale.ROOT,
                "%d foundings: %.1f s on average, %.1f s at worst%n",
                times.getCount(),
                times.getAverage(),
                times.getMax());
        if (COUNT != null) {
            assertThat(times.getMax()).as("seconds of the slowest founding").isLessThan(SECONDS_MAX);
        }
    }

    /** Starts a thread for each processor that computes until it is interrupted. */
    private static List<Thread> occupyProcessors() {
        List<Thread> threads = new ArrayList<>();
        for (int i = 0; i < Runtime.getRuntime().availableProcessors(); i++) {
            threads.add(Thread.ofPlatform().daemon().start(() -> {
                while (!Thread.currentThread().isInterrupted()) {
                    Thread.onSpinWait();
                }
            }));
        }
        return threads;
    }

    /** Makes one self-signed P-256 certificate that names all nodes. */
    private List<String> tlsArguments() throws Exception {
        Path file = directory.resolve("nodes.p12");
        Path said = directory.resolve("keytool.log");
        List<String> keytool = new ArrayList<>(
                List.of(Program.javaHome().resolve("bin/keytool").toString(), "-keystore", file.toString()));
        keytool.addAll(List.of(("-genkeypair -alias nodes -keyalg EC -groupname secp256r1 -validity 365 -dname CN=nodes"
                        + " -ext SAN=dns:n1,dns:n2,dns:n3 -storepass " + PASSWORD)
                .split(" ")));
        assertThat(Program.exitCode(Program.start(keytool, said)))
                .as(Files.readString(said))
                .isZero();
        KeyStore store = KeyStore.getInstance(file.toFile(), PASSWORD.toCharArray());
        Path certificate = pem("CERTIFICATE", store.getCertificate("nodes").getEncoded());
        Path key =
                pem("PRIVATE KEY", store.getKey("nodes", PASSWORD.toCharArray()).getEncoded());
        return List.of(
                "--memory=256MiB",
                "--raft-tls-cert=" + certificate,
                "--raft-tls-key=" + key,
                "--raft-tls-ca=" + certificate);
    }

    private Path pem(String label, byte[] encoded) throws Exception {
        Path file = Files.createFile(
                directory.resolve(label.replace(' ', '-') + ".pem"),
                PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rw-------")));
        String text = Base64.getMimeEncoder(64, new byte[] {'\n'}).encodeToString(encoded);
        return Files.writeString(file, "-----BEGIN " + label + "-----\n" + text + "\n-----END " + label + "-----\n");
    }
}
