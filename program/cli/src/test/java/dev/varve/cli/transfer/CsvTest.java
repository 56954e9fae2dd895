package dev.varve.cli.transfer;

import static java.nio.charset.StandardCharsets.UTF_16LE;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.cli.ExitCode;
import dev.varve.cli.FakeServer;
import dev.varve.cli.Shell;
import dev.varve.client.Entry;
import dev.varve.transfer.Expires;
import dev.varve.transfer.csv.CsvHints;
import dev.varve.transfer.csv.CsvSink;
import dev.varve.transfer.importer.Item;
import dev.varve.transfer.importer.Source;
import dev.varve.transfer.text.SourceText;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Random;
import java.util.stream.Collectors;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tables as people and programs save them. */
class CsvTest {

    @TempDir
    private Path directory;

    @AutoClose
    private final FakeServer server = new FakeServer();

    private final Shell shell = new Shell();

    @BeforeEach
    void keepJournals() {
        shell.environment.put("XDG_STATE_HOME", directory.resolve("state").toString());
    }

    /** Imports a file, and returns what the server has then. */
    private String imported(int exitCode, String name, byte[] content, String... options) throws IOException {
        server.entries.clear();
        Path file = Files.write(directory.resolve(name), content);
        List<String> line = new ArrayList<>(List.of("import", file.toString(), "--url", server.url()));
        line.addAll(List.of(options));
        assertThat(shell.run(line.toArray(String[]::new))).as(shell.err()).isEqualTo(exitCode);
        return server.entries.entrySet().stream()
                .map(entry -> new String(entry.getKey(), UTF_8) + "=" + new String(entry.getValue(), UTF_8))
                .collect(Collectors.joining(" "));
    }

    private String imported(String text, String... options) throws IOException {
        return imported(ExitCode.OK, "in.csv", text.getBytes(UTF_8), options);
    }

