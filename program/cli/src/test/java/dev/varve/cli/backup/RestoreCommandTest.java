package dev.varve.cli.backup;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.backup.progress.ProgressListener;
import dev.varve.backup.repository.DirectoryRepository;
import dev.varve.backup.repository.OpenRepository;
import dev.varve.backup.restore.Moment;
import dev.varve.backup.restore.RestoreOptions;
import dev.varve.backup.restore.RestoredKeys;
import dev.varve.cli.ExitCode;
import dev.varve.cli.Shell;
import dev.varve.cli.backup.KeyReturn.Outcome;
import dev.varve.client.ClientOptions;
import dev.varve.client.Entry;
import dev.varve.client.PutOptions;
import dev.varve.client.RangeQuery;
import dev.varve.client.RefusedException;
import dev.varve.client.ToolClient;
import dev.varve.client.VarveClient;
import dev.varve.client.WriteBatch;
import dev.varve.http.options.ServerOptions;
import dev.varve.server.VarveServer;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.io.Environment;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Restores one backup of a real server into directories, and into other servers. */
@Timeout(300)
class RestoreCommandTest {

    private static final int MANY = 2_500;
    private static final byte[] BINARY = {'o', '/', (byte) 0xff, 0};

    @TempDir
    private static Path shared;

    private static String repository;
    private static String appSecret;

    @TempDir
    private Path directory;

    private final Shell shell = new Shell();

    /** A server with a client that may do everything. */
    private record Server(VarveServer server, VarveClient client, String url) implements AutoCloseable {

        static Server start(ServerOptions.Builder options) {
            VarveServer server = VarveServer.start(options.http("127.0.0.1", 0).build());
            String url = "http://127.0.0.1:" + server.httpAddress().getPort();
            return new Server(server, VarveClient.connect(url), url);
        }

        void put(String key, String value) {
            client.put(bytes(key), bytes(value));
        }

        @Nullable
        String get(String key) {
            byte[] value = client.get(bytes(key));
            return value == null ? null : new String(value, UTF_8);
        }

        long count(String prefix) {
            return client.count(RangeQuery.prefix(bytes(prefix)));
        }

        String addUser(String name, String right) {
            ToolClient.of(client).document("PUT", "/v1/users/" + name, null, "{\"rights\":[" + right + "]}");
            return ToolClient.of(client)
                    .document("POST", "/v1/users/" + name + "/secrets", null, null)
                    .text()
                    .replaceAll("(?s).*\"secret\":\"([^\"]*)\".*", "$1");
        }

        @Override
        public void close() {
            client.close();
            server.close();
        }
    }

    private static byte[] bytes(String text) {
        return text.getBytes(UTF_8);
    }

    private static byte[] large(int bytes) {
        byte[] value = new byte[bytes];
        new Random(bytes).nextBytes(value);
        return value;
    }

    @BeforeAll
    static void makeTheBackup() throws IOException {
        Path data = shared.resolve("data");
        try (Server old = Server.start(ServerOptions.builder(data))) {
            List.of("n", "o/a", "o/b", "o/c", "o/d", "p").forEach(key -> old.put(key, "old"));
            old.client().put(BINARY, BINARY);
            old.client().put(bytes("o/session"), bytes("old"), new PutOptions(Duration.ofDays(1), null, false));
            old.client().put(bytes("large/1"), large(8 << 20));
            old.client().put(bytes("large/2"), large(700_000));
            WriteBatch batch = new WriteBatch();
            for (int i = 0; i < MANY; i++) {
                batch.put(bytes("many/%04d".formatted(i)), bytes("value " + i));
            }
            old.client().write(batch);
            appSecret = old.addUser("app", "{\"write\":\"o/\"}");
            ToolClient.of(old.client()).document("PUT", "/v1/users/anonymous?force=true", null, "{\"rights\":[]}");
        }
        repository = shared.resolve("repository").toString();
        Shell shell = new Shell();
        assertThat(shell.run("backup", "create", repository, "--data", data.toString()))
                .as(shell.err())
                .isEqualTo(ExitCode.OK);
    }

