package dev.varve.cli.transfer;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.cli.ExitCode;
import dev.varve.cli.FakeServer;
import dev.varve.cli.Shell;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Base64;
import java.util.HexFormat;
import java.util.List;
import java.util.Objects;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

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
                            .run(
                                    "import",
                                    "-",
                                    "--empty-values",
                                    "--overwrite",
                                    "--leave-out=leases",
                                    "-u",
                                    server.url()))
                    .isEqualTo(ExitCode.OK);
            assertThat(server.entries.values()).hasSize(2004).allMatch(value -> value.length == 0);
        }
    }

    /** An answer of etcd's HTTP port, which has its numbers in quotation marks. Each key has the value 1. */
    private static String answer(String keys, String rest) {
        return keys.chars()
                .mapToObj(key -> "{'key':'" + Base64.getEncoder().encodeToString(new byte[] {(byte) key})
                        + "','create_revision':'2','mod_revision':'2','version':'1','value':'MQ=='}")
                .collect(Collectors.joining(
                        ",", "{'header':{'cluster_id':'11','revision':'9'},'kvs':[", "]," + rest + "}\n"))
                .replace('\'', '"');
    }

    @Test
    void aPageIsAPartAndAllPagesAreTheWhole() throws IOException {
        String first = answer("ab", "'more':true,'count':'6'");
        String second = answer("cd", "'more':true,'count':'4'");
        String last = answer("ef", "'count':'2'");
        try (FakeServer server = new FakeServer()) {
            assertImport(server, first + second + last, ExitCode.OK, "Imported 6 entries");
            assertImport(server, first + answer("bcdef", "'count':'5'"), ExitCode.OK, "Imported 7 entries");
            assertImport(server, first, ExitCode.FAILED, "only a part: 2 of 6 keys");
            assertImport(server, first + second, ExitCode.FAILED, "only a part: 4 of 6 keys");
            assertImport(server, first + last, ExitCode.FAILED, "only a part");
            assertImport(server, second + answer("ab", "'count':'2'"), ExitCode.FAILED, "only a part");
            assertImport(server, answer("ab", "'more':true"), ExitCode.FAILED, "only a part");
            assertImport(server, "{\"header\":{},\"count\":\"6\"}", ExitCode.FAILED, "only a part: 0 of 6 keys");
            String leased = last.replaceFirst("\"version", "\"lease\":\"7001\",\"version");
            assertImport(server, leased, ExitCode.OK, "1 key has a lease");
        }
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            quoteCharacter = '#',
            value = {
                "{'header':{},'succeeded':true,'responses':[{'response_range':{'kvs':[]}}]}|'succeeded'",
                "{'header':{},'deleted':'1','prev_kvs':[{'key':'YQ==','value':'MQ=='}]}|'deleted'",
                "{'header':{},'kvs':[{'key':'YQ==','value':'MQ==','ttl':5}]}|'ttl'",
                "{'header':{},'kvs':[{'key':'YQ==','value':'MQ==','value':'Mg=='}]}|'value' is given twice",
                "{'header':{},'kvs':[{'value':'MQ=='}]}|the key is missing",
                "{'header':{},'kvs':[{'key':'YQ==','value':null}]}|'value'",
                "{'header':{},'kvs':[{'key':'YQ==','value':'MQ==','lease':'soon'}]}|'lease'",
                "{'header':{},'kvs':{'key':'YQ==','value':'MQ=='}}|'kvs'",
                "{'header':{},'kvs':['value']}|'kvs'",
                "{'header':{'kvs':[{'key':'YQ==','value':'MQ=='}]}}|'kvs'",
                "{'header':{},'count':6.5}|'count'",
                "{'header':{},'more':'true'}|'more'",
                "{'header':{}} {'error':'etcdserver: request timed out','code':14}|'error'",
                "{'header':{}} {'key':'a','value':'1'}|'key'",
                "{'header':{}} [{'kvs':[{'key':'YQ==','value':'MQ=='}]}]|an object",
                "{'error':'etcdserver: permission denied','code':7}|'error'",
                "{'result':{'header':{},'events':[]}}|'result'",
                "{'action':'get','node':{'key':'/a','value':'1'}}|'action'"
            })
    void nothingIsSkipped(String text, String cause) throws IOException {
        try (FakeServer server = new FakeServer()) {
            assertImport(server, text.replace('\'', '"'), ExitCode.FAILED, cause.replace('\'', '"'), "etcdctl get");
        }
    }

    @Test
    void forASnapshotTheErrorNamesTheRightCommand(@TempDir Path directory) throws IOException {
        byte[] snapshot = Arrays.copyOf(HexFormat.of().parseHex("00000000000000000400000000000000edda0ced02"), 4096);
        Path file = Files.write(
                Files.createDirectories(directory.resolve("member/snap")).resolve("db"), snapshot);
        try (FakeServer server = new FakeServer()) {
            for (String source : List.of("-", file.toString(), directory.toString())) {
                assertThat(shell.input(snapshot).run("import", source, "--url", server.url()))
                        .isEqualTo(ExitCode.FAILED);
                assertThat(shell.err()).contains("of etcd", "etcdctl get");
            }
            assertThat(server.entries).isEmpty();
        }
    }
}
