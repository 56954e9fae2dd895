package dev.varve.sequencer.shards;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.varve.storage.files.Founding;
import dev.varve.storage.format.FrameEncoder;
import dev.varve.storage.format.FrameKind;
import dev.varve.storage.format.Frames;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Arrays;
import java.util.List;

/**
 * The row of the catalogue by which a restored root awaits a shard: {@code docs/formats/catalogue.md}. Its only voter
 * has the number 0, which no member has. The root corrects that once the restored replica leads.
 */
public final class RestoredRow {

    /** The first byte of the keys of the catalogue's rows about shards. */
    public static final byte KIND = 13;

    private static final byte FORMAT = 1;
    private static final String NO_MEMBER = Founding.SEPARATOR + "0";

    private RestoredRow() {}

    /** Adds the row of a shard that is restored onto a node. */
    @SuppressWarnings("exports") // FrameEncoder is exported only to some modules.
    public static FrameEncoder addTo(FrameEncoder frames, Descriptor shard, String node) {
        byte[] key = ByteBuffer.allocate(1 + Integer.BYTES)
                .put(KIND)
                .putInt(shard.id())
                .array();
        byte[] descriptor = shard.encode();
        byte[] voter = (node + NO_MEMBER).getBytes(UTF_8);
        ByteBuffer value = ByteBuffer.allocate(1 + 2 * Integer.BYTES + Short.BYTES + descriptor.length + voter.length)
                .order(ByteOrder.LITTLE_ENDIAN)
                .put(FORMAT)
                .putInt(descriptor.length)
                .put(descriptor)
                .putInt(1)
                .putShort((short) voter.length)
                .put(voter);
        return frames.add(FrameKind.PUT, frames.frames() == 0, Frames.SYSTEM, key, value.array());
    }

    /** Returns the voters by which the catalogue awaits a restored replica on a node. */
    public static List<String> awaiting(String node) {
        return List.of(node + NO_MEMBER);
    }

    /** Returns whether the catalogue's voters of a shard are still those that a restore has written. */
    public static boolean isAwaited(List<String> voters) {
        return voters.size() == 1 && voters.getFirst().endsWith(NO_MEMBER);
    }

    /** Returns the descriptor in the value of any row of this kind. */
    public static Descriptor descriptorIn(byte[] value) {
        int start = 1 + Integer.BYTES;
        int length = ByteBuffer.wrap(value).order(ByteOrder.LITTLE_ENDIAN).getInt(1);
        return Descriptor.decode(Arrays.copyOfRange(value, start, start + length));
    }
}
