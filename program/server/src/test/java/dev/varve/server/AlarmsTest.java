package dev.varve.server;

import static dev.varve.server.RawClient.head;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.http.options.ClusterSettings;
import dev.varve.http.options.ServerOptions;
import dev.varve.testkit.Checkout;
import io.netty.pkitesting.CertificateBuilder;
import io.netty.pkitesting.X509Bundle;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Predicate;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * The alarms and the dashboard of packaging/monitoring work: each metric and label that they name is there before
 * anything has gone wrong. {@code packaging/tests/monitoring} checks their syntax, and when the alarms fire.
 */
class AlarmsTest {

    private static final Path ROOT = Checkout.ROOT;
    private static final Path ALARMS = ROOT.resolve("packaging/monitoring/alarms.yml");
    private static final Path DASHBOARD = ROOT.resolve("packaging/monitoring/dashboard.json");
    private static final Path MANUAL = ROOT.resolve("docs/reference/metrics.md");

    /** The labels that Prometheus adds to each series. */
    private static final Set<String> OF_PROMETHEUS = Set.of("job", "instance");

    private static final Pattern SELECTOR = Pattern.compile("\\b((?:varve|jvm|process)_\\w+)(?:\\{([^}]*)})?");
    private static final Pattern MATCHER = Pattern.compile("(\\w+)(=~|!~|!=|=)(\"[^\"]*\")");

    /** Labels in a grouping, in the text of an alarm, or in a legend. */
    private static final Pattern LABELS =
            Pattern.compile("\\b(?:by|on|without) \\(([^)]*)\\)|\\$labels\\.(\\w+)|\\{\\{(\\w+)}}");

    private static final Predicate<String> OF_SHARDS =
            Pattern.compile("varve_(\\w*shard|prepared)").asPredicate();

    private static List<String> samples = List.of();

    /** Returns the text of each alarm, which starts with its name. */
    private static List<String> alarms() throws IOException {
        return Stream.of(Files.readString(ALARMS).split("- alert: ", -1))
                .skip(1)
                .toList();
    }

    /** Returns each query of the dashboard, with its legend. */
    private static List<String> queries() throws IOException {
        return Stream.of(Files.readString(DASHBOARD).replace("\\\"", "\"").split("\"(expr|query)\": ", -1))
                .skip(1)
                .toList();
    }

    /** Checks the alarms and panels of shards, whose metrics a single node lacks. */
    static void assertThatAllOfShardsExists(String metrics) throws IOException {
        assertThat(Stream.concat(alarms().stream(), queries().stream()).filter(OF_SHARDS))
                .hasSizeGreaterThan(12)
                .allSatisfy(query -> assertThatAllExists(query, metrics.lines().toList()));
    }

    private static void assertThatAllExists(String query) {
        assertThatAllExists(query, samples);
    }

    private static void assertThatAllExists(String query, List<String> samples) {
        Set<String> labels = new TreeSet<>(OF_PROMETHEUS);
        SELECTOR.matcher(query).results().forEach(selector -> {
            String name = selector.group(1);
            List<String> series = samples.stream()
                    .filter(line -> line.startsWith(name + " ") || line.startsWith(name + "{"))
                    .toList();
            assertThat(series).as(name).isNotEmpty();
            MATCHER.matcher(series.getFirst()).results().forEach(label -> labels.add(label.group(1)));
            MATCHER.matcher(Objects.requireNonNullElse(selector.group(2), ""))
                    .results()
                    .filter(label -> !OF_PROMETHEUS.contains(label.group(1)))
                    .map(label -> label.group(1) + "=" + (label.group(2).contains("~") ? "" : label.group(3)))
                    .forEach(label -> assertThat(series)
                            .as("%s with %s", name, label)
                            .anyMatch(line -> line.contains("{" + label) || line.contains("," + label)));
        });
        LABELS.matcher(query).results().forEach(use -> {
            String names = use.group(use.group(1) != null ? 1 : use.group(2) != null ? 2 : 3);
            assertThat(labels).as(query).contains(names.split(", ", -1));
        });
    }

    private static ClusterSettings.Tls tls() throws Exception {
        X509Bundle authority = new CertificateBuilder()
                .subject("CN=authority")
                .setIsCertificateAuthority(true)
                .buildSelfSigned();
        X509Bundle node = new CertificateBuilder().subject("CN=a").buildIssuedBy(authority);
        return new ClusterSettings.Tls(
                node.getCertificatePathPEM(), node.getPrivateKeyPEM(), authority.getCertificatePEM());
    }

    /** Reads the metrics of a cluster's only node. */
    @BeforeAll
    static void scrape(@TempDir Path directory) throws Exception {
        ClusterSettings founder = new ClusterSettings(
                "127.0.0.1",
                0,
                Map.of(),
                true,
                null,
                new ClusterSettings.Credentials(null, tls(), null),
                1 << 30,
                1 << 30,
                false,
                false);
        try (VarveServer server = VarveServer.start(ServerOptions.builder(directory)
                        .http("127.0.0.1", 0)
                        .resp(new ClusterSettings.Address("127.0.0.1", 0))
                        .nodeId("a")
                        .cluster(founder)
                        .build());
                RawClient client = new RawClient(server.httpAddress())) {
            String report = "{\"backup\":\"2026-12-23T02:00:00Z\",\"archive\":\"2026-12-23T10:00:00Z\"}";
            client.exchange(head("PUT /v1/backup/status", "Content-Length: " + report.length() + "\r\n") + report);
            samples = client.exchange(head("GET /metrics")).text().lines().toList();
        }
    }

    @Test
    void eachMetricAndLabelOfAnAlarmExists() throws IOException {
        assertThat(alarms())
                .filteredOn(OF_SHARDS.negate())
                .hasSizeGreaterThan(15)
                .allSatisfy(AlarmsTest::assertThatAllExists);
        assertThat(samples).anyMatch(line -> line.matches("varve_disk_free_bytes [1-9].*"));
    }

    @Test
    void eachMetricAndLabelOfTheDashboardExists() throws IOException {
        assertThat(queries())
                .filteredOn(OF_SHARDS.negate())
                .hasSizeGreaterThan(25)
                .allSatisfy(AlarmsTest::assertThatAllExists);
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "varve_readiness == 0",
                "varve_requests_total{outcome=\"full-disk\"}",
                "varve_requests_total{result!=\"ok\"}",
                "sum by (job, peer) (varve_ready)",
                "varve_ready {{ $labels.peer }}",
                "varve_ready {{node}}"
            })
    void aWrongNameIsFound(String query) {
        assertThatThrownBy(() -> assertThatAllExists(query)).isInstanceOf(AssertionError.class);
    }

    @Test
    void theManualHasEachAlarmAndTheSectionThatItNames() throws IOException {
        assertThat(Files.readAllLines(MANUAL).stream()
                        .filter(line -> line.startsWith("| `Varve"))
                        .map(line -> line.split("`", -1)[1]))
                .containsExactlyElementsOf(alarms().stream()
                        .map(alarm -> alarm.substring(0, alarm.indexOf('\n')))
                        .toList());
        for (String alarm : alarms()) {
            Matcher section = Pattern.compile("manual: (\\S+)#(\\S+)").matcher(alarm);
            assertThat(section.find()).as(alarm).isTrue();
            assertThat(Files.readString(ROOT.resolve(section.group(1))))
                    .containsPattern("(?im)^#+ " + section.group(2).replace('-', ' ') + "$");
        }
    }
}
