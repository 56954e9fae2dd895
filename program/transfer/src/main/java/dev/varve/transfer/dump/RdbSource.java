package dev.varve.transfer.dump;

import dev.varve.client.CollectionPart;
import dev.varve.protocol.ParameterText;
import dev.varve.redis.Glob;
import dev.varve.redis.rdb.RdbFile;
import dev.varve.sequencer.operations.Database;
import dev.varve.sequencer.operations.Numbers;
import dev.varve.storage.io.Environment;
import dev.varve.transfer.TransferException;
import dev.varve.transfer.files.StoredFile;
import dev.varve.transfer.importer.Item;
import dev.varve.transfer.importer.Source;
import dev.varve.transfer.redis.KeyMapping;
import dev.varve.transfer.redis.Omissions;
import dev.varve.transfer.redis.RedisFunctions;
import dev.varve.transfer.text.CountedInput;
import java.io.IOException;
import java.io.InputStream;
import java.time.Duration;
import java.time.InstantSource;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.Deque;
import java.util.List;
import java.util.Objects;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/** The keys of a snapshot of Redis, or of one for each shard. Keys whose deadline has passed are left out. */
public final class RdbSource implements Source {

    /** Which keys are imported, and how. */
    public interface Placement {

        KeyMapping mapping();

        /** Another thread than that of the source calls this. It may throw to end the import. */
        boolean takes(int database, byte[] name);

        /** Returns the deadline that a key or field gets for its own. */
        default long deadline(long millis) {
            return millis;
        }
    }

    /**
     * Takes the keys of all databases.
     *
     * @param pattern null for all keys
     */
    private record Matching(KeyMapping mapping, @Nullable Glob pattern) implements Placement {
        Matching(byte[] prefix, byte @Nullable [] match) {
            this(new KeyMapping(prefix, true), match == null ? null : new Glob(match));
        }

        @Override
        public boolean takes(int database, byte[] name) {
            return pattern == null || pattern.matches(name);
        }
    }

    /** How much there is to read: keys or bytes, or -1 if that is unknown. */
    public record Extent(long steps, boolean countsKeys) {}

    private final InstantSource clock = Environment.system().wallClock();
    private final Omissions omissions = new Omissions();
    private final SortedSet<Integer> foreignDatabases = new TreeSet<>();
    private final SortedMap<String, byte[]> libraries = new TreeMap<>();
    private final UsedSlots slots = new UsedSlots();
    private final Placement placement;
    private final Extent extent;

    /** Whether the input has nothing but the snapshot, and is closed with this. */
    private final boolean ownsInput;

    // Known only of files.
    private final Deque<StoredFile> laterFiles = new ArrayDeque<>();
    private final List<String> remarks = new ArrayList<>();
    private @Nullable String missingSlots;

    // The snapshot that is being read.
    private String name;
    private CountedInput in;
    private Snapshot snapshot;
    private long offset;

    private long ordinal;
    private long expired;
    private boolean isExpired;
    private boolean datesFields;

    private RdbSource(String name, CountedInput in, Placement placement, Extent extent, boolean ownsInput) {
        this.name = name;
        this.in = in;
        this.placement = placement;
        this.extent = extent;
        this.ownsInput = ownsInput;
        this.offset = in.count();
        this.snapshot = new Snapshot(name, in, placement::takes);
    }

    /**
     * Reads the files once, to see that they are intact before there is an item.
     *
     * @param match the pattern of the keys; null for all
     * @param checked receives how many more bytes were read
     */
    public static RdbSource ofFiles(RedisFiles found, byte[] prefix, byte @Nullable [] match, LongConsumer checked)
            throws IOException {
        List<StoredFile> files = found.snapshots();
        Placement placement = new Matching(prefix, match);
        SnapshotSurvey.Result survey;
        try {
            survey = SnapshotSurvey.run(files, placement, checked);
        } catch (TransferException e) {
            throw new TransferException(e.getMessage() + " Nothing was imported.", e);
        }
        StoredFile first = files.getFirst();
        Extent extent = new Extent(survey.contentBytes(), false);
        RdbSource source = new RdbSource(first.path(), DumpFile.open(first, _ -> {}), placement, extent, true);
        source.laterFiles.addAll(files.subList(1, files.size()));
        source.remarks.addAll(found.remarks());
        if (survey.missingSlots() != null) {
            source.missingSlots = "No key lies in the hash slots " + survey.missingSlots() + ", so the snapshot of a"
                    + " shard is missing. Name the files of all shards in one command.";
            source.remarks.add(source.missingSlots);
        }
        return source;
    }

    /** Reads a pipe. Its checksum is known only behind its last key. */
    public static RdbSource ofStream(String name, InputStream content, byte[] prefix, byte @Nullable [] match) {
        return new RdbSource(name, new CountedInput(content), new Matching(prefix, match), new Extent(-1, false), true);
    }

    /** Reads the snapshot at the beginning of an input, which then stands at the first command. */
    public static RdbSource before(String name, CountedInput commands, Placement placement, Extent extent) {
        return new RdbSource(name, commands, placement, extent, false);
    }

    /** Throws a {@link TransferException} if the files are evidently only some shards of a cluster. */
    public void requireAllShards() {
        if (missingSlots != null) {
            throw new TransferException(missingSlots + " Nothing was imported, because --mirror would delete the keys"
                    + " of that shard. If that is intended, name each file, and add --format rdb.");
        }
    }

