package dev.varve.transfer.check;

import static dev.varve.protocol.Finding.Severity.ERROR;
import static dev.varve.protocol.Finding.Severity.NOTE;
import static dev.varve.protocol.Finding.Severity.WARNING;

import dev.varve.client.CollectionPart;
import dev.varve.client.Keys;
import dev.varve.protocol.Finding;
import dev.varve.protocol.Finding.Severity;
import dev.varve.sequencer.functions.Libraries;
import dev.varve.sequencer.functions.Library;
import dev.varve.sequencer.operations.NodeLimits;
import dev.varve.sequencer.operations.ValueLimits;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.io.ByteSizes;
import dev.varve.transfer.Meter;
import dev.varve.transfer.Parts;
import dev.varve.transfer.TransferException;
import dev.varve.transfer.Wording;
import dev.varve.transfer.importer.Item;
import dev.varve.transfer.importer.Source;
import dev.varve.transfer.redis.KeyMapping;
import dev.varve.transfer.redis.Omissions;
import dev.varve.transfer.redis.RedisSource;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.EnumMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** Reads a source as an import would, and checks its keys and functions against the default limits of Varve. */
public final class DataCheck {

    private static final int NAMED_MAX = 5;
    private static final int KEY_BYTES = NodeLimits.KEY_BYTES_DEFAULT;
    private static final int KEY_BYTES_WITH_ROWS = StoreOptions.defaults().maxKeyBytes();
    private static final int VALUE_BYTES = StoreOptions.defaults().maxValueBytes();

    /** The most that {@code --max-key-bytes} takes. */
    private static final int KEY_BYTES_BOUND = 65_535;

    /** A limit that keys can exceed. A warning has an option as its remedy. */
    private enum Limit {
        KEY(
                "long-key",
                WARNING,
                "a name longer than " + ByteSizes.show(KEY_BYTES),
                "Start Varve with a higher --max-key-bytes."),
        KEY_BOUND(
                "long-key",
                ERROR,
                "a name that is too long for any server. A collection's may have 4 KiB, and a string's 65,535 bytes",
                "Rename them in Redis."),
        VALUE(
                "large-value",
                WARNING,
                "a member of more than " + ByteSizes.show(VALUE_BYTES) + ", or such a string under a long name",
                "Varve's limit depends on its memory. To be sure, start it with --max-value-bytes for these keys, and --max-string-bytes for the longest string."),
        STRING(
                "large-value",
                WARNING,
                "a string of more than " + ByteSizes.show(ValueLimits.STRING_BYTES_DEFAULT),
                "Start Varve with a higher --max-string-bytes."),
        VALUE_BOUND(
                "large-value",
                ERROR,
                "a value beyond the highest limit, which is " + (ValueLimits.STRING_BYTES_BOUND >> 20)
                        + " MiB for a string, and " + (StoreOptions.VALUE_BYTES_BOUND >> 20)
                        + " MiB for a member or under a long name",
                "Split these values, or delete them.");

        final String id;
        final Severity severity;
        final String excess;
        final String remedy;

        Limit(String id, Severity severity, String excess, String remedy) {
            this.id = id;
            this.severity = severity;
            this.excess = excess;
            this.remedy = remedy;
        }
    }

    /** @param widestBytes the size of the largest member, or of the string */
    private record Sized(byte[] key, String type, long bytes, long widestBytes) {}

    /** Counts keys, and keeps the largest ones. */
    private static final class Tally {
        private final List<Sized> largest = new ArrayList<>();
        long keys;
        long bytes;

        void add(Sized key) {
            keys++;
            bytes += key.bytes();
            if (largest.size() < NAMED_MAX || key.bytes() > largest.getLast().bytes()) {
                largest.add(key);
                largest.sort(Comparator.comparingLong(Sized::bytes).reversed());
                largest.subList(Math.min(NAMED_MAX, largest.size()), largest.size())
                        .clear();
            }
        }

        String largest() {
            return largest.stream()
                    .map(key -> Keys.show(key.key()) + " (" + key.type() + ", " + ByteSizes.show(key.bytes()) + ")")
                    .collect(Collectors.joining(", "));
        }
    }

    private final Set<Finding> findings = new LinkedHashSet<>();
    private final Tally all = new Tally();
    private final Map<Limit, Tally> beyond = new EnumMap<>(Limit.class);

    /** The last key, of which more parts may follow. */
    private @Nullable Sized open;

    private DataCheck() {}

    /**
     * Reads the whole source.
     *
     * @param followed the mapping of a source that can be followed; null for a file
     */
    public static List<Finding> run(Source source, @Nullable KeyMapping followed, Meter progress) throws IOException {
        DataCheck check = new DataCheck();
        FollowedKeys keys = followed == null ? null : new FollowedKeys(followed);
        for (Item item = source.next(); item != null; item = source.next()) {
            check.add(item);
            if (keys != null) {
                keys.add(item);
            }
            progress.step(item.steps());
        }
        check.endKey();
        check.sizes();
        if (keys != null) {
            check.findings.addAll(keys.findings());
        }
        check.omissions(source);
        check.libraries(source);
        return List.copyOf(check.findings);
    }

