package dev.varve.sequencer.shards;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.varve.storage.KeyRange;
import dev.varve.storage.StoreException;
import dev.varve.storage.engine.StateMachine;
import dev.varve.storage.format.FrameCursor;
import dev.varve.storage.format.FrameEncoder;
import dev.varve.storage.format.FrameKind;
import dev.varve.storage.format.Frames;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The keys of a shard, and where the others have gone. It is a row in the shard's own store, and authoritative for its
 * range: {@code docs/formats/shards.md}. A range only shrinks. Immutable.
 *
 * @param version grows with each split or merge. Of two descriptors of a shard, the higher version is newer
 * @param parent the shard that this one was split from; {@link #NO_PARENT} for the root
 * @param children in the order of their splits
 * @param mergedFrom the merge that has made this shard, or null
 * @param mergedInto the merge that has retired this shard, or null. A retired shard has no keys, and never changes
 */
public record Descriptor(
        int id,
        long version,
        KeyRange range,
        int parent,
        List<Child> children,
        @Nullable Merge mergedFrom,
        @Nullable Merge mergedInto) {

    /** The id of the root. Its range is empty once it has a row. */
    public static final int ROOT = 0;

    public static final int NO_PARENT = -1;

    /** The first byte of the keys of these rows. */
    public static final byte KIND = 9;

    /** Stands for the missing row of a root, or of a single server, that has all keys. */
    public static final Descriptor UNSHARDED = new Descriptor(ROOT, 0, KeyRange.all(), NO_PARENT, List.of());

    /** The lowest key. A command without keys has its home there. */
    private static final byte[] FIRST_KEY = {};

    private static final KeyRange NO_KEYS = new KeyRange(FIRST_KEY, FIRST_KEY);

    /**
     * A shard as it was split off.
     *
     * @param range its first range
     * @param members its first members, such as {@code a:17}
     */
    public record Child(int id, KeyRange range, List<String> members) {
        public Child {
            members = List.copyOf(members);
        }
    }

    public Descriptor {
        children = List.copyOf(children);
    }

    /** Creates the descriptor of a shard that has no part in a merge. */
    public Descriptor(int id, long version, KeyRange range, int parent, List<Child> children) {
        this(id, version, range, parent, children, null, null);
    }

    /** Returns a descriptor that only says which keys a restored store has. Any other one of that shard is newer. */
    public static Descriptor standIn(int id, KeyRange keys) {
        return new Descriptor(id, 0, keys, NO_PARENT, List.of());
    }

    /** Returns a {@link #standIn} without keys. */
    public static Descriptor unknown(int id) {
        return standIn(id, NO_KEYS);
    }

    public boolean isRetired() {
        return mergedInto != null;
    }

    /** Returns the range, or that before the merge if the shard is retired. */
    public KeyRange lastRange() {
        return mergedInto == null ? range : mergedInto.formerRange(id);
    }

    /** Returns the keys that a replica has completely. The retired target of a merge keeps those of both partners. */
    public KeyRange storedRange() {
        return mergedInto != null && mergedInto.target() == id ? mergedInto.range() : lastRange();
    }

    /** Returns false for {@link #UNSHARDED}, and for a {@link #standIn}. */
    public boolean isSharded() {
        return version > 0;
    }

    /** Returns whether a key belongs to this shard. Any other key is <em>foreign</em>. */
    public boolean has(byte[] key) {
        return range.contains(key);
    }

    /** Returns whether a range has no foreign key. */
    public boolean has(KeyRange keys) {
        return contains(range, keys);
    }

    /** Returns whether a range lies within the {@link #storedRange}. */
    public boolean stores(KeyRange keys) {
        return contains(storedRange(), keys);
    }

    private static boolean contains(KeyRange range, KeyRange keys) {
        byte[] end = range.end();
        return keys.isEmpty()
                || (range.contains(start(keys))
                        && (end == null || (keys.end() != null && compare(keys.end(), end) <= 0)));
    }

    /** Returns the part of a range that belongs to this shard. It may be empty. */
    public KeyRange clip(KeyRange keys) {
        return intersection(keys, range);
    }

    /** Returns the keys that two ranges have in common. */
    public static KeyRange intersection(KeyRange one, KeyRange other) {
        byte[] start = compare(start(one), start(other)) >= 0 ? one.start() : other.start();
        KeyRange from = new KeyRange(start, one.end());
        KeyRange common = other.end() == null ? from : from.before(other.end());
        return Arrays.equals(common.end(), FIRST_KEY) ? NO_KEYS : common;
    }

    /** Returns the parts of a range that lie outside another one: at most two, in the order of keys. */
    public static List<KeyRange> difference(KeyRange keys, KeyRange other) {
        if (!keys.overlaps(other)) {
            return keys.isEmpty() ? List.of() : List.of(keys);
        }
        byte[] end = other.end();
        return Stream.of(new KeyRange(null, start(other)), end == null ? NO_KEYS : KeyRange.atLeast(end))
                .map(side -> intersection(keys, side))
                .filter(part -> !part.isEmpty())
                .toList();
    }

    /** Returns the first key of a range. It has no bytes if the range has no lower bound. */
    public static byte[] start(KeyRange keys) {
        return keys.start() == null ? FIRST_KEY : keys.start();
    }

    private static int compare(byte[] one, byte[] other) {
        return Arrays.compareUnsigned(one, other);
    }

    /** Returns the child that got a key, or null. That shard may have been split since. */
    public @Nullable Child childWith(byte[] key) {
        return children.stream()
                .filter(child -> child.range.contains(key))
                .findFirst()
                .orElse(null);
    }

    /** Returns the first descriptor of a child of this shard. */
    public Descriptor first(Child child) {
        return mergedInto != null && mergedInto.merged() == child.id
                ? mergedInto.first()
                : new Descriptor(child.id, 1, child.range, id, List.of());
    }

    /**
     * Returns this descriptor after a split. The child is the last one of the result.
     *
     * @param key the first key of the child. Null enables shards: the root then gives all keys to its child
     * @throws StoreException of kind {@code INVALID_ARGUMENT} if the shard cannot be split there
     */
    public Descriptor split(byte @Nullable [] key, int childId, List<String> members) {
        if (key == null && isSharded()) {
            throw new StoreException(StoreException.Kind.INVALID_ARGUMENT, "the cluster has shards already");
        } else if (key != null && !isSharded()) {
            throw new StoreException(
                    StoreException.Kind.INVALID_ARGUMENT, "the cluster has no shards; run `varve shards enable` first");
        } else if (key != null && (!has(key) || Arrays.equals(key, start(range)))) {
            throw new StoreException(
                    StoreException.Kind.INVALID_ARGUMENT,
                    "shard " + id + " cannot be split at a key that is its first one or lies outside it; choose a key"
                            + " inside its range");
        }
        List<Child> more = new ArrayList<>(children);
        more.add(new Child(childId, new KeyRange(key, range.end()), members));
        KeyRange kept = key == null ? NO_KEYS : range.before(key);
        return new Descriptor(id, version + 1, kept, parent, more, mergedFrom, null);
    }

    /**
     * Returns the merge in which this shard is the target.
     *
     * @throws StoreException of kind {@code INVALID_ARGUMENT} if the two shards cannot be merged
     */
    public Merge mergeWith(Descriptor source, int merged) {
        if (!isSharded() || !Merge.areNeighbours(range, source.range)) {
            throw new StoreException(
                    StoreException.Kind.INVALID_ARGUMENT,
                    "the shards " + id + " and " + source.id + " are not neighbours; `varve shards list` shows their"
                            + " ranges");
        } else if (merged <= Math.max(id, source.id)) {
            throw new StoreException(
                    StoreException.Kind.INVALID_ARGUMENT,
                    "the shards " + id + " and " + source.id + " cannot be merged into the older shard " + merged);
        }
        return new Merge(merged, id, range, source.id, source.range, 0);
    }

    /**
     * Returns the descriptor of this target after its merge. The merged shard is the last child of the result.
     *
     * @param members the first members of the merged shard
     */
    public Descriptor retiredAsTarget(Merge merge, List<String> members) {
        List<Child> more = new ArrayList<>(children);
        more.add(new Child(merge.merged(), merge.range(), members));
        return new Descriptor(id, version + 1, NO_KEYS, parent, more, mergedFrom, merge.at(0));
    }

    /** Returns the descriptor of this source after a merge. */
    public Descriptor retiredAsSource(Merge merge) {
        return new Descriptor(id, version + 1, NO_KEYS, parent, children, mergedFrom, merge);
    }

    /** Returns the descriptor of this retired source with the revision of its merge. */
    public Descriptor finishedAt(long revision) {
        Merge merge = Objects.requireNonNull(mergedInto).at(revision);
        return new Descriptor(id, version, range, parent, children, mergedFrom, merge);
    }

    /** Returns the newer one of two descriptors of a shard. */
    public Descriptor newer(Descriptor other) {
        return other.version > version ? other : this;
    }

    // ---- As a row ----

    /** Returns the key of a shard's row. A store also has old rows of its parent and its children. */
    public static byte[] key(int id) {
        return ByteBuffer.allocate(1 + Integer.BYTES).put(KIND).putInt(id).array();
    }

    /** Adds the row to a client write. */
    @SuppressWarnings("exports") // FrameEncoder is exported only to some modules.
    public FrameEncoder addTo(FrameEncoder frames) {
        return frames.add(FrameKind.PUT, frames.frames() == 0, Frames.SYSTEM, key(id), encode());
    }

    /** Returns the descriptor of a shard if the present frame writes it, and otherwise null. */
    @SuppressWarnings("exports")
    public static @Nullable Descriptor writtenBy(FrameCursor frame, int id) {
        boolean isRow = frame.kind() == FrameKind.PUT
                && frame.keyspace() == Frames.SYSTEM
                && Arrays.equals(frame.key(), key(id));
        return isRow ? decode(frame.value()) : null;
    }

    /** Returns the value of the row. Messages carry the same bytes. */
    public byte[] encode() {
        boolean merges = mergedFrom != null || mergedInto != null;
        RowWriter out = new RowWriter(merges).i32(id).i64(version).range(range).i32(parent);
        out.list(children, child -> {
            out.i32(child.id).range(child.range);
            out.list(child.members, member -> out.bytes(member.getBytes(UTF_8)));
        });
        if (merges) {
            out.optional(mergedFrom, merge -> merge.write(out)).optional(mergedInto, merge -> merge.write(out));
        }
        return out.finish();
    }

    /** Returns the row that a store has for any shard, such as an ancestor, or null. May wait for the disk. */
    @SuppressWarnings("exports") // The engine is exported only to some modules.
    public static @Nullable Descriptor storedIn(StateMachine state, int shard) throws IOException {
        StateMachine.Found row = state.get(Frames.SYSTEM, key(shard), Long.MAX_VALUE, false);
        return row == null ? null : decode(row.value());
    }

    /**
     * Decodes a row.
     *
     * @throws StoreException of kind {@code CORRUPTION} if the bytes are no descriptor
     */
    public static Descriptor decode(byte[] value) {
        return RowReader.decodeWithMerges("the descriptor of a shard", ByteBuffer.wrap(value), Descriptor::read);
    }

    private static Descriptor read(RowReader in) {
        Supplier<@Nullable Merge> merge = () -> in.hasMerges() && in.u8() != 0 ? Merge.read(in) : null;
        return new Descriptor(
                in.i32(), in.i64(), in.range(), in.i32(), in.list(() -> child(in)), merge.get(), merge.get());
    }

    private static Child child(RowReader in) {
        return new Child(in.i32(), in.range(), in.list(() -> new String(in.bytes(), UTF_8)));
    }
}
