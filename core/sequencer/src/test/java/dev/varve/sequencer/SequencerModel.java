package dev.varve.sequencer;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.sequencer.operations.KeyType;
import dev.varve.sequencer.operations.KeyView;
import dev.varve.sequencer.operations.Operation;
import dev.varve.sequencer.operations.Result;
import dev.varve.sequencer.operations.Rows;
import dev.varve.sequencer.operations.StoredValue;
import dev.varve.sequencer.operations.Times;
import dev.varve.sequencer.operations.ValueLimits;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Mutation;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.format.ScopedChannel;
import java.io.ByteArrayOutputStream;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.Supplier;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * The reference for the sequencer: it carries out one command after another on a map.
 *
 * <p>Each write of the log must be what its command does in the state before it. An answer without a write must be what
 * its command gets in some state between its submission and its answer. Commands that name a common key keep their
 * order of arrival, unless the earlier one computes further keys.
 */
final class SequencerModel {

    /** A command with its answer, and the revisions that were visible at its submission and at its answer. */
    static final class Issued {
        final Command command;
        final Answer answer = new Answer();
        final long micros;
        final long visibleAtSubmission;
        long visibleAtAnswer = -1;

        Issued(Command command, StateReader log) {
            this.command = command;
            this.micros = log.clusterMicros();
            this.visibleAtSubmission = log.revision();
        }
    }

    /** A key that is stored, perhaps after its deadline. The value of a collection is its {@link ModelRows#text}. */
    record Stored(KeyType type, String value, long revision, long deadline) {
        Stored(String value, long revision, long deadline) {
            this(KeyType.STRING, value, revision, deadline);
        }
    }

    /** The state at one revision. Keys have one byte. */
    record State(Map<Byte, Stored> keys, long passedMicros, String refused) {}

    /** Adds to the counter of a key that it computes from the values of others, as a script would. */
    record Hop(byte[] key, int hops, int keyCount) implements Operation.OnKey {
        @Override
        public Result apply(KeyView view) {
            byte[] next = key;
            for (int i = 0; i < hops; i++) {
                StoredValue found = view.get(next);
                int step = 1
                        + (found == null || !found.isString()
                                ? 0
                                : Math.floorMod(Arrays.hashCode(found.bytes()), keyCount));
                next = new byte[] {(byte) ((next[0] + step) % keyCount)};
            }
            return new Operation.Add(next, 1).apply(view);
        }
    }

    /** Stores under a key which keys a range has. */
    record Census(byte[] key, KeyRange range) implements Operation.OnKey {
        @Override
        public Result apply(KeyView view) {
            ByteArrayOutputStream found = new ByteArrayOutputStream();
            view.scanKeys(List.of(range), (each, type) -> {
                found.writeBytes(each);
                found.write(type.get().number());
                return true;
            });
            if (found.size() % 3 != 0) {
                view.put(key, found.toByteArray(), 0);
            }
            return new Result(null, 0, found.toByteArray());
        }
    }

    /** Commands that are further apart are not in flight at the same time. */
    private static final int NEAR = 400;

    private final List<State> states;
    private final List<FakeLog.Ended> ended;

    /** @param states by revision */
    SequencerModel(List<State> states, List<FakeLog.Ended> ended) {
        this.states = states;
        this.ended = ended;
    }

    /**
     * Checks every answer, and that the log has nothing else.
     *
     * @param histories the commands of each thread, in their order of arrival
     */
    void check(List<List<Issued>> histories) {
        Set<Long> explained = new HashSet<>();
        histories.forEach(history -> checkAnswers(history, explained));
        checkOtherWrites(explained);
    }

    private void checkAnswers(List<Issued> history, Set<Long> explained) {
        for (int i = 0; i < history.size(); i++) {
            Issued issued = history.get(i);
            Answer answer = issued.answer;
            String name = "command " + i + " of " + history.size() + " (" + answer + ")";
            assertThat(answer.given).as(name).isTrue();
            if (answer.failure != null) {
                assertThat(answer.failure.getCause())
                        .as(name)
                        .matches(cause -> cause == null || cause instanceof RejectedExecutionException);
                assertThat(answer.failure.kind()).as(name).isNotEqualTo(StoreException.Kind.CORRUPTION);
            }
            if (answer.committed > 0) {
                assertThat(explained.add(answer.committed)).as(name).isTrue();
                checkWrite(issued, name);
                assertThat(earlierWrites(history, i))
                        .as(name + ": overtook an earlier write")
                        .allMatch(revision -> revision < answer.committed);
            } else if (!endsKeys(issued) && (answer.failure == null || isComputed(answer.failure))) {
                checkAnswer(issued, earlierWrites(history, i), latest(history, i), name);
            }
        }
    }