    private int restore(String... options) {
        shell.environment.put("TMPDIR", directory.toString());
        return shell.run(Stream.concat(Stream.of("restore", repository), Stream.of(options))
                .toArray(String[]::new));
    }

    private String restored(String... options) {
        int exitCode = restore(options);
        assertThat(exitCode).as(shell.err()).isEqualTo(ExitCode.OK);
        assertThat(directory).isDirectoryNotContaining("glob:**/varve-restore-*");
        return shell.out();
    }

    private Path data() {
        return directory.resolve("data");
    }

    private Server start() {
        return Server.start(ServerOptions.builder(data()));
    }

    @Test
    void aRestoredStoreIsUndamagedAndKnowsTheOldSecrets() {
        assertThat(restored("--data", data().toString())).matches("""
                restored   \\S+Z, revision \\d+, .+ ago
                deadlines  0 keys were deleted
                           1 key stays, even if it was deleted since. --deadlines drop deletes it
                users      1, as it was then
                next       give 'varve backup' the option --accept \\p{XDigit}{16}
                """);
        assertThat(shell.run("verify", data().toString()))
                .as(shell.out() + shell.err())
                .isZero();
        try (Server server = start();
                VarveClient app = VarveClient.connect(
                        server.url(), ClientOptions.defaults().withSecret(appSecret))) {
            assertThatThrownBy(() -> server.get("o/a")).isInstanceOf(RefusedException.class);
            assertThat(app.get(bytes("o/a"))).asString().isEqualTo("old");
        }
    }

    @Test
    void aTimeAfterTheEndIsRefusedForADirectoryAnUndoAndItsDryRun() {
        try (Server server = Server.start(ServerOptions.builder(directory.resolve("live")))) {
            String into = "--into=" + server.url();
            for (String options : List.of("--data=" + data(), into + " --all", into + " --all --yes")) {
                assertThat(restore((options + " --to=2100-01-01T00:00Z").split(" ")))
                        .isEqualTo(ExitCode.FAILED);
                assertThat(shell.err())
                        .contains("is after the end of the repository. Its last moment is", "--to latest");
            }
            assertThat(server.count("")).isZero();
        }
        assertThat(data()).doesNotExist();
    }

    @Test
    void laterRemovalsAreListedAndOnlyTheSecretThatReplacedALeakedOneWorks() {
        String own = directory.resolve("repository").toString();
        String leaked;
        String replacement;
        String first;
        try (Server server = Server.start(ServerOptions.builder(directory.resolve("old")))) {
            server.put("o/a", "old");
            leaked = server.addUser("app", "{\"write\":\"o/\"}");
            server.addUser("bob", "{\"monitor\":true}");
            assertThat(shell.run("backup", "create", own, "--url", server.url(), "-o", "raw"))
                    .isZero();
            first = shell.out().strip();
            ToolClient.of(server.client()).document("DELETE", "/v1/users/bob", null, null);
            ToolClient.of(server.client())
                    .document("DELETE", "/v1/users/app/secrets/" + leaked.substring(4, 12), null, null);
            replacement = server.addUser("app", "{\"read\":\"o/\"}");
            server.addUser("later", "{\"admin\":true}");
            assertThat(shell.run("backup", "create", own, "--url", server.url()))
                    .isZero();
        }
        String oldId = leaked.substring(4, 12);
        String newId = replacement.substring(4, 12);

        assertThat(shell.run("restore", own, "--to", first, "--data", data().toString()))
                .isZero();
        assertThat(shell.out()).contains("""
                users      1, with these later changes. --old-users restores them as they were then
                           app: loses write o/, gets read o/, loses secret %s, gets secret %s
                           bob: removed
                           later additions are not restored: later
                """.formatted(oldId, newId));
        try (Server server = start();
                VarveClient thief = VarveClient.connect(
                        server.url(), ClientOptions.defaults().withSecret(leaked));
                VarveClient app = VarveClient.connect(
                        server.url(), ClientOptions.defaults().withSecret(replacement))) {
            assertThatThrownBy(() -> thief.get(bytes("o/a"))).isInstanceOf(RefusedException.class);
            assertThat(app.get(bytes("o/a"))).asString().isEqualTo("old");
        }
        assertThat(shell.run("restore", own, "--to", first, "--data", directory + "/json", "-o", "json"))
                .isZero();
        assertThat(shell.out()).contains("""
                "applied":[{"name":"app","change":"changed","removedRights":[{"write":"o/"}],\
                "addedRights":[{"read":"o/"}],"removedSecrets":["%s"],"addedSecrets":["%s"],"shortenedSecrets":[]},\
                {"name":"bob","change":"removed",""".formatted(oldId, newId));
        assertThat(shell.run("restore", own, "--to", first, "--data", directory + "/as-then", "--old-users"))
                .isZero();
        assertThat(shell.out()).contains("2, as they were then");
    }

