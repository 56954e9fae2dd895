package dev.varve.server;

import static java.util.stream.Collectors.joining;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.http.options.ServerOptions;
import dev.varve.testkit.Checkout;
import dev.varve.testkit.Eventually;
import dev.varve.testkit.GoldenFile;
import dev.varve.testkit.Markdown;
import io.netty.pkitesting.CertificateBuilder;
import io.netty.pkitesting.X509Bundle;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.Callable;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * Generates docs/reference/metrics.md from {@code /metrics} of a cluster that uses every feature, and from
 * {@code alarms.yml}. A metric that the sources name must appear there, so none is lost for lack of its feature.
 */
@Tag("proof")
@Timeout(120)
class MetricsReferenceTest {

    private static final String INTRODUCTION = """
            # Metrics and alarms

            Each node serves these metrics at `/metrics`. [Monitoring](../manual/monitoring.md#metrics) says how to collect them.
            Times are in seconds, and sizes in bytes.
            """;

    /** A metric goes into the last section whose pattern occurs in its name. */
    private static final List<Section> SECTIONS = List.of(
            new Section("The store", "", "With shards, these metrics cover all replicas of the node."),
            new Section("Requests", "request|command|connections|watches|reads_queued|read_tasks|_redis_", """
                    `protocol` is `http` or `redis`. `command` is a Redis command such as `get`, a route such as \
                    `PUT /v1/key`, or `unknown`. The series of a command appear with its first request."""),
            new Section("Memory", "memory|allocator|unsent|unfinished_input|metadata", ""),
            new Section("Security", "certificate|secret", ""),
            new Section("Cluster", "raft|peer|catch_up|replicas_differ", """
                    A single server has none of these metrics. With shards, `varve_raft_*` and `varve_peer_*` \
                    describe the root."""),
            new Section(
                    "Shards",
                    "shard|prepared|spanning|background_work",
                    "These metrics exist once shards are enabled."),
            new Section("Quotas", "quota", "The label `quota` is the id that `varve quota list` shows."),
            new Section(
                    "Backups", "backup|archive|repository", "Each metric appears once `varve backup` has reported it."),
            new Section("The process", "^jvm_|^process_|build_info", ""));

    private static final String ALARMS = """

            ## Alarms

            [`alarms.yml`](../../packaging/monitoring/alarms.yml) has these rules, with their expressions and limits. An alarm fires
            when its condition has held for the given time.

            | alarm | severity | for | summary | remedy |
            | --- | --- | --- | --- | --- |
            """;

    private static final String BACKUP_REPORT = """
            {"repository":{"location":"/backups","host":"h"},"backup":"2020-01-02T02:00:00Z",\
            "archive":"2020-01-02T10:00:00Z",\
            "drill":{"time":"2020-01-02T12:00:00Z","durationMillis":5,"moment":"2020-01-02T10:00:00Z"}}""";

    private static final Pattern FAMILY = Pattern.compile("# HELP (\\w+) (.*)\n# TYPE \\1 (\\w+)\n([^#]*)");
    private static final Pattern LABEL = Pattern.compile("[{,](\\w+)=\"");
    private static final Pattern VARIABLE = Pattern.compile("\\{\\{ \\$(?:labels\\.)?(\\w+)[^}]*}}");

    private record Section(String heading, String pattern, String introduction) {}

    private record Metric(String help, String type, Set<String> labels) {}

    private final Map<String, Metric> metrics = new TreeMap<>();

    private void read(String page) {
        FAMILY.matcher(page).results().forEach(family -> {
            Metric metric = metrics.computeIfAbsent(
                    family.group(1), _ -> new Metric(family.group(2), family.group(3), new TreeSet<>()));
            LABEL.matcher(family.group(4)).results().forEach(label -> metric.labels.add(label.group(1)));
            metric.labels.remove("le");
        });
    }

