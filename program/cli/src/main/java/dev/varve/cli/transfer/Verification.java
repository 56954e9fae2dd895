package dev.varve.cli.transfer;

import dev.varve.cli.Console;
import dev.varve.cli.ExitCode;
import dev.varve.cli.OutputFormat;
import dev.varve.cli.Printable;
import dev.varve.cli.Progress;
import dev.varve.client.EntryJson;
import dev.varve.client.Keys;
import dev.varve.transfer.TransferException;
import dev.varve.transfer.Wording;
import dev.varve.transfer.compare.Comparison;
import dev.varve.transfer.compare.Difference;
import dev.varve.transfer.importer.Item;
import dev.varve.transfer.importer.Loss;
import dev.varve.transfer.importer.Source;
import dev.varve.transfer.redis.RedisConnection;
import dev.varve.transfer.redis.RedisFunctions;
import java.io.IOException;
import java.io.StringWriter;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Base64;
import java.util.EnumMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import tools.jackson.core.JsonGenerator;
import tools.jackson.core.ObjectWriteContext;

/** Runs {@code import --verify}, and prints its report. */
final class Verification {

    private static final int TABLE_KEYS_MAX = 20;
    private static final int JSON_KEYS_MAX = 1000;

    private final MoveContext move;
    private final Console console;
    private final Set<Loss.Kind> leftOut;
    private final Map<Difference.Kind, Long> counts = new EnumMap<>(Difference.Kind.class);
    private final List<Difference> first = new ArrayList<>();

    /** Why the sides are not known to be equal, besides the differences of keys. */
    private final Set<String> problems = new LinkedHashSet<>();

    private final List<String> notes = new ArrayList<>();

    /** Whether the keys differ only in the times of their deadlines. Writers are then an unlikely cause. */
    private boolean isOnlyShifted;

    Verification(MoveContext move, Set<Loss.Kind> leftOut) {
        this.leftOut = leftOut;
        this.move = move;
        this.console = move.console();
    }

    /** Returns the exit code. */
    int run(Source source) throws IOException {
        source.remarks().forEach(console::say);
        move.varve().hasAny(move.scope().ranges(false)); // A wrong address or secret shows before the long read.
        try (Comparison comparison = Comparison.ofContents(
                move.scope(),
                MoveContext.temporaryDirectory(),
                MoveContext.CLOCK,
                move.options().tolerance())) {
            read(source, comparison);
            compareLibraries(source);
            try (Progress progress = Progress.start(console, "compare", comparison.endSource(), " keys", 1)) {
                comparison.compare(move.varve(), progress, this::add);
            }
            if (comparison.expired() > 0) {
                notes.add("Not compared completely, because they or their fields expired meanwhile: "
                        + Wording.count(comparison.expired(), "key") + ".");
            }
            if (move.varve().isRestricted()) {
                notes.add("Of Varve, only the keys were compared that this user may read.");
            }
            if (!counts.isEmpty() && move.moves().hasUnfinishedIn(move.scope().ranges(false))) {
                notes.add("An import with --follow has not ended. Until it has, deadlines in Varve are postponed.");
            } else if (comparison.shifted() > 0 && comparison.shifted() == different()) {
                isOnlyShifted = true;
                notes.add(aboutShift(comparison.shiftMax()));
            }
            print(comparison.compared());
        }
        return isEqual() ? ExitCode.OK : ExitCode.FAILED;
    }

    /** Each run measures a little differently, so the advised tolerance has the present one as a margin. */
    private String aboutShift(Duration shift) {
        long seconds = shift.plus(move.options().tolerance()).toSeconds() + 1;
        return "Only the times of deadlines differ, by up to " + Wording.elapsed(TimeUnit.NANOSECONDS.convert(shift))
                + ". After --follow from a Redis before 7.0, they are late by its lag. Otherwise programs renew them,"
                + " or the clocks differ. To accept that, use --tolerance " + seconds + "s.";
    }

    private long different() {
        return counts.values().stream().mapToLong(count -> count).sum();
    }

    private void read(Source source, Comparison comparison) throws IOException {
        try (Progress progress = ImportCommand.progress(console, "read", source)) {
            for (Item item = source.next(); item != null; item = source.next()) {
                String refusal = item.refusal();
                if (refusal == null) {
                    comparison.add(item);
                } else {
                    problems.add(refusal);
                }
                progress.step(item.steps());
            }
        }
        (source.isWhole() ? notes : problems).addAll(source.findings());
    }

