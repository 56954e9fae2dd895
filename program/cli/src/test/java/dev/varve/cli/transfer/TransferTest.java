package dev.varve.cli.transfer;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.cli.ExitCode;
import dev.varve.cli.FakeServer;
import dev.varve.cli.Shell;
import dev.varve.transfer.PartFile;
import dev.varve.transfer.files.PathKeys;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.stream.Stream;
import java.util.zip.ZipEntry;
import java.util.zip.ZipOutputStream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

class TransferTest {

    @TempDir
    private Path directory;

    @AutoClose
    private final FakeServer server = new FakeServer();

    private final Shell shell = new Shell();

    @BeforeEach
    void keepJournals() {
        shell.environment.put("XDG_STATE_HOME", directory.resolve("state").toString());
    }

    private int varve(String... arguments) {
        List<String> line = new ArrayList<>(List.of(arguments));
        line.addAll(List.of("--url", server.url()));
        return shell.run(line.toArray(String[]::new));
    }

    /** Files with names and sizes of many kinds. */
    private Map<String, byte[]> files(int count) {
        SplittableRandom random = new SplittableRandom(3);
        Map<String, byte[]> files = new TreeMap<>();
        files.put("empty", new byte[0]);
        files.put("é/ü 😀+%", "text".getBytes(UTF_8));
        for (int i = 0; i < count; i++) {
            byte[] value = new byte[random.nextInt(2000)];
            random.nextBytes(value);
            files.put("d" + i % 7 + "/e" + i % 11 + "/f" + i, value);
        }
        return files;
    }

    private Path tree(Map<String, byte[]> files) throws IOException {
        Path root = Files.createDirectory(directory.resolve("in"));
        for (Map.Entry<String, byte[]> file : files.entrySet()) {
            Path path = PathKeys.file(root, file.getKey().getBytes(UTF_8));
            Files.createDirectories(path.getParent());
            Files.write(path, file.getValue());
        }
        return root;
    }

    private Path zip(Map<String, byte[]> files) throws IOException {
        Path file = directory.resolve("in.zip");
        try (ZipOutputStream zip = new ZipOutputStream(Files.newOutputStream(file))) {
            zip.putNextEntry(new ZipEntry("d0/"));
            for (Map.Entry<String, byte[]> entry : files.entrySet()) {
                zip.putNextEntry(new ZipEntry(entry.getKey()));
                zip.write(entry.getValue());
            }
        }
        return file;
    }

    private static Map<String, String> read(Path root) throws IOException {
        Map<String, String> found = new TreeMap<>();
        try (Stream<Path> paths = Files.walk(root)) {
            for (Path path : paths.filter(Files::isRegularFile).toList()) {
                found.put(new String(PathKeys.key(root, path), UTF_8), Arrays.toString(Files.readAllBytes(path)));
            }
        }
        return found;
    }

    private static Map<String, String> shown(Map<String, byte[]> files) {
        Map<String, String> shown = new TreeMap<>();
        files.forEach((key, value) -> shown.put(key, Arrays.toString(value)));
        return shown;
    }

    private Map<String, String> stored() {
        Map<String, String> stored = new TreeMap<>();
        server.entries.forEach((key, value) -> stored.put(new String(key, UTF_8), Arrays.toString(value)));
        return stored;
    }

    @Test
    void aTreeComesBackAsItWentIn() throws IOException {
        Map<String, byte[]> files = files(300);
        Path in = tree(files);
        assertThat(varve("import", in.toString())).as(shell.err()).isEqualTo(ExitCode.OK);
        assertThat(stored()).isEqualTo(shown(files));
        Path out = directory.resolve("out");
        assertThat(varve("export", out + "/")).as(shell.err()).isEqualTo(ExitCode.OK);
        assertThat(read(out)).isEqualTo(shown(files));
    }

