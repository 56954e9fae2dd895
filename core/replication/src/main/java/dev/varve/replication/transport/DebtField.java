package dev.varve.replication.transport;

import com.alipay.sofa.jraft.rpc.RpcRequests.AppendEntriesResponse;
import com.google.protobuf.UnknownFieldSet;
import java.util.List;

/**
 * The field that we add to JRaft's AppendEntriesResponse: the follower's debt, in thousandths. It is missing without
 * debt. Protobuf writes it last, and a node that does not know it ignores it.
 */
final class DebtField {

    /** JRaft's own fields end at 99. */
    private static final int NUMBER = 100;

    private static final int FULL = 1000;

    private DebtField() {}

    /** Returns the response with a debt. A debt above 1 counts as 1. */
    static AppendEntriesResponse add(AppendEntriesResponse response, double debt) {
        long parts = Math.min(FULL, Math.round(debt * FULL));
        if (parts <= 0) {
            return response;
        }
        UnknownFieldSet.Field field =
                UnknownFieldSet.Field.newBuilder().addVarint(parts).build();
        return response.toBuilder()
                .setUnknownFields(
                        UnknownFieldSet.newBuilder().addField(NUMBER, field).build())
                .build();
    }

    /** Returns the debt of a response, from 0 to 1. */
    static double of(AppendEntriesResponse response) {
        List<Long> values = response.getUnknownFields().getField(NUMBER).getVarintList();
        return values.isEmpty() ? 0 : (double) Math.clamp(values.getLast(), 0, FULL) / FULL;
    }
}
