package dev.varve.commands.shards;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.varve.storage.KeyRange;
import dev.varve.storage.StoreException;
import dev.varve.storage.format.FrameEncoder;
import dev.varve.storage.format.FrameKind;
import dev.varve.storage.format.Frames;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The keys of a shard, and where the others have gone. It is a row in the shard's own store, and authoritative for its
 * range: {@code docs/formats/shards.md}. A range only shrinks. Immutable.
 *
 * @param version grows by one with each split. Of two descriptors of a shard, the one with the higher version is newer
 * @param parent the shard that this one was split from; {@link #NO_PARENT} for the root
 * @param children in the order of their splits
 */
public record Descriptor(int id, long version, KeyRange range, int parent, List<Child> children) {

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

    /** Returns false for {@link #UNSHARDED}. */
    public boolean isSharded() {
        return version > 0;
    }

    /** Returns whether a key belongs to this shard. Any other key is <em>foreign</em>. */
    public boolean has(byte[] key) {
        return range.contains(key);
    }

    /** Returns whether a range has no foreign key. */
    public boolean has(KeyRange keys) {
        byte[] end = range.end();
        return keys.isEmpty()
                || (has(start(keys)) && (end == null || (keys.end() != null && compare(keys.end(), end) <= 0)));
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
        return new Descriptor(child.id, 1, child.range, id, List.of());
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
        return new Descriptor(id, version + 1, kept, parent, more);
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

    /** Returns the value of the row. Messages carry the same bytes. */
    public byte[] encode() {
        RowWriter out = new RowWriter().i32(id).i64(version).range(range).i32(parent);
        out.list(children, child -> {
            out.i32(child.id).range(child.range);
            out.list(child.members, member -> out.bytes(member.getBytes(UTF_8)));
        });
        return out.finish();
    }

    /**
     * Decodes a row.
     *
     * @throws StoreException of kind {@code CORRUPTION} if the bytes are no descriptor
     */
    public static Descriptor decode(byte[] value) {
        return RowReader.decode(
                "the descriptor of a shard",
                ByteBuffer.wrap(value),
                in -> new Descriptor(in.i32(), in.i64(), in.range(), in.i32(), in.list(() -> child(in))));
    }

    private static Child child(RowReader in) {
        return new Child(in.i32(), in.range(), in.list(() -> new String(in.bytes(), UTF_8)));
    }
}
