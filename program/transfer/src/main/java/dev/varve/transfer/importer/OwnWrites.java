package dev.varve.transfer.importer;

import static java.nio.charset.StandardCharsets.US_ASCII;

import java.util.List;
import java.util.zip.CRC32;
import java.util.zip.CRC32C;
import java.util.zip.Checksum;

/**
 * What an import has stored, so that a later entry with the same key may replace it. This is a hash set of
 * fingerprints: of key and value for a string, and of key and revision for a collection. A full set takes no more, and
 * a repeated key then counts as a conflict. Thread-safe.
 */
final class OwnWrites {

    private static final int SLOTS_MIN = 1 << 10;

    /** A 32nd of the heap. A heap of 1 GiB holds three million fingerprints. */
    private static final long SLOTS_MAX = Math.min(Runtime.getRuntime().maxMemory() / 32 / Long.BYTES, 1 << 28);

    // Guarded by this. Open addressing; 0 is a free slot.
    private long[] slots = new long[SLOTS_MIN];
    private int size;

    void addValue(byte[] key, byte[] value) {
        add(fingerprint('v', key, value));
    }

    boolean hasValue(byte[] key, byte[] value) {
        return contains(fingerprint('v', key, value));
    }

    void addRevision(byte[] key, String revision) {
        add(fingerprint('r', key, revision.getBytes(US_ASCII)));
    }

    boolean hasRevision(byte[] key, String revision) {
        return contains(fingerprint('r', key, revision.getBytes(US_ASCII)));
    }

    private static long fingerprint(char kind, byte[] key, byte[] state) {
        CRC32C high = new CRC32C();
        CRC32 low = new CRC32();
        for (Checksum crc : List.of(high, low)) {
            crc.update(kind);
            crc.update(key.length);
            crc.update(key);
            crc.update(state);
        }
        return (high.getValue() << Integer.SIZE) | low.getValue() | Long.MIN_VALUE;
    }

    private synchronized boolean contains(long fingerprint) {
        return slots[slot(fingerprint)] != 0;
    }

    private synchronized void add(long fingerprint) {
        if (size >= slots.length / 4 * 3) {
            if (2L * slots.length > SLOTS_MAX) {
                return;
            }
            long[] old = slots;
            slots = new long[2 * old.length];
            for (long each : old) {
                if (each != 0) {
                    slots[slot(each)] = each;
                }
            }
        }
        int slot = slot(fingerprint);
        size += slots[slot] == 0 ? 1 : 0;
        slots[slot] = fingerprint;
    }

    /** Returns the slot that has a fingerprint, or the free one where it belongs. */
    private int slot(long fingerprint) {
        int slot = (int) ((fingerprint * 0x9E3779B97F4A7C15L) >>> Integer.SIZE) & (slots.length - 1);
        while (slots[slot] != 0 && slots[slot] != fingerprint) {
            slot = (slot + 1) & (slots.length - 1);
        }
        return slot;
    }
}