    private void checkOtherWrites(Set<Long> explained) {
        for (int revision = 1; revision < states.size(); revision++) {
            State before = states.get(revision - 1);
            State after = states.get(revision);
            assertThat(after.passedMicros).as("the logged time").isGreaterThanOrEqualTo(before.passedMicros);
            if (!explained.contains((long) revision)) {
                assertThat(after.keys)
                        .as("revision %d belongs to no command", revision)
                        .isEqualTo(withoutExpired(before, revision));
            }
        }
    }

    /** The sequencer lets overdue keys expire in a write of its own, before a command replaces them. */
    private Map<Byte, Stored> withoutExpired(State before, long revision) {
        Map<Byte, Stored> keys = new HashMap<>(before.keys);
        ended.stream().filter(end -> end.revision() == revision).forEach(end -> {
            assertThat(keys.remove(end.key()[0])).extracting(Stored::deadline).isEqualTo(end.deadlineMicros());
            assertThat(end.deadlineMicros()).isPositive().isLessThanOrEqualTo(before.passedMicros);
        });
        return keys;
    }

    private static boolean isComputed(StoreException failure) {
        return failure.isWrongType()
                || failure.kind() == StoreException.Kind.NOT_A_NUMBER
                || failure.kind() == StoreException.Kind.OUT_OF_RANGE;
    }

    private static boolean endsKeys(Issued issued) {
        return issued.command.operations().stream()
                .anyMatch(each -> each instanceof EndKeys || each instanceof ExpiryTime);
    }

    /** Returns the revisions of the commands that must precede one, and were not visible at its submission. */
    private static List<Long> earlierWrites(List<Issued> history, int index) {
        Issued issued = history.get(index);
        List<Long> revisions = new ArrayList<>();
        for (Issued earlier : history.subList(Math.max(0, index - NEAR), index)) {
            if (earlier.answer.committed > issued.visibleAtSubmission && precedes(earlier.command, issued.command)) {
                revisions.add(earlier.answer.committed);
            }
        }
        return revisions;
    }

    /** Returns the latest revision whose state a command without a write may see. */
    private static long latest(List<Issued> history, int index) {
        Issued issued = history.get(index);
        long revision = issued.visibleAtAnswer;
        for (Issued later : history.subList(index + 1, Math.min(history.size(), index + NEAR))) {
            long committed = later.answer.committed;
            if (committed > 0 && committed <= revision && precedes(issued.command, later.command)) {
                revision = committed - 1;
            }
        }
        return revision;
    }

    private static boolean precedes(Command earlier, Command later) {
        return earlier.operations().stream().noneMatch(each -> each instanceof Hop || each instanceof Census)
                && (earlier.keys().stream().anyMatch(key -> names(later, key))
                        || later.keys().stream().anyMatch(key -> names(earlier, key))
                        || earlier.ranges().stream()
                                .anyMatch(range -> later.ranges().stream().anyMatch(range::overlaps)));
    }

    private static boolean names(Command command, byte[] key) {
        return command.keys().stream().anyMatch(each -> Arrays.equals(each, key))
                || command.ranges().stream().anyMatch(range -> range.contains(key));
    }

    private void checkWrite(Issued issued, String name) {
        long revision = issued.answer.committed;
        assertThat(revision).as(name + ": answered before its commit").isLessThanOrEqualTo(issued.visibleAtAnswer);
        State before = states.get((int) revision - 1);
        assertThat(issued.command.sender().user())
                .as(name + ": its user may not write")
                .isNotEqualTo(before.refused.isEmpty() ? "nobody" : before.refused);
        Serial serial = new Serial(issued, before, revision);
        if (endsKeys(issued)) {
            ended.stream().filter(end -> end.revision() == revision).forEach(end -> {
                assertThat(serial.keys.remove(end.key()[0]))
                        .as(name)
                        .extracting(Stored::deadline)
                        .isEqualTo(end.deadlineMicros());
                assertThat(end.deadlineMicros()).as(name).isPositive().isLessThanOrEqualTo(issued.micros);
            });
        } else {
            assertThat(serial.run()).as(name).isEqualTo(describe(issued.answer));
        }
        assertThat(states.get((int) revision).keys).as(name).isEqualTo(serial.keys);
    }

