package dev.varve.cli.doctor;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.cli.ExitCode;
import dev.varve.cli.FakeServer;
import dev.varve.cli.Shell;
import dev.varve.http.options.ClusterSettings;
import dev.varve.http.options.ServerOptions;
import dev.varve.protocol.Finding;
import dev.varve.protocol.FindingsReport;
import dev.varve.protocol.NodeFacts;
import dev.varve.server.VarveServer;
import dev.varve.storage.Store;
import dev.varve.storage.StoreOptions;
import dev.varve.testkit.network.FreePort;
import io.netty.pkitesting.CertificateBuilder;
import io.netty.pkitesting.X509Bundle;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

/** The command with a running, an older, and a stopped server. A stopped server's addresses are never opened. */
class DoctorCommandTest {

    /** These depend on the disk that runs the test. Tests of the server check them on invented disks. */
    private static final Set<String> OF_THIS_DISK = Set.of("file-system", "slow-fsync", "fast-fsync", "disk-low");

    private final Shell shell = new Shell();

    @TempDir
    private Path directory;

    private Path data() {
        return directory.resolve("data");
    }

    private VarveServer start(ServerOptions.Builder options) {
        VarveServer server = VarveServer.start(options.http("127.0.0.1", 0).build());
        shell.environment.put(
                "VARVE_URL", "http://127.0.0.1:" + server.httpAddress().getPort());
        return server;
    }

    /** Returns the ids of the findings that need action, and checks the exit code. */
    private List<String> problems(String... arguments) {
        int exitCode = shell.run(Stream.concat(Stream.of("doctor", "-o", "json"), Stream.of(arguments))
                .toArray(String[]::new));
        assertThat(shell.err()).isEmpty();
        FindingsReport report = FindingsReport.parse(shell.out());
        assertThat(exitCode).isEqualTo(report.needsAction() ? ExitCode.FAILED : ExitCode.OK);
        return report.findings().stream()
                .filter(Finding::needsAction)
                .map(Finding::id)
                .filter(id -> !OF_THIS_DISK.contains(id))
                .toList();
    }

    private List<String> problemsOfConfig(String lines) throws IOException {
        Path config = Files.writeString(
                directory.resolve("varve.yaml"), "data: " + data() + "\nmax-connections: 100\n" + lines);
        return problems("--config", config.toString());
    }

    @Test
    void aFreshServerIsHealthyUntilItStops() {
        try (VarveServer _ = start(ServerOptions.builder(data()))) {
            assertThat(problems()).isEmpty();
            assertThat(problems("--data", data().toString()))
                    .as("it takes no lock")
                    .isEmpty();
            shell.run("doctor", "-o", "raw");
            assertThat(shell.out()).contains("note\tno-backup\t-\tNo backup");
        }
        assertThat(problems()).containsExactly("unreachable");
    }

    @Test
    void aUserNeedsTheRightMonitor() throws IOException {
        shell.run("secret");
        String secret = shell.out().strip();
        try (VarveServer _ = start(ServerOptions.builder(data())
                .firstAdministrator(new ServerOptions.FirstAdministrator("root", secret)))) {
            shell.environment.put("VARVE_SECRET", secret);
            for (int tries = 0; shell.run("user", "add", "app", "--read", "") != ExitCode.OK; tries++) {
                assertThat(tries).as(shell.err()).isLessThan(100);
            }
            String ofApp = shell.out().strip();
            assertThat(problems()).isEmpty();
            shell.environment.put("VARVE_SECRET", ofApp);
            assertThat(shell.run("doctor")).isEqualTo(ExitCode.FAILED);
            assertThat(shell.err()).contains("monitor");
            assertThat(shell.out()).isEmpty();
        }
    }

    @Test
    void aServerThatCannotCheckItselfIsAskedWhyItIsNotReady() {
        try (FakeServer server = new FakeServer()) {
            server.refusesFindings = "{\"code\":\"not-ready\",\"detail\":\"It lacks users.\"}";
            server.unready.set(1);
            assertThat(problems("--url", server.url())).containsExactly("not-ready");
            assertThat(shell.out()).contains("It lacks users. No leader.", "Wait.");

            assertThat(problems("--url", server.url())).containsExactly("not-ready");
            assertThat(shell.out()).contains("on the machine of that server");
        }
    }

    @Test
    void theNextServerIsAskedAndItsTextStaysText() {
        try (FakeServer stopped = new FakeServer();
                FakeServer running = new FakeServer()) {
            stopped.stop();
            Finding finding =
                    new Finding("silent-node", Finding.Severity.ERROR, "n3", "\u001b[2J\u009b2J", "Start it.");
            running.findingsPage = new FindingsReport(List.of(finding), List.of(), List.of()).toJson();

            assertThat(problems("--url", stopped.url() + "," + running.url()))
                    .containsExactly("unreachable", "silent-node");
            assertThat(shell.out()).contains("\\u009b2J").doesNotContain("\u009b");

            shell.run("doctor", "--url", running.url());
            assertThat(shell.out()).contains("\\x1b[2J").doesNotContain("\u001b");
        }
    }

