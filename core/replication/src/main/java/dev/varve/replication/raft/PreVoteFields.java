package dev.varve.replication.raft;

import com.alipay.sofa.jraft.rpc.RpcRequests.RequestVoteResponse;
import com.google.protobuf.UnknownFieldSet;
import java.util.List;

/** The fields that we add to JRaft's answer to a pre-vote. Older nodes ignore them. */
final class PreVoteFields {

    /** JRaft's own fields end at 99. */
    private static final int LAST_INDEX = 100;

    private static final int WITHHELD = 101;

    private PreVoteFields() {}

    /**
     * Returns an answer with the last entry of the voter's log.
     *
     * @param withholds true turns a grant into a refusal, and says so
     */
    static RequestVoteResponse add(RequestVoteResponse response, long lastIndex, boolean withholds) {
        UnknownFieldSet.Builder fields = UnknownFieldSet.newBuilder().addField(LAST_INDEX, number(lastIndex));
        if (withholds && response.getGranted()) {
            fields.addField(WITHHELD, number(1));
        }
        return response.toBuilder()
                .setGranted(response.getGranted() && !withholds)
                .setUnknownFields(fields.build())
                .build();
    }

    private static UnknownFieldSet.Field number(long value) {
        return UnknownFieldSet.Field.newBuilder().addVarint(value).build();
    }

    /** Returns the last entry of the voter's log, or the largest number if the voter is too old to send it. */
    static long lastIndex(RequestVoteResponse response) {
        List<Long> values = response.getUnknownFields().getField(LAST_INDEX).getVarintList();
        return values.isEmpty() ? Long.MAX_VALUE : values.getLast();
    }

    /** Returns whether the voter refuses only because the candidate is an {@linkplain KnownProgress old copy}. */
    static boolean isWithheld(RequestVoteResponse response) {
        return response.getUnknownFields().hasField(WITHHELD);
    }
}