    private void add(Item item) throws IOException {
        CollectionPart part = item.part();
        if (part == null || part.part() == 0) {
            endKey();
        }
        String refusal = item.refusal();
        if (refusal != null) {
            add(
                    "key",
                    ERROR,
                    refusal,
                    "Send Redis RENAME or DEL for that key. An import of a snapshot, or one without --follow, can"
                            + " also leave it out with --keep-going.");
        } else if (part == null) {
            open = new Sized(item.key(), "string", item.valueBytes(), item.valueBytes());
        } else if (Parts.isOfString(part)) {
            open = new Sized(item.key(), part.type(), Parts.valueBytes(part), Parts.valueBytes(part));
        } else {
            long widest = open == null ? 0 : open.widestBytes();
            for (List<byte[]> member : part.items()) {
                widest = Math.max(
                        widest,
                        member.stream().mapToLong(string -> string.length).sum());
            }
            open = new Sized(item.key(), part.type(), (open == null ? 0 : open.bytes()) + part.sizeBytes(), widest);
        }
    }

    private void endKey() {
        Sized key = open;
        open = null;
        if (key == null) {
            return;
        }
        all.add(key);
        boolean isString = key.type().equals("string");
        if (key.key().length > (isString ? KEY_BYTES : KEY_BYTES_WITH_ROWS)) {
            exceed(isString && key.key().length <= KEY_BYTES_BOUND ? Limit.KEY : Limit.KEY_BOUND, key);
        }
        if (isString && key.key().length <= KEY_BYTES_WITH_ROWS) { // Under a longer name it has no chunks.
            if (key.bytes() > ValueLimits.STRING_BYTES_DEFAULT) {
                exceed(key.bytes() <= ValueLimits.STRING_BYTES_BOUND ? Limit.STRING : Limit.VALUE_BOUND, key);
            }
        } else if (key.widestBytes() > VALUE_BYTES) {
            exceed(key.widestBytes() <= StoreOptions.VALUE_BYTES_BOUND ? Limit.VALUE : Limit.VALUE_BOUND, key);
        }
    }

    private void exceed(Limit limit, Sized key) {
        beyond.computeIfAbsent(limit, _ -> new Tally()).add(key);
    }

    private void add(String id, Severity severity, String message, String remedy) {
        findings.add(new Finding(id, severity, null, message, remedy));
    }

    private void sizes() {
        beyond.forEach((limit, tally) -> add(
                limit.id,
                limit.severity,
                "Redis has " + Wording.count(tally.keys, "key") + " with " + limit.excess + ": " + tally.largest()
                        + ".",
                limit.remedy));
        add(
                "size",
                NOTE,
                "The import would copy " + Wording.count(all.keys, "key") + " with " + ByteSizes.show(all.bytes) + "."
                        + (all.keys == 0 ? "" : " The largest: " + all.largest() + "."),
                "A collection may have any size, but a reply has a limit. Read large collections in pages.");
    }

    /** Keys that changed while they were read are usual on a running Redis, and no finding. */
    private void omissions(Source source) {
        if (!(source instanceof RedisSource redis)) {
            if (!source.isWhole()) {
                add(
                        "left-out",
                        ERROR,
                        String.join(" ", source.findings()),
                        "Keep a Redis for these keys, or convert them.");
            }
            return;
        }
        Omissions omissions = redis.omissions();
        if (omissions.has(Omissions.Reason.TYPE)) {
            add(
                    "type",
                    ERROR,
                    "Varve does not have the types of " + omissions.keys(Omissions.Reason.TYPE) + " They are: "
                            + omissions.types() + ".",
                    "Keep a Redis for these keys, or convert them to the ordinary types.");
        }
        if (omissions.has(Omissions.Reason.FORBIDDEN)) {
            add(
                    "forbidden",
                    ERROR,
                    "This user may not read " + omissions.keys(Omissions.Reason.FORBIDDEN),
                    "Use another user, or select the user's own keys with --match.");
        }
        if (omissions.has(Omissions.Reason.FIELD_EXPIRY)) {
            add(
                    "forbidden",
                    ERROR,
                    "Redis does not tell this user when the fields expire in "
                            + omissions.keys(Omissions.Reason.FIELD_EXPIRY),
                    "Allow HPEXPIRETIME.");
        }
    }

    private void libraries(Source source) throws IOException {
        Map<String, byte[]> libraries;
        try {
            libraries = source.libraries();
        } catch (TransferException e) {
            add("unchecked", NOTE, String.valueOf(e.getMessage()), "If you use functions, allow FUNCTION LIST.");
            return;
        }
        long bytes = libraries.values().stream()
                .mapToLong(code -> Library.OBJECT_BYTES + code.length)
                .sum();
        if (bytes > Libraries.BYTES_MAX) {
            add(
                    "functions",
                    ERROR,
                    "The libraries of functions have " + ByteSizes.show(bytes) + ", and Varve takes "
                            + ByteSizes.show(Libraries.BYTES_MAX) + ".",
                    "Delete unused libraries, or turn some functions into scripts.");
        } else if (!libraries.isEmpty()) {
            add(
                    "functions",
                    NOTE,
                    "Redis has " + Wording.count(libraries.size(), "library", "libraries") + " of functions. In Varve,"
                            + " the variables of a library keep nothing between calls.",
                    "Keep such state in keys.");
        }
        findings.addAll(LibraryCheck.run(libraries));
    }
}
