package dev.varve.replication.raft;

import com.alipay.sofa.jraft.rpc.RpcRequests.RequestVoteResponse;
import com.google.protobuf.UnknownFieldSet;
import java.util.List;

/** The field that we add to JRaft's answer to a pre-vote: the last entry of the voter's log. Older nodes ignore it. */
final class LastIndexField {

    /** JRaft's own fields end at 99. */
    private static final int NUMBER = 100;

    private LastIndexField() {}

    static RequestVoteResponse add(RequestVoteResponse response, long lastIndex) {
        UnknownFieldSet.Field field =
                UnknownFieldSet.Field.newBuilder().addVarint(lastIndex).build();
        return response.toBuilder()
                .setUnknownFields(
                        UnknownFieldSet.newBuilder().addField(NUMBER, field).build())
                .build();
    }

    /** Returns the index, or the largest number if the voter is too old to send it. */
    static long of(RequestVoteResponse response) {
        List<Long> values = response.getUnknownFields().getField(NUMBER).getVarintList();
        return values.isEmpty() ? Long.MAX_VALUE : values.getLast();
    }
}