    @Test
    void aZipFileComesBackUnderAPrefix() throws IOException {
        Map<String, byte[]> files = files(100);
        assertThat(varve("import", zip(files).toString(), "--prefix", "jdk/"))
                .as(shell.err())
                .isEqualTo(ExitCode.OK);
        assertThat(stored().keySet()).allMatch(key -> key.startsWith("jdk/")).hasSize(files.size());
        server.entries.put("zzz".getBytes(UTF_8), new byte[0]);
        Path out = directory.resolve("out.zip");
        assertThat(varve("export", out.toString(), "--prefix", "jdk/", "--strip-prefix"))
                .as(shell.err())
                .isEqualTo(ExitCode.OK);
        assertThat(directory.resolve("out.zip.part")).doesNotExist();
        server.entries.clear();
        assertThat(varve("import", out.toString())).as(shell.err()).isEqualTo(ExitCode.OK);
        assertThat(stored()).isEqualTo(shown(files));
    }

    @Test
    void linesComeBackByteByByteThroughStandardStreams() {
        SplittableRandom random = new SplittableRandom(5);
        for (int i = 0; i < 300; i++) {
            byte[] key = new byte[1 + random.nextInt(12)];
            byte[] value = new byte[random.nextInt(50)];
            random.nextBytes(key);
            random.nextBytes(value);
            server.entries.put(key, value);
        }
        server.entries.put("text".getBytes(UTF_8), "über \n \"".getBytes(UTF_8));
        Map<String, String> before = new TreeMap<>();
        server.entries.forEach((key, value) -> before.put(Arrays.toString(key), Arrays.toString(value)));
        assertThat(varve("export", "-")).as(shell.err()).isEqualTo(ExitCode.OK);
        assertThat(shell.out()).contains("{\"key\":\"text\",\"value\":\"über \\n \\\"\"}\n");
        shell.input(shell.outBytes());
        server.entries.clear();
        assertThat(varve("import", "-")).as(shell.err()).isEqualTo(ExitCode.OK);
        Map<String, String> after = new TreeMap<>();
        server.entries.forEach((key, value) -> after.put(Arrays.toString(key), Arrays.toString(value)));
        assertThat(after).isEqualTo(before);
    }

    @Test
    void anImportThatWasCutOffSendsOnlyTheRest() throws IOException {
        Map<String, byte[]> files = files(600);
        Path in = tree(files);
        server.stopAtPut = 300;
        // One batch at a time, since the stop could otherwise cut off the answers to all stored ones.
        assertThat(varve("import", in.toString(), "--wait", "1ms", "--parallel=1"))
                .isEqualTo(ExitCode.FAILED);
        assertThat(shell.err()).contains("run the same command again");
        int acknowledged = server.entries.size();
        server.restart();
        server.puts.set(0);
        assertThat(varve("import", in.toString())).as(shell.err()).isEqualTo(ExitCode.OK);
        assertThat(shell.err()).contains("were there from an earlier run");
        assertThat(stored()).isEqualTo(shown(files));
        assertThat(server.puts.get())
                .isGreaterThanOrEqualTo(files.size() - acknowledged)
                .isLessThanOrEqualTo(files.size() - acknowledged + 64);
    }

    @Test
    void whatWasImportedUnderAnotherPrefixIsNotTakenForDone() throws IOException {
        Map<String, byte[]> files = files(600);
        Path in = tree(files);
        String journal = directory.resolve("journal").toString();
        files.forEach((key, value) -> server.entries.put(("b/" + key).getBytes(UTF_8), new byte[] {1}));
        server.stopAtPut = 300;
        // One after another: the journal compares what is acknowledged without a gap.
        String[] first = {"import", in.toString(), "--wait=1ms", "--resume", journal, "--prefix=a/", "--parallel=1"};
        assertThat(varve(first)).isEqualTo(ExitCode.FAILED);
        server.restart();
        assertThat(varve("import", in.toString(), "--resume", journal, "--prefix", "b/"))
                .isEqualTo(ExitCode.FAILED);
        assertThat(shell.err()).contains("has changed").contains("--restart");
    }

    private void restartOnceStopped() {
        restartOnceStopped(server.incarnation);
    }