    /**
     * Returns why some keys must not be deleted, or null. Call it behind the last item.
     *
     * @param surplus the hash slots of the keys that the snapshots lack
     */
    public @Nullable String objectionToDeleting(BitSet surplus) {
        String range = slots.rangeOnlyOf(surplus);
        return range == null
                ? null
                : "Nothing was deleted, because only Varve has keys in the hash slots " + range + ", so the snapshot of"
                        + " a shard seems to be missing. Name the files of all shards in one command. To delete the"
                        + " keys, name each snapshot as a file of its own, and add --format rdb.";
    }

    /**
     * Reads up to the first key.
     *
     * @throws TransferException if the snapshot has a flaw before that, or a newer format
     */
    public void readBeginning() {
        snapshot.awaitPiece();
    }

    @Override
    public @Nullable Item next() throws IOException {
        do {
            for (Snapshot.Piece piece = snapshot.next(); piece != null; piece = snapshot.next()) {
                Item item = item(piece);
                if (item != null) {
                    ordinal++;
                    offset = piece.offset();
                    return item.ttl() == null ? item : item.readAt(clock.instant());
                }
            }
            if (ownsInput) {
                DumpFile.requireEnd(name, in);
            }
        } while (openNextFile());
        return null;
    }

    private boolean openNextFile() throws IOException {
        noteLibraries();
        StoredFile file = laterFiles.poll();
        if (file == null) {
            return false;
        }
        close();
        name = file.path();
        in = DumpFile.open(file, _ -> {});
        offset = 0;
        snapshot = new Snapshot(name, in, placement::takes);
        return true;
    }

    private @Nullable Item item(Snapshot.Piece piece) {
        RdbFile.Key key = piece.key();
        boolean beginsKey = !(piece.content() instanceof Snapshot.Members members) || members.part() == 0;
        long leftMillis = key.deadlineMillis() == RdbFile.NEVER
                ? Long.MAX_VALUE
                : placement.deadline(key.deadlineMillis()) - clock.millis();
        if (beginsKey) {
            slots.add(key.name());
            isExpired = leftMillis <= 0;
            expired += isExpired ? 1 : 0;
        }
        if (isExpired) {
            return null;
        }
        long steps = !extent.countsKeys ? piece.offset() - offset : beginsKey ? 1 : 0;
        String refusal = placement.mapping().refusal(key.database(), key.name());
        if (refusal != null) {
            return beginsKey ? Item.unreadable(ordinal, steps, refusal) : null;
        }
        if (key.database() >= Database.COUNT && placement.mapping().allDatabases()) {
            foreignDatabases.add(key.database());
        }
        byte[] stored = placement.mapping().key(key.database(), key.name());
        Duration ttl = key.deadlineMillis() == RdbFile.NEVER
                ? null
                : Duration.ofMillis(Math.clamp(leftMillis, 1, ParameterText.TIME_TO_LIVE_MAX.toMillis()));
        return switch (piece.content()) {
            case Snapshot.Text(byte[] value) -> Item.of(ordinal, stored, value, ttl, steps);
            case Snapshot.Members(String type, long part, List<List<byte[]>> items) -> {
                if (type.equals("hash")) {
                    items.replaceAll(this::field);
                }
                yield Item.of(ordinal, new CollectionPart(stored, type, part, items, ttl), steps);
            }
            case Snapshot.OfOtherType(String type) -> {
                omissions.addType(type, key.name());
                yield null;
            }
        };
    }

    private List<byte[]> field(List<byte[]> item) {
        if (item.size() == 2) {
            return item;
        }
        datesFields = true;
        long millis = Objects.requireNonNull(Numbers.parse(item.getLast()));
        return List.of(item.get(0), item.get(1), Numbers.text(placement.deadline(millis)));
    }

    /** The code of the libraries of functions, by their names. Complete behind the last item. */
    @Override
    public SortedMap<String, byte[]> libraries() {
        noteLibraries();
        return new TreeMap<>(libraries);
    }

    /** Each shard of a cluster has its own copy of a library. */
    private void noteLibraries() {
        for (byte[] code : snapshot.libraries()) {
            libraries.put(RedisFunctions.nameOf(code), code);
        }
    }

    /** The database that the commands behind the snapshot use first. Known behind the last item. */
    public int selectedDatabase() {
        return snapshot.selectedDatabase();
    }

    /** Whether an item had a field with a deadline. */
    public boolean datesFields() {
        return datesFields;
    }

    @Override
    public String fingerprint() {
        return name;
    }

    @Override
    public long steps() {
        return extent.steps;
    }

    @Override
    public boolean countsKeys() {
        return extent.countsKeys;
    }

    @Override
    public boolean isWhole() {
        return omissions.isEmpty();
    }

    @Override
    public List<String> remarks() {
        return remarks;
    }

    @Override
    public List<String> findings() {
        List<String> findings = new ArrayList<>(omissions.findings());
        if (expired > 0) {
            findings.add("Left out " + expired + (expired == 1 ? " key that has" : " keys that have") + " expired.");
        }
        foreignDatabases.stream().map(KeyMapping::aboutForeign).forEach(findings::add);
        return findings;
    }

    @Override
    public void close() throws IOException {
        snapshot.close();
        if (ownsInput) {
            in.close();
        }
    }
}
