package dev.varve.cli.backup;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import dev.varve.cli.Failure;
import dev.varve.cli.backup.KeyReturn.Outcome;
import dev.varve.client.CollectionPart;
import dev.varve.client.ConditionFailedException;
import dev.varve.client.Keys;
import dev.varve.client.VarveClient;
import dev.varve.client.WriteBatch;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Records in the cluster how far a merge has come. The data cannot show that: a queue whose consumers have taken the
 * merged elements looks like one that never got them.
 *
 * <p>The journal is a hash below the prefix, so it needs no further right, and is lost together with the keys. Every
 * write of the merge also writes the journal, on the condition that nobody else has. So no item is merged twice, after
 * an interruption or by two commands at once. {@code docs/formats/backup.md} lists the fields.
 */
final class MergeJournal {

    private static final String SUFFIX = "@varve-undo";
    private static final String LEFT = "left ";
    private static final Duration KEPT = Duration.ofDays(7);

    /** So many bytes of keys wait for the next write. They must fit into the smallest batches. */
    private static final int NOTES_BYTES_MAX = 1 << 10;

    private static final int NOTE_BYTES = 64;

    /**
     * A place in the order of a merge. Everything before it has been handled.
     *
     * @param items how many items of the key have been merged
     */
    record Position(int pass, byte[] key, long items) {

        static final long ALL_ITEMS = Long.MAX_VALUE;

        private static final Position START = new Position(0, new byte[0], 0);
        private static final Position END = new Position(Integer.MAX_VALUE, new byte[0], 0);
    }

    private final VarveClient client;
    private final LiveKeys live;
    private final byte[] key;
    private final String moment;
    private final String source;

    /** Where an earlier command has stopped. */
    private Position earlier = Position.START;

    /** The revision of the journal's key; null if it is absent. */
    private @Nullable String revision;

    /** Whether the key has the journal of this merge. */
    private boolean begun;

    private long leftCount;
    private final List<List<byte[]>> notes = new ArrayList<>();
    private int notesBytes;

    private MergeJournal(VarveClient client, byte[] prefix, String moment, byte[] source) {
        this.client = client;
        this.live = new LiveKeys(client);
        this.key = key(prefix);
        this.moment = moment;
        this.source = text(source);
    }

    /**
     * Reads the journal, if there is one.
     *
     * @param moment the restored revision
     * @param source the prefix that the keys had then
     * @throws Failure if another merge is unfinished
     */
    static MergeJournal open(VarveClient client, KeyReturn.Rules rules, String moment, byte[] source)
            throws IOException {
        MergeJournal journal = new MergeJournal(client, rules.prefix(), moment, source);
        // The revision is read first, so it is never too new.
        journal.revision = rules.write() ? journal.live.revision(journal.key) : null;
        return LiveKeys.repeated(journal::read);
    }

    private MergeJournal read() throws IOException {
        Map<String, String> fields = new HashMap<>();
        leftCount = 0;
        LiveKeys.Present present = live.read(key, part -> {
            for (List<byte[]> item : part.type().equals("hash") ? part.items() : List.<List<byte[]>>of()) {
                String name = text(item.getFirst());
                if (name.startsWith(LEFT)) {
                    leftCount++;
                } else if (List.of("revision", "prefix", "pass", "key", "items").contains(name)) {
                    fields.put(name, text(item.getLast()));
                }
            }
        });
        if (present == null) {
            return this;
        }
        Position position = position(fields);
        begun = moment.equals(fields.get("revision")) && source.equals(fields.get("prefix"));
        if (begun) {
            earlier = position;
        } else if (position.pass() == Position.END.pass()) {
            leftCount = 0;
        } else {
            String other = Reports.text(fields.getOrDefault("revision", ""));
            throw new Failure("Another merge into these keys is not finished. Repeat it with --to " + other
                    + ". To give it up, delete the key " + Keys.show(key) + ".");
        }
        return this;
    }

