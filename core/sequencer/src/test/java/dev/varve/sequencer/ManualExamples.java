package dev.varve.sequencer;

import dev.varve.sequencer.operations.KeyView;
import dev.varve.sequencer.operations.Operation;
import dev.varve.sequencer.operations.Result;
import dev.varve.sequencer.operations.StoredValue;
import dev.varve.storage.Durability;
import java.util.function.Consumer;

/** The examples in the manual of this package. */
final class ManualExamples {

    private ManualExamples() {}

    static void submit(LocalSequencer sequencer, byte[] key, byte[] value, byte[] counter, Consumer<Outcome> callback) {
        // @start region=submit :
        Write write = new Write().ifAbsent(key).put(key, value).increment(counter, 1);
        sequencer.submit(write.command(Sender.SYSTEM), Durability.MAJORITY, callback);
        // @end
    }

    // @start region=operation :
    record Length(byte[] key) implements Operation.OnKey {
        @Override
        public Result apply(KeyView view) {
            StoredValue value = view.get(key);
            return Result.of(value == null ? 0 : value.bytes().length);
        }
    }
    // @end
}
