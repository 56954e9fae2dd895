package dev.varve.server;

import static dev.varve.server.RawClient.head;
import static org.assertj.core.api.Assertions.assertThat;

import io.netty.pkitesting.CertificateBuilder;
import io.netty.pkitesting.X509Bundle;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The alarms of docs/operations/monitoring.md can fire: what they name is there before anything has gone wrong. */
class AlarmsTest {

    private static final Path MONITORING = Path.of("..", "docs", "operations", "monitoring.md");

    /** A row of the table: an expression, and how long it must hold. */
    private static final Pattern RULE = Pattern.compile("^\\| `(.+?)` \\| `\\d+[mh]` \\| .+ \\|$", Pattern.MULTILINE);

    private static final Pattern METRIC = Pattern.compile("varve_[a-z_]+(?:\\{outcome=\"[a-z-]+\"})?");

    private static Set<String> alarming() throws Exception {
        String page = Files.readString(MONITORING);
        int begin = page.indexOf("## Alarms");
        String section = page.substring(begin, page.indexOf("\n## ", begin + 1));
        Set<String> metrics = new TreeSet<>();
        int rules = 0;
        for (Matcher rule = RULE.matcher(section); rule.find(); rules++) {
            METRIC.matcher(rule.group(1)).results().forEach(found -> metrics.add(found.group()));
        }
        assertThat(section.lines().filter(line -> line.startsWith("| `") && !line.startsWith("| `expr:`")))
                .as("rows with an expression, a duration and a remedy")
                .hasSize(rules);
        return metrics;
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

    @Test
    void eachMetricOfAnAlarmExists(@TempDir Path directory) throws Exception {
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
        String page;
        try (VarveServer server = VarveServer.start(ServerOptions.builder(directory)
                        .http("127.0.0.1", 0)
                        .nodeId("a")
                        .cluster(founder)
                        .build());
                RawClient client = new RawClient(server.httpAddress())) {
            String report = "{\"backup\":\"2026-12-23T02:00:00Z\",\"archive\":\"2026-12-23T10:00:00Z\"}";
            client.exchange(head("PUT /v1/backup/status", "Content-Length: " + report.length() + "\r\n") + report);
            page = client.exchange(head("GET /metrics")).text();
        }
        assertThat(alarming()).hasSizeGreaterThan(15).allSatisfy(metric -> {
            int labels = metric.indexOf('{');
            String name = labels < 0 ? metric : metric.substring(0, labels);
            String outcome = labels < 0 ? "" : metric.substring(labels + 1, metric.length() - 1);
            assertThat(page.lines().filter(line -> line.startsWith(name + " ") || line.startsWith(name + "{")))
                    .as(metric)
                    .anyMatch(line -> line.contains(outcome));
        });
        assertThat(page).containsPattern("varve_disk_free_bytes [1-9]");
    }
}
