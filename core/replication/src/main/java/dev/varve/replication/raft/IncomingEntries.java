package dev.varve.replication.raft;

import com.alipay.sofa.jraft.Status;
import com.alipay.sofa.jraft.entity.EnumOutter.EntryType;
import com.alipay.sofa.jraft.entity.RaftOutter.EntryMeta;
import com.alipay.sofa.jraft.rpc.RpcRequestClosure;
import com.alipay.sofa.jraft.rpc.RpcRequests.AppendEntriesRequest;
import com.google.protobuf.ByteString;
import com.google.protobuf.Message;
import java.util.ArrayList;
import java.util.List;

/**
 * A leader's message whose large entries are replaced by {@link StandIn}s, so that JRaft does not copy them. It also
 * receives JRaft's answer. By then each entry is durable, or has been dropped. Thread-safe once it is constructed.
 */
final class IncomingEntries extends RpcRequestClosure {

    private final LargeEntries large;
    private final RpcRequestClosure done;
    private final List<StandIn> standIns = new ArrayList<>();
    private final AppendEntriesRequest request;

    /** @param keptBytesMax the size of the largest entry that JRaft gets as it is */
    IncomingEntries(AppendEntriesRequest received, int keptBytesMax, LargeEntries large, RpcRequestClosure done) {
        super(done.getRpcCtx());
        this.large = large;
        this.done = done;
        AppendEntriesRequest.Builder changed = received.toBuilder();
        List<ByteString> data = new ArrayList<>();
        for (int i = 0, at = 0; i < received.getEntriesCount(); i++) {
            EntryMeta entry = received.getEntries(i);
            ByteString bytes = received.getData().substring(at, at + (int) entry.getDataLen());
            at += bytes.size();
            if (bytes.size() > keptBytesMax && entry.getType() == EntryType.ENTRY_TYPE_DATA) {
                standIns.add(large.add(bytes.asReadOnlyByteBuffer()));
                bytes = ByteString.copyFrom(standIns.getLast().encode());
                changed.setEntries(i, entry.toBuilder().setDataLen(StandIn.BYTES));
            } else if (!bytes.isEmpty()) {
                bytes = ByteString.copyFrom(bytes.asReadOnlyByteBuffer()); // A slice would keep the whole message.
            }
            data.add(bytes);
        }
        this.request = changed.setData(ByteString.copyFrom(data)).build();
    }

    /** Refuses a malformed message. JRaft would keep an entry that looks like a stand-in or like a placeholder. */
    static void check(AppendEntriesRequest received) {
        long left = received.getData().size();
        for (int i = 0; i < received.getEntriesCount(); i++) {
            EntryMeta entry = received.getEntries(i);
            left -= entry.getDataLen();
            if (entry.getDataLen() == StandIn.BYTES || entry.getDataLen() < 0 || left < 0 || entry.hasChecksum()) {
                throw new IllegalArgumentException("entry " + (received.getPrevLogIndex() + 1 + i) + " is malformed");
            }
        }
    }

    AppendEntriesRequest request() {
        return request;
    }

    /** Drops the entries that have not reached the log. */
    void end() {
        standIns.forEach(large::ended);
    }

    @Override
    public void sendResponse(Message response) {
        end();
        done.sendResponse(response);
    }

    @Override
    public void run(Status status) {
        end();
        done.run(status);
    }
}
