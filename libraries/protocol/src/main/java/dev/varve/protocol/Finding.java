package dev.varve.protocol;

import java.util.Comparator;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/**
 * A problem of a server or its cluster, with its remedy.
 *
 * @param id names the check, such as {@code slow-disk}. It stays the same in later versions
 * @param node the node that has the problem; null for the whole cluster
 * @param message what is wrong
 * @param remedy the command or setting that mends it. Commands are in single quotes
 * @param repository the name of the backup repository that has the problem, or null
 */
public record Finding(
        String id,
        Severity severity,
        @Nullable String node,
        String message,
        String remedy,
        @Nullable String repository) {

    /** Sorts the most severe findings first. */
    public static final Comparator<Finding> BY_SEVERITY = Comparator.comparing(Finding::severity);

    /** How urgent a finding is. */
    public enum Severity {
        /** Something is broken now. */
        ERROR,
        /** Something needs action soon. */
        WARNING,
        /** Nothing needs action. */
        NOTE;

        /** Returns the name in JSON. */
        public String text() {
            return name().toLowerCase(Locale.ROOT);
        }

        /** A severity of a newer server counts as a warning. */
        private static Severity of(String text) {
            return text.equals(ERROR.text()) ? ERROR : text.equals(NOTE.text()) ? NOTE : WARNING;
        }
    }

    /** Creates a finding that concerns no repository. */
    public Finding(String id, Severity severity, @Nullable String node, String message, String remedy) {
        this(id, severity, node, message, remedy, null);
    }

    public boolean needsAction() {
        return severity != Severity.NOTE;
    }

    void write(JsonWriter json) {
        json.text("id", id);
        json.text("severity", severity.text());
        json.text("node", node);
        if (repository != null) {
            json.text("repository", repository);
        }
        json.text("message", message);
        json.text("remedy", remedy);
    }

    static Finding read(JsonFields json) {
        return new Finding(
                json.text("id"),
                Severity.of(json.text("severity")),
                json.optionalText("node"),
                json.text("message"),
                json.text("remedy"),
                json.optionalText("repository"));
    }
}