    private void restartOnceStopped(String incarnation) {
        try {
            while (!server.isStopped()) {
                Thread.sleep(5);
            }
            server.incarnation = incarnation;
            server.restart();
        } catch (IOException | InterruptedException e) {
            throw new IllegalStateException(e);
        }
    }

    @Test
    void anImportOutlivesARestartOfTheServer() throws Exception {
        Map<String, byte[]> files = files(600);
        Path in = tree(files);
        server.stopAtPut = 300;
        Thread restarter = Thread.ofVirtual().start(this::restartOnceStopped);
        assertThat(varve("import", in.toString())).as(shell.err()).isEqualTo(ExitCode.OK);
        restarter.join();
        assertThat(stored()).isEqualTo(shown(files));
    }

    @Test
    void anImportFailsIfTheServerComesBackWithAnotherStore() throws Exception {
        Path in = tree(files(100));
        server.stopAtPut = 50;
        Thread restarter = Thread.ofVirtual().start(() -> restartOnceStopped("8"));
        assertThat(varve("import", in.toString())).isEqualTo(ExitCode.FAILED);
        restarter.join();
        assertThat(shell.err()).contains("another store", "--restart");
    }

    @Test
    void anExportOutlivesARestartOfTheServer() throws Exception {
        Map<String, byte[]> files = files(400);
        files.forEach((key, value) -> server.entries.put(key.getBytes(UTF_8), value));
        server.breakRangeAt = 200;
        Thread restarter = Thread.ofVirtual().start(this::restartOnceStopped);
        Path out = directory.resolve("out");
        assertThat(varve("export", out + "/")).as(shell.err()).isEqualTo(ExitCode.OK);
        restarter.join();
        assertThat(shell.err()).contains("Retrying", "answers again");
        assertThat(read(out)).isEqualTo(shown(files));
    }

    @Test
    void anotherStoreIsNotTakenForTheOneOfTheJournal() throws IOException {
        Path in = tree(files(600));
        server.stopAtPut = 300;
        assertThat(varve("import", in.toString(), "--wait", "1ms")).isEqualTo(ExitCode.FAILED);
        server.entries.clear();
        server.restart();
        assertThat(varve("import", in.toString())).isEqualTo(ExitCode.FAILED);
        assertThat(shell.err()).contains("another store").contains("--restart");
        assertThat(varve("import", in.toString(), "--restart")).isEqualTo(ExitCode.OK);
    }

    @Test
    void ofTwoLinesWithOneKeyTheLaterWins() {
        StringBuilder lines = new StringBuilder();
        for (int i = 0; i < 20; i++) {
            lines.append("{\"key\":\"k")
                    .append(i % 3)
                    .append("\",\"value\":\"")
                    .append(i)
                    .append("\"}\n\n");
        }
        shell.input(lines.toString().getBytes(UTF_8));
        assertThat(varve("import", "-", "--leave-out", "repeats"))
                .as(shell.err())
                .isEqualTo(ExitCode.OK);
        assertThat(server.entries.values())
                .map(value -> new String(value, UTF_8))
                .containsExactly("18", "19", "17");
    }

    @Test
    void aLineMayBeginWithAnyNumberOfBlanks() {
        shell.input((" ".repeat(100) + "{\"key\":\"a\",\"value\":\"1\"}\n" + " ".repeat(100) + "\n").getBytes(UTF_8));
        assertThat(varve("import", "-")).as(shell.err()).isEqualTo(ExitCode.OK);
        assertThat(stored()).containsOnlyKeys("a");
    }

    @Test
    void aLineThatIsNoEntryIsNamedByItsNumber() {
        for (String line : List.of(
                "{", "[1]", "{\"key\":\"a\"}", "{\"key\":\"a\",\"value\":\"b\"} x", "{\"key\":\"\",\"value\":\"\"}")) {
            shell.input(("{\"key\":\"a\",\"value\":\"b\"}\n" + line + "\n").getBytes(UTF_8));
            assertThat(varve("import", "-")).as(line).isEqualTo(ExitCode.FAILED);
            assertThat(shell.err()).contains("standard input, line 2: ");
        }
    }