    private String refused(String text, String... options) throws IOException {
        assertThat(imported(ExitCode.FAILED, "in.csv", text.getBytes(UTF_8), options))
                .isEmpty();
        return shell.err();
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "a,1\nb,ü\n",
                "a,1\nb,ü",
                "a;1\r\nb;ü\r\n",
                "a\t1\rb\tü\r",
                "\"a\",\"1\"\n\"b\",\"ü\"\n",
                "\"a\", \"1\"\n\"b\" , \"ü\"\n",
                "sep=;\r\na;1\r\nb;ü\r\n",
                "\"sep=,\"\na,1\nb,ü\n",
                "a;1;;\r\nb;ü;;\r\n;;;\r\n;;;\r\n",
                "\n\na,1\n\nb,ü\n\n\n",
                "key,value\na,1\nb,ü\n",
                "Value;; KEY \n1;;a\nü;;b\n",
                "a, 1\nb, ü\n   \n",
                "key, value\na, 1\nb, \"ü\"\n",
                "a,\"1\"\nb, ü\n",
                "a, 1, \nb, ü, \n",
                "My keys;;\n\nkey;value;ttl\na;1;\nb;ü;\n",
                "key,value,key64,value64\na,,,MQ==\n,ü,Yg==,\n"
            })
    void theFormOfATableIsDetected(String text) throws IOException {
        String[] options = text.matches("(?is).*key.*") ? new String[0] : new String[] {"--no-header"};
        assertThat(imported(text, options)).isEqualTo("a=1 b=ü");
        assertThat(imported(ExitCode.OK, "in.csv", ("\uFEFF" + text).getBytes(UTF_8), options))
                .isEqualTo("a=1 b=ü");
        assertThat(imported(ExitCode.OK, "in.csv", ("\uFEFF" + text).getBytes(UTF_16LE), options))
                .isEqualTo("a=1 b=ü");
    }

    @Test
    void quotationMarksKeepDelimitersLineBreaksAndThemselves() throws IOException {
        assertThat(imported("key,value\na,\"x, \"\"y\"\"\r\nz\"\nb,5\" wide\nc,\"\"\nd,\n\"e\"\"\",\" 1 \"\n"))
                .isEqualTo("a=x, \"y\"\r\nz b=5\" wide c= d= e\"= 1 ");
    }

    @Test
    void whetherTheFirstLineIsAHeaderIsSaidOrAsked() throws IOException {
        assertThat(refused("city,country\nTurku,Finland\n")).contains("city, country", "--header", "--no-header");
        assertThat(refused("a,b,c\nd,e,f\n", "--columns", "1,3")).contains("a, b, c", "--header", "--no-header");
        assertThat(imported("key,value,x\nd,e,f\n", "--columns", "1,3")).isEqualTo("d=f");
        assertThat(imported("city,country\nTurku,Finland\n", "--header")).isEqualTo("Turku=Finland");
        String numbered = "id,name\n1,Ann\n2,Bo\n";
        assertThat(refused(numbered)).contains("id, name", "--header", "--no-header");
        assertThat(refused("value,ttl\na,30s\n")).contains("value, ttl", "--no-header");
        assertThat(imported(numbered, "--header")).isEqualTo("1=Ann 2=Bo");
        assertThat(imported(numbered, "--no-header")).isEqualTo("1=Ann 2=Bo id=name");
    }

    @ParameterizedTest
    @ValueSource(strings = {"Staff\n", "Staff,\n", "Staff,,\nMarch,,\n,,\n", "\"Staff, March\"\n\n"})
    void aTitleIsSkippedOrNamed(String title) throws IOException {
        assertThat(imported(title + "key,value\na,1\nb,2\n")).isEqualTo("a=1 b=2");
        assertThat(shell.err()).contains("Skipping the title: Staff");
        String table = title + "id,name\na,1\nb,2\n";
        assertThat(imported(table, "--columns", "id,name")).isEqualTo("a=1 b=2");
        assertThat(refused(table)).contains("title", "Staff");
        assertThat(refused(table, "--header")).contains("title", "Staff");
        assertThat(refused(table, "--header", "--columns", "1,2")).contains("title", "Staff");
    }

    @Test
    void aTitleThatLooksLikeARowIsNamed() throws IOException {
        assertThat(refused("Staff, March\nkey,value\na,1\n")).contains("header", "line 2", "title");
        assertThat(refused("Staff, March\nkey,value\na,1\n", "--header")).contains("line 2", "title");
        assertThat(refused("Staff, March\nid,name\na,1\n", "--columns", "id,name"))
                .contains("line 2", "title");
        assertThat(refused("Staff, March\n\nid,name\na,1\n", "--header")).contains("title", "Staff");
        assertThat(refused("Staff\na,1\n", "--no-header")).contains("title", "Staff");
        assertThat(refused("Staff,\n,\na,1\nb,2\n", "--no-header")).contains("title", "Staff");
        assertThat(imported("a,\nkey,value\n", "--no-header")).isEqualTo("a= key=value");
    }

    @Test
    void joinedFilesDoNotGiveTheirHeaderAsAKey() throws IOException {
        for (String second : List.of("key,value\n", "\uFEFFkey,value\n", "\uFEFF\"b\",2\n")) {
            byte[] text = ("key,value\na,1\n" + second).getBytes(UTF_8);
            assertThat(imported(ExitCode.FAILED, "in.csv", text, "--keep-going"))
                    .isEqualTo("a=1");
            assertThat(shell.err()).contains("line 3", "joined");
        }
        assertThat(imported("key,value\n\"key\",value\n", "--restart")).isEqualTo("key=value");
    }

    @Test
    void aColumnWithoutANameIsNotDroppedSilently() throws IOException {
        imported(ExitCode.FAILED, "in.csv", "key,value,\na,1,\nb,2,5\n".getBytes(UTF_8));
        assertThat(shell.err()).contains("These columns were left out: 3", "--leave-out columns");
    }

    @Test
    void anExportThatEndsWithinARowIsRefused() throws IOException {
        assertThat(refused("key,value,expires,key64,value64\na,half of the val"))
                .contains("line 2", "cut off");
    }

    @Test
    void theFirstRowMayBeLongerThanWhatIsLookedAt() throws IOException {
        String value = "x".repeat(100_000);
        assertThat(imported("a,\"" + value + "\"\nb,2\n", "--no-header").equals("a=" + value + " b=2"))
                .isTrue();
    }

    @Test
    void aRowHasALimitedNumberOfCells() throws IOException {
        assertThat(refused("key,value\na,1" + ",".repeat(200_000))).contains("line 2", "too long");
    }

    @Test
    void ofMoreColumnsTheUserSaysWhichAreMeant() throws IOException {
        String table = "name,city,id,life\nAnn,Turku,x1,\nBo,Pori,x2,\n";
        assertThat(refused(table)).contains("4 columns: name, city, id, life", "--columns");
        assertThat(imported(table, "--columns", "id,Name")).isEqualTo("x1=Ann x2=Bo");
        assertThat(shell.err()).contains("key = id, value = name. Not imported: city, life.");
        assertThat(imported(table, "--columns", "3,2,4", "--header")).isEqualTo("x1=Turku x2=Pori");
        assertThat(refused(table, "--columns", "id,street")).contains("no column 'street'", "name, city");
        assertThat(refused(table, "--columns", "1,9")).contains("no column '9'");
    }

    @Test
    void whatMaySeparateColumnsInTwoWaysIsAsked() throws IOException {
        String prices = "tea;1,5\nmilk;0,9\n";
        assertThat(refused(prices)).contains("--delimiter ';'");
        assertThat(imported(prices, "--delimiter", ";", "--no-header")).isEqualTo("milk=0,9 tea=1,5");
        assertThat(imported("name;price\n" + prices, "--header")).isEqualTo("milk=0,9 tea=1,5");
        assertThat(imported(ExitCode.OK, "in.tsv", "a\t1,2\nb\t3,4\n".getBytes(UTF_8), "--no-header"))
                .isEqualTo("a=1,2 b=3,4");
        assertThat(imported("a|1\nb|2\n", "--delimiter", "|", "--no-header")).isEqualTo("a=1 b=2");
        assertThat(refused("a|1\nb|2\n")).contains("one column", "--delimiter");
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            quoteCharacter = '#',
            value = {
                "b,2,3|line 2: There are 3 columns instead of 2. Put a value that contains ','",
                "b|line 2: The value is missing",
                ",2|line 2: The key is empty"
            })
    void aRowThatIsNoEntryIsNamedOrPassedOver(String row, String message) throws IOException {
        String text = "a,1\n" + row + "\nc,3\n";
        imported(ExitCode.FAILED, "in.csv", text.getBytes(UTF_8), "--no-header");
        assertThat(shell.err()).contains(message, "--keep-going");
        assertThat(imported(
                        ExitCode.FAILED, "in.csv", text.getBytes(UTF_8), "--keep-going", "--restart", "--no-header"))
                .isEqualTo("a=1 c=3");
        assertThat(shell.err()).contains(message, "1 refused");
    }

    @Test
    void blanksAreDroppedOrKeptAndImportSaysWhich() throws IOException {
        assertThat(imported("key, value\nprice, 35\ncolours, \" red, green\"\n"))
                .isEqualTo("colours= red, green price=35");
        assertThat(shell.err()).contains("Blanks after ',' are dropped.");
        assertThat(imported("a,1\nb, 2\nc ,3\nd,\" 4\"\n", "--no-header")).isEqualTo("a=1 b= 2 c =3 d= 4");
        assertThat(shell.err()).contains("In 2 rows, the key or value begins or ends with a blank", "line 2");
        assertThat(imported("a,\" 1\"\nb,2\n", "--no-header")).isEqualTo("a= 1 b=2");
        assertThat(shell.err()).doesNotContainIgnoringCase("blank");
    }

    @Test
    void textBesideBase64IsRefused() throws IOException {
        String header = "key,value,ttl,key64,value64\n";
        assertThat(refused(header + "a,new,,,/w==\n")).contains("line 2: Both value and value64 are filled");
        assertThat(refused(header + "a,1,,/w==,\n")).contains("line 2: Both key and key64 are filled");
    }

    @Test
    void noCellOfAnExportBeginsAFormula() throws IOException {
        List<byte[]> formulas = new ArrayList<>();
        for (String text : List.of(
                "=1+1", "@SUM(1)", "+1+A1", "-1+A1", "-", "-1.2.3", " =1", "\t=1", "\r=1", "＝1", "a;=1", "a\n\"=1")) {
            formulas.add(text.getBytes(UTF_8));
        }
        formulas.add(new byte[] {(byte) 0xF8, 0}); // Its base64 begins with a plus sign.
        formulas.forEach(formula -> server.entries.put(formula, formula));
        assertThat(shell.run("export", "-", "--format=csv", "--url", server.url()))
                .isEqualTo(ExitCode.OK);
        assertThat(shell.out().lines().skip(1)).allMatch(row -> row.matches(",,,(['A-Za-z0-9/][^,]*),\\1"));
        imported(shell.out());
        assertThat(server.entries).hasSameSizeAs(formulas);
        formulas.forEach(formula -> assertThat(server.entries.get(formula)).isEqualTo(formula));
    }

    @Test
    void numbersStayReadableAndOlderExportsKeepTheirMeaning() throws IOException {
        String header = "key,value,expires,key64,value64\n";
        String readable = header + "-5,+1.25,,,\na,'=1,,,\nb,\"x=1;y - 2\",,,\n";
        imported(readable);
        assertThat(shell.run("export", "-", "--format=csv", "--url", server.url()))
                .isEqualTo(ExitCode.OK);
        assertThat(shell.out()).isEqualTo(readable);
        assertThat(imported(header + "=a,=1+1,,,\nb,'@x,,,\n")).isEqualTo("=a==1+1 b='@x");
        imported(header + "c,,,,+AA=\n");
        assertThat(server.entries.get("c".getBytes(UTF_8))).containsExactly(0xF8, 0);
    }

    @Test
    void wrongQuotationMarksAreNamedByTheirLine() throws IOException {
        for (String text : List.of("a,1\r\nb,\"2\r\n\r\n", "a,1\n\"b\" b,2\n", "\n\"b\" b,2\n")) {
            imported(ExitCode.FAILED, "in.csv", text.getBytes(UTF_8), "--restart", "--no-header");
            assertThat(shell.err()).contains("in.csv, line 2: ", "quotation mark");
        }
    }

    @Test
    void aPipeIsReadAsCsvIfTheUserSaysSo() {
        shell.input("key;value\na;1\n".getBytes(UTF_8));
        assertThat(shell.run("import", "-", "--url", server.url())).isEqualTo(ExitCode.FAILED);
        assertThat(shell.err()).contains("--format csv");
        assertThat(shell.run("import", "-", "--format", "csv", "--url", server.url()))
                .as(shell.err())
                .isEqualTo(ExitCode.OK);
        assertThat(server.entries).containsOnlyKeys("a".getBytes(UTF_8));
    }

    @Test
    void anExportComesBackWhole() throws IOException {
        Random random = new Random(7);
        List<Entry> entries = new ArrayList<>();
        for (String text : List.of("", " ", "a,b;c\td", "\"", "\"\"x\r\n", "\uFEFF", "sep=;", "\0", "key", "ü😀")) {
            entries.add(new Entry(("k" + text).getBytes(UTF_8), text.getBytes(UTF_8), Duration.ofDays(7)));
            entries.add(new Entry((text + "k").getBytes(UTF_8), text.getBytes(UTF_8), null));
        }
        entries.add(new Entry(new byte[] {' '}, new byte[0], null));
        for (int i = 0; i < 2000; i++) {
            entries.add(new Entry(bytes(random, 1), bytes(random, 0), i % 3 == 0 ? Duration.ofDays(i + 1) : null));
        }
        ByteArrayOutputStream csv = new ByteArrayOutputStream();
        CsvSink sink = CsvSink.stream(csv);
        for (Entry entry : entries) {
            assertThat(sink.write(
                            entry, entry.ttl() == null ? null : Expires.now().plus(entry.ttl())))
                    .isNull();
        }
        sink.finish();
        assertThat(csv.toString(UTF_8)).startsWith("key,value,expires,key64,value64\nk,,2");
        SourceText text = SourceText.stream("it", new ByteArrayInputStream(csv.toByteArray()));
        try (Source source = new dev.varve.transfer.csv.CsvSource(text, new byte[0], CsvHints.NONE)) {
            for (Entry entry : entries) {
                Item item = Objects.requireNonNull(source.next());
                assertThat(item.key()).isEqualTo(entry.key());
                assertThat(item.value().read()).isEqualTo(entry.value());
                Duration left = item.ttl();
                assertThat(
                                left == null
                                        ? null
                                        : Duration.ofDays(left.plusHours(12).toDays()))
                        .isEqualTo(entry.ttl());
            }
            assertThat(source.next()).isNull();
        }
    }

    /** Text or not, with many of the characters that mean something. */
    private static byte[] bytes(Random random, int lengthMin) {
        byte[] bytes = new byte[lengthMin + random.nextInt(6)];
        for (int i = 0; i < bytes.length; i++) {
            bytes[i] = random.nextInt(20) == 0
                    ? (byte) random.nextInt()
                    : (byte) "\",;\r\n\t ab=-'1".charAt(random.nextInt(13));
        }
        return bytes;
    }

    @Test
    void aCommandExportsWhatAnotherImports() throws IOException {
        server.entries.put("a".getBytes(UTF_8), "1,2".getBytes(UTF_8));
        server.entries.put(new byte[] {0, -1}, new byte[] {-2});
        Path file = directory.resolve("out.csv");
        assertThat(shell.run("export", file.toString(), "--url", server.url())).isEqualTo(ExitCode.OK);
        assertThat(file).hasContent("key,value,expires,key64,value64\n,,,AP8=,/g==\na,\"1,2\",,,\n");
        assertThat(shell.run("export", "-", "--format=csv", "--url", server.url()))
                .isEqualTo(ExitCode.OK);
        assertThat(shell.outBytes()).isEqualTo(Files.readAllBytes(file));
        server.entries.clear();
        assertThat(shell.run("import", file.toString(), "--url", server.url())).isEqualTo(ExitCode.OK);
        assertThat(server.entries).hasSize(2).containsKey(new byte[] {0, -1});
    }
}
