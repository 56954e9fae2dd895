package dev.varve.sequencer;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.sequencer.SequencerModel.Issued;
import dev.varve.sequencer.operations.Expiry;
import dev.varve.sequencer.operations.Operation;
import dev.varve.storage.Durability;
import dev.varve.storage.Entry;
import dev.varve.storage.KeyRange;
import dev.varve.storage.PreparedWrite;
import dev.varve.storage.StoreException;
import dev.varve.storage.WriteBatch;
import dev.varve.storage.format.DeadlineRow;
import dev.varve.storage.format.FrameEncoder;
import java.util.ArrayList;
import java.util.Collections;
import java.util.EnumMap;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.stream.Stream;

/**
 * One run of the sequencer in which a seeded generator chooses each step: a command arrives, a write becomes visible or
 * is reported, a write fails with all later ones, a slow run is made, users change, or leadership is lost. Steps also
 * happen during reads, during callbacks, and during the calls under the lock. Every third run has collections.
 */
final class RandomInterleaving {

    /** How a command ended. */
    enum Ending {
        COMMITTED,
        CONDITION_FAILED,
        FAILED
    }

    private static final int KEYS = 4;
    private static final byte[][] VALUES = {{'1'}, {'x'}, "9223372036854775806".getBytes(ISO_8859_1)};

    private final Random random;
    private final ExecutorService committer;
    private final FakeLog log = new FakeLog();
    private final ManualExecutor coldReads = new ManualExecutor();
    private final WriteSequencer sequencer;
    private final List<Issued> history = new ArrayList<>();
    private final boolean mayFail;
    private final List<Throwable> escaped = new ArrayList<>();
    private int depth;
    private boolean suspended;
    private final List<SequencerModel.State> states = new ArrayList<>();
    private int epoch;

    /** The changes of the commands that read nothing. Only they may leave rows behind. */
    private final Set<WriteBatch> plain = Collections.newSetFromMap(new IdentityHashMap<>());

    private final boolean hasCollections;
    private long strayRows;

    /** @param encoder encodes a batch as a store does */
    RandomInterleaving(long seed, ExecutorService committer, Function<WriteBatch, FrameEncoder> encoder) {
        this.hasCollections = seed % 3 == 0;
        log.encoder = hasCollections ? encoder : null;
        log.thresholds = RandomSteps.TINY;
        this.random = new Random(seed);
        this.committer = committer;
        boolean tight = chance(10);
        this.sequencer = new WriteSequencer(
                log,
                logOfThisEpoch(),
                coldReads,
                new SequencerLimits(tight ? 6 : 1000, tight ? 300 : 1 << 20, 1, chance(30) ? random.nextInt(3) : 1000));
        this.mayFail = chance(70);
        log.underLock = this::underLock;
        log.whileReading = this::inTheMidst;
        log.whenApplied = this::noteState;
        log.timeMicros = 1;
        noteState();
    }

    /** Runs some steps, completes everything in flight, and checks all answers. */
    Map<Ending, Integer> run() {
        int steps = 50 + random.nextInt(250);
        for (int i = 0; i < steps; i++) {
            step();
        }
        settle();
        if (!escaped.isEmpty()) {
            throw new AssertionError("a step has thrown", escaped.getFirst());
        }
        new SequencerModel(states, log.ended).check(List.of(history));
        SequencerStats stats = sequencer.stats();
        assertThat(stats).isEqualTo(new SequencerStats(0, 0, 0, 0, stats.coldReads(), stats.expiry(), 0));
        return endings();
    }

    private void noteState() {
        log.quiet = true;
        StoredContents contents = StoredContents.read(log);
        log.quiet = false;
        if (!plain.contains(log.lastBatch)) {
            assertThat(contents.strayRows()).as("the rows without a head").isLessThanOrEqualTo(strayRows);
        }
        strayRows = contents.strayRows();
        for (Entry entry : log.entries()) {
            long deadline = log.deadline(entry.key());
            assertThat(deadline == 0
                            || log.isIndexed(entry.key(), deadline, false)
                            || log.lookupNote(DeadlineRow.of(deadline, entry.key()), false)
                                            .entry()
                                    != null)
                    .as("each deadline is indexed, or has its row")
                    .isTrue();
        }
        states.add(new SequencerModel.State(contents.keys(), log.passedMicros(), log.refused));
    }

    private void step() {
        int dice = random.nextInt(100);
        if (dice < 40) {
            issue();
        } else if (dice < 58) {
            log.apply();
        } else if (dice < 76) {
            log.report();
        } else if (dice < 88) {
            endRead();
        } else if (dice < 94) {
            switch (random.nextInt(3)) {
                case 0 -> log.setCold(key(), true);
                case 1 -> log.setCold(key(), false);
                default -> log.setColdOnce(key());
            }
        } else if (dice < 97) {
            log.reportFailure();
        } else if (mayFail) {
            disturb();
        }
    }

