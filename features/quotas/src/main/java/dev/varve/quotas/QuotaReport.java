package dev.varve.quotas;

import dev.varve.replication.messages.BodyReader;
import dev.varve.replication.messages.BodyWriter;
import dev.varve.sequencer.quotas.QuotaMeter;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.storage.KeyRange;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;

/**
 * What one node tells the others of one quota: {@code docs/formats/raft-messages.md}.
 *
 * @param parts the parts that the node leads
 */
@SuppressWarnings("ArrayRecordComponent") // Never compared.
record QuotaReport(byte[] prefix, QuotaMeter.Tally tally, List<Led> parts) {

    /** @param lagBytes what all nodes have written under the prefix since the count began */
    record Led(QuotaPart part, long lagBytes) {}

    /** The lasting bytes of all parts follow the last report. */
    static BodyWriter writeAll(BodyWriter out, List<QuotaReport> reports) {
        out.i32(reports.size());
        reports.forEach(report -> report.write(out));
        reports.forEach(report -> report.parts.forEach(led -> out.i64(led.part.lastingBytes())));
        return out;
    }

    static List<QuotaReport> readAll(BodyReader in) {
        List<QuotaReport> reports = new ArrayList<>();
        for (int left = in.i32(); left > 0; left--) {
            reports.add(read(in));
        }
        for (QuotaReport report : reports) {
            report.parts.replaceAll(led -> new Led(led.part.withLasting(in.i64Or(0)), led.lagBytes));
        }
        return reports;
    }

    private void write(BodyWriter out) {
        out.shortBytes(prefix)
                .i64(tally.writtenBytes())
                .i64(tally.pendingBytes())
                .i64(tally.changes());
        out.i64(tally.evictedKeys()).i64(tally.refusedWrites()).i64(tally.slowedWrites());
        out.i32(parts.size());
        for (Led led : parts) {
            QuotaPart part = led.part;
            out.longBytes(Descriptor.start(part.range()))
                    .longBytes(Objects.requireNonNullElse(part.range().end(), new byte[0]));
            out.i64(part.countedBytes()).i64(part.keys()).i64(part.evictedBytes());
            writeNumbers(out, part.uses()).i64(led.lagBytes);
        }
    }

    private static QuotaReport read(BodyReader in) {
        byte[] prefix = in.shortBytes();
        QuotaMeter.Tally tally = new QuotaMeter.Tally(in.i64(), in.i64(), in.i64(), in.i64(), in.i64(), in.i64());
        List<Led> parts = new ArrayList<>();
        for (int left = in.i32(); left > 0; left--) {
            byte[] start = in.longBytes();
            byte[] end = in.longBytes();
            KeyRange range = new KeyRange(start, end.length == 0 ? null : end);
            parts.add(new Led(new QuotaPart(range, in.i64(), 0, in.i64(), in.i64(), readNumbers(in)), in.i64()));
        }
        return new QuotaReport(prefix, tally, parts);
    }

    static BodyWriter writeNumbers(BodyWriter out, long[] numbers) {
        ByteBuffer bytes = ByteBuffer.allocate(Long.BYTES * numbers.length);
        bytes.asLongBuffer().put(numbers);
        return out.longBytes(bytes.array());
    }

    static long[] readNumbers(BodyReader in) {
        byte[] bytes = in.longBytes();
        long[] numbers = new long[bytes.length / Long.BYTES];
        ByteBuffer.wrap(bytes).asLongBuffer().get(numbers);
        return numbers;
    }
}
