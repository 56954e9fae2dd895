package dev.varve.testkit;

import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.function.Consumer;

/** Records the calls on a {@link SimulatedFileSystem} for golden files, one per line. Thread-safe. */
public final class IoTrace implements Consumer<IoCall> {

    private final Set<CallKind> kinds;
    private final List<String> lines = new ArrayList<>();
    private final List<IoCall> calls = new ArrayList<>();

    /** Creates a trace for calls of the given kinds. */
    public IoTrace(Set<CallKind> kinds) {
        this.kinds = kinds;
    }

    @Override
    public synchronized void accept(IoCall call) {
        if (kinds.contains(call.kind())) {
            lines.add(call.toString());
            calls.add(call);
            notifyAll();
        }
    }

    /**
     * Waits until a thread has made the n-th call of the given kind on files whose names end with the suffix. This
     * gives background work a fixed place in the trace.
     */
    public synchronized void await(String thread, CallKind kind, String suffix, int nth) throws InterruptedException {
        while (calls.stream()
                        .filter(call -> call.thread().equals(thread)
                                && call.kind() == kind
                                && call.path().toString().endsWith(suffix))
                        .count()
                < nth) {
            wait();
        }
    }

    /** Adds a heading between the calls. */
    public synchronized void note(String text) {
        lines.add("# " + text);
    }

    /** Returns the trace so far. */
    public synchronized String text() {
        return String.join("\n", lines) + "\n";
    }
}