    private Position position(Map<String, String> fields) {
        try {
            return new Position(
                    Integer.parseInt(fields.getOrDefault("pass", "")),
                    bytes(fields.getOrDefault("key", "")),
                    Long.parseLong(fields.getOrDefault("items", "")));
        } catch (NumberFormatException e) {
            throw new Failure("A merge records its progress in the key " + Keys.show(key)
                    + ", which has other data. Rename that key, or use another prefix.");
        }
    }

    static byte[] key(byte[] prefix) {
        return bytes(text(prefix) + SUFFIX);
    }

    /** Returns whether a key is the journal of any merge. */
    static boolean isJournal(byte[] key) {
        return text(key).endsWith(SUFFIX);
    }

    private static String text(byte[] bytes) {
        return new String(bytes, ISO_8859_1);
    }

    private static byte[] bytes(String text) {
        return text.getBytes(ISO_8859_1);
    }

    /** Returns how many items of a key earlier commands have merged, or {@link Position#ALL_ITEMS}. */
    long earlierItems(int pass, byte[] of) {
        int order = pass == earlier.pass() ? Arrays.compareUnsigned(of, earlier.key()) : pass - earlier.pass();
        return order < 0 ? Position.ALL_ITEMS : order == 0 ? earlier.items() : 0;
    }

    /** Reports the keys that earlier commands could not merge, and returns their number. */
    long reportLeft(KeyReturn.Listener listener) throws IOException {
        if (leftCount == 0) {
            return 0;
        }
        try {
            var _ = live.read(key, part -> part.items().forEach(item -> report(item, listener)));
        } catch (UncheckedIOException e) {
            throw e.getCause();
        }
        return leftCount;
    }

    private static void report(List<byte[]> field, KeyReturn.Listener listener) {
        String name = text(field.getFirst());
        if (name.startsWith(LEFT)) {
            Outcome outcome = Arrays.stream(Outcome.values())
                    .filter(each -> each.text().equals(text(field.getLast())))
                    .findAny()
                    .orElse(Outcome.LACKING);
            try {
                listener.found(bytes(name.substring(LEFT.length())), outcome);
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        }
    }

    /** Notes that the key of a position is left without its lost members, so that a repetition names it again. */
    void noteLeft(Position position, Outcome outcome) {
        notes.add(field(LEFT + text(position.key()), outcome.text()));
        notesBytes += NOTE_BYTES + position.key().length;
        if (notesBytes > NOTES_BYTES_MAX) {
            write(position, _ -> {});
        }
    }

    /** Adds changes and their conditions to a write. */
    @FunctionalInterface
    interface Changes {
        void addTo(WriteBatch batch);
    }

    /**
     * Makes changes, and records the position after them, atomically.
     *
     * @throws ConditionFailedException if a condition of the changes does not hold
     */
    void write(Position position, Changes changes) {
        // The journal's key comes first, so that it gets the revision of the answer in a sharded cluster too.
        WriteBatch batch =
                revision == null ? new WriteBatch().ifAbsent(key) : new WriteBatch().ifRevision(key, revision);
        changes.addTo(batch);
        List<List<byte[]>> fields = new ArrayList<>(notes);
        fields.add(field("revision", moment));
        fields.add(field("prefix", source));
        fields.add(field("pass", String.valueOf(position.pass())));
        fields.add(field("key", text(position.key())));
        fields.add(field("items", String.valueOf(position.items())));
        try {
            revision = client.write(batch.put(new CollectionPart(key, "hash", begun ? 1 : 0, fields, KEPT)))
                    .revision();
        } catch (ConditionFailedException e) {
            if (e.condition() != 0) {
                throw e;
            }
            throw new Failure("Another command merges the same keys, or the key " + Keys.show(key)
                    + " was deleted. This command has stopped. Repeat it when the other one has ended.");
        }
        begun = true;
        notes.clear();
        notesBytes = 0;
    }

    private static List<byte[]> field(String name, String value) {
        return List.of(bytes(name), bytes(value));
    }

    /** Records that all keys have been handled. A merge that has written nothing leaves no journal. */
    void finish() {
        if (begun && earlier.pass() != Position.END.pass()) {
            write(Position.END, _ -> {});
        }
    }
}