    @Test
    void withoutUsersTheStoreTakesAFirstAdministrator() {
        assertThat(restored("--data", data().toString(), "--drop-users", "--deadlines", "drop", "-o", "json"))
                .startsWith("{\"restored\":true,\"time\":")
                .contains("\"deadlines\":{\"deleted\":1,\"kept\":0},\"users\":{\"kept\":0,\"deleted\":1,");
        try (Server server = start()) {
            assertThat(server.get("o/a")).isEqualTo("old");
            assertThat(server.get("o/session")).isNull();
        }
        assertThat(shell.run("secret")).isZero();
        String secret = shell.out().strip();
        ServerOptions.Builder options =
                ServerOptions.builder(data()).firstAdministrator(new ServerOptions.FirstAdministrator("ann", secret));
        try (Server server = Server.start(options);
                VarveClient ann = VarveClient.connect(
                        server.url(), ClientOptions.defaults().withSecret(secret))) {
            while (ToolClient.of(ann).page("/v1/users/ann").status() != 200) {
                LockSupport.parkNanos(10_000_000);
            }
            assertThat(ToolClient.of(ann).page("/v1/users/app").status()).isEqualTo(404);
        }
    }

    @Test
    void aStoreIsNeverReplacedAndIfEmptyNeedsNoRepositoryForIt() throws IOException {
        try (Server server = start()) {
            server.put("mine", "stays");
            assertThat(restore("--data", data().toString())).isEqualTo(ExitCode.FAILED);
            assertThat(shell.err()).contains("has a store, and a restore never replaces one");
            assertThat(shell.run("restore", directory + "/absent", "--data", data().toString(), "--if-empty"))
                    .isZero();
            assertThat(shell.out()).contains("Nothing was changed");
            assertThat(server.get("mine")).isEqualTo("stays");
        }
        Path other = Files.createDirectory(directory.resolve("other"));
        Path letter = Files.createFile(other.resolve("letter"));
        assertThat(restore("--data", other.toString(), "--if-empty")).isEqualTo(ExitCode.FAILED);
        assertThat(shell.err()).contains("is not empty: it has letter");
        assertThat(restore("--data", letter.toString())).isEqualTo(ExitCode.FAILED);
        assertThat(shell.err()).contains("is not a directory");
        Files.delete(letter);
        assertThat(restored("--data", other.toString(), "--if-empty")).startsWith("restored");
    }

    @Test
    void wrongOptionsAreRefused() {
        try (Server server = Server.start(ServerOptions.builder(shared.resolve("unused")))) {
            refuseWrongOptions("--into=" + server.url());
        }
        assertThat(directory).isEmptyDirectory();
    }

