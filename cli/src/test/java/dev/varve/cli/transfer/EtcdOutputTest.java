package dev.varve.cli.transfer;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.cli.ExitCode;
import dev.varve.cli.FakeServer;
import dev.varve.cli.Shell;
import java.io.IOException;
import java.io.InputStream;
import java.util.Base64;
import java.util.Objects;
import org.junit.jupiter.api.Test;

/** What etcdctl 3.4 printed for four keys: binary, empty, text, and one with a lease. */
class EtcdOutputTest {

    private final Shell shell = new Shell();

    private static String output() throws IOException {
        try (InputStream in = EtcdOutputTest.class.getResourceAsStream("/etcdctl/get.json")) {
            return new String(Objects.requireNonNull(in).readAllBytes(), UTF_8);
        }
    }

    private void assertImport(FakeServer server, String input, int exitCode, String... said) {
        assertThat(shell.input(input.getBytes(UTF_8))
                        .run("import", "-", "--leave-out", "leases", "--url", server.url()))
                .as(shell.err())
                .isEqualTo(exitCode);
        assertThat(shell.err()).contains(said);
    }

    @Test
    void entriesAreStoredAndLeasesAreNamed() throws IOException {
        try (FakeServer server = new FakeServer()) {
            assertImport(server, output(), ExitCode.OK, "Imported 4 entries", "1 key has a lease");
            assertThat(server.entries).hasSize(4);
            assertThat(server.entries.get("app/binary".getBytes(UTF_8))).containsExactly('a', 0, -1, 'b', '\n');
            assertThat(server.entries.get("app/empty".getBytes(UTF_8))).isEmpty();
            assertThat(server.entries.get("app/name".getBytes(UTF_8))).isEqualTo("Ünï \"quoted\"".getBytes(UTF_8));
            assertThat(server.entries.get("session/1".getBytes(UTF_8))).isEqualTo("ann".getBytes(UTF_8));
        }
    }

    @Test
    void whatTheOutputLacksIsSaidAndInTheExitCode() throws IOException {
        try (FakeServer server = new FakeServer()) {
            String limited = output().replace("\"count\":4", "\"more\":true,\"count\":9");
            assertImport(server, limited, ExitCode.FAILED, "only a part: 4 of 9 keys");
            String keysOnly = output().replaceAll(",\"value\":\"[^\"]*\"", "");
            int before = server.puts.get();
            assertImport(server, keysOnly, ExitCode.FAILED, "keys without values", "--keys-only");
            assertThat(server.puts).hasValue(before);
            String several = "\n " + output() + output().replace("\"key\":\"", "\"key\":\"eC8v");
            String sorted =
                    "{\"count\":4," + output().replace(",\"count\":4", "").substring(1);
            assertImport(server, sorted, ExitCode.OK, "Imported 4 entries");
            assertImport(server, several, ExitCode.OK, "Imported 8 entries");
            assertImport(server, "{\"header\":{\"cluster_id\":14841639068965178418}}", ExitCode.OK, "Imported 0");
        }
    }

    @Test
    void theWholeInputDecidesWhetherValuesAreMissing() throws IOException {
        StringBuilder markers = new StringBuilder();
        for (int i = 0; i < 2000; i++) {
            String key = Base64.getEncoder().encodeToString(("/active/" + i).getBytes(UTF_8));
            markers.append("{\"key\":\"" + key + "\",\"create_revision\":2,\"mod_revision\":2,\"version\":1},");
        }
        String dump = output().replace("\"kvs\":[", "\"kvs\":[" + markers);
        String keysOnly = dump.replaceAll(",\"value\":\"[^\"]*\"", "");
        try (FakeServer server = new FakeServer()) {
            assertImport(server, keysOnly, ExitCode.FAILED, "--keys-only", "--empty-values");
            assertThat(server.entries).isEmpty();
            assertImport(server, dump, ExitCode.OK, "Imported 2004 entries");
            assertThat(server.entries.get("session/1".getBytes(UTF_8))).isEqualTo("ann".getBytes(UTF_8));
            assertThat(shell.input(keysOnly.getBytes(UTF_8))
                            .run("import", "-", "--empty-values", "--leave-out=leases", "-u", server.url()))
                    .isEqualTo(ExitCode.OK);
            assertThat(server.entries.values()).hasSize(2004).allMatch(value -> value.length == 0);
        }
    }
}
