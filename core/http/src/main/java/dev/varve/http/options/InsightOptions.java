package dev.varve.http.options;

import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * The options for seeing what a server does.
 *
 * @param slowRequest requests that take longer are recorded as slow; null to record none
 * @param console true to serve the web console
 */
public record InsightOptions(@Nullable Duration slowRequest, boolean console) {

    public static final InsightOptions DEFAULT = new InsightOptions(Duration.ofMillis(100), true);

    public InsightOptions {
        if (slowRequest != null && slowRequest.isNegative()) {
            throw new IllegalArgumentException("the threshold of slow requests (--slow-request) is negative");
        }
    }
}