    /** Libraries belong to a whole server. So beside a part of the keys, Varve may have further ones. */
    private void compareLibraries(Source source) throws IOException {
        boolean isDemanded = move.options().resp().isGiven();
        boolean mayHaveSome = true;
        try {
            Map<String, byte[]> ofRedis = source.libraries();
            mayHaveSome = isDemanded || !ofRedis.isEmpty();
            if (mayHaveSome || move.scope().isEverything()) {
                try (RedisConnection varve = move.port().connect()) {
                    Map<String, byte[]> ofVarve = RedisFunctions.list(varve);
                    ofVarve.keySet().removeIf(name -> !move.scope().isEverything() && !ofRedis.containsKey(name));
                    compareLibraries(ofRedis, ofVarve);
                }
            }
        } catch (TransferException e) {
            if (mayHaveSome) {
                String why = String.valueOf(e.getMessage()).replaceFirst("\\.?$", ".");
                Loss loss = new Loss(Loss.Kind.FUNCTIONS, "The functions were not compared. " + why);
                if (leftOut.contains(loss.kind())) {
                    notes.add(loss.message());
                } else {
                    problems.add(loss.refusal());
                }
            }
        }
    }

    private void compareLibraries(Map<String, byte[]> ofRedis, Map<String, byte[]> ofVarve) {
        Set<String> names = new TreeSet<>(ofRedis.keySet());
        names.addAll(ofVarve.keySet());
        for (String name : names) {
            if (!ofRedis.containsKey(name) || !ofVarve.containsKey(name)) {
                problems.add(
                        "Only " + (ofRedis.containsKey(name) ? "Redis" : "Varve") + " has the library " + name + ".");
            } else if (!Arrays.equals(ofRedis.get(name), ofVarve.get(name))) {
                problems.add("The library " + name + " has other code in Varve than in Redis.");
            }
        }
    }

    private void add(Difference difference) {
        counts.merge(difference.kind(), 1L, Long::sum);
        if (move.options().format() == OutputFormat.RAW) {
            try {
                console.println(difference.kind().text() + "\t" + Printable.of(difference.key()));
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        } else if (first.size() < JSON_KEYS_MAX) {
            first.add(difference);
        }
    }

    private boolean isEqual() {
        return counts.isEmpty() && problems.isEmpty();
    }

    private void print(long compared) throws IOException {
        switch (move.options().format()) {
            case JSON -> console.println(Printable.json(json(compared)));
            case RAW -> lines(compared).forEach(console::say);
            case TABLE -> {
                for (String line : lines(compared)) {
                    console.println(line);
                }
            }
        }
    }

    private List<String> lines(long compared) {
        List<String> lines = new ArrayList<>();
        long different = different();
        first.stream()
                .limit(TABLE_KEYS_MAX)
                .forEach(each ->
                        lines.add("%-8s  %s: %s".formatted(each.kind().text(), Keys.show(each.key()), each.detail())));
        if (first.size() > TABLE_KEYS_MAX) {
            lines.add("... and " + Wording.count(different - TABLE_KEYS_MAX, "other") + "; -o raw lists all.");
        }
        lines.addAll(problems);
        lines.addAll(notes);
        String verdict = "Compared " + Wording.count(compared, "key") + ": ";
        if (different == 0) {
            lines.add(verdict + (problems.isEmpty() ? "no difference." : "these are equal, but see above."));
        } else {
            lines.add(verdict
                    + Wording.count(different, "differs", "differ")
                    + counts.entrySet().stream()
                            .map(count -> count.getKey().text() + ": " + count.getValue())
                            .collect(Collectors.joining(", ", " (", ").")));
        }
        if (different > 0 && !isOnlyShifted) {
            lines.add(
                    move.varve().isRestricted()
                            ? "A key that this user may not read counts as missing. Use --match, or another user."
                            : "If programs were writing, stop them and repeat this. Before the switch, --mirror makes Varve equal"
                                    + " to Redis.");
        }
        return lines.stream().map(Printable::line).toList();
    }

    private String json(long compared) {
        StringWriter text = new StringWriter();
        try (JsonGenerator json = EntryJson.FACTORY.createGenerator(ObjectWriteContext.empty(), text)) {
            json.writeStartObject().writeBooleanProperty("equal", isEqual()).writeNumberProperty("compared", compared);
            json.writeObjectPropertyStart("counts");
            for (Difference.Kind kind : Difference.Kind.values()) {
                json.writeNumberProperty(kind.text(), counts.getOrDefault(kind, 0L));
            }
            json.writeEndObject().writeArrayPropertyStart("differences");
            for (Difference each : first) {
                String key = EntryJson.utf8(each.key());
                json.writeStartObject()
                        .writeStringProperty("kind", each.kind().text())
                        .writeStringProperty(
                                key == null ? "key64" : "key",
                                key == null ? Base64.getEncoder().encodeToString(each.key()) : key)
                        .writeStringProperty("detail", each.detail())
                        .writeEndObject();
            }
            json.writeEndArray().writeArrayPropertyStart("problems");
            problems.forEach(json::writeString);
            json.writeEndArray().writeArrayPropertyStart("notes");
            notes.forEach(json::writeString);
            json.writeEndArray().writeEndObject();
        }
        return text.toString();
    }
}
