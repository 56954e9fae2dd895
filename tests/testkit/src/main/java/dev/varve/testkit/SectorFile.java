package dev.varve.testkit;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.random.RandomGenerator;

/**
 * The bytes of one simulated file: the written state, the synced state, and every state of each sector in between.
 * After a power cut the device may have any of them.
 *
 * <p>Sectors are immutable arrays that a write replaces, so copies of a file share them. Changes of the size are
 * ordered, as in the journal of a file system: a crash keeps the first of them. A sector that was written after a
 * truncation survives only if the truncation survives.
 *
 * <p>Not thread-safe: guarded by the disk of the file.
 */
final class SectorFile {

    static final int SECTOR_BYTES = 512;

    private static final byte[] ZEROES = new byte[SECTOR_BYTES];
    private static final byte[][] NONE = {};
    /** The share of the surviving sectors that have their newest state. The others have any earlier one. */
    private static final double NEWEST = 0.75;

    private byte[][] written = NONE;
    private byte[][] synced = NONE;
    private long size;
    private long syncedSize;
    private int truncations;
    private long modifiedMicros;
    private List<Size> sizes = new ArrayList<>();
    private Map<Integer, List<Version>> dirty = new HashMap<>();
    /** Sectors that a failed sync has marked as clean although the device does not have them. */
    private Map<Integer, List<Version>> lost = new HashMap<>();

    /** A size of the file since the last sync, and the number of truncations up to then. */
    private record Size(long bytes, int truncations) {}

    /** A state of a sector since the last sync; {@code barrier} is true if a truncation caused it. */
    private record Version(byte[] bytes, int truncations, boolean barrier) {}

    long size() {
        return size;
    }

    long modifiedMicros() {
        return modifiedMicros;
    }

    void modified(long micros) {
        modifiedMicros = micros;
    }

    int read(ByteBuffer target, long position) {
        int begin = target.position();
        while (target.hasRemaining() && position < size) {
            int within = (int) (position % SECTOR_BYTES);
            int length = (int) Math.min(Math.min(SECTOR_BYTES - within, target.remaining()), size - position);
            target.put(written[(int) (position / SECTOR_BYTES)], within, length);
            position += length;
        }
        return target.position() - begin;
    }

    void write(ByteBuffer source, long position) {
        if (source.hasRemaining()) {
            grow(position + source.remaining());
        }
        while (source.hasRemaining()) {
            int within = (int) (position % SECTOR_BYTES);
            int length = Math.min(SECTOR_BYTES - within, source.remaining());
            int index = (int) (position / SECTOR_BYTES);
            byte[] sector = written[index].clone();
            source.get(sector, within, length);
            replace(index, sector, false);
            position += length;
        }
    }

    /** Extends the file to at least this size. */
    void grow(long bytes) {
        if (bytes > size) {
            size = bytes;
            sizes.add(new Size(size, truncations));
            written = withRoom(written, sectors(size));
        }
    }

    void truncate(long bytes) {
        if (bytes >= size) {
            return;
        }
        truncations++;
        int end = sectors(size);
        size = bytes;
        sizes.add(new Size(size, truncations));
        int index = (int) (bytes / SECTOR_BYTES);
        if (bytes % SECTOR_BYTES != 0) {
            replace(index, cut(written[index], (int) (bytes % SECTOR_BYTES)), true);
            index++;
        }
        for (; index < end; index++) {
            replace(index, ZEROES, true);
        }
    }

    private void replace(int index, byte[] sector, boolean barrier) {
        written[index] = sector;
        dirty.computeIfAbsent(index, key -> new ArrayList<>(2)).add(new Version(sector, truncations, barrier));
    }

    void sync() {
        synced = withRoom(synced, written.length);
        for (int index : dirty.keySet()) {
            synced[index] = written[index];
            lost.remove(index);
        }
        dirty.clear();
        syncedSize = size;
        sizes.clear();
        truncations = 0;
    }

    /** Fails a sync as Linux does: the error is reported once, and the dirty sectors count as clean afterwards. */
    void failSync() {
        dirty.forEach((index, versions) ->
                lost.computeIfAbsent(index, key -> new ArrayList<>()).addAll(versions));
        dirty.clear();
    }