    private void disturb() {
        switch (random.nextInt(8)) {
            case 0 -> log.fail(new StoreException(StoreException.Kind.DISK_FULL, "no space"), false);
            case 1 -> log.fail(new StoreException(StoreException.Kind.LOG_FAILED, "broken"), chance(5));
            case 2 -> log.refuseNext = new StoreException(StoreException.Kind.OVERLOADED, "not now");
            case 3 -> coldReads.rejects = !coldReads.rejects;
            case 4 ->
                log.readFailure =
                        log.readFailure == null ? new StoreException(StoreException.Kind.IO, "unreadable") : null;
            case 5 -> loseLeadership();
            case 6 -> changeUsers();
            default -> {}
        }
    }

    /** Ends the log of the old term in a random way while commands arrive, then starts the next term. */
    private void loseLeadership() {
        if (suspended || depth > 0) {
            return;
        }
        suspended = true;
        sequencer.suspend(new StoreException(StoreException.Kind.CLOSED, "not leading"));
        epoch++;
        issue();
        while (chance(60) && log.apply()) {
            issue();
            endRead();
        }
        log.fail(new StoreException(StoreException.Kind.LOG_FAILED, "the term has ended"), false);
        while (log.report() || log.reportFailure()) {
            issue();
        }
        endRead();
        suspended = false;
        sequencer.resume(logOfThisEpoch());
    }

    private Proposer logOfThisEpoch() {
        int bound = epoch;
        return (batch, note, durability, callback) -> {
            PreparedWrite write = log.prepare(batch, note, durability, callback);
            return () -> {
                assertThat(suspended).as("proposed while suspended").isFalse();
                assertThat(bound).as("proposed to the log of an earlier epoch").isEqualTo(epoch);
                write.submit();
            };
        };
    }

    private void endRead() {
        if (coldReads.size() > 0) {
            coldReads.run(random.nextInt(coldReads.size()));
        }
    }

    /**
     * Runs during calls under the lock: the log makes writes visible, and the committing thread reports them. That
     * thread never waits for the lock.
     */
    private void underLock() {
        while (chance(15)) {
            log.apply();
        }
        if (depth < 100 && chance(15)) { // The committing thread itself gets here if a slow run has left the lock free.
            try {
                depth += 100;
                committer.submit(log::report).get(20, TimeUnit.SECONDS);
                depth -= 100;
            } catch (Exception e) {
                escaped.add(new AssertionError("the committing thread had to wait for the lock", e));
            }
        }
    }

    /** Runs where no lock is held. Any step may happen, as if another thread made it. */
    private void inTheMidst() {
        if (depth < 3) {
            depth++;
            try {
                while (chance(30)) {
                    step();
                }
            } catch (RuntimeException | Error e) { // The sequencer would take it for the failure of one command.
                escaped.add(e);
            }
            depth--;
        }
    }

    private void changeUsers() {
        log.refusedNext = chance(50) ? "app" : "";
        issue(Command.changeUsers(
                new UserRows(Set.of("app"), frames -> frames), new Sender("admin", log.usersRevision, 0)));
    }

    /** A node has checked the command against the users that it knows, and has refused it unless they were older. */
    private Command bySomebody(Command command) {
        return command.sender().equals(Sender.SYSTEM)
                ? command
                : command.by(
                        new Sender(chance(50) ? "app" : "other", log.refused.isEmpty() ? log.usersRevision : 0, 0));
    }

    private void issue() {
        Command command = bySomebody(command());
        issue(chance(50) ? Commands.from(coldReads, command) : command);
    }

    private void issue(Command command) {
        Issued issued = new Issued(command, log);
        issued.answer.then = () -> {
            issued.visibleAtAnswer = log.revision();
            inTheMidst();
        };
        plain.add(command.changes());
        history.add(issued);
        sequencer.submit(issued.command, chance(50) ? Durability.MAJORITY : Durability.ACCEPTED, issued.answer);
    }