    @Test
    void theTextHasMeasurementsFindingsAndAVerdict() {
        NodeFacts facts = new NodeFacts(
                "a", Instant.EPOCH, "/data", "ext4", 5L << 30, 8L << 30, 0, 900L, 15, 80L, 65_536L, 1L << 30, null);
        Finding finding = new Finding(
                "x", Finding.Severity.WARNING, "a", "Wrong.", "word ".repeat(16) + "'varve cluster remove a'. Done.");
        assertThat(String.join("\n", ReportText.lines(new FindingsReport(List.of(finding), List.of(facts), List.of()))))
                .isEqualTo("""
                    NODE  FILE SYSTEM  FREE                FSYNC    OPEN FILES    MEMORY LIMIT  DIRECTORY
                    a     ext4         5.0 GiB of 8.0 GiB  0.90 ms  80 of 65,536  1.0 GiB       /data

                    WARNING  Wrong. [x]
                             word word word word word word word word word word word word word word word word
                             'varve cluster remove a'. Done.

                    1 finding needs action.""");
    }

    @Test
    void theSettingsOfAStoppedServerAreChecked() throws IOException {
        assertThat(problemsOfConfig("")).isEmpty();
        assertThat(problemsOfConfig("memory: 4TiB")).containsExactly("memory");
        assertThat(problemsOfConfig("memroy: 1GiB")).containsExactly("cannot-start");
        assertThat(shell.out()).contains("Did you mean 'memory'?");
        assertThat(problemsOfConfig("http: 0.0.0.0:8080")).containsExactly("cannot-start");
        assertThat(problemsOfConfig("http: 0.0.0.0:8080\ninsecure: true"))
                .containsExactlyInAnyOrder("open-server", "any-host");
        assertThat(problemsOfConfig("http: 0.0.0.0:8080\ninsecure: true\nallowed-hosts: a, b"))
                .containsExactly("open-server");
        assertThat(problemsOfConfig("raft: 0.0.0.0:7080\ninsecure: true")).containsExactly("open-cluster");
        assertThat(data()).doesNotExist();
        Files.createFile(data());
        assertThat(problemsOfConfig("")).containsExactly("data-directory");
    }

    /** Only a running server knows whether an existing store has users. */
    @Test
    void aStoreOnANetworkWithoutTlsGetsANote() throws IOException {
        Store.open(data(), StoreOptions.defaults().withSegmentBytes(256 << 10)).close();
        assertThat(problemsOfConfig("insecure: true")).isEmpty();
        assertThat(shell.out()).doesNotContain("no-tls");
        assertThat(problemsOfConfig("http: 0.0.0.0:8080\ninsecure: true")).isEmpty();
        assertThat(FindingsReport.parse(shell.out()).findings())
                .extracting(Finding::id)
                .contains("no-tls");
    }

    @Test
    void aCertificateThatExpiresSoonIsFoundWithAndWithoutAServer() throws Exception {
        X509Bundle bundle = new CertificateBuilder()
                .subject("CN=localhost")
                .setIsCertificateAuthority(true)
                .notAfter(Instant.now().plus(Duration.ofDays(5)))
                .buildSelfSigned();
        ServerOptions.Tls tls = new ServerOptions.Tls(bundle.getCertificatePEM(), bundle.getPrivateKeyPEM());
        Path certificate = Files.writeString(directory.resolve("node.crt"), tls.certificate());
        Path key = Files.writeString(directory.resolve("node.key"), tls.key());
        Files.setPosixFilePermissions(key, PosixFilePermissions.fromString("rw-------"));
        String config = "tls-cert: " + certificate + "\ntls-key: " + key;
        assertThat(problemsOfConfig(config)).containsExactly("certificate");
        try (VarveServer _ = start(ServerOptions.builder(data()).tls(() -> tls).insecure(true))) {
            assertThat(problems()).containsExactly("certificate");
        }
        Files.delete(certificate);
        assertThat(problemsOfConfig(config)).containsExactly("cannot-start");
    }

    /** Returns name, time and contents of each file. */
    private List<String> files() throws IOException {
        List<String> files = new ArrayList<>();
        try (Stream<Path> all = Files.list(data()).sorted()) {
            for (Path file : all.toList()) {
                files.add(
                        file + " " + Files.getLastModifiedTime(file) + " " + Arrays.hashCode(Files.readAllBytes(file)));
            }
        }
        return files;
    }

    private Path file(String suffix) throws IOException {
        try (Stream<Path> all = Files.list(data())) {
            return all.filter(file -> file.toString().endsWith(suffix))
                    .findAny()
                    .orElseThrow();
        }
    }

