package dev.varve.quotas;

import dev.varve.sequencer.quotas.QuotaMeter;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.storage.KeyRange;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * What one node knows of the size of one prefix in the whole cluster. The size is the sum of the last counts of the
 * parts. It may have grown by the <em>lag</em>: all that was written since the oldest of these counts began.
 *
 * <p>A part replaces all known ones that it overlaps. So no key counts twice after a split or an election, and the
 * ledger needs no map of the shards. Thread-safe.
 */
final class Ledger {

    /** A part or a node that nobody has reported for so long has no leader, or is down. */
    static final long SILENT_NANOS = TimeUnit.SECONDS.toNanos(5);

    /** Writers wait so long for a part that nobody reports. Then it counts as empty. */
    static final long GRACE_NANOS = TimeUnit.SECONDS.toNanos(3);

    private static final long OVERDUE_NANOS = TimeUnit.SECONDS.toNanos(30);
    private static final long FORGOTTEN_NANOS = TimeUnit.MINUTES.toNanos(10);

    /** How far all nodes had written at some moment, as this node has added it up. */
    record Mark(long writtenBytes, long changes) {}

    /** @param baseBytes the written bytes of the mark at which the count began */
    private record Known(QuotaPart part, long baseBytes, boolean isOwn, long heardNanos) {

        boolean isLed(long nowNanos) {
            return isOwn || nowNanos - heardNanos < SILENT_NANOS;
        }
    }

    private record Peer(QuotaMeter.Tally tally, long heardNanos) {}

    private record Slice(long use, long bytes, KeyRange range) {}

    final QuotaMeter meter;

    // The monitor guards the other fields.
    private final NavigableMap<byte[], Known> parts = new TreeMap<>(Arrays::compareUnsigned);
    private final Map<String, Peer> peers = new HashMap<>();
    private long peersWrittenBytes;
    private long peersChanges;

    /** When the parts last covered the prefix, or this ledger was made. */
    private long coveredNanos;

    /** The admitted bytes of this node that the others know. */
    private long sharedBytes;

    private boolean hasNews = true;

    Ledger(QuotaMeter meter, long nowNanos) {
        this.meter = meter;
        this.coveredNanos = nowNanos;
    }

    synchronized Mark mark() {
        QuotaMeter.Tally own = meter.tally();
        return new Mark(own.writtenBytes() + peersWrittenBytes, own.changes() + peersChanges);
    }

    // ---- The parts that this node leads ----

    synchronized void counted(QuotaPart part, Mark begin, long nowNanos) {
        put(new Known(part, begin.writtenBytes, true, nowNanos));
        hasNews = true;
    }

    synchronized void evicted(KeyRange range, long keys, long bytes) {
        Known known = ownPart(range);
        if (known != null) {
            put(new Known(known.part.less(keys, bytes), known.baseBytes, true, known.heardNanos));
            hasNews = true;
        }
    }

    /** Keeps the last count of a part that this node no longer reports, until another node does. */
    synchronized void disown(KeyRange range, long nowNanos) {
        Known known = ownPart(range);
        if (known != null) {
            put(new Known(known.part, known.baseBytes, false, nowNanos));
        }
    }

    /** Returns the count that this node has made of a part; null if there is none, or another one has replaced it. */
    synchronized @Nullable QuotaPart own(KeyRange range) {
        Known known = ownPart(range);
        return known == null ? null : known.part;
    }

    private @Nullable Known ownPart(KeyRange range) {
        Known known = parts.get(Descriptor.start(range));
        return known != null && known.isOwn && known.part.range().equals(range) ? known : null;
    }

    private void put(Known known) {
        KeyRange range = known.part.range();
        byte[] start = Descriptor.start(range);
        (range.end() == null ? parts : parts.headMap(range.end(), false))
                .tailMap(Objects.requireNonNullElse(parts.floorKey(start), start), true)
                .values()
                .removeIf(other -> other.part.range().overlaps(range));
        parts.put(start, known);
    }

    // ---- Other nodes ----

    synchronized QuotaReport report() {
        long written = mark().writtenBytes;
        return new QuotaReport(
                meter.quota().prefix(),
                meter.tally(),
                parts.values().stream()
                        .filter(Known::isOwn)
                        .map(known -> new QuotaReport.Led(known.part, written - known.baseBytes))
                        .toList());
    }

    /** Returns the report with which an exchange begins. */
    synchronized QuotaReport beginExchange() {
        hasNews = false;
        return report();
    }

    /** Notes that the other nodes have a report of this one, and that their answers have been merged. */
    synchronized void endExchange(QuotaReport sent) {
        sharedBytes = sent.tally().admittedBytes();
    }

    /** Returns whether the other nodes should get a report before the next regular one. */
    synchronized boolean hasNews(boolean isSharded) {
        return hasNews
                || (isSharded && (meter.hasWaiters() || meter.tally().admittedBytes() - sharedBytes >= stepBytes()));
    }

    synchronized void merge(String node, QuotaReport report, long nowNanos) {
        QuotaMeter.Tally now = report.tally();
        Peer former = peers.put(node, new Peer(now, nowNanos));
        QuotaMeter.Tally before = former == null ? QuotaMeter.Tally.NONE : former.tally;
        // The sums fall if the node has restarted, or if two reports have changed places. Too much is harmless.
        peersWrittenBytes += Math.abs(now.writtenBytes() - before.writtenBytes());
        peersChanges += Math.abs(now.changes() - before.changes());
        long written = mark().writtenBytes;
        for (QuotaReport.Led led : report.parts()) {
            if (ownPart(led.part().range()) == null) { // Otherwise a former leader has sent it.
                put(new Known(led.part(), written - led.lagBytes(), false, nowNanos));
            }
        }
    }