    private void refuseWrongOptions(String into) {
        String data = "--data=" + data();
        Map<List<String>, String> ofShards = Map.of(
                List.of(data, "--nodes=a,b", "--restore-id=x"), "Name this machine's node with --node-id",
                List.of(data, "--nodes=a,b", "--node-id=a"), "need --restore-id",
                List.of(data, "--nodes=a,b", "--node-id=a", "--restore-id=x", "--to=1h ago"), "Give all of them --to 2",
                List.of(into, "--all", "--old-users"), "--old-users works only with --data",
                List.of(data, "--old-users", "--drop-users"), "Give either --drop-users",
                List.of(into, "--all", "--nodes=a"), "--nodes works only with --data");
        ofShards.forEach(this::refuse);
        Map.of(
                        List.<String>of(), "Give either --data",
                        List.of(data, into), "Give either --data",
                        List.of("--data="), "--data is empty",
                        List.of(data, "--prefix=o/"), "--prefix works only with --into",
                        List.of(into, "--all", "--drop-users"), "--drop-users works only with --data",
                        List.of(into, "--all", "--merge", "--overwrite"), "Give either --merge",
                        List.of(into, "--prefix="), "either --prefix with at least one byte, or --all",
                        List.of(into, "--all", into.replace("--into", "--url")), "Unknown option",
                        List.of(into.replace("http", "ftp"), "--all"), "--into: ",
                        List.of(data, "--to=2026-12-23T10:00:00"), "has no time zone")
                .forEach(this::refuse);
    }

    private void refuse(List<String> options, String message) {
        assertThat(restore(options.toArray(String[]::new))).as("%s", options).isEqualTo(ExitCode.USAGE);
        assertThat(shell.err()).contains(message);
    }

    private static void writeOtherKeys(Server server) {
        server.put("o/b", "old");
        server.put("o/c", "newer");
        server.put("o/cc", "new");
        server.client().put(new byte[] {'o', '/', (byte) 0xff, 1}, new byte[0]);
    }

    @Test
    void aLatestStateWithoutLostKeysLeadsToAnEarlierMoment() {
        try (Server server = start()) {
            var _ = restored("--prefix", "gone/", "--into", server.url());
            assertThat(shell.err()).contains("'varve backup log'", "--to before:");
        }
    }

    @Test
    void thePreviewCountsAndListsButWritesNothing() {
        try (Server server = start()) {
            writeOtherKeys(server);
            String revision =
                    server.client().list(RangeQuery.prefix(bytes("o/"))).revision();

            String out = restored("--into", server.url(), "--prefix", "o/", "--list", "--deadlines", "drop");
            assertThat(out.replaceFirst("as of .*\n", "")).isEqualTo("""
                    different  o/c
                    new        o/cc
                    missing    o/a
                    missing    o/d
                    expired    o/session
                    missing    0x6f2fff00
                    new        0x6f2fff01
                    missing    3  would be put back
                    different  1  stay; --overwrite replaces them
                    same       1  stay
                    new        2  stay
                    expired    1  are left out; see --deadlines
                    Nothing was written. Repeat with --yes.
                    """);
            assertThat(restored("--into", server.url(), "--prefix", "o/c", "--list", "--overwrite", "-o", "json"))
                    .startsWith(
                            "{\"keys\":[{\"key\":\"o/c\",\"state\":\"different\"},{\"key\":\"o/cc\",\"state\":\"new\"}],")
                    .endsWith("\"changed\":0,\"refused\":0,\"written\":0}\n");
            assertThat(server.client().list(RangeQuery.prefix(bytes("o/"))).revision())
                    .isEqualTo(revision);
        }
    }

    @Test
    void theRightToWriteThePrefixIsEnoughAndIsCheckedFirst() {
        try (Server server = start()) {
            writeOtherKeys(server);
            String writer = server.addUser("writer", "{\"write\":\"o/\"}");
            shell.environment.put("VARVE_SECRET", server.addUser("reader", "{\"read\":\"o/\"}"));
            // The moment is wrong, too, but the command does not get as far.
            assertThat(restore("--into", server.url(), "--prefix", "o/", "--yes", "--to", "2001-01-01T00:00Z"))
                    .isEqualTo(ExitCode.FAILED);
            assertThat(shell.err()).contains("reader");

            shell.environment.put("VARVE_SECRET", writer);
            assertThat(restored("--into", server.url(), "--prefix", "o/", "--yes"))
                    .endsWith("4 keys were written.\n");
            assertThat(server.count("")).isEqualTo(8);
            assertThat(server.get("o/c")).isEqualTo("newer");
            assertThat(server.client().get(BINARY)).isEqualTo(BINARY);
            Entry session = Objects.requireNonNull(server.client().getEntry(bytes("o/session")));
            assertThat(session.ttl()).isBetween(Duration.ofHours(23), Duration.ofDays(1));

            assertThat(restored("--into", server.url(), "--prefix", "o/", "--yes", "--overwrite"))
                    .endsWith("1 key was written.\n");
            assertThat(server.get("o/c")).isEqualTo("old");
            assertThat(server.get("o/cc")).isEqualTo("new");
        }
    }

