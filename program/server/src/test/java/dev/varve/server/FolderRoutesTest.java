package dev.varve.server;

import static dev.varve.server.RawClient.head;
import static dev.varve.server.SharedServer.assertProblem;
import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.http.options.ServerOptions;
import dev.varve.server.RawClient.Answer;
import dev.varve.storage.Durability;
import dev.varve.storage.WriteBatch;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.net.URLEncoder;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.Random;
import java.util.TreeSet;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Lists with folders and sizes, against a real server. The JSON in this class has ' for ". */
class FolderRoutesTest {

    private static final String LINES = "Accept: application/x-ndjson\r\n";
    private static final Pattern FIRST_MEMBER = Pattern.compile("\\{'(key|prefix|next)(64)?':(?:null|'([^']*)')");

    private VarveServer server;
    private RawClient client;

    @BeforeEach
    void start(@TempDir Path directory) throws IOException {
        server = VarveServer.start(
                ServerOptions.builder(directory).http("127.0.0.1", 0).build());
        client = new RawClient(server.httpAddress());
    }

    @AfterEach
    void stop() throws IOException {
        client.close();
        server.close();
    }

    private void put(String... keys) {
        WriteBatch batch = new WriteBatch();
        for (String key : keys) {
            batch.put(key.getBytes(ISO_8859_1), new byte[] {'v'});
        }
        server.store().write(batch, Durability.ACCEPTED);
    }

    private Answer send(String line, String body, String... headers) throws IOException {
        return client.exchange(head(line, String.join("", headers) + "Content-Length: " + body.length() + "\r\n")
                + body.replace('\'', '"'));
    }

    private String list(String query, String... headers) throws IOException {
        Answer answer = send("GET /v1/keys?" + query, "", headers);
        assertThat(answer.status()).as(answer.text()).isEqualTo(200);
        return answer.text().replace('"', '\'');
    }

    /** Returns "key K" or "prefix P" for each entry of all pages. */
    private List<String> pages(String query, int limit, String... headers) throws IOException {
        List<String> entries = new ArrayList<>();
        String after = "";
        do {
            Matcher line =
                    FIRST_MEMBER.matcher(list(query + "&limit=" + limit + after, LINES + String.join("", headers)));
            int before = entries.size();
            after = "";
            while (line.find() && line.group(3) != null) {
                String name = line.group(2) == null
                        ? line.group(3)
                        : new String(Base64.getDecoder().decode(line.group(3)), ISO_8859_1);
                if (line.group(1).equals("next")) {
                    after = "&after=" + encoded(name);
                    assertThat(entries).hasSize(before + limit);
                } else {
                    entries.add(line.group(1) + " " + name);
                }
            }
            assertThat(entries.size() > before || before == 0)
                    .as("next promises an entry")
                    .isTrue();
        } while (!after.isEmpty());
        return entries;
    }

    private static String encoded(String latin) {
        return URLEncoder.encode(latin, ISO_8859_1);
    }

    @Test
    void aFolderAppearsOnceInEachForm() throws IOException {
        put("app/", "app/a", "app/logs/", "app/logs/1", "app/logs/2/x", "app/z", "app/\u00ff/1", "b");
        assertThat(list("prefix=app/&delimiter=/&limit=3"))
                .isEqualTo("{'entries':[{'key':'app/','value':'v'},{'key':'app/a','value':'v'},{'prefix':'app/logs/'}],"
                        + "'next':'app/logs/'}\n");
        assertThat(list("prefix=app/&delimiter64=Lw&after=app/logs/1&keys_only=true", LINES))
                .startsWith("{'key':'app/z'}\n{'prefix64':'YXBwL/8v'}\n{'next':null,");
        assertThat(list("delimiter=/&items=true"))
                .startsWith("{'entries':[{'prefix':'app/'},{'key':'b','value':'v'}],");
        assertThat(list("prefix=app/&delimiter=/&count_only=true")).isEqualTo("{'count':5}\n");
        assertThat(pages("start=app/z&end=c&delimiter=/", 1)).containsExactly("prefix app/", "key b");
        assertThat(pages("prefix=app/l&delimiter=/&after=a/bcdef/", 9)).containsExactly("prefix app/logs/");
        assertProblem(send("GET /v1/keys?delimiter=", ""), 400, "empty-parameter");
    }

    @Test
    void pagesInBothDirectionsAreThoseOfAModel() throws IOException {
        Random random = new Random(1);
        TreeSet<String> keys = new TreeSet<>();
        while (keys.size() < 150) {
            keys.add(word(random, 1 + random.nextInt(6)));
        }
        put(keys.toArray(String[]::new));
        for (String delimiter : List.of("/", "\u00ff", "//", "a/", "\u00ff\u00ff")) {
            for (String prefix : List.of("", "a", "/", "\u00ff", "a/")) {
                List<String> expected = keys.stream()
                        .filter(key -> key.startsWith(prefix))
                        .map(key -> {
                            int at = key.indexOf(delimiter, prefix.length());
                            return at < 0 ? "key " + key : "prefix " + key.substring(0, at + delimiter.length());
                        })
                        .distinct()
                        .toList();
                String query =
                        "delimiter=" + encoded(delimiter) + (prefix.isEmpty() ? "" : "&prefix=" + encoded(prefix));
                assertThat(pages(query, 1 + random.nextInt(9))).as(query).isEqualTo(expected);
                assertThat(pages(query + "&reverse=true", 1 + random.nextInt(9)))
                        .as(query)
                        .isEqualTo(expected.reversed());
            }
        }
    }

