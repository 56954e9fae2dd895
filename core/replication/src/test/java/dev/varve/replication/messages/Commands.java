package dev.varve.replication.messages;

import dev.varve.sequencer.Command;
import dev.varve.sequencer.Sender;
import dev.varve.sequencer.Write;
import dev.varve.sequencer.operations.Operation;
import java.util.List;

/** Commands of an anonymous sender. */
public final class Commands {

    private Commands() {}

    public static Command of(Write write) {
        return write.command(Sender.ANONYMOUS);
    }

    public static Command of(List<Operation> operations) {
        Write write = new Write();
        operations.forEach(write::add);
        return of(write);
    }

    public static Command transact(int resultBytesMax, Operation... operations) {
        Write write = new Write().continueOnFailure(resultBytesMax);
        List.of(operations).forEach(write::add);
        return of(write);
    }

    public static Command put(byte[] key, byte[] value) {
        return of(new Write().put(key, value));
    }

    public static Command delete(byte[] key) {
        return of(new Write().delete(key));
    }
}