    @Test
    void aRefusedEntryEndsTheImportOrIsPassedOver() throws IOException {
        Path in = tree(Map.of("a", new byte[10], "b", new byte[2000], "c", new byte[20]));
        server.valueBytesMax = 1000;
        assertThat(varve("import", in.toString())).isEqualTo(ExitCode.FAILED);
        assertThat(shell.err()).contains("'b'").contains("value-too-large").contains("--keep-going");
        assertThat(varve("import", in.toString(), "--keep-going")).isEqualTo(ExitCode.FAILED);
        assertThat(shell.err()).contains("1 refused");
        assertThat(stored()).containsOnlyKeys("a", "c");
    }

    @Test
    void keysThatAreNoSafePathsArePassedOverAndNamed() throws IOException {
        for (String key : List.of("../out-of-it", "/absolute", "a//b", "good")) {
            server.entries.put(key.getBytes(UTF_8), new byte[] {1});
        }
        Path out = directory.resolve("deep/out");
        assertThat(varve("export", out.toString(), "--format", "dir")).isEqualTo(ExitCode.FAILED);
        assertThat(shell.err())
                .contains("'../out-of-it'")
                .contains("'/absolute'")
                .contains("3 skipped");
        assertThat(read(directory.resolve("deep"))).containsOnlyKeys("out/good");
    }

    @Test
    void aLinkInTheTargetIsNotFollowed() throws IOException {
        Path elsewhere = Files.createDirectory(directory.resolve("elsewhere"));
        Path out = Files.createDirectory(directory.resolve("out"));
        Files.createSymbolicLink(out.resolve("d"), elsewhere);
        server.entries.put("d/file".getBytes(UTF_8), new byte[] {1});
        assertThat(varve("export", out.toString(), "--overwrite")).isEqualTo(ExitCode.FAILED);
        Files.delete(out.resolve("d"));
        Files.createSymbolicLink(out.resolve("f"), elsewhere.resolve("f"));
        server.entries.clear();
        server.entries.put("f".getBytes(UTF_8), new byte[] {1});
        assertThat(varve("export", out.toString(), "--overwrite")).isEqualTo(ExitCode.FAILED);
        assertThat(read(elsewhere)).isEmpty();
    }

    @Test
    void aKeyThatWouldBeTheDirectoryOfAnotherOneStaysAndTheOtherIsPassedOver() throws IOException {
        for (String key :
                List.of("app", "app-1", "app-1/x", "app.d", "app/db", "app/db/x", "b/c", "b/c-d/e", "b/c/d")) {
            server.entries.put(key.getBytes(UTF_8), key.getBytes(UTF_8));
        }
        Path out = directory.resolve("out");
        for (String target : List.of(out + "/", out + ".zip")) {
            assertThat(varve("export", target)).isEqualTo(ExitCode.FAILED);
            assertThat(shell.err()).contains("'app/db'", "'app-1/x'", "'b/c/d'", "4 skipped");
        }
        assertThat(read(out)).containsOnlyKeys("app", "app-1", "app.d", "b/c", "b/c-d/e");
        assertThat(varve("import", out + ".zip", "--prefix", "z/")).isEqualTo(ExitCode.OK);
        assertThat(stored()).containsKeys("z/app", "z/b/c-d/e").hasSize(14);
        // What an earlier export has left counts as well.
        assertThat(varve("export", out.toString(), "--after", "app")).isEqualTo(ExitCode.FAILED);
        assertThat(shell.err()).contains("Skipping the key 'app/db'");
    }

    @Test
    @Tag("proof")
    void aFileThatWasNotFinishedIsToBeExportedAnew() throws IOException {
        files(50).forEach((key, value) -> server.entries.put(key.getBytes(UTF_8), value));
        for (String name : List.of("out.zip", "out.ndjson")) {
            server.breakRangeAt = 20;
            Path out = directory.resolve(name);
            assertThat(varve("export", out.toString(), "--wait", "1ms")).isEqualTo(ExitCode.FAILED);
            assertThat(shell.err()).contains(name + " is incomplete").doesNotContain("--after");
            assertThat(out).doesNotExist();
            server.restart();
        }
    }

