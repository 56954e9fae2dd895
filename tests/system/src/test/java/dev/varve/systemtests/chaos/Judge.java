package dev.varve.systemtests.chaos;

import dev.varve.systemtests.chaos.Keyspace.Component;
import dev.varve.testkit.history.Call;
import dev.varve.testkit.history.HistoryFile;
import dev.varve.testkit.history.LinearizabilityChecker;
import dev.varve.testkit.history.Operation;
import dev.varve.testkit.history.Outcome;
import dev.varve.testkit.history.Recorder;
import dev.varve.testkit.history.Verdict;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Judges components that nothing is done with any more: reads them once more, a while later, has their calls checked,
 * and writes them to the file of the history. What was there then must be there to the end, if all that was written had
 * ended. Runs on one thread.
 */
final class Judge implements Runnable {

    private static final int JUDGE = 999;
    private static final int SETTLED_SECONDS = 10;

    private static final long PAUSE_NANOS = TimeUnit.MILLISECONDS.toNanos(200);

    private final Chaos chaos;
    private final List<String> urls;
    private final HistoryFile file;
    private final LinearizabilityChecker checker = LinearizabilityChecker.withDefaults();
    private final Map<String, @Nullable String> settled = new TreeMap<>();
    private long components;
    private long calls;
    private long states;
    private int next;

    Judge(Chaos chaos, List<String> urls, HistoryFile file) {
        this.chaos = chaos;
        this.urls = urls;
        this.file = file;
    }

    @Override
    public void run() {
        try {
            while (!chaos.stopped()) {
                judge(SETTLED_SECONDS);
                LockSupport.parkNanos(PAUSE_NANOS);
            }
        } catch (IOException | InterruptedException | RuntimeException e) {
            chaos.undecided(Check.HISTORIES, "the judge failed: " + e);
        }
    }

    /** Judges what has been at rest for so long. */
    void judge(int seconds) throws IOException, InterruptedException {
        Iterator<Component> retired = chaos.keyspace().retired().iterator();
        while (retired.hasNext()) {
            Component component = retired.next();
            if (component.settled(chaos.recorder().nanos(), seconds)) {
                retired.remove();
                judge(component);
            }
        }
    }

    private void judge(Component component) throws IOException, InterruptedException {
        List<Call> all = new ArrayList<>(component.calls());
        Call last = readOnceMore(component);
        if (last != null) {
            all.add(last);
        }
        file.write(all);
        components++;
        calls += all.size();
        switch (checker.check(all)) {
            case Verdict.Linearizable good -> states += good.states();
            case Verdict.Undecided open -> chaos.undecided(Check.HISTORIES, open.toString());
            case Verdict.NotLinearizable bad -> chaos.violation(Check.HISTORIES, bad.toString());
        }
        if (chaos.hasShards()) {
            checkRevisions(all);
        }
        boolean allEnded = all.stream()
                .noneMatch(call -> call.outcome().kind() == Outcome.Kind.UNKNOWN
                        && call.operation().kind() != Operation.Kind.EXPIRE
                        && !call.operation().kind().reads());
        if (last != null && allEnded) {
            for (int i = 0; i < component.keys().size(); i++) {
                String found = last.outcome().found().get(i);
                if (Payload.lifetimeMillis(found) == 0) {
                    settled.put(component.keys().get(i), found);
                }
            }
        }
    }

    /** A read may have the revision of an idle shard. So it is compared only with calls that share a key with it. */
    private void checkRevisions(List<Call> all) {
        List<Call> answered = all.stream().filter(call -> call.revision() > 0).toList();
        for (Call later : answered) {
            long least = later.revision() + (later.operation().kind().reads() ? 1 : 0);
            answered.stream()
                    .filter(call -> call.endNanos() < later.beginNanos() && call.revision() >= least)
                    .filter(call -> !Collections.disjoint(
                            call.operation().keys(), later.operation().keys()))
                    .findFirst()
                    .ifPresent(call ->
                            chaos.violation(Check.HISTORIES, "the revision of " + later + " is too low after " + call));
        }
    }

    private @Nullable Call readOnceMore(Component component) throws IOException, InterruptedException {
        Operation operation = component.keys().size() == 1
                ? Operation.get(component.keys().getFirst())
                : Operation.range(component.keys());
        List<Call> read = new ArrayList<>();
        boolean done = chaos.await("nobody could read " + component.keys() + " once more", () -> {
            Recorder.Begun begun = chaos.recorder().begin(JUDGE, operation);
            StoreClient.Answer answer =
                    chaos.http().send(urls.get(next++ % urls.size()), operation, null, StoreClient.Terms.USUAL);
            if (answer.outcome().kind() == Outcome.Kind.DONE) {
                return read.add(begun.end(answer.outcome(), answer.revision()));
            }
            LockSupport.parkNanos(PAUSE_NANOS);
            return false;
        });
        if (!done) {
            chaos.undecided(Check.LOST_WRITES, component.keys() + " were not read after their last write");
        }
        return done ? read.getFirst() : null;
    }

    /** Returns the names of the values that have no time to live, by their keys. Others may end at any time. */
    static Map<String, String> lasting(Map<String, String> values) {
        Map<String, String> names = new TreeMap<>();
        values.forEach((key, value) -> names.put(key, Payload.name(value)));
        names.values().removeIf(name -> Payload.lifetimeMillis(name) != 0);
        return names;
    }

    /** Describes the first keys in which two contents differ. */
    static List<String> differences(Map<String, String> one, Map<String, String> other) {
        return Stream.concat(one.keySet().stream(), other.keySet().stream())
                .distinct()
                .filter(key -> !Objects.equals(one.get(key), other.get(key)))
                .limit(10)
                .map(key -> key + ": " + one.get(key) + " and " + other.get(key))
                .toList();
    }

    /**
     * Compares what had settled with what is there in the end.
     *
     * @param found names of values by key
     */
    void compare(String node, Map<String, String> found) {
        settled.forEach((key, value) -> {
            if (!Objects.equals(value, found.get(key))) {
                chaos.violation(
                        Check.LOST_WRITES,
                        key + " had settled at " + value + ", but " + node + " has " + found.get(key) + " in the end");
            }
        });
    }

    String summary() {
        return "%,d calls on %,d sets of keys checked (%,d states)".formatted(calls, components, states);
    }
}