    @Test
    void largeValuesAndManyKeysFitSmallBatchesAndOnlyWhatExceedsALimitIsLeftOut() {
        StoreOptions limits = StoreOptions.defaults().withMaxBatchBytes(8 << 10).withMaxValueBytes(1 << 20);
        try (Server server =
                Server.start(ServerOptions.builder(data()).store(limits).maxStringBytes(1 << 20))) {
            assertThat(restore("--into", server.url(), "--all", "--yes")).isEqualTo(ExitCode.FAILED);
            assertThat(shell.err()).contains("The key 'large/1' is refused");
            assertThat(shell.out()).containsPattern("refused +1 ");
            assertThat(server.count("many/")).isEqualTo(MANY);
            assertThat(server.client().get(bytes("large/2"))).isEqualTo(large(700_000));
        }
        try (Server server = start()) {
            assertThat(restored("--into", server.url(), "--all", "--yes")).endsWith("1 key was written.\n");
            assertThat(server.client().get(bytes("large/1"))).isEqualTo(large(8 << 20));
        }
    }

    private void putBack(Server server, String prefix, KeyReturn.Listener listener) throws IOException {
        Environment environment = Environment.system();
        OpenRepository open = OpenRepository.open(new DirectoryRepository(environment, Path.of(repository)), null);
        RestoreOptions options = RestoreOptions.to(Moment.LATEST);
        try (WorkDirectory work = WorkDirectory.create(directory);
                RestoredKeys keys = RestoredKeys.open(
                        open, environment, work.path(), options, bytes(prefix), ProgressListener.NONE)) {
            KeyReturn.Rules rules = new KeyReturn.Rules(bytes(prefix), KeyReturn.Mode.OVERWRITE, false, true);
            LostKeys lost = new LostKeys(keys, rules.prefix(), rules.prefix());
            new KeyReturn(server.client(), rules, lost, listener, ProgressListener.NONE).run();
        }
    }

    @Test
    void aConcurrentWriteWins() throws IOException {
        try (Server server = start()) {
            List.of("o/b", "o/c", "o/cc", "o/d").forEach(key -> server.put(key, "newer"));
            List<String> changed = new ArrayList<>();
            putBack(server, "o/", (key, outcome) -> {
                if (outcome == Outcome.NEW) { // The range is being read.
                    List.of("o/a", "o/c").forEach(each -> server.put(each, "client"));
                } else if (outcome == Outcome.CHANGED) {
                    if (changed.isEmpty()) { // The revision of this key has been read.
                        server.put("o/b", "client");
                    }
                    changed.add(new String(key, UTF_8));
                }
            });
            assertThat(changed).containsExactlyInAnyOrder("o/a", "o/b", "o/c");
            assertThat(Stream.of("o/a", "o/b", "o/c", "o/d", "o/session").map(server::get))
                    .containsExactly("client", "client", "client", "old", "old");
        }
    }

    @Test
    void anInterruptedRunCanBeRepeated() {
        try (Server server = start()) {
            assertThatThrownBy(() -> putBack(
                            server, "many/", (_, _) -> Thread.currentThread().interrupt()))
                    .isInstanceOf(InterruptedIOException.class);
            assertThat(Thread.interrupted()).isTrue();
            assertThat(server.count("many/")).isEqualTo(1_000);

            assertThat(restored("--into", server.url(), "--prefix", "many/", "--yes"))
                    .contains("missing    1,500  were put back", "same       1,000  stay");
            assertThat(server.get("many/2499")).isEqualTo("value 2499");
        }
    }
}