    private Command command() {
        byte[] key = key();
        byte[] value = VALUES[random.nextInt(VALUES.length)];
        log.timeMicros += random.nextInt(3);
        if (hasCollections && chance(60)) {
            Operation steps = new RandomSteps(random.nextLong(), chance(50) ? new byte[1] : key, key);
            return Commands.transact(
                    List.of(),
                    chance(70)
                            ? List.of(steps)
                            : Stream.of(List.of(steps), operations(key, value), List.of(steps))
                                    .flatMap(List::stream)
                                    .toList());
        }
        return switch (random.nextInt(21)) {
            case 20 -> Commands.transact(new SequencerModel.Census(key, range()));
            case 10, 11 -> Commands.increment(key, random.nextInt(5) - 1);
            case 12, 13 ->
                Commands.of(
                        conditions(),
                        new WriteBatch(),
                        List.of(
                                new Operation.Set(key, value, Expiry.in(1 + random.nextInt(20))),
                                new Operation.Add(new byte[] {(byte) ((key[0] + 1) % KEYS)}, 1)));
            case 14 ->
                chance(30)
                        ? Command.logTime(log.timeMicros)
                        : Commands.of(List.of(endKeys())).by(Sender.SYSTEM);
            case 15, 16, 17 -> Commands.transact(new SequencerModel.Hop(key, 1 + random.nextInt(3), KEYS));
            case 18, 19 -> Commands.transact(chance(50) ? List.of() : conditions(), operations(key, value));
            case 9 -> Commands.write(new WriteBatch().deleteRange(range()));
            case 0, 1 -> Commands.put(key, value);
            case 2 -> Commands.delete(key);
            case 3 -> Commands.putIfAbsent(key, value);
            case 4 -> Commands.deleteExisting(key);
            case 5 -> Commands.putIfRevision(key, value, likelyRevision(key));
            default -> Commands.writeIf(conditions(), effects());
        };
    }

    private EndKeys endKeys() {
        return hasCollections && chance(50)
                ? new EndKeys(log.noteKeys(DeadlineRow.of(0), DeadlineRow.end(), 10), chance(30))
                : new EndKeys(log.indexedUntil(Long.MAX_VALUE), chance(30), log.revision());
    }

    private List<Operation> operations(byte[] key, byte[] value) {
        return switch (random.nextInt(6)) {
            case 0 -> List.of(new Operation.Get(key), new Operation.Delete(key(), null, true));
            case 1 -> List.of(new Operation.Copy(key, key(), chance(50), true));
            case 2 -> List.of(new Operation.Get(key), new Operation.DeleteAll(), new Operation.Add(key(), 1));
            case 3 -> List.of(new Operation.Set(key, value, Expiry.in(10), Operation.Set.Only.ABSENT, null, false));
            default ->
                List.of(new Operation.Expire(
                        key, Expiry.in(1 + random.nextInt(20)), Operation.Expire.Deadlines.ALWAYS, null));
        };
    }

    private List<Condition> conditions() {
        List<Condition> conditions = new ArrayList<>();
        for (int i = random.nextInt(4); i > 0; i--) {
            byte[] key = key();
            conditions.add(
                    switch (random.nextInt(4)) {
                        case 0 -> new Condition.Exists(key);
                        case 1 -> new Condition.Absent(key);
                        case 2 -> new Condition.RevisionIs(key, likelyRevision(key));
                        default -> new Condition.ValueIs(key, VALUES[random.nextInt(VALUES.length)]);
                    });
        }
        return conditions;
    }

    private WriteBatch effects() {
        WriteBatch effects = new WriteBatch();
        for (int i = random.nextInt(3); i >= 0; i--) {
            switch (random.nextInt(5)) {
                case 0, 1 -> effects.put(key(), VALUES[random.nextInt(VALUES.length)]);
                case 2, 3 -> effects.delete(key());
                default -> effects.deleteRange(range());
            }
        }
        return effects;
    }

    /** Returns the revision of the key, or one that a pending write is likely to get. */
    private long likelyRevision(byte[] key) {
        Entry entry = log.applied(key);
        return entry == null || random.nextBoolean() ? log.revision() + 1 + random.nextInt(3) : entry.revision();
    }

    private KeyRange range() {
        return chance(20) ? KeyRange.atLeast(key()) : KeyRange.closed(key(), key());
    }

    private byte[] key() {
        return new byte[] {(byte) random.nextInt(KEYS)};
    }

    private boolean chance(int percent) {
        return random.nextInt(100) < percent;
    }

    /** Completes everything in flight. If the sequencer hangs, some commands stay without an answer. */
    private void settle() {
        coldReads.rejects = false;
        boolean more = true;
        while (more) {
            more = log.apply() || log.report() || log.reportFailure();
            if (coldReads.size() > 0) {
                endRead();
                more = true;
            }
        }
    }

    private Map<Ending, Integer> endings() {
        Map<Ending, Integer> endings = new EnumMap<>(Ending.class);
        for (Issued issued : history) {
            Ending ending = issued.answer.failure != null
                    ? Ending.FAILED
                    : issued.answer.failedCondition >= 0 ? Ending.CONDITION_FAILED : Ending.COMMITTED;
            endings.merge(ending, 1, Integer::sum);
        }
        return endings;
    }
}
