package dev.varve.bench.peers;

import dev.varve.bench.harness.Processes;
import dev.varve.bench.harness.ServerStarter;
import dev.varve.cli.Failure;
import java.io.UncheckedIOException;
import java.util.regex.Pattern;
import java.util.stream.DoubleStream;

/** The page of metrics of a Varve server. */
record MetricsText(String text) {

    /** Reads the page. That of a peer is empty. */
    static MetricsText of(Processes processes, RedisService service) {
        String http = service.http();
        if (http == null) {
            return new MetricsText("");
        }
        try (ServerStarter client = new ServerStarter(processes)) {
            return new MetricsText(client.get("http://" + http + "/metrics").body());
        }
    }

    /** Like {@link #of}, but the page is also empty if a stalled server does not answer. */
    static MetricsText orEmpty(Processes processes, RedisService service) {
        try {
            return of(processes, service);
        } catch (Failure | UncheckedIOException e) {
            return new MetricsText("");
        }
    }

    /** Returns the values of a metric, one for each set of labels. */
    DoubleStream values(String name) {
        return Pattern.compile("(?m)^" + name + "(?:\\{.*\\})? (\\S+)$")
                .matcher(text)
                .results()
                .mapToDouble(found -> Double.parseDouble(found.group(1)));
    }
}
