package dev.varve.service;

import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Replaces the Java names of options in an error with the options of a server. The store names its own options,
 * because programs embed it too.
 */
final class OptionNames {

    /** The store writes {@code (option maxKeyBytes)}, and the transport {@code (maxFrameBytes)}. */
    private static final Pattern NAME = Pattern.compile(" \\((?:option ([a-z]+[A-Z]\\w+)|(maxFrameBytes))\\)");

    private static final Map<String, String> OF_SERVER = Map.of(
            "maxKeyBytes",
            "--max-key-bytes",
            "maxValueBytes",
            "--max-value-bytes, whose default grows with --memory",
            "maxStringBytes",
            "--max-string-bytes",
            "maxBatchBytes",
            "--max-batch-bytes",
            "maxFrameBytes",
            "--max-batch-bytes",
            "maxPendingBytes",
            "--memory",
            "snapshotAge",
            "--snapshot-age",
            "logRetentionBytes",
            "--log-retention-bytes");

    private OptionNames() {}

    /** Returns the message for users of a server. An option that they cannot set is left out. */
    static String ofServer(String message) {
        return NAME.matcher(message).replaceAll(found -> {
            String option = OF_SERVER.get(found.group(found.group(1) == null ? 2 : 1));
            return option == null ? "" : Matcher.quoteReplacement(" (option " + option + ")");
        });
    }
}
