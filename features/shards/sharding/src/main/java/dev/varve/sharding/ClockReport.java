package dev.varve.sharding;

import dev.varve.replication.messages.BodyReader;
import dev.varve.replication.messages.BodyWriter;
import dev.varve.replication.messages.CommandCodec;
import dev.varve.replication.rpc.Codec;

/**
 * What a {@link RevisionClock} tells another one, both in a request and in its answer.
 *
 * @param run drawn when the node starts. The clocks of another run may be lower
 * @param sharedMicros the sender's shared clock
 * @param ownMicros the sender's own clock, which its later writes exceed
 * @param floor the highest revision that the sender knows. Its later writes exceed that too
 * @param grantsLease in an answer: the sender holds its answers to clients until the receiver has passed them
 */
record ClockReport(String node, long run, long sharedMicros, long ownMicros, long floor, boolean grantsLease) {

    static final Codec<ClockReport> CODEC = Codec.ofFields(ClockReport::write, ClockReport::read);

    private static BodyWriter write(BodyWriter out, ClockReport report) {
        return out.text(report.node)
                .i64(report.run)
                .i64(report.sharedMicros)
                .i64(report.ownMicros)
                .i64(report.floor)
                .u8(report.grantsLease ? 1 : 0);
    }

    private static ClockReport read(BodyReader in) {
        return new ClockReport(
                in.text(),
                in.i64(),
                CommandCodec.revision(in),
                CommandCodec.revision(in),
                CommandCodec.revision(in),
                in.u8() != 0);
    }
}