    private void checkAnswer(Issued issued, List<Long> earlierWrites, long latest, String name) {
        List<String> possible = new ArrayList<>();
        for (long revision = issued.visibleAtSubmission;
                revision <= latest && !possible.contains(describe(issued.answer));
                revision++) {
            State state = states.get((int) revision);
            Serial serial = new Serial(issued, state, -1);
            String answer = serial.run();
            long seen = revision;
            boolean misses = earlierWrites.stream().anyMatch(write -> write > seen && changes(write, serial.read));
            possible.add(
                    misses
                            ? "too early"
                            : issued.answer.committed == 0 && !serial.keys.equals(state.keys) ? "a write" : answer);
        }
        assertThat(possible).as(name).contains(describe(issued.answer));
    }

    private boolean changes(long revision, Set<Byte> keys) {
        Map<Byte, Stored> before = states.get((int) revision - 1).keys;
        Map<Byte, Stored> after = states.get((int) revision).keys;
        return keys.stream().anyMatch(key -> !Objects.equals(before.get(key), after.get(key)));
    }

    private static String describe(Answer answer) {
        if (answer.failure != null) {
            return answer.failure.isWrongType()
                    ? Result.Failure.WRONG_TYPE.name()
                    : answer.failure.kind().name();
        }
        return answer.failedCondition >= 0
                ? answer.failedCondition + " at " + answer.currentRevision
                : describe(answer.results);
    }

    private static String describe(List<Result> results) {
        return results.stream()
                .map(each -> each.failure() + " " + each.type() + " " + each.number() + " "
                        + (each.value() == null ? "null" : text(each.value())))
                .toList()
                .toString();
    }

    /** One command on a copy of one state. */
    private static final class Serial implements KeyView {
        private final Issued issued;
        private final State state;
        private final long revision;
        private final Map<Byte, Stored> keys;

        /** The keys before the command, less the ranges that it has deleted. */
        private final Map<Byte, Stored> original;

        private final Set<Byte> read = new HashSet<>();
        private boolean sawOverdue;

        Serial(Issued issued, State state, long revision) {
            this.issued = issued;
            this.state = state;
            this.revision = revision;
            this.keys = new TreeMap<>(state.keys);
            this.original = new TreeMap<>(state.keys);
        }

        String run() {
            String answer = apply(issued.command);
            return sawOverdue ? "an answer that has seen an overdue key" : answer;
        }

        private String apply(Command command) {
            for (int i = 0; i < command.conditions().size(); i++) {
                Condition condition = command.conditions().get(i);
                Stored key = live(condition.key());
                if (condition instanceof Condition.ValueIs && key != null && key.type != KeyType.STRING) {
                    return Result.Failure.WRONG_TYPE.name();
                }
                boolean holds = switch (condition) {
                    case Condition.Exists _ -> key != null;
                    case Condition.Absent _ -> key == null;
                    case Condition.RevisionIs is -> key != null && key.revision == is.revision();
                    case Condition.ValueIs is -> key != null && key.value.equals(text(is.value()));
                    case Condition.Unchanged _ -> throw new AssertionError("the model has one state at a time");
                };
                if (!holds) {
                    return i + " at " + revision(condition.key());
                }
            }
            for (Mutation mutation : command.changes().mutations()) {
                switch (mutation) {
                    case Mutation.OfValue put -> put(put.key(), put.value(), 0);
                    case Mutation.Delete delete -> keys.remove(delete.key()[0]);
                    case Mutation.DeleteRange delete -> deleteKeys(delete.range());
                }
            }
            List<Result> results = new ArrayList<>();
            for (Operation operation : command.operations()) {
                Result result = operation.apply(this);
                if (result.failure() != null && command.onFailure() == Command.OnFailure.ABORT) {
                    return result.failure().name();
                }
                results.add(result);
            }
            return describe(results);
        }

