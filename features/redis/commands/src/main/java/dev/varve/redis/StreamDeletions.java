package dev.varve.redis;

import dev.varve.redis.StreamReferences.Rule;
import dev.varve.redis.streams.Group;
import dev.varve.redis.streams.Stream;
import dev.varve.redis.streams.StreamId;
import dev.varve.sequencer.events.KeyEvent;
import dev.varve.sequencer.operations.Numbers;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/** {@code XDELEX} and {@code XACKDEL}. Both take {@code [KEEPREF | DELREF | ACKED] IDS count id ...}. */
final class StreamDeletions {

    // The replies for one id.
    private static final int UNKNOWN = -1;
    private static final int DELETED = 1;
    private static final int STILL_NEEDED = 2;

    private final Call call;
    private final Rule rule;
    private int firstId;
    private int idCount;

    private StreamDeletions(Call call, int firstOption) {
        this.call = call;
        Rule given = null;
        for (int i = firstOption; i < call.size(); i++) {
            Rule named = Rule.named(call, i);
            if (named != null && given == null) {
                given = named;
            } else if (call.is(i, "IDS") && i + 1 < call.size()) {
                Long count = Numbers.parse(call.bytes(++i));
                firstId = i + 1;
                if (count == null || count < 1) {
                    throw new CommandException("ERR Number of IDs must be a positive integer");
                } else if (count > call.size() - firstId) {
                    throw new CommandException("ERR The `numids` parameter must match the number of arguments");
                }
                idCount = count.intValue();
                i += idCount;
            } else {
                throw CommandException.syntax();
            }
        }
        if (firstId == 0) {
            throw new CommandException("ERR IDS option is required");
        }
        rule = Objects.requireNonNullElse(given, Rule.KEEPREF);
    }

    static void xdelex(Call call, ReplyWriter out) {
        Stream stream = StreamArguments.stream(call, 1);
        new StreamDeletions(call, 2).run(stream, null, out);
    }

    static void xackdel(Call call, ReplyWriter out) {
        Group group = StreamArguments.group(call, 1, 2);
        new StreamDeletions(call, 3).run(group == null ? null : group.stream(), group, out);
    }

    private void run(@Nullable Stream stream, @Nullable Group group, ReplyWriter out) {
        int[] replies = new int[idCount];
        Arrays.fill(replies, UNKNOWN);
        if (stream != null) {
            delete(stream, group, replies);
        }
        out.array(idCount);
        for (int reply : replies) {
            out.integer(reply);
        }
    }

    /** @param group acknowledges the entries first, and only its pending entries are deleted; null for none */
    private void delete(Stream stream, @Nullable Group group, int[] replies) {
        List<StreamId> ids = StreamArguments.ids(call, firstId, firstId + idCount);
        Set<StreamId> acknowledged = new HashSet<>();
        if (group != null) {
            ids.stream().filter(group::acknowledge).forEach(acknowledged::add);
            group.save();
        }
        StreamReferences references = new StreamReferences(call.view(), stream, rule);
        Set<StreamId> deleted = new TreeSet<>();
        for (int i = 0; i < idCount; i++) {
            StreamId id = ids.get(i);
            if (group != null && !acknowledged.remove(id)) {
                continue;
            }
            if (rule == Rule.ACKED && references.isNeeded(id)) {
                replies[i] = STILL_NEEDED;
                continue;
            }
            if (rule == Rule.DELREF) {
                references.forget(id);
            }
            boolean exists = stream.has(id) && deleted.add(id);
            replies[i] = exists || group != null ? DELETED : UNKNOWN;
        }
        references.save();
        call.emitIfAny(KeyEvent.XDEL, stream.delete(deleted));
    }
}