    /** Returns the names in the sources, where a counter lacks its suffix. A field of INFO ends in a colon. */
    private static Set<String> declared() throws IOException {
        Set<String> names = new TreeSet<>();
        new ProductSources("core", "features", "program/server")
                .containing("_")
                .forEach(source -> names.addAll(source.find("\"((?:varve|jvm|process)_\\w+)\"")));
        return names;
    }

    /** Scrapes all nodes until each metric has appeared. Some appear only on a leader, or after a first count. */
    private void scrape(ShardedCluster cluster) throws IOException {
        Set<String> missing = declared();
        Callable<Boolean> isComplete = () -> {
            for (String node : cluster.nodes()) {
                read(cluster.call(node, "GET /metrics", null, "").text());
            }
            missing.removeIf(name -> metrics.containsKey(name) || metrics.containsKey(name + "_total"));
            return missing.isEmpty();
        };
        new Eventually(Duration.ofMinutes(1), Duration.ofMillis(100))
                .await("each metric has appeared", isComplete, () -> "Let this test use the feature of " + missing);
    }

    private static Section sectionOf(String name) {
        return SECTIONS.reversed().stream()
                .filter(section ->
                        Pattern.compile(section.pattern).matcher(name).find())
                .findFirst()
                .orElseThrow();
    }

    private String table(Section section) {
        StringBuilder text = new StringBuilder("\n## " + section.heading + "\n");
        text.append(section.introduction.isEmpty() ? "" : Markdown.paragraph(section.introduction));
        text.append("\n| metric | type | labels | meaning |\n| --- | --- | --- | --- |\n");
        metrics.forEach((name, metric) -> {
            if (sectionOf(name).equals(section)) {
                String labels =
                        metric.labels.stream().map(label -> "`" + label + "`").collect(joining(", "));
                text.append(Markdown.row("`" + name + "`", metric.type, labels, Markdown.escape(metric.help)));
            }
        });
        return text.toString();
    }

    private static String field(String alarm, String regex) {
        Matcher field = Pattern.compile(regex).matcher(alarm);
        assertThat(field.find()).as("%s in %s", regex, alarm).isTrue();
        return field.group(1);
    }

    private static String alarmRow(String alarm) {
        return Markdown.row(
                "`" + field(alarm, "(\\w+)") + "`",
                field(alarm, "severity: (\\w+)"),
                field(alarm, "\\bfor: (\\w+)"),
                VARIABLE.matcher(field(alarm, "summary: \"(.*)\"")).replaceAll("*$1*"),
                "[read](" + Path.of("docs/reference").relativize(Path.of(field(alarm, "manual: (\\S+)"))) + ")");
    }

    @Test
    void thePageHasEachMetricAndAlarm(@TempDir Path directory) throws Exception {
        X509Bundle certificate = new CertificateBuilder()
                .subject("CN=localhost")
                .setIsCertificateAuthority(true)
                .buildSelfSigned();
        ServerOptions.Tls tls =
                new ServerOptions.Tls(certificate.getCertificatePathPEM(), certificate.getPrivateKeyPEM());
        try (ShardedCluster cluster = new ShardedCluster(
                        directory, 3, options -> options.tls(() -> tls).insecure(true))
                .startSharded()) {
            assertThat(cluster.call("a", "PUT /v1/backup/status", null, BACKUP_REPORT)
                            .status())
                    .isEqualTo(204);
            Eventually.until(
                    "a quota is set",
                    () -> cluster.call("a", "PUT /v1/quotas?prefix=a/&max_bytes=2000000", null, "")
                                    .status()
                            == 204);
            scrape(cluster);
        }

        StringBuilder page = new StringBuilder(INTRODUCTION);
        SECTIONS.forEach(section -> page.append(table(section)));
        page.append(ALARMS);
        Pattern.compile("- alert: ")
                .splitAsStream(Files.readString(Checkout.file("packaging/monitoring/alarms.yml")))
                .skip(1)
                .forEach(alarm -> page.append(alarmRow(alarm)));
        GoldenFile.comparePage("metrics.md", page.toString());
    }
}
