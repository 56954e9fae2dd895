package dev.varve.server.resp;

import dev.varve.commands.Write;
import dev.varve.commands.operations.Operation;
import dev.varve.commands.operations.Result;
import dev.varve.service.Caller;
import dev.varve.service.ServiceException;
import dev.varve.service.SizeLimits;
import dev.varve.service.WriteOutcome;
import dev.varve.service.WriteTerms;
import java.util.ArrayList;
import java.util.List;

/** Small {@code SET}s that arrived together, as one write. If a key is set more than once, the last value counts. */
final class SharedWrite implements WriteOutcome {

    private static final int ENTRY_BYTES_MAX = 4 << 10;
    private static final int ENTRIES_MAX = 64;

    private final Write write = new Write();
    private final List<WriteReply> replies = new ArrayList<>();
    private final Caller caller;
    private final WriteTerms terms;

    /** @param terms those of the first command */
    SharedWrite(Caller caller, WriteTerms terms) {
        this.caller = caller;
        this.terms = terms;
    }

    /** Returns whether a change is so small that it cannot make the write fail for its size. */
    static boolean isSmall(Operation.Set set, SizeLimits limits) {
        int bytes = set.key().length + set.value().length;
        return set.key().length <= limits.keyBytesMax()
                && set.value().length <= limits.valueBytesMax()
                && bytes <= ENTRY_BYTES_MAX
                && (bytes + SizeLimits.CHANGE_BYTES) <= limits.writeBytesMax() / ENTRIES_MAX;
    }

    void add(Operation.Set set, WriteReply reply) {
        write.put(set.key(), set.value());
        replies.add(reply);
    }

    boolean isFull() {
        return replies.size() == ENTRIES_MAX;
    }

    /** The user who sent the commands. The connection may have another one by now. */
    Caller caller() {
        return caller;
    }

    Write write() {
        return write;
    }

    WriteTerms terms() {
        return terms;
    }

    @Override
    public void committed(long revision, List<Result> results) {
        replies.forEach(reply -> reply.committed(revision, results));
    }

    @Override
    public void conditionFailed(int condition, long keyRevision) {
        throw new IllegalStateException("the write has no condition");
    }

    @Override
    public void failed(ServiceException failure) {
        replies.forEach(reply -> reply.failed(failure));
    }
}
