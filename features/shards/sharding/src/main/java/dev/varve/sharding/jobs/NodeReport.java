package dev.varve.sharding.jobs;

import dev.varve.replication.messages.BodyReader;
import dev.varve.replication.messages.BodyWriter;
import dev.varve.replication.messages.MessageIds;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sequencer.shards.Intake;
import dev.varve.sharding.replicas.ReplicaReport;
import dev.varve.storage.format.Epochs;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * A node's report on itself and its replicas.
 *
 * @param replicaLimit the most replicas of shards that it takes
 * @param splitLimit the most replicas that splits may give it
 * @param roomBytes the free space of its disk, beside the log of one more replica
 * @param replicas by the id of the shard, with the root
 * @param waits what each job waits for, by its number, and each {@linkplain Retirements#waitKey retired shard}. Only
 *     the root's leader knows that
 * @param ownBytes the size of the own keys of the shards that it leads, as far as it has measured them
 */
record NodeReport(
        int replicaLimit,
        int splitLimit,
        long roomBytes,
        Map<Integer, Replica> replicas,
        Map<Long, String> waits,
        Machine machine,
        Map<Integer, Long> ownBytes,
        BalancerReport balancer) {

    /**
     * The machine of a node.
     *
     * @param zone empty if it has none
     * @param diskBytes 0 if the size of the disk is unknown
     */
    record Machine(String zone, long diskBytes, long freeBytes) {}

    /**
     * One replica.
     *
     * @param descriptor null while the replica has no data, is not open, or cannot read it
     * @param leads true if it leads in its term, and has committed an entry of that term
     * @param halted true if it has applied a split, and has yet to link the child
     * @param intake the row of the last merge in which it or an ancestor was the target, open or closed; or null
     */
    record Replica(
            String node,
            ReplicaReport report,
            @Nullable Descriptor descriptor,
            boolean leads,
            boolean halted,
            @Nullable Intake intake) {

        Replica(String node, ReplicaReport report, @Nullable Descriptor descriptor, boolean leads, boolean halted) {
            this(node, report, descriptor, leads, halted, null);
        }

        private Replica with(Intake row) {
            return new Replica(node, report, descriptor, leads, halted, row);
        }

        String member() {
            return report.member();
        }

        /** Returns whether it has data, and takes part in its group if it is a member. */
        boolean runs() {
            return report.state() == ReplicaReport.State.RUNNING;
        }

        int epoch() {
            return Epochs.of(report.term());
        }

        /** Returns the voters in the newest configuration of its log, sorted. */
        List<String> voters() {
            return report.voters().stream().sorted().toList();
        }

        /** Returns the voters and the learners, sorted. */
        List<String> members() {
            return Stream.concat(report.voters().stream(), report.learners().stream())
                    .sorted()
                    .toList();
        }

        /** Returns the nodes of these members. */
        List<String> memberNodes() {
            return members().stream().map(MessageIds::node).distinct().toList();
        }
    }

    byte[] encode() {
        BodyWriter out = new BodyWriter(1024).i32(replicaLimit).i32(splitLimit).i64(roomBytes);
        out.text(machine.zone).i64(machine.diskBytes).i64(machine.freeBytes);
        balancer.write(out);
        out.i32(replicas.size());
        for (Replica replica : replicas.values()) {
            out.longBytes(replica.report.encode())
                    .optionalBytes(replica.descriptor == null ? null : replica.descriptor.encode())
                    .u8(replica.leads ? 1 : 0)
                    .u8(replica.halted ? 1 : 0);
        }
        out.i32(waits.size());
        waits.forEach((job, why) -> out.i64(job).text(why));
        out.i32(ownBytes.size());
        ownBytes.forEach((shard, bytes) -> out.i32(shard).i64(bytes));
        Map<Integer, Intake> intakes = new TreeMap<>();
        replicas.forEach((shard, replica) -> intakes.compute(shard, (_, _) -> replica.intake));
        if (!intakes.isEmpty()) {
            out.i32(intakes.size());
            intakes.forEach((shard, intake) -> out.i32(shard).longBytes(intake.encode()));
        }
        return out.bytes();
    }

    static NodeReport decode(String node, byte[] body) {
        BodyReader in = new BodyReader(body);
        NodeReport decoded = new NodeReport(
                in.i32(),
                in.i32(),
                in.i64(),
                new TreeMap<>(),
                new HashMap<>(),
                new Machine(in.text(), in.i64(), in.i64()),
                new HashMap<>(),
                BalancerReport.read(in));
        for (int left = in.i32(); left > 0; left--) {
            ReplicaReport report = ReplicaReport.decode(in.longBytes());
            byte[] row = in.optionalBytes();
            Descriptor descriptor = row == null ? null : Descriptor.decode(row);
            decoded.replicas.put(report.shard(), new Replica(node, report, descriptor, in.u8() != 0, in.u8() != 0));
        }
        for (int left = in.i32(); left > 0; left--) {
            decoded.waits.put(in.i64(), in.text());
        }
        for (int left = in.i32(); left > 0; left--) {
            decoded.ownBytes.put(in.i32(), in.i64());
        }
        for (int left = in.i32Or(0); left > 0; left--) {
            int shard = in.i32();
            Intake intake = Intake.decode(in.longBytes());
            decoded.replicas.computeIfPresent(shard, (_, replica) -> replica.with(intake));
        }
        return decoded;
    }
}
