package dev.varve.cli.transfer;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.cli.ExitCode;
import dev.varve.cli.FakeServer;
import dev.varve.cli.Shell;
import dev.varve.transfer.importer.Loss;
import dev.varve.transfer.importer.Source;
import dev.varve.transfer.json.JsonSource;
import dev.varve.transfer.text.SourceText;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.zip.ZipEntry;
import java.util.zip.ZipOutputStream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A file that gives a key two values loses one of them. */
class RepeatedKeysTest {

    @TempDir
    private Path directory;

    @AutoClose
    private final FakeServer server = new FakeServer();

    private final Shell shell = new Shell();

    @BeforeEach
    void setVariables() {
        shell.environment.put("VARVE_URL", server.url());
        shell.environment.put("XDG_STATE_HOME", directory.resolve("state").toString());
    }

    private String imports(int exitCode, String name, String text, String... options) throws IOException {
        String file = Files.writeString(directory.resolve(name), text).toString();
        assertThat(shell.run(("import " + file + " " + String.join(" ", options)).split(" ")))
                .as(shell::err)
                .isEqualTo(exitCode);
        return shell.err();
    }

    /** Returns the losses of JSON, which is written with apostrophes. */
    private static String losses(String json) throws IOException {
        SourceText text = SourceText.stream(
                "it", new ByteArrayInputStream(json.replace('\'', '"').getBytes(UTF_8)));
        try (Source source = new JsonSource(text, new byte[0], false)) {
            while (source.next() != null) {
                // Only the end tells.
            }
            return source.losses().stream().map(Loss::message).collect(Collectors.joining());
        }
    }

    @Test
    void theKeyAndItsLinesAreNamed() throws IOException {
        String table = "key,value\nann,order 1\nbo,\"order\n2\"\nann,order 3\nbo,\"order\n2\"\n";
        assertThat(imports(ExitCode.FAILED, "in.csv", table))
                .contains("1 key is repeated", "'ann' in lines 2 and 5", "--leave-out repeats")
                .doesNotContain("'bo'");
        server.entries.clear();
        imports(ExitCode.OK, "in.csv", table, "--leave-out", "repeats");
        assertThat(server.entries.get("ann".getBytes(UTF_8))).asString().isEqualTo("order 3");
    }

    @Test
    void aRepetitionOfAnEarlierRunCounts() throws IOException {
        String first = "{\"key\":\"a\",\"value\":\"1\"}\n";
        imports(ExitCode.FAILED, "in.ndjson", first + "?");
        assertThat(imports(ExitCode.FAILED, "in.ndjson", first + "{\"key64\":\"YQ==\",\"value\":\"2\"}"))
                .contains("1 was there from an earlier run", "'a' in lines 1 and 2");
    }

    @Test
    void aZipFileMayHaveAPathTwice() throws IOException {
        Path file = directory.resolve("in.zip");
        try (ZipOutputStream zip = new ZipOutputStream(Files.newOutputStream(file))) {
            for (String name : new String[] {"a/b", "c", "a\\b"}) {
                zip.putNextEntry(new ZipEntry(name));
                zip.write(name.getBytes(UTF_8));
            }
        }
        assertThat(shell.run("import", file.toString())).isEqualTo(ExitCode.FAILED);
        assertThat(shell.err()).contains("'a/b' in files 1 and 3");
    }

    @Test
    void theRowsMayBeFurtherApartThanMemoryReaches() throws IOException {
        String padding = "k".repeat(4000);
        String between = IntStream.range(0, 9000)
                .mapToObj(i -> "{'key':'" + i + padding + "','value':''}\n")
                .collect(Collectors.joining());
        assertThat(losses("{'key':'a','value':'1'}\n" + between + "{'key':'a','value':'2'}"))
                .contains("1 key is repeated", "'a' in lines 1 and 9002");
    }

    @Test
    void manyAreCountedAndSomeNamed() throws IOException {
        assertThat(losses(IntStream.range(0, 3000)
                        .mapToObj(i -> "{'key':'" + i % 1000 + "','value':'" + i + "'}")
                        .collect(Collectors.joining())))
                .contains("1,000 keys are repeated", "'0' in line 1")
                .hasSizeLessThan(300);
    }

    @Test
    void aDeadlineIsPartOfTheValue() throws IOException {
        String dated = "{'key':'a','value':'1','expires':'2999-01-01T00:00:00Z'}";
        assertThat(losses(dated + dated.replace("00Z", "00.002Z"))).isEmpty();
        assertThat(losses(dated + dated.replace("2999", "2998"))).contains("'a'");
        assertThat(losses(dated + "{'key':'a','value':'1'}")).contains("'a'");
    }

    @Test
    void collectionsAndOutputsOfEtcdAreCompared() throws IOException {
        String first = "{'key':'l','type':'list','part':0,'items':['a']}\n";
        String second = "{'key':'l','type':'list','part':1,'items':['b']}\n";
        String other = "{'key':'m','value':'1'}\n";
        assertThat(losses(first + second + other + first + second)).isEmpty();
        assertThat(losses(first + first.replace("'a'", "'c'"))).contains("'l' in lines 1 and 2");
        assertThat(losses(first + second + other + first)).contains("'l' in lines 1 and 4");
        assertThat(losses(first + second + other + first + second.replace("'b'", "'c'")))
                .contains("'l' in lines 1 and 4");
        assertThat(losses(first + other + first.replace("list", "set"))).contains("'l' in lines 1 and 3");
        assertThat(losses(first + "{'key':'l','value':'a'}")).contains("'l' in lines 1 and 2");
        String etcd = "{'header':{},'kvs':[{'key':'YQ==','value':'MQ=='}],'count':1}\n";
        assertThat(losses(etcd + etcd.replace("MQ", "Mg"))).contains("'a' in lines 1 and 2");
    }

    @Test
    void aCollectionThatAnExportHasBegunAgainOrDroppedIsNoRepetition() throws IOException {
        String first = "{'key':'l','type':'list','part':0,'items':['a'],'ttl':'90s'}\n";
        String second = "{'key':'l','type':'list','part':1,'items':['b'],'ttl':'90s'}\n";
        assertThat(losses(first + second + first + (first + second + second.replace(":1", ":2")).replace("90s", "9s")))
                .isEmpty();
        String changed = first.replace("'a'", "'c'");
        assertThat(losses(first + second + changed)).isEmpty();
        assertThat(losses(first + changed + second)).isEmpty();
        assertThat(losses(first.replace("'a'", "'a',".repeat(9000) + "'a'") + changed))
                .isEmpty();
        assertThat(losses(first + "{'key':'l','type':'set','part':0,'items':[]}{'key':'l','value':'1'}"))
                .isEmpty();
    }
}