    private static String word(Random random, int length) {
        StringBuilder word = new StringBuilder();
        random.ints(length, 0, 3).forEach(letter -> word.append("/a\u00ff".charAt(letter)));
        return word.toString();
    }

    @Test
    void aFolderNeedsAKeyOfAnyTypeThatHasNotExpired() throws IOException {
        put("deleted/1");
        send("DELETE /v1/key?key=deleted/1", "");
        send("POST /v1/batch", "{'do':[{'put':{'key':'sets/1','type':'set','items':['a']}}]}");
        send("PUT /v1/key?key=expired/1&ttl=1ms", "v");
        HttpCluster.until("the key has expired", () -> {
            try {
                return send("GET /v1/key?key=expired/1", "").status() == 404;
            } catch (IOException e) {
                throw new AssertionError(e);
            }
        });
        assertThat(pages("delimiter=/", 9)).containsExactly("prefix sets/");
    }

    @Test
    void foldersEndAtASlashOrAColonUnlessADelimiterIsGiven() throws IOException {
        put("a/b:1", "a/c", "b:1/2", "b:2", "c");

        assertThat(pages("folders=true", 1)).containsExactly("prefix a/", "prefix b:", "key c");
        assertThat(pages("folders=true&prefix=a/&reverse=true", 1)).containsExactly("key a/c", "prefix a/b:");
        assertThat(pages("folders=true&prefix=b&delimiter=/", 1)).containsExactly("prefix b:1/", "key b:2");
    }

    @Test
    void longValuesStandBesideFolders() throws IOException {
        String value = "v".repeat(300_000);
        for (String key : List.of("a/1", "b", "c/1")) {
            send("PUT /v1/key?key=" + key, value);
        }
        assertThat(list("delimiter=/"))
                .startsWith("{'entries':[{'prefix':'a/'},{'key':'b','value':'" + value + "'},{'prefix':'c/'}],");
        assertThat(pages("delimiter=/", 1)).containsExactly("prefix a/", "key b", "prefix c/");
    }

    @Test
    void sizesReplaceValues() throws IOException {
        String text = send("PUT /v1/key?key=a&ttl=1h", "v".repeat(1000)).header("varve-revision");
        String list = send("POST /v1/batch", "{'do':[{'put':{'key':'b','type':'list','items':['x','y','z']}}]}")
                .header("varve-revision");
        put("c/1");
        assertThat(list("delimiter=/&sizes=true").replaceFirst("\\d+ms", "Nms"))
                .startsWith("{'entries':[{'key':'a','bytes':1000,'revision':'" + text + "','ttl':'Nms'},"
                        + "{'key':'b','type':'list','size':3,'bytes':72,'revision':'" + list + "'},{'prefix':'c/'}],");
        assertThat(list("sizes=true&count_only=true")).isEqualTo("{'count':3}\n");
        assertProblem(send("GET /v1/keys?sizes=true&items=true", ""), 400, "invalid-argument");
    }

    @Test
    void neitherSizesNorFoldersReadAValue() throws IOException {
        String value = "unreadable".repeat(100);
        send("PUT /v1/key?key=damaged/1", value);
        damage(value);
        assertThat(list("sizes=true")).startsWith("{'entries':[{'key':'damaged/1','bytes':1000,");
        assertThat(pages("delimiter=/", 9)).containsExactly("prefix damaged/");
        assertProblem(send("GET /v1/keys?prefix=damaged/&delimiter=/", ""), 500, "corruption");
    }

    /** Changes the first byte of a value in the log. */
    private void damage(String value) throws IOException {
        try (DirectoryStream<Path> segments =
                Files.newDirectoryStream(server.store().directory(), "*.log")) {
            for (Path segment : segments) {
                try (RandomAccessFile file = new RandomAccessFile(segment.toFile(), "rw")) {
                    byte[] start = new byte[(int) Math.min(file.length(), 4 << 20)];
                    file.readFully(start);
                    int at = new String(start, ISO_8859_1).indexOf(value);
                    if (at >= 0) {
                        file.seek(at);
                        file.write(0);
                        return;
                    }
                }
            }
        }
        throw new AssertionError("the value is not in the log");
    }

    @Test
    void aUserCanListTheReadablePartsOfARange() throws IOException {
        put("app/a/1", "app/b/1", "app/c/1", "app/key", "hidden/1", "x1", "x2/1", "y");
        send(
                "PUT /v1/users/ann",
                "{'rights':[{'read':'app/a/'},{'write':'app/c/'},{'read':'hidden/none'},{'read':'x'}]}");
        String secret = send("POST /v1/users/ann/secrets", "").text().replaceAll("(?s).*\"secret\":\"([^\"]+).*", "$1");
        String ann = "Authorization: Bearer " + secret + "\r\n";

        assertProblem(send("GET /v1/keys?delimiter=/", "", ann), 403, "not-allowed");
        for (int limit = 1; limit < 5; limit++) {
            assertThat(pages("readable_only=true&delimiter=/", limit, ann))
                    .containsExactly("prefix app/", "key x1", "prefix x2/");
            assertThat(pages("readable_only=true&delimiter=/&prefix=app/&reverse=true", limit, ann))
                    .containsExactly("prefix app/c/", "prefix app/a/");
            assertThat(pages("readable_only=true", limit, ann))
                    .containsExactly("key app/a/1", "key app/c/1", "key x1", "key x2/1");
        }
        assertThat(list("readable_only=true&prefix=y", ann)).startsWith("{'entries':[],'next':null");
        assertThat(list("readable_only=true&count_only=true", ann)).isEqualTo("{'count':4}\n");
        assertProblem(send("GET /v1/items?key=y", "", ann), 403, "not-allowed");
    }
}
