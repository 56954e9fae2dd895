package dev.varve.replication.transport;

import com.alipay.sofa.jraft.rpc.RpcRequests.AppendEntriesRequest;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/**
 * Supplies the data of a large entry when it is sent, so that JRaft need not copy it for each follower. JRaft's message
 * then ends with a placeholder: an entry whose checksum is the number of a loan. No other entry has a checksum.
 */
@FunctionalInterface
public interface EntryLender {

    EntryLender NONE = _ -> null;

    /** Data that stays in memory until the loan is closed. */
    interface Loan extends AutoCloseable {

        /** Returns the data, which must not be changed. */
        ByteBuffer data();

        @Override
        void close();
    }

    /** Hands a loan over to the caller. Returns null if it has expired. Never blocks. */
    @Nullable
    Loan take(long number);

    /** Returns whether a message ends with a placeholder. */
    static boolean hasPlaceholder(AppendEntriesRequest request) {
        int count = request.getEntriesCount();
        return count > 0 && request.getEntries(count - 1).hasChecksum();
    }
}
