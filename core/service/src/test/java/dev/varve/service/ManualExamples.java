package dev.varve.service;

import dev.varve.sequencer.Consistency;
import dev.varve.sequencer.Write;
import dev.varve.service.keys.KeyValueService;

/** The examples in the manual of this package. */
final class ManualExamples {

    private ManualExamples() {}

    static void calls(
            KeyValueService service,
            Caller caller,
            byte[] key,
            byte[] value,
            long deadlineNanos,
            ValueReader reader,
            WriteOutcome outcome) {
        // @start region=calls :
        service.get(caller, key, new ReadTerms(Consistency.LINEARIZABLE, null, null, deadlineNanos), reader);
        Write create = new Write().ifAbsent(key).put(key, value);
        service.write(caller, create, new WriteTerms(null, null, deadlineNanos), outcome);
        // @end
    }
}