    // ---- The size ----

    synchronized long usedBytes() {
        long bytes = 0;
        for (Known known : parts.values()) {
            bytes += known.part.bytes();
        }
        return bytes;
    }

    private long lastingBytes() {
        long bytes = 0;
        for (Known known : parts.values()) {
            bytes += known.part.lastingBytes();
        }
        return meter.quota().evictsOnlyExpiring() ? bytes : 0;
    }

    private boolean isCovered() {
        KeyRange prefix = meter.quota().range();
        byte[] next = prefix.start();
        for (Map.Entry<byte[], Known> part : parts.entrySet()) {
            if (!Arrays.equals(next, part.getKey())) {
                return false;
            }
            next = part.getValue().part.range().end();
        }
        return !parts.isEmpty() && Arrays.equals(next, prefix.end());
    }

    /** A part without a leader takes no writes, so its count does not age. */
    private long lagBytes(long writtenBytes, long nowNanos) {
        long lag = 0;
        for (Known known : parts.values()) {
            lag = Math.max(lag, known.isLed(nowNanos) ? writtenBytes - known.baseBytes : 0);
        }
        return lag;
    }

    /** Returns whether the prefix may have outgrown its limit since it was counted. */
    synchronized boolean mayBeFull(long nowNanos) {
        return usedBytes() + lagBytes(mark().writtenBytes, nowNanos)
                > meter.quota().maxBytes();
    }

    private long stepBytes() {
        return meter.quota().maxBytes() / 64;
    }

    /**
     * Tells the meter how much this node may write. The nodes of a sharded cluster divide the room that is left, and a
     * node gets a new share only after an exchange.
     *
     * @param awaitsCount whether this node is about to count a part for the first time
     */
    void allow(boolean isSharded, boolean awaitsCount, long nowNanos) {
        long used;
        long lasting;
        long ceiling;
        synchronized (this) {
            peers.values().removeIf(peer -> nowNanos - peer.heardNanos > FORGOTTEN_NANOS);
            if (isCovered()) {
                coveredNanos = nowNanos;
            } else if (awaitsCount || nowNanos - coveredNanos < GRACE_NANOS) {
                return;
            }
            QuotaMeter.Tally own = meter.tally();
            used = usedBytes();
            lasting = lastingBytes();
            long room = meter.quota().waitBytes()
                    - used
                    - lagBytes(own.writtenBytes() + peersWrittenBytes, nowNanos)
                    - own.pendingBytes();
            int writers = 1;
            for (Peer peer : peers.values()) {
                if (isSharded && nowNanos - peer.heardNanos < SILENT_NANOS) {
                    room -= peer.tally.pendingBytes();
                    writers++;
                }
            }
            long whole = own.admittedBytes() + room;
            ceiling = Math.min(whole, sharedBytes + (whole - sharedBytes) / writers);
        }
        meter.allow(used, lasting, ceiling, stepBytes());
    }

    // ---- Eviction ----

    /** Returns by how much the prefix is above the size at which an eviction ends: 95 % of the cache's room. */
    synchronized long excessBytes() {
        long max = meter.quota().maxBytes();
        return usedBytes() - (max - Math.max(0, max - lastingBytes()) / 20);
    }

    /**
     * Returns how many bytes to evict from a part of this node: its share of the bytes with the oldest use in all
     * parts. Returns 0 while the prefix is within its limit, or a leader has yet to report the uses of its part.
     */
    synchronized long shareBytes(KeyRange range, long nowNanos) {
        if (usedBytes() <= meter.quota().maxBytes()) {
            return 0;
        }
        List<Slice> slices = new ArrayList<>();
        for (Known known : parts.values()) {
            QuotaPart part = known.part;
            boolean isOfFormerQuota = part.lastingBytes() > 0 && !meter.quota().evictsOnlyExpiring();
            if (known.isLed(nowNanos) && (part.lacksUses() || isOfFormerQuota)) {
                return 0;
            }
            for (int i = 0; i < part.uses().length && known.isLed(nowNanos); i++) {
                slices.add(new Slice(part.uses()[i], part.sliceBytes(i), part.range()));
            }
        }
        slices.sort(Comparator.comparingLong(Slice::use));
        long left = Math.min(excessBytes(), usedBytes() / 2); // The error of a count could exceed a much lower limit.
        long share = 0;
        for (Slice slice : slices) {
            long taken = Math.min(left, slice.bytes);
            share += slice.range.equals(range) ? taken : 0;
            left -= taken;
        }
        return share;
    }

    synchronized QuotaUse use(long nowNanos) {
        QuotaMeter.Tally own = meter.tally();
        QuotaMeter.Tally all = peers.values().stream().map(Peer::tally).reduce(own, QuotaMeter.Tally::plus);
        long keys =
                parts.values().stream().mapToLong(known -> known.part.keys()).sum();
        boolean isCovered = isCovered();
        boolean isOverdue = isCovered
                ? parts.values().stream().anyMatch(known -> !known.isOwn && nowNanos - known.heardNanos > OVERDUE_NANOS)
                : nowNanos - coveredNanos > OVERDUE_NANOS;
        return new QuotaUse(meter.quota(), isCovered, isOverdue, usedBytes(), lastingBytes(), keys, own, all);
    }
}
