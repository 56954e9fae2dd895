package dev.varve.http.traffic;

import dev.varve.http.traffic.ClientWaits.Kind;
import dev.varve.http.traffic.ClientWaits.Mark;
import dev.varve.http.traffic.RequestFacts.Access;
import dev.varve.protocol.SlowRequests;
import dev.varve.protocol.SlowStage;
import dev.varve.replication.group.GroupWaits;
import dev.varve.replication.node.NodeWaits;
import dev.varve.storage.io.Periods;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;

/**
 * Divides the time of a slow request among the stages. Each moment goes to the first wait that covers it. The waits of
 * the connection come first, because they certainly concerned it. A wait of the node counts only where this kind of
 * request depends on it: a read from memory is not delayed by an fsync that happens to overlap.
 */
final class Stages {

    private final Map<SlowStage, Long> nanos = new EnumMap<>(SlowStage.class);
    private Periods unexplained;

    private Stages(Span span) {
        unexplained = Periods.of(span.beganNanos(), span.endNanos());
    }

    /** Returns the stages that took time. They add up to the duration in microseconds. */
    static List<SlowRequests.Stage> of(Span span, Access access, ClientWaits client, NodeWaits node) {
        Stages stages = new Stages(span);
        stages.assignClient(span, client);
        stages.assignNode(span, access, client, node);
        stages.assign(SlowStage.DISK, client.since(Mark.COLD_READ, span.beganNanos()));
        return stages.inMicros(TimeUnit.NANOSECONDS.toMicros(span.nanos()));
    }

    private void assignClient(Span span, ClientWaits client) {
        long began = span.beganNanos();
        // After the request was submitted, the connection read later requests.
        assign(SlowStage.MEMORY, client.during(Kind.INTAKE_MEMORY, began, span.submittedNanos()));
        assign(SlowStage.READING, client.during(Kind.READING, began, span.submittedNanos()));
        assign(SlowStage.MEMORY, client.during(Kind.RESULT_MEMORY, began, span.endNanos()));
        assign(SlowStage.KEY, client.during(Kind.KEY, began, span.endNanos()));
        assign(SlowStage.LOCK, client.during(Kind.LOCK, began, span.endNanos()));
        assign(SlowStage.PREPARE, client.during(Kind.PREPARE, began, span.endNanos()));
        assign(SlowStage.DISK, client.during(Kind.COLD_WRITE, began, span.endNanos()));
        assign(SlowStage.SENDING, client.during(Kind.SENDING, began, span.endNanos()));
        assign(SlowStage.LOCK, client.since(Mark.LOCKED_READ, began));
    }

    private void assignNode(Span span, Access access, ClientWaits client, NodeWaits node) {
        Periods whole = Periods.of(span.beganNanos(), span.endNanos());
        Periods writing = access == Access.WRITES ? whole : client.since(Mark.WRITE, span.beganNanos());
        GroupWaits group = node.group();
        if (group == null) {
            assign(SlowStage.PACING, writing.and(node.pacing()));
            assign(SlowStage.DISK, writing.and(node.disk()));
            return;
        }
        assign(SlowStage.LEADER, writing.and(group.following()));
        // A node applies an entry only when its own disk has it. So its disk also delays reads.
        Periods inGroup = writing.and(group.entries())
                .or(access == Access.READS || access == Access.WRITES ? group.rounds() : Periods.NONE)
                .or(client.since(Mark.REVISION, span.beganNanos()));
        assign(SlowStage.PACING, inGroup.and(node.pacing()));
        assign(SlowStage.DISK, inGroup.and(node.disk()));
        assign(SlowStage.LEADER, inGroup.and(group.following()));
        assign(SlowStage.REPLICAS, inGroup);
    }

    private void assign(SlowStage stage, Periods waits) {
        long overlap = unexplained.and(waits).nanos();
        if (overlap > 0) {
            nanos.merge(stage, overlap, Long::sum);
            unexplained = unexplained.without(waits);
        }
    }

    private List<SlowRequests.Stage> inMicros(long totalMicros) {
        List<SlowRequests.Stage> stages = new ArrayList<>();
        long left = totalMicros;
        for (SlowStage stage : SlowStage.values()) { // OTHER is the last one.
            long micros =
                    stage == SlowStage.OTHER ? left : TimeUnit.NANOSECONDS.toMicros(nanos.getOrDefault(stage, 0L));
            if (micros > 0) {
                stages.add(new SlowRequests.Stage(stage.label(), micros));
                left -= micros;
            }
        }
        return stages;
    }
}
