package dev.varve.cli.server;

import dev.varve.cli.Durations;
import dev.varve.cli.Usage;
import dev.varve.http.options.InsightOptions;
import java.time.Duration;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;
import picocli.CommandLine.TypeConversionException;

/** The options for seeing what a server does. */
final class InsightSettings {

    private static final Duration SLOW_REQUEST_MAX = Duration.ofHours(1);

    @Option(
            names = "--slow-request",
            paramLabel = "DURATION",
            defaultValue = "100ms",
            description = "Requests that take longer are kept for 'varve slow', SLOWLOG and the console. 'off' keeps"
                    + " none. Default: ${DEFAULT-VALUE}.")
    private String slowRequest = "";

    @Option(
            names = "--console",
            paramLabel = "on|off",
            defaultValue = "on",
            description = "Whether to serve the web console at /console/. Default: ${DEFAULT-VALUE}.")
    private String console = "";

    InsightOptions options() {
        if (!isOff(console) && !console.equalsIgnoreCase("on") && !console.equalsIgnoreCase("true")) {
            throw new Usage("--console is '" + console + "', but must be 'on' or 'off'.");
        }
        return new InsightOptions(threshold(), !isOff(console));
    }

    private @Nullable Duration threshold() {
        if (isOff(slowRequest)) {
            return null;
        }
        try {
            Duration threshold = new Durations().convert(slowRequest);
            return Usage.unlessWithin(
                    "--slow-request", threshold, Duration.ofMillis(1), SLOW_REQUEST_MAX, Durations::show);
        } catch (TypeConversionException e) {
            throw new Usage("--slow-request: " + e.getMessage() + ", or 'off'.");
        }
    }

    /** Tools that write YAML 1.1 turn {@code off} into {@code false}. */
    private static boolean isOff(String value) {
        return value.equalsIgnoreCase("off") || value.equalsIgnoreCase("false");
    }
}
