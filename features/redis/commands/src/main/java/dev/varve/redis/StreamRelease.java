package dev.varve.redis;

import dev.varve.redis.streams.Group;
import dev.varve.redis.streams.Pending;
import dev.varve.redis.streams.StreamId;
import dev.varve.sequencer.operations.Numbers;
import java.util.List;

/**
 * {@code XNACK key group SILENT|FAIL|FATAL IDS count id ... [RETRYCOUNT count] [FORCE]}. The entries stay pending
 * without a consumer, so that any consumer can claim them at once.
 */
final class StreamRelease {

    private final boolean silent;
    private boolean force;
    private int firstId;
    private int idCount;

    /** The number of deliveries that the entries get; -1 to derive it from their own. */
    private long deliveries = -1;

    private StreamRelease(Call call) {
        silent = call.is(3, "SILENT");
        if (call.is(3, "FATAL")) {
            deliveries = Long.MAX_VALUE;
        } else if (!silent && !call.is(3, "FAIL")) {
            throw new CommandException("ERR mode must be SILENT, FAIL, or FATAL");
        }
        for (int i = 4; i < call.size(); i++) {
            boolean hasValue = i + 1 < call.size();
            if (hasValue && call.is(i, "IDS")) {
                Long count = Numbers.parse(call.bytes(++i));
                firstId = i + 1;
                if (count == null || count < 1 || count > Integer.MAX_VALUE) {
                    throw new CommandException("ERR numids must be a positive integer");
                } else if (count > call.size() - firstId) {
                    throw new CommandException("ERR number of IDs doesn't match numids");
                }
                idCount = count.intValue();
                i += idCount;
            } else if (call.is(i, "FORCE")) {
                force = true;
            } else if (hasValue && call.is(i, "RETRYCOUNT")) {
                deliveries = call.number(++i);
                if (deliveries < 0) {
                    throw new CommandException("ERR Invalid RETRYCOUNT value, must be >= 0");
                }
            } else {
                throw new CommandException("ERR Unrecognized XNACK option '" + call.shown(i) + "'");
            }
        }
        if (firstId == 0) {
            throw new CommandException("ERR syntax error, expected IDS keyword");
        }
    }

    static void xnack(Call call, ReplyWriter out) {
        Group group = StreamArguments.existingGroup(call);
        out.integer(new StreamRelease(call).release(call, group));
    }

    private long release(Call call, Group group) {
        List<StreamId> ids = StreamArguments.ids(call, firstId, firstId + idCount);
        long released = 0;
        for (StreamId id : ids) {
            Pending pending = group.pending(id);
            if (pending != null || (force && group.stream().has(id))) {
                long own = pending == null ? 0 : pending.deliveries();
                group.release(id, pending, deliveries >= 0 ? deliveries : silent && own > 0 ? own - 1 : own);
                released++;
            }
        }
        group.save();
        return released;
    }
}
