package dev.varve.systemtests.steps;

import com.alipay.sofa.jraft.entity.EnumOutter.EntryType;
import com.alipay.sofa.jraft.rpc.RpcRequests.AppendEntriesRequest;
import com.google.protobuf.InvalidProtocolBufferException;
import dev.varve.replication.messages.MessageIds;
import java.lang.reflect.Field;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * A request between nodes, as {@code docs/formats/raft-messages.md} describes it. One that this class does not know is
 * named by its number, and so is a step like any other.
 *
 * @param kind such as "entry" or "prepare"
 * @param group the shard, or 0 for the root
 * @param index the first entry that it carries, or 0
 */
record Message(String kind, int group, long index) {

    static final int REQUEST = 2;
    static final int RESPONSE = 3;

    private static final int HEADER_BYTES = 20;
    private static final int PING = 1;
    private static final int APPEND_ENTRIES = 3;

    /** Nodes send these all the time, whatever they do. */
    private static final Set<Integer> POLLS = Set.of(
            PING,
            MessageIds.STATUS,
            MessageIds.QUESTION,
            MessageIds.PROGRESS,
            MessageIds.SHARD_STATUS,
            MessageIds.SHARD_LEADER,
            MessageIds.SHARD_REPORT,
            MessageIds.SHARD_LOAD);

    private static final Map<Integer, String> NAMES = names();
    private static final List<String> CALLS =
            List.of("lock extend get walk scan renew confirm unlock prepare finish ask raise".split(" ", -1));
    private static final List<String> ORDERS = List.of(
            ("flush choose-key split trim set-voters create delete transfer confirm-unsplit merge merge-revision"
                            + " finish-merge release")
                    .split(" ", -1));

    private static Map<Integer, String> names() {
        Map<Integer, String> names =
                new HashMap<>(Map.of(5, "vote", 7, "timeout-now", 9, "read-index", 11, "snapshot"));
        for (Field field : MessageIds.class.getFields()) {
            try {
                names.putIfAbsent(
                        field.getInt(null),
                        field.getName().toLowerCase(Locale.ROOT).replace('_', '-'));
            } catch (IllegalAccessException e) {
                throw new LinkageError("cannot read " + field, e);
            }
        }
        return names;
    }

    static int frameKind(byte[] frame) {
        return frame[16];
    }

    static long call(byte[] frame) {
        return ByteBuffer.wrap(frame).order(ByteOrder.LITTLE_ENDIAN).getLong(8);
    }

    /** Reads the frame of a request. Returns null for heartbeats and polls. */
    static @Nullable Message of(byte[] frame) {
        ByteBuffer in = ByteBuffer.wrap(frame).order(ByteOrder.LITTLE_ENDIAN);
        boolean isEnveloped = frame[17] != 0;
        int number = in.getShort(18);
        int group = isEnveloped ? in.getInt(HEADER_BYTES) : 0;
        int body = HEADER_BYTES + (isEnveloped ? 8 : 0);
        return switch (number) {
            case APPEND_ENTRIES -> entries(group, in.position(body));
            case MessageIds.SHARD_CALL -> new Message(name(CALLS, frame[body], "call"), group, 0);
            case MessageIds.SHARD_ORDER -> new Message(name(ORDERS, frame[body + 4], "order"), in.getInt(body), 0);
            default ->
                POLLS.contains(number) ? null : new Message(NAMES.getOrDefault(number, "message-" + number), group, 0);
        };
    }

    private static String name(List<String> names, int code, String otherwise) {
        return code <= names.size() ? names.get(code - 1) : otherwise + "-" + code;
    }

    private static @Nullable Message entries(int group, ByteBuffer body) {
        try {
            AppendEntriesRequest request = AppendEntriesRequest.parseFrom(body);
            boolean changesMembers = request.getEntriesList().stream()
                    .anyMatch(entry -> entry.getType() == EntryType.ENTRY_TYPE_CONFIGURATION);
            return request.getEntriesCount() == 0
                    ? null
                    : new Message(changesMembers ? "configuration" : "entry", group, request.getPrevLogIndex() + 1);
        } catch (InvalidProtocolBufferException e) {
            throw new IllegalArgumentException("a damaged frame", e);
        }
    }
}
