package dev.varve.cli.backup;

import dev.varve.backup.restore.RestoredMoment;
import dev.varve.cli.Console;
import dev.varve.cli.OutputFormat;
import dev.varve.cli.Printable;
import dev.varve.cli.backup.KeyReturn.Outcome;
import dev.varve.client.EntryJson;
import java.io.IOException;
import java.time.Instant;
import java.util.Base64;
import java.util.EnumMap;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JsonGenerator;
import tools.jackson.core.ObjectWriteContext;

/** Counts and prints what {@link KeyReturn} finds. Keys are printed as they come, so their number has no limit. */
final class KeyReturnReport implements KeyReturn.Listener {

    /** The outcomes that are printed even if no key has them. */
    private static final Set<Outcome> ALWAYS = Set.of(Outcome.MISSING, Outcome.DIFFERENT, Outcome.NEW, Outcome.EXPIRED);

    private final Console console;
    private final KeyReturn.Rules rules;
    private final boolean list;
    private final Map<Outcome, Long> counts = new EnumMap<>(Outcome.class);

    /** Null unless the output is JSON. */
    private final @Nullable JsonGenerator json;

    private boolean hasKeys;

    KeyReturnReport(Console console, OutputFormat format, KeyReturn.Rules rules, boolean list) {
        this.console = console;
        this.rules = rules;
        this.list = list;
        this.json = format == OutputFormat.JSON
                ? EntryJson.FACTORY.createGenerator(ObjectWriteContext.empty(), console.out())
                : null;
        if (json != null) {
            json.writeStartObject();
            if (list) {
                beginKeys(json);
            }
        }
    }

    private void beginKeys(JsonGenerator out) {
        if (!hasKeys) {
            hasKeys = true;
            out.writeArrayPropertyStart("keys");
        }
    }

    /** A merge also names keys that only differ: a counter of ids that has begun again endangers the merged data. */
    private boolean isNamed(Outcome outcome) {
        return switch (outcome) {
            case LACKING, CLASHING, REFUSED -> true;
            case DIFFERENT -> list || rules.merge();
            case MISSING, MERGED, NEW, EXPIRED, CHANGED -> list;
            case SAME, EARLIER -> false;
        };
    }

    @Override
    public void found(byte[] key, Outcome outcome) throws IOException {
        counts.merge(outcome, 1L, Long::sum);
        if (!isNamed(outcome)) {
            return;
        }
        if (json == null) {
            console.println(String.format("%-10s %s", outcome.text(), Printable.of(key)));
            return;
        }
        beginKeys(json);
        json.writeStartObject();
        String text = EntryJson.utf8(key);
        json.writeStringProperty(
                text == null ? "key64" : "key",
                text == null ? Base64.getEncoder().encodeToString(key) : text);
        json.writeStringProperty("state", outcome.text());
        json.writeEndObject();
    }

    long count(Outcome outcome) {
        return counts.getOrDefault(outcome, 0L);
    }

    /** The number of keys whose lost data are not back, or would not be. */
    long failures() {
        return counts.keySet().stream()
                .filter(Outcome::isFailure)
                .mapToLong(this::count)
                .sum();
    }

    /** The number of keys that were or would be written. */
    long writes() {
        return count(Outcome.MISSING) + count(Outcome.MERGED) + (rules.overwrite() ? count(Outcome.DIFFERENT) : 0);
    }

    /** True if no key had the prefix at the restored moment. */
    boolean hadNoKey() {
        return counts.keySet().stream().allMatch(Outcome.NEW::equals);
    }

    /** Prints the counts. */
    void finish(RestoredMoment moment, Instant now) throws IOException {
        if (json != null) {
            if (hasKeys) {
                json.writeEndArray();
            }
            RestoreReport.write(json, moment);
            for (Outcome outcome : Outcome.values()) {
                json.writeNumberProperty(outcome.text(), count(outcome));
            }
            json.writeNumberProperty("written", rules.write() ? writes() : 0);
            json.writeEndObject();
            json.flush();
            console.println("");
            return;
        }
        console.println(String.format("%-10s %s", "as of", RestoreReport.describe(moment, now)));
        int width = counts.values().stream()
                .mapToInt(count -> number(count).length())
                .max()
                .orElse(1);
        for (Outcome outcome : Outcome.values()) {
            if (ALWAYS.contains(outcome) || count(outcome) > 0) {
                console.println(String.format(
                        "%-10s %" + width + "s  %s", outcome.text(), number(count(outcome)), fate(outcome)));
            }
        }
        if (hadNoKey()) {
            console.println("Nothing was written: no such key existed at that moment. Check --prefix and --to.");
        } else if (writes() == 0) {
            console.println(
                    failures() == 0 ? "Nothing was written: no key has to be put back." : "Nothing was written.");
        } else if (rules.write()) {
            console.println(number(writes()) + (writes() == 1 ? " key was written." : " keys were written."));
        } else {
            console.println("Nothing was written. Repeat with --yes.");
        }
    }

    private static String number(long count) {
        return String.format(Locale.ROOT, "%,d", count);
    }

    private String fate(Outcome outcome) {
        String tense = rules.write() ? "were" : "would be";
        return switch (outcome) {
            case MISSING -> tense + " put back";
            case MERGED -> tense + " merged";
            case LACKING ->
                "lack lost members; "
                        + (rules.merge() ? "" : "--merge adds them, ")
                        + "--as PREFIX restores them beside the live keys";
            case CLASHING -> "cannot be merged, and stay; --as PREFIX restores them beside the live keys";
            case DIFFERENT ->
                rules.overwrite() ? tense + " replaced" : rules.merge() ? "stay" : "stay; --overwrite replaces them";
            case EARLIER ->
                "were handled before; to merge them again, delete the key "
                        + Printable.of(MergeJournal.key(rules.prefix()));
            case SAME, NEW -> "stay";
            case EXPIRED -> "are left out; see --deadlines";
            case CHANGED -> "stay: clients wrote them meanwhile";
            case REFUSED -> "exceed the limits of the cluster";
        };
    }
}
