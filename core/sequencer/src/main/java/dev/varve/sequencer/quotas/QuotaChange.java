package dev.varve.sequencer.quotas;

import dev.varve.storage.KeyRange;
import dev.varve.storage.format.FrameEncoder;
import dev.varve.storage.format.FrameKind;
import dev.varve.storage.format.Frames;
import org.jspecify.annotations.Nullable;

/**
 * Sets or removes the quota of a prefix. The leader decides it.
 *
 * @param maxBytes negative to remove the quota
 */
@SuppressWarnings("ArrayRecordComponent") // Never compared.
public record QuotaChange(byte[] prefix, long maxBytes, WhenFull whenFull) {

    public static QuotaChange remove(byte[] prefix) {
        return new QuotaChange(prefix, -1, WhenFull.REFUSE);
    }

    public boolean removes() {
        return maxBytes < 0;
    }

    /** Returns why the change cannot be made, or null. A quota that does not exist can be removed. */
    public @Nullable String refusal(Quotas present) {
        if (present.trouble() != null || removes()) {
            return present.trouble();
        } else if (prefix.length > Quota.PREFIX_BYTES_MAX) {
            return "the prefix has " + prefix.length + " bytes, the limit is " + Quota.PREFIX_BYTES_MAX
                    + "; nothing was changed. Give a shorter one.";
        } else if (maxBytes < Quota.MAX_BYTES_MIN || maxBytes > Quota.MAX_BYTES_MAX) {
            return "a quota of " + maxBytes + " bytes is not possible; nothing was changed. Give a size from 1 MiB to"
                    + " 1 EiB.";
        } else if (present.of(prefix) != null) {
            return null;
        }
        for (Quota other : present.all()) {
            if (other.range().overlaps(KeyRange.prefix(prefix))) {
                return "the prefix overlaps that of the quota " + Quota.shown(other.prefix())
                        + "; nothing was changed. A key can have only one quota, so change or remove that one.";
            }
        }
        return present.all().size() < Quotas.COUNT_MAX
                ? null
                : "there are " + Quotas.COUNT_MAX + " quotas, which is the limit; nothing was changed. Remove one, or"
                        + " let prefixes share a quota.";
    }

    /** Adds the row to the frames of a client write. */
    @SuppressWarnings("exports") // FrameEncoder is exported only to some modules.
    public FrameEncoder addTo(FrameEncoder frames, Quotas present) {
        boolean first = frames.frames() == 0;
        if (removes()) {
            return frames.add(FrameKind.DELETE, first, Frames.SYSTEM, Quota.key(prefix), new byte[0]);
        }
        Quota former = present.of(prefix);
        int id = former != null
                ? former.id()
                : present.all().stream().mapToInt(Quota::id).max().orElse(0) + 1;
        byte[] row = new Quota(id, prefix, maxBytes, whenFull).encode();
        return frames.add(FrameKind.PUT, first, Frames.SYSTEM, Quota.key(prefix), row);
    }
}