    /** Some entries were only in buffers when writing failed, so continuing after the last entry would lose them. */
    @Test
    void anExportThatCouldNotBeWrittenIsToBeBegunAnew() {
        files(500).forEach((key, value) -> server.entries.put(key.getBytes(UTF_8), value));
        shell.outBytesMax = 100_000;
        assertThat(varve("export", "-")).isEqualTo(ExitCode.FAILED);
        assertThat(shell.err())
                .contains("start from the beginning", "No space left")
                .doesNotContain("--after");
    }

    @Test
    @Tag("proof")
    void anExportWhoseServerHasGoneCanGoOnBehindWhatWasWritten() throws IOException {
        files(50).forEach((key, value) -> server.entries.put(key.getBytes(UTF_8), value));
        server.breakRangeAt = 20;
        assertThat(varve("export", "-", "--wait", "1ms")).isEqualTo(ExitCode.FAILED);
        String last = shell.out().lines().reduce("", (first, second) -> second);
        String after = shell.err().replaceFirst("(?s).*--after '(.*?)'.*", "$1");
        assertThat(last).startsWith("{\"key\":\"" + after + "\"");
    }

    /** All keys of a command are written in one way. */
    @Test
    @Tag("proof")
    void whatIsLeftOfAnExportIsNamedAsItsOtherKeysAre() throws IOException {
        for (int i = 10; i < 60; i++) { // Too long for buffers, so that the client begins to read before the break.
            server.entries.put(("it's " + i).getBytes(UTF_8), new byte[50_000]);
        }
        server.breakRangeAt = 20;
        assertThat(varve("export", "-", "--wait", "1ms", "--prefix", "it")).isEqualTo(ExitCode.FAILED);
        assertThat(shell.err()).contains("--key-encoding hex --prefix 6974 --after 6974277320");
        server.restart();
        server.breakRangeAt = 20;
        assertThat(varve("export", "-", "--wait", "1ms", "--prefix", "6974", "--key-encoding", "hex"))
                .isEqualTo(ExitCode.FAILED);
        assertThat(shell.err()).contains("add --after '6974277320");
    }

