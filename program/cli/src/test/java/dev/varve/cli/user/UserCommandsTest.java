package dev.varve.cli.user;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import dev.varve.cli.ExitCode;
import dev.varve.cli.Shell;
import dev.varve.testkit.MissingTool;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class UserCommandsTest {

    private static final String ADMIN = "vrv_admin000_secret";

    /** The users by name, as they were sent. */
    private final Map<String, String> users = new TreeMap<>();

    private final List<@Nullable String> secrets = new ArrayList<>();
    private final Shell shell = new Shell();
    private HttpServer server;

    /** The only secret that is accepted; null if none is needed. */
    private @Nullable String required;

    /** So many changes meet one of somebody else. */
    private int conflicts;

    /** Whether a shard lacks the changes. */
    private boolean unconfirmed;

    private String unconfirmedPut = "\"detail\":\"Shard 3 lacks it.\"";

    @TempDir
    private Path directory;

    @BeforeEach
    void start() throws IOException {
        server = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 10);
        server.createContext("/", this::handle);
        server.start();
        shell.environment.put("VARVE_DATA", directory.toString());
    }

    @AfterEach
    void stop() {
        server.stop(0);
    }

    private String url() {
        return "http://127.0.0.1:" + server.getAddress().getPort();
    }

    private void handle(HttpExchange exchange) throws IOException {
        String sent = exchange.getRequestHeaders().getFirst("Authorization");
        secrets.add(sent);
        String path = exchange.getRequestURI().toString();
        String name = path.replaceFirst("^/v1/users/?", "").replaceFirst("[/?].*", "");
        String user = users.get(name);
        if (required != null && !("Bearer " + required).equals(sent)) {
            answer(exchange, 401, "{\"code\":\"unauthenticated\",\"detail\":\"A secret is required.\"}");
        } else if (path.equals("/v1/whoami")) {
            answer(exchange, 200, "{\"name\":\"ann\",\"rights\":[{\"read\":\"\"},{\"monitor\":true}]}");
        } else if (path.equals("/v1/users")) {
            answer(exchange, 200, "{\"users\":[" + String.join(",", users.values()) + "]}");
        } else if (unconfirmed && path.contains("/secrets")) {
            answer(exchange, 202, "{\"id\":\"1\",\"secret\":\"vrv_1_new\",\"warning\":\"Shard 3 lacks it.\"}");
        } else if (unconfirmed && exchange.getRequestMethod().equals("PUT")) {
            answer(exchange, 504, "{\"code\":\"outcome-unknown\"," + unconfirmedPut + "}");
        } else if (path.contains("/secrets") && (!name.equals("last") || path.endsWith("?force=true"))) {
            answer(
                    exchange,
                    200,
                    "{\"id\":\"7q2m5tzc\",\"secret\":\"vrv_7q2m5tzc_" + path.replaceFirst(".*=", "") + "\"}");
        } else if (name.equals("last")) {
            answer(exchange, 409, "{\"code\":\"last-admin\",\"detail\":\"No.\",\"remedy\":\"Or add force=true.\"}");
        } else if (exchange.getRequestMethod().equals("PUT")) {
            put(exchange, name, user);
        } else if (user == null) {
            answer(exchange, 404, "{\"code\":\"user-not-found\",\"detail\":\"There is no such user.\"}");
        } else {
            if (exchange.getRequestMethod().equals("DELETE")) {
                users.remove(name);
            }
            exchange.getResponseHeaders().add("ETag", "\"" + user.hashCode() + "\"");
            answer(exchange, 200, user);
        }
    }

    private void put(HttpExchange exchange, String name, @Nullable String before) throws IOException {
        String expected = exchange.getRequestHeaders().getFirst("If-Match");
        boolean met = expected == null
                ? before == null && "*".equals(exchange.getRequestHeaders().getFirst("If-None-Match"))
                : before != null && expected.equals("\"" + before.hashCode() + "\"");
        if (!met || conflicts-- > 0) {
            answer(exchange, 412, "{\"code\":\"precondition-failed\",\"detail\":\"The user has changed.\"}");
            return;
        }
        String body = new String(exchange.getRequestBody().readAllBytes(), UTF_8);
        users.put(name, "{\"name\":\"" + name + "\"," + body.substring(1));
        answer(exchange, 200, body);
    }

    private static void answer(HttpExchange exchange, int status, String text) throws IOException {
        exchange.sendResponseHeaders(status, text.getBytes(UTF_8).length);
        exchange.getResponseBody().write(text.getBytes(UTF_8));
        exchange.close();
    }

    private String varve(String... line) {
        String[] all = new String[line.length + 1];
        System.arraycopy(line, 0, all, 0, line.length);
        all[line.length] = "--url=" + url();
        assertThat(shell.run(all)).as(shell.err()).isEqualTo(ExitCode.OK);
        return shell.out();
    }

    private String refused(String... line) {
        String[] all = new String[line.length + 1];
        System.arraycopy(line, 0, all, 0, line.length);
        all[line.length] = "--url=" + url();
        assertThat(shell.run(all)).as(shell.out()).isNotEqualTo(ExitCode.OK);
        assertThat(shell.out()).isEmpty();
        return shell.err();
    }

    @Test
    void aUserIsAddedAndItsSecretStandsAloneOnALine() {
        assertThat(varve("user", "add", "app", "--write", "app/", "--read=", "--monitor"))
                .matches("vrv_7q2m5tzc_.*\n");
        assertThat(users.get("app"))
                .isEqualTo("{\"name\":\"app\",\"disabled\":false,\"rights\":[{\"read\":\"\"},{\"write\":\"app/\"},"
                        + "{\"monitor\":true}]}");
        assertThat(varve("user", "list")).isEqualTo("app              read \"\", write app/, monitor\n");
        assertThat(refused("user", "add", "app")).contains("exists already", "varve user grant");
        assertThat(varve("user", "secret", "app", "--expires", "90d")).isEqualTo("vrv_7q2m5tzc_90d\n");
    }

    @Test
    void aChangeThatAShardLacksFailsButPrintsItsSecret() {
        varve("user", "add", "app", "--write=app/");
        unconfirmed = true;

        assertThat(shell.run("user", "secret", "app", "--url", url())).isEqualTo(ExitCode.FAILED);
        assertThat(shell.out()).isEqualTo("vrv_1_new\n");
        assertThat(shell.err()).contains("Keep the printed secret. Shard 3 lacks it.");
        assertThat(refused("user", "add", "ann")).contains("Shard 3 lacks it", "varve user secret ann");
        assertThat(refused("user", "revoke", "app", "--admin"))
                .as("a right that an earlier command may have taken")
                .contains("Shard 3 lacks it");
    }

    @Test
    void aUserThatIsSavedGetsItsSecretAlthoughAShardLacksItButOneThatExistedGetsNone() {
        unconfirmed = true;
        unconfirmedPut = "\"reason\":\"change-saved\",\"detail\":\"Saved.\"";
        assertThat(shell.run("user", "add", "ann", "--url", url())).isEqualTo(ExitCode.FAILED);
        assertThat(shell.out()).isEqualTo("vrv_1_new\n");
        assertThat(shell.err()).contains("Keep the printed secret. Shard 3 lacks it.");

        unconfirmedPut = "\"reason\":\"condition-failed\",\"remedy\":\"It is safe to repeat.\","
                + "\"detail\":\"It was changed since it was read.\"";
        assertThat(refused("user", "add", "ann"))
                .contains("The user 'ann' exists already", "have not confirmed the last change")
                .doesNotContain("since it was read", "It is safe");
        assertThat(shell.out()).isEmpty();
    }

    @Test
    void rightsAreGivenAndTakenAlsoIfSomebodyElseChangesTheUser() {
        varve("user", "add", "app", "--write=app/");
        conflicts = 2;
        assertThat(varve("user", "grant", "app", "--admin", "--write=app/")).isEqualTo("app: write app/, admin\n");
        assertThat(refused("user", "revoke", "app", "--read=app/")).contains("does not have the right 'read app/'");
        assertThat(varve("user", "revoke", "app", "--admin")).isEqualTo("app: write app/\n");
        assertThat(varve("user", "disable", "app")).isEqualTo("app: write app/ (disabled)\n");
        assertThat(varve("user", "enable", "app")).isEqualTo("app: write app/\n");
        assertThat(varve("user", "revoke", "app")).isEqualTo("app: no rights\n");
        assertThat(refused("user", "grant", "app")).contains("Name the rights");
        varve("user", "remove", "app");
        assertThat(users).isEmpty();
        users.put(
                "anonymous",
                "{\"name\":\"anonymous\",\"requests\":[{\"address\":\"10.0.0.9\",\"time\":\"2030-01-01T00:00:00Z\"}]}");
        assertThat(varve("user", "show", "anonymous"))
                .isEqualTo("anonymous: no rights\n  request from 10.0.0.9, 2030-01-01T00:00:00Z\n");
        assertThat(refused("user", "show", "app")).contains("There is no such user");
        assertThat(refused("user", "remove", "last")).contains("No. ", "or add --force");
        assertThat(refused("user", "secret", "last", "--remove", "1")).contains("No. ", "or add --force");
        assertThat(varve("user", "secret", "last", "--remove", "1", "--force")).contains("was removed");
    }

    @Test
    void anAnswerOfAnotherFormIsReportedWithoutAStackTrace() {
        users.put("app", "{\"status\":\"ok\"}");
        assertThat(refused("user", "show", "app"))
                .contains("cannot be read: \"name\" is missing")
                .doesNotContain("defect");
    }

    @Test
    void showSaysWhenEachSecretWasLastUsed() {
        users.put("app", """
            {"name":"app","secrets":[{"id":"a","created":"2030-01-01T00:00:00Z","lastUsed":"2030-05-01T00:00:00Z"},
             {"id":"b","created":"2030-01-01T00:00:00Z"},
             {"id":"c","created":"2030-04-01T00:00:00Z","expires":"2030-09-01T00:00:00Z"}],
             "usesKnownSince":"2030-03-01T00:00:00Z","silentNodes":["n3"]}""");
        assertThat(varve("user", "show", "app")).isEqualTo("""
            app: no rights
              secret a, created 2030-01-01T00:00:00Z, last used 2030-05-01T00:00:00Z
              secret b, created 2030-01-01T00:00:00Z, no use known since 2030-03-01T00:00:00Z
              secret c, created 2030-04-01T00:00:00Z, expires 2030-09-01T00:00:00Z, no use known
              uses on n3 are unknown: no answer
            """);
        assertThat(varve("user", "list")).contains("no rights; a secret expires 2030-09-01T00:00:00Z");
    }

    @Test
    void theSecretOfTheServerIsSentOnlyToItAndOnlyIfItIsNeeded() throws IOException {
        Path file = directory.resolve("admin-secret");
        Files.writeString(file, url() + "\n" + ADMIN + "\n");
        varve("user", "list");
        assertThat(secrets).containsOnlyNulls();

        required = ADMIN;
        varve("user", "list");
        assertThat(secrets).last().isEqualTo("Bearer " + ADMIN);

        secrets.clear();
        Files.writeString(file, "http://127.0.0.1:1\n" + ADMIN + "\n");
        assertThat(refused("user", "list")).contains("--url http://127.0.0.1:1", file.toString());
        assertThat(secrets).containsOnlyNulls();

        Files.writeString(file, url() + "\nvrv_old\n");
        assertThat(refused("user", "list")).contains(file.toString(), "--data");
        assertThat(refused("whoami")).contains("requires the secret of a user", "--secret-file");
        shell.environment.put("VARVE_SECRET", ADMIN);
        assertThat(varve("whoami")).isEqualTo("ann: read \"\", monitor\n");
    }

    @Test
    void aNamedDataDirectoryAlsoServesBesideADeadSecret() throws IOException {
        Files.writeString(directory.resolve("admin-secret"), url() + "\n" + ADMIN + "\n");
        required = ADMIN;
        shell.environment.put("VARVE_SECRET", "vrv_removed");
        assertThat(refused("user", "list")).contains("secret");
        varve("user", "list", "--data", directory.toString());
        assertThat(secrets).last().isEqualTo("Bearer " + ADMIN);
    }

    @Test
    void withoutAUrlTheServerOfTheDataDirectoryIsAsked() throws IOException {
        Files.writeString(directory.resolve("admin-secret"), url() + "\n" + ADMIN + "\n");
        required = ADMIN;
        assertThat(shell.run("user", "list")).as(shell.err()).isEqualTo(ExitCode.OK);
        assertThat(secrets).last().isEqualTo("Bearer " + ADMIN);
    }

    @Test
    void thePersonAtTheTerminalIsAskedLast() throws IOException {
        shell.typed = ADMIN;
        varve("whoami");
        assertThat(secrets).as("nobody is asked in vain").containsOnlyNulls();
        required = ADMIN;
        assertThat(varve("whoami")).startsWith("ann: ");
        varve("user", "list");
        Files.writeString(directory.resolve("admin-secret"), "http://127.0.0.1:1\n" + ADMIN + "\n");
        varve("user", "list");
        shell.typed = "wrong";
        assertThat(refused("whoami")).contains("requires the secret of a user", "--secret-file");
        Files.writeString(directory.resolve("admin-secret"), url() + "\n" + ADMIN + "\n");
        varve("user", "list");
        shell.environment.put("VARVE_SECRET", ADMIN);
        varve("whoami");
    }

    /** {@code script} runs the program on a terminal. */
    @Test
    @Tag("proof")
    void theTerminalDoesNotShowTheSecret() throws Exception {
        assumeTrue(Files.isExecutable(Path.of("/usr/bin/script")), () -> MissingTool.skip("script is not installed"));
        required = ADMIN;
        String program = Path.of(System.getProperty("java.home"), "bin", "java") + " -cp '"
                + System.getProperty("java.class.path") + "' dev.varve.cli.Main whoami --url=" + url();
        Process terminal = new ProcessBuilder("script", "-qec", program + " > answer", "/dev/null")
                .directory(directory.toFile())
                .redirectErrorStream(true)
                .start();
        terminal.getOutputStream().write((ADMIN + "\n").getBytes(UTF_8));
        terminal.getOutputStream().flush();
        String shown = new String(terminal.getInputStream().readAllBytes(), UTF_8);
        assertThat(terminal.waitFor()).as(shown).isZero();
        assertThat(shown).contains("The server requires a secret: ");
        assertThat(directory.resolve("answer")).hasContent("ann: read \"\", monitor\n");
    }

    @Test
    void aSecretHasItsForm() {
        assertThat(shell.run("secret")).isEqualTo(ExitCode.OK);
        String first = shell.out();
        assertThat(first).matches("vrv_[a-z0-9]{8}_[A-Za-z0-9_-]{43}\n");
        assertThat(shell.run("secret")).isEqualTo(ExitCode.OK);
        assertThat(shell.out()).isNotEqualTo(first);
    }
}
