package dev.varve.testkit.history;

import java.util.List;

/** Examples of the documentation, which must compile. {@code ManualExamplesTest} compares their texts. */
@SuppressWarnings({"UnusedVariable", "unused"})
final class ManualExamples {

    void history(Recorder recorder, int client, List<Call> calls) {
        // @start region=history :
        Recorder.Begun begun = recorder.begin(client, Operation.put("k", "v1"));
        long revision = put("k", "v1");
        calls.add(begun.end(Outcome.done(), revision));
        Verdict verdict = LinearizabilityChecker.withDefaults().check(calls);
        // @end
    }

    private static long put(String key, String value) {
        return 1;
    }
}