    @Test
    @Timeout(value = 60, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
    void anotherProgramThatAnswersIsNoServerThatComesBack() {
        server.strangePage = "<html>Welcome</html>";
        assertThat(varve("export", "-", "--wait", "1s")).isEqualTo(ExitCode.FAILED);
    }

    @Test
    void twoExportsDoNotWriteOneFile() throws IOException {
        Path file = directory.resolve("out.ndjson");
        try (PartFile first = PartFile.create(file)) {
            first.write(new byte[] {'a', 'b'}, 0, 2);
            assertThat(varve("export", file.toString())).isEqualTo(ExitCode.FAILED);
            assertThat(shell.err()).contains("Another export");
            first.finish();
        }
        assertThat(file).hasContent("ab");
    }

    @Test
    void aLinkStaysOneAndWhatIsNoFileIsNotReplaced() throws Exception {
        server.entries.put("a".getBytes(UTF_8), "b".getBytes(UTF_8));
        Path file = Files.writeString(directory.resolve("file"), "old");
        Path link = Files.createSymbolicLink(directory.resolve("link.ndjson"), file);
        assertThat(varve("export", link.toString(), "--overwrite")).isEqualTo(ExitCode.OK);
        assertThat(link).isSymbolicLink();
        assertThat(file).hasContent("{\"key\":\"a\",\"value\":\"b\"}\n");

        Path pipe = pipe();
        assertThat(varve("export", pipe.toString(), "--overwrite")).isEqualTo(ExitCode.FAILED);
        assertThat(shell.err()).contains("not a regular file");
        assertThat(Files.isRegularFile(pipe)).isFalse();
    }

    private Path pipe() throws Exception {
        Path pipe = directory.resolve("pipe.ndjson");
        assertThat(new ProcessBuilder("mkfifo", pipe.toString()).start().waitFor())
                .isZero();
        return pipe;
    }

    /** As a shell gives it for {@code <(command)}. */
    @Test
    @EnabledOnOs(OS.LINUX)
    void aPipeIsReadAsStandardInputIs() throws Exception {
        String line = "{\"key\":\"a\",\"value\":\"b\"}";
        Process command = new ProcessBuilder("sh", "-c", "echo '" + line + "'; sleep 1").start();
        String pipe = "/proc/" + command.pid() + "/fd/1";
        assertThat(varve("import", pipe)).isEqualTo(ExitCode.OK);
        assertThat(command.waitFor()).isZero();
        assertThat(stored()).containsOnlyKeys("a");
    }

    @Test
    @Tag("proof")
    void aFileThatNoServerTakesIsNotEvenRead() throws IOException {
        Path in = tree(Map.of("a", new byte[10], "b", new byte[20]));
        try (RandomAccessFile large = new RandomAccessFile(in.resolve("large").toFile(), "rw")) {
            large.setLength(3L << 30);
        }
        assertThat(varve("import", in.toString(), "--keep-going")).isEqualTo(ExitCode.FAILED);
        assertThat(shell.err()).contains("The value of 'large'", "3.0 GiB", "2047 MiB");
        assertThat(stored()).containsOnlyKeys("a", "b");
        // A line may be longer than its value.
        String value = "\\u0001".repeat(12 << 20);
        Path lines = Files.writeString(directory.resolve("in.ndjson"), "{\"key\":\"c\",\"value\":\"" + value + "\"}");
        assertThat(varve("import", lines.toString())).isEqualTo(ExitCode.OK);
        assertThat(server.entries.get("c".getBytes(UTF_8))).hasSize(12 << 20);
        assertThat(varve("put", "k", "--file", in.resolve("large").toString())).isEqualTo(ExitCode.FAILED);
        assertThat(shell.err()).contains("3.0 GiB", "No server stores");
    }

    @Test
    void nothingThatIsThereIsReplacedUnasked() throws IOException {
        server.entries.put("a".getBytes(UTF_8), new byte[] {1});
        Path file = Files.writeString(directory.resolve("out.ndjson"), "mine");
        Path folder = Files.createDirectory(directory.resolve("full"));
        Files.writeString(folder.resolve("a"), "mine");
        for (Path target : List.of(file, folder)) {
            assertThat(varve("export", target.toString())).isEqualTo(ExitCode.FAILED);
            assertThat(shell.err()).contains("--overwrite");
        }
        assertThat(file).hasContent("mine");
        assertThat(varve("export", file.toString(), "--overwrite")).isEqualTo(ExitCode.OK);
        assertThat(file).hasContent("{\"key\":\"a\",\"value64\":\"AQ==\"}\n");
    }

    @Test
    void whatASourceIsTellsItsContentUnlessTheUserDoes() throws IOException {
        Path file = Files.writeString(directory.resolve("data.txt"), "{\"key\":\"a\",\"value\":\"b\"}");
        assertThat(varve("import", file.toString())).isEqualTo(ExitCode.OK);
        assertThat(varve("import", file.toString(), "--format", "zip")).isEqualTo(ExitCode.FAILED);
        assertThat(shell.err()).contains("not a zip file");
        assertThat(varve("import", file.toString(), "--format", "dir")).isEqualTo(ExitCode.USAGE);
        assertThat(varve("import", directory.resolve("none.zip").toString())).isEqualTo(ExitCode.FAILED);
        Path zip = Files.move(zip(files(3)), directory.resolve("backup"));
        assertThat(varve("import", zip.toString())).as(shell.err()).isEqualTo(ExitCode.OK);
        assertThat(varve("export", directory.resolve("out.txt").toString())).isEqualTo(ExitCode.USAGE);
        assertThat(shell.err()).contains("--format");
    }

    @Test
    void aValueThatTextWouldMakeLongerIsWrittenInBase64() throws IOException {
        server.entries.put("zeros".getBytes(UTF_8), new byte[1 << 20]);
        server.entries.put("text".getBytes(UTF_8), "a\n\"b\"".getBytes(UTF_8));
        Map<String, String> before = stored();
        Path file = directory.resolve("out.ndjson");
        assertThat(varve("export", file.toString())).isEqualTo(ExitCode.OK);
        assertThat(Files.size(file)).isLessThan((1 << 20) * 4 / 3 + 200);
        assertThat(Files.readString(file)).startsWith("{\"key\":\"text\",\"value\":\"a\\n\\\"b\\\"\"}\n");
        server.entries.clear();
        assertThat(varve("import", file.toString())).isEqualTo(ExitCode.OK);
        assertThat(stored()).isEqualTo(before);
    }

    @Test
    void anExportOfOneNodeAsksForWhatItHas() {
        server.entries.put("a".getBytes(UTF_8), new byte[] {'b'});
        assertThat(varve("export", "-", "--stale")).isEqualTo(ExitCode.OK);
        assertThat(shell.out()).isEqualTo("{\"key\":\"a\",\"value\":\"b\"}\n");
        assertThat(server.rangeQuery).contains("consistency=stale");
    }

    @Test
    void manySmallEntriesGoInBatchesAndOneThatIsRefusedIsNamed() {
        StringBuilder lines = new StringBuilder();
        for (int i = 0; i < 20_000; i++) {
            lines.append("{\"key\":\"")
                    .append(i)
                    .append("\",\"value\":\"v")
                    .append(i)
                    .append("\"}\n");
        }
        lines.append("{\"key\":\"long\",\"value\":\"").append("x".repeat(50)).append("\"}\n");
        shell.input(lines.toString().getBytes(UTF_8));
        server.valueBytesMax = 40;
        assertThat(varve("import", "-", "--parallel", "2", "--keep-going")).isEqualTo(ExitCode.FAILED);
        assertThat(shell.err()).contains("refused 'long'", "1 refused");
        assertThat(server.entries).hasSize(20_000);
        assertThat(server.entries.get("777".getBytes(UTF_8))).isEqualTo("v777".getBytes(UTF_8));
        assertThat(server.batches.get()).isBetween(1, 10_000);
    }

    @Test
    void anImportGoesOnWhenAMalformedLineIsMended() throws IOException {
        StringBuilder lines = new StringBuilder();
        for (int i = 0; i < 200; i++) {
            lines.append("{\"key\":\"").append(i).append("\",\"value\":\"1\"}\n");
        }
        String end = "{\"key\":\"end\",\"value\":\"1\"}\n";
        Path file = Files.writeString(directory.resolve("in.ndjson"), lines + "{'key':'bad','value':'1'}\n" + end);
        assertThat(varve("import", file.toString())).isEqualTo(ExitCode.FAILED);
        assertThat(shell.err()).contains("line 201: ", "200 entries are acknowledged", "same command again");
        server.puts.set(0);
        Files.writeString(file, lines + "{\"key\":\"bad\",\"value\":\"12\"}\n" + end);
        assertThat(varve("import", file.toString())).as(shell.err()).isEqualTo(ExitCode.OK);
        assertThat(server.puts).hasValue(2);
        assertThat(stored()).containsKeys("bad", "end").hasSize(202);
    }

    @Test
    void theJournalIsBelowHomeAndAnImportWithoutAPlaceForItSaysSo() throws IOException {
        Path file = Files.writeString(directory.resolve("in.json"), "{\"key\":\"a\",\"value\":\"b\"}");
        Path home = Files.createDirectory(directory.resolve("home"));
        shell.environment.remove("XDG_STATE_HOME");
        shell.environment.put("HOME", home.toString());
        assertThat(varve("import", file.toString())).isEqualTo(ExitCode.OK);
        assertThat(shell.err()).contains("journal " + home.resolve(".local/state/varve"));
        for (Path none : List.of(directory.resolve("none"), file)) {
            server.entries.clear();
            shell.environment.put("HOME", none.toString());
            assertThat(varve("import", file.toString())).isEqualTo(ExitCode.OK);
            assertThat(shell.err()).contains("without a journal", "--resume");
            assertThat(server.entries).hasSize(1);
        }
    }
}