    /** Returns whether the device has all data. */
    boolean isClean() {
        return dirty.isEmpty() && lost.isEmpty() && sizes.isEmpty();
    }

    /** Flips a bit on the device and in memory, unnoticed by the file system. */
    void flip(long bit) {
        int index = Math.toIntExact(bit / 8 / SECTOR_BYTES);
        int within = (int) (bit / 8 % SECTOR_BYTES);
        written[index] = flipped(written[index], within, bit);
        if (index < synced.length) {
            synced[index] = flipped(synced[index], within, bit);
        }
    }

    private static byte[] flipped(byte[] sector, int within, long bit) {
        byte[] flipped = sector.clone();
        flipped[within] ^= (byte) (1 << (bit % 8));
        return flipped;
    }

    SectorFile copy() {
        SectorFile copy = new SectorFile();
        copy.written = written.clone();
        copy.synced = synced.clone();
        copy.size = size;
        copy.modifiedMicros = modifiedMicros;
        copy.syncedSize = syncedSize;
        copy.truncations = truncations;
        copy.sizes = new ArrayList<>(sizes);
        copy.dirty = copy(dirty);
        copy.lost = copy(lost);
        return copy;
    }

    private static Map<Integer, List<Version>> copy(Map<Integer, List<Version>> versions) {
        Map<Integer, List<Version>> copy = new HashMap<>();
        versions.forEach((index, list) -> copy.put(index, new ArrayList<>(list)));
        return copy;
    }

    /** Returns the file as it is after a power cut. */
    SectorFile afterPowerCut(RandomGenerator random, CrashMode mode) {
        Size survivor = survivingSize(random, mode);
        SectorFile after = new SectorFile();
        after.size = survivor.bytes();
        after.written = new byte[sectors(after.size)][];
        for (int index = 0; index < after.written.length; index++) {
            after.written[index] = survivingSector(index, survivor.truncations(), random, mode);
        }
        int within = (int) (after.size % SECTOR_BYTES);
        if (within != 0) {
            int last = after.written.length - 1;
            after.written[last] = cut(after.written[last], within);
        }
        after.synced = after.written.clone();
        after.syncedSize = after.size;
        after.modifiedMicros = modifiedMicros;
        return after;
    }

    private Size survivingSize(RandomGenerator random, CrashMode mode) {
        Size none = new Size(syncedSize, 0);
        if (sizes.isEmpty() || mode.sizes() == 0) {
            return none;
        }
        if (random.nextDouble() < mode.sizes()) {
            return sizes.getLast();
        }
        int choice = random.nextInt(sizes.size() + 1);
        return choice == 0 ? none : sizes.get(choice - 1);
    }

    private byte[] survivingSector(int index, int truncated, RandomGenerator random, CrashMode mode) {
        List<byte[]> candidates = new ArrayList<>();
        candidates.add(index < synced.length ? synced[index] : ZEROES);
        for (Version version : lost.getOrDefault(index, List.of())) {
            candidates.add(version.bytes());
        }
        for (Version version : dirty.getOrDefault(index, List.of())) {
            if (version.truncations() > truncated) {
                break;
            }
            if (version.barrier()) {
                candidates.clear();
            }
            candidates.add(version.bytes());
        }
        if (candidates.size() == 1 || random.nextDouble() >= mode.sectors()) {
            return candidates.getFirst();
        }
        boolean newest = mode.sectors() == 1 || random.nextDouble() < NEWEST;
        return newest ? candidates.getLast() : candidates.get(1 + random.nextInt(candidates.size() - 1));
    }

    private static int sectors(long bytes) {
        return Math.toIntExact((bytes + SECTOR_BYTES - 1) / SECTOR_BYTES);
    }

    private static byte[] cut(byte[] sector, int length) {
        byte[] cut = new byte[SECTOR_BYTES];
        System.arraycopy(sector, 0, cut, 0, length);
        return cut;
    }

    private static byte[][] withRoom(byte[][] sectors, int count) {
        if (sectors.length >= count) {
            return sectors;
        }
        byte[][] larger = Arrays.copyOf(sectors, Math.max(count, sectors.length + sectors.length / 2));
        Arrays.fill(larger, sectors.length, larger.length, ZEROES);
        return larger;
    }
}