    private void assertDamage(String words) throws IOException {
        List<String> before = files();
        assertThat(problems("--data", data().toString())).containsExactly("damage");
        assertThat(shell.out()).contains(words);
        assertThat(files()).isEqualTo(before);
    }

    @Test
    void aStoppedStoreIsCheckedAndStaysUnchanged() throws IOException {
        try (Store store = Store.open(data(), StoreOptions.defaults().withSegmentBytes(256 << 10))) {
            store.put("key".getBytes(UTF_8), new byte[100]);
            store.compact();
        }
        Store.open(data(), StoreOptions.defaults().withSegmentBytes(256 << 10)).close(); // Removes unused files.
        List<String> before = files();
        assertThat(problems("--data", data().toString())).isEmpty();
        assertThat(files()).isEqualTo(before);

        Files.write(file(".table"), new byte[10]);
        assertDamage("the file is too short");
        Files.delete(file(".table"));
        assertDamage("the file is missing");
        Files.write(file(".manifest"), new byte[1_000]);
        assertDamage(".manifest at offset");
        Files.delete(file(".manifest"));
        assertDamage("the manifest of its store is missing");
        Files.createDirectory(data().resolve("restoring"));
        assertThat(problems("--data", data().toString())).containsExactly("cannot-start");
        assertThat(shell.out()).contains("restore is not finished");
    }

    @Test
    @Tag("proof")
    @EnabledOnOs(OS.LINUX)
    void aLowLimitOfDescriptorsIsFound() throws Exception {
        Process doctor = new ProcessBuilder(
                        "sh",
                        "-c",
                        "ulimit -n 1000 && exec \"$@\"",
                        "sh",
                        Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                        "--enable-native-access=ALL-UNNAMED",
                        "-cp",
                        System.getProperty("java.class.path"),
                        "dev.varve.cli.Main",
                        "doctor",
                        "--data=" + data(),
                        "--output=raw")
                .redirectErrorStream(true)
                .start();
        assertThat(new String(doctor.getInputStream().readAllBytes(), UTF_8))
                .contains("\topen-files\t", "may open 1000 descriptors");
        doctor.waitFor();
    }

    /** Waits until the report has these problems, and contains the text. */
    private void awaitProblems(String text, String... expected) throws InterruptedException {
        long end = System.nanoTime() + TimeUnit.SECONDS.toNanos(90);
        // A slow disk of this machine may delay one node more than the other.
        while (!problems().stream()
                        .filter(id -> !id.equals("slow-disk"))
                        .toList()
                        .equals(List.of(expected))
                || !shell.out().contains(text)) {
            assertThat(end - System.nanoTime())
                    .as("%s, not %s", List.of(expected), shell.out())
                    .isPositive();
            Thread.sleep(100);
        }
    }

    @Test
    @Tag("proof")
    @Timeout(300)
    void aNodeWaitsForItsPeerWhichThenHasAnotherVersion() throws Exception {
        int http = FreePort.find();
        ClusterSettings.Address a = new ClusterSettings.Address("127.0.0.1", FreePort.find());
        ClusterSettings.Address b = new ClusterSettings.Address("127.0.0.1", FreePort.find());
        ServerOptions options = ServerOptions.builder(data())
                .nodeId("a")
                .http("127.0.0.1", http)
                .cluster(new ClusterSettings(
                        a.host(),
                        a.port(),
                        Map.of("a", a, "b", b),
                        true,
                        null,
                        ClusterSettings.Credentials.NONE,
                        0,
                        1 << 20,
                        false,
                        false))
                .build();
        shell.environment.put("VARVE_URL", "http://127.0.0.1:" + http);
        FutureTask<VarveServer> first = new FutureTask<>(() -> VarveServer.start(options));
        Thread starting = Thread.ofPlatform().daemon().start(first);
        Process second = null;
        try {
            awaitProblems("; b: ", "not-ready");

            second = OtherVersion.start(
                    directory,
                    "server",
                    "--data=" + directory.resolve("b"),
                    "--node-id=b",
                    "--http=127.0.0.1:0",
                    "--raft=127.0.0.1:" + b.port(),
                    "--peers=a=127.0.0.1:" + a.port() + ",b=127.0.0.1:" + b.port(),
                    "--memory=256MiB");
            try (VarveServer _ = first.get()) {
                awaitProblems("b " + OtherVersion.VERSION, "even-voters", "different-versions");
            }
        } finally {
            starting.interrupt();
            if (second != null) {
                second.destroyForcibly().waitFor();
            }
        }
    }

    @Test
    void theNodesAreSortedByName() {
        List<NodeFacts> nodes = Stream.of("n2", "n1", "n3")
                .map(name ->
                        new NodeFacts(name, Instant.EPOCH, "/d", null, null, null, 0, null, 0, null, null, 1L, null))
                .toList();
        assertThat(String.join("\n", ReportText.lines(new FindingsReport(List.of(), nodes, List.of()))))
                .containsSubsequence("\nn1 ", "\nn2 ", "\nn3 ");
    }
}