        private @Nullable Stored live(byte[] key) {
            read.add(key[0]);
            Stored stored = keys.get(key[0]);
            if (stored == null || stored.deadline == 0 || stored.revision == revision) {
                return stored;
            }
            sawOverdue |= stored.deadline > state.passedMicros && stored.deadline <= issued.micros;
            return stored.deadline > state.passedMicros ? stored : null;
        }

        @Override
        public @Nullable StoredValue get(byte[] key, int lengthMax) {
            Stored stored = live(key);
            if (stored == null) {
                return null;
            } else if (stored.type != KeyType.STRING) {
                return StoredValue.withoutBytes(stored.type, stored.deadline);
            }
            byte[] value = stored.value.getBytes(StandardCharsets.ISO_8859_1);
            return new StoredValue(value.length > lengthMax ? new byte[0] : value, stored.deadline);
        }

        @Override
        public long revision(byte[] key) {
            Stored stored = live(key);
            return stored == null ? 0 : stored.revision;
        }

        @Override
        public void put(byte[] key, byte[] value, long deadlineMicros) {
            keys.put(key[0], new Stored(text(value), revision, deadlineMicros));
        }

        /** Deleting a key that has expired writes nothing, so expiry still finds it. */
        @Override
        public void delete(byte[] key) {
            Stored before = original.get(key[0]);
            if (before != null && before.deadline != 0 && before.deadline <= state.passedMicros) {
                keys.put(key[0], before);
            } else {
                keys.remove(key[0]);
            }
        }

        @Override
        public void deleteKeys(KeyRange range) {
            keys.keySet().removeIf(key -> range.contains(new byte[] {key}));
            original.keySet().removeIf(key -> range.contains(new byte[] {key}));
        }

        @Override
        public void setDeadline(byte[] key, long deadlineMicros) {
            Stored present = Objects.requireNonNull(live(key));
            keys.put(key[0], new Stored(present.type, present.value, revision, deadlineMicros));
        }

        @Override
        public void copyKey(byte[] from, byte[] to) {
            Stored source = Objects.requireNonNull(live(from));
            keys.put(to[0], new Stored(source.type, source.value, revision, source.deadline));
        }

        @Override
        public @Nullable Rows rows(byte[] key) {
            Stored stored = live(key);
            return stored == null || stored.type == KeyType.STRING
                    ? null
                    : new ModelRows(stored.type, stored.value, rows -> store(key, rows, stored.deadline));
        }

        @Override
        public Rows create(byte[] key, KeyType type) {
            Rows created = new ModelRows(type, "", rows -> store(key, rows, 0));
            store(key, created, 0);
            return created;
        }

        private void store(byte[] key, Rows rows, long deadline) {
            if (rows.type() == KeyType.STRING) {
                put(key, new byte[0], deadline);
            } else if (rows.count() == 0 && rows.type() != KeyType.STREAM) {
                delete(key);
            } else {
                keys.put(key[0], new Stored(rows.type(), ModelRows.text(rows), revision, deadline));
            }
        }

        @Override
        public void scanKeys(List<KeyRange> ranges, KeyVisitor visitor) {
            for (byte each : List.copyOf(keys.keySet())) {
                byte[] key = {each};
                Stored stored = ranges.stream().anyMatch(range -> range.contains(key)) ? live(key) : null;
                if (stored != null && !visitor.visit(key, stored::type)) {
                    return;
                }
            }
        }

        @Override
        public int publish(byte[] channel, byte[] message, boolean sharded, int database) {
            return ScopedChannel.BY_NAME;
        }

        @Override
        public void spend(int steps) {}

        @Override
        public void hold(long bytes) {}

        @Override
        public long heldBytes() {
            return 0;
        }

        @Override
        public Tenant tenant() {
            return Tenant.SYSTEM;
        }

        @Override
        public <T> T shared(Class<T> type, Supplier<T> initial) {
            return initial.get();
        }

        @Override
        public long diskNanos() {
            return 0;
        }

        @Override
        public RandomGenerator random() {
            return new SplittableRandom(1);
        }

        @Override
        public byte[] copy(byte[] value, int length) {
            return Arrays.copyOf(value, length);
        }

        @Override
        public Times times() {
            return new Times(issued.micros, issued.micros);
        }

        @Override
        public ValueLimits limits() {
            return ValueLimits.of(StoreOptions.defaults());
        }
    }

    static String text(byte[] bytes) {
        return new String(bytes, StandardCharsets.ISO_8859_1);
    }
}
