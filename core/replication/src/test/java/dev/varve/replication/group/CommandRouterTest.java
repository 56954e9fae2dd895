package dev.varve.replication.group;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.replication.messages.CommandCodec;
import dev.varve.replication.messages.Commands;
import dev.varve.replication.messages.ProgressCodec;
import dev.varve.sequencer.Command;
import dev.varve.sequencer.Outcome;
import dev.varve.sequencer.RequestId;
import dev.varve.sequencer.Sender;
import dev.varve.sequencer.WaitObserver;
import dev.varve.sequencer.Write;
import dev.varve.sequencer.operations.EncodedOperation;
import dev.varve.sequencer.operations.KeyView;
import dev.varve.sequencer.operations.Result;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sequencer.shards.WrongShard;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.storage.KeyRange;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoreException.Kind;
import java.lang.ref.WeakReference;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

class CommandRouterTest {

    private static final long DEADLINE = TimeUnit.SECONDS.toNanos(10);

    private @Nullable String leader;
    private boolean leadsHere;

    /** Whether this node decides nothing any more, although it has not heard yet that it leads no longer. */
    private boolean refuses;

    private boolean hasDefect;
    private long now;
    private final List<Consumer<Outcome>> decidedHere = new ArrayList<>();

    /** Where commands were sent, with the key of each, and whom to tell. */
    private final List<String> sent = new ArrayList<>();

    /** Under which names. */
    private final List<@Nullable RequestId> names = new ArrayList<>();

    private final List<CommandRouter.Arrival> arrivals = new ArrayList<>();
    private final List<@Nullable RequestId> namesHere = new ArrayList<>();
    private final List<Integer> timeouts = new ArrayList<>();

    /** The leader's answer for each command about which it is asked. */
    private int ageMillis = ProgressCodec.NEVER;

    private List<ProgressCodec.Awaited> asked = List.of();

    /** The questions about progress that the leader "silent" has got. */
    private final List<Consumer<int[]>> unanswered = new ArrayList<>();

    private final List<Runnable> delayed = new ArrayList<>();
    private final List<String> told = new ArrayList<>();
    private boolean sharded;
    private final WaitingRoom room = new WaitingRoom(() -> sharded);
    private final CommandRouter router = new CommandRouter(new Ways(), () -> now, 7, 1L << 30, room);

    private final class Ways implements CommandRouter.Ways {
        @Override
        public @Nullable String leader() {
            return leader;
        }

        @Override
        public boolean leadsHere() {
            return leadsHere;
        }

        @Override
        public void decide(Command command, long deadlineNanos, Consumer<Outcome> callback) {
            if (hasDefect) {
                throw new IllegalStateException("a defect");
            }
            decidedHere.add(callback);
            namesHere.add(command.request());
            if (refuses) {
                callback.accept(new Outcome.Failed(new StoreException(Kind.NO_LEADER, "the term is over")));
                runDelayed(); // It took so long that the next attempt comes meanwhile.
            }
        }

        @Override
        public void forward(String to, Command command, int timeoutMillis, CommandRouter.Arrival arrival) {
            CommandCodec.encode(new CommandCodec.Forwarded(timeoutMillis, command));
            sent.add(to + " " + new String(command.keys().getFirst(), UTF_8));
            names.add(command.request());
            arrivals.add(arrival);
            timeouts.add(timeoutMillis);
        }

        @Override
        public void askForProgress(String to, List<ProgressCodec.Awaited> commands, Consumer<int[]> answer) {
            asked = commands;
            if (to.equals("silent")) {
                unanswered.add(answer);
            } else {
                answer.accept(commands.stream().mapToInt(_ -> ageMillis).toArray());
            }
        }

        @Override
        public void later(Runnable task, long millis) {
            delayed.add(task);
        }
    }

    private void submit(String name) {
        submit(name, Commands.put(name.getBytes(UTF_8), new byte[1]));
    }

    private void submit(String name, Command command) {
        router.submit(command, DEADLINE, answered -> {
            switch (answered) {
                case Outcome.Committed(long revision, var _) -> {
                    told.add(name + " " + revision);
                }
                case Outcome.ConditionFailed _ -> {
                    told.add(name + " condition failed");
                }
                case Outcome.Failed(StoreException failure) -> {
                    told.add(name + " " + failure.kind());
                }
            }
        });
    }

    private void runDelayed() {
        List<Runnable> due = List.copyOf(delayed);
        delayed.clear();
        due.forEach(Runnable::run);
    }

    private static Outcome notLeading() {
        return new Outcome.Failed(new StoreException(Kind.NO_LEADER, "not I"));
    }

    /** Submits writes of 1 MB until one is refused, and returns how many were taken. */
    private static int fill(CommandRouter shard) {
        Command write = Commands.put(new byte[1], new byte[1_000_000]);
        List<Outcome> refusals = new ArrayList<>();
        int taken = -1;
        for (; refusals.isEmpty(); taken++) {
            shard.submit(write, DEADLINE, refusals::add);
        }
        return taken;
    }

    private CommandRouter otherShard() {
        return new CommandRouter(new Ways(), () -> now, 8, 1L << 30, room);
    }

    @Test
    void theShardsOfANodeShareTheRoomAndOneWithoutALeaderLeavesSome() {
        sharded = true;

        assertThat(fill(router)).isEqualTo(51);
        assertThat(fill(otherShard())).isEqualTo(16);

        router.close();
        assertThat(fill(otherShard())).isEqualTo(51);
    }

    @Test
    void forwardedCommandsOfAShardKeepTheirRoomUntilTheirAnswer() {
        sharded = true;
        leader = "n1";
        assertThat(fill(router)).isEqualTo(51);
        assertThat(arrivals).isNotEmpty();

        arrivals.getFirst().answered(new Outcome.Committed(3));
        assertThat(fill(router)).isOne();

        router.close();
        arrivals.get(1).answered(new Outcome.Committed(4));
        assertThat(fill(otherShard()) + fill(otherShard())).isEqualTo(67);
    }

    @Test
    void aLeaderDecidesItself() {
        leadsHere = true;
        submit("a");
        decidedHere.getFirst().accept(new Outcome.Committed(3));

        assertThat(told).containsExactly("a 3");
        assertThat(sent).isEmpty();
    }

    @Test
    void anyOtherNodeForwardsInOneHop() {
        leader = "n1";
        submit("a");
        arrivals.getFirst().answered(new Outcome.Committed(3));

        assertThat(sent).containsExactly("n1 a");
        assertThat(told).containsExactly("a 3");
    }

    @Test
    void aCommandThatCannotBeSentFailsAlone() {
        leader = "n1";
        String tooLong = "k".repeat(70_000);
        submit(tooLong);
        submit("a");
        runDelayed();

        assertThat(told).containsExactly(tooLong + " INVALID_ARGUMENT");
        assertThat(sent).containsExactly("n1 a");
    }

    @Test
    void whatWasCertainlyNotTakenGoesToTheNextLeaderInTheSameOrder() {
        leader = "n1";
        submit("a");
        submit("b");
        leader = null;
        arrivals.get(0).answered(notLeading());
        arrivals.get(1).lost(true, "no connection");
        submit("c");
        assertThat(told).isEmpty();

        leader = "n2";
        router.leaderChanged();

        assertThat(sent).containsExactly("n1 a", "n1 b", "n2 a", "n2 b", "n2 c");
    }

    @Test
    void aLargeWriteThatComesBackStaysAheadOfTheNextWriteOfItsKey() {
        leader = "n1";
        submit("large", Commands.put("k".getBytes(UTF_8), new byte[10 << 20]));
        submit("small", Commands.put("k".getBytes(UTF_8), new byte[1]));

        arrivals.getFirst().lost(true, "it has got no turn");
        runDelayed();
        arrivals.getLast().busy("no memory");
        runDelayed();

        assertThat(arrivals).hasSize(3).containsOnly(arrivals.getFirst());
        arrivals.getLast().answered(new Outcome.Committed(1));
        arrivals.getLast().answered(new Outcome.Committed(2));
        assertThat(told).containsExactly("large 1", "small 2");
    }

    @Test
    void aWriteThatTheLeaderRefusesStaysAheadOfTheNextWriteOfItsKey() {
        leader = "n1";
        submit("large", Commands.put("k".getBytes(UTF_8), new byte[10 << 20]));
        submit("small", Commands.put("k".getBytes(UTF_8), new byte[1]));

        arrivals.getFirst().answered(notLeading());
        runDelayed();

        assertThat(arrivals).hasSize(2).containsOnly(arrivals.getFirst());
        arrivals.getLast().answered(new Outcome.Committed(1));
        arrivals.getLast().answered(new Outcome.Committed(2));
        assertThat(told).containsExactly("large 1", "small 2");
    }

    @Test
    void writesForWhichTheLeaderHasNoMemoryAreRepeatedAfterWritesOfOtherKeys() {
        leader = "n1";
        submit("a", Commands.put("a".getBytes(UTF_8), new byte[1 << 20]));
        submit("b", Commands.put("b".getBytes(UTF_8), new byte[1 << 20]));
        submit("c");

        arrivals.get(0).busy("no memory");
        arrivals.get(1).busy("no memory");
        runDelayed();

        assertThat(sent).containsExactly("n1 a", "n1 b", "n1 c", "n1 a", "n1 b");
        assertThat(told).isEmpty();
    }

    @Test
    void aWriteForWhichTheLeaderHasNoMemoryIsRepeatedUnlessALaterOneMayHavePassedIt() {
        leader = "n1";
        submit("alone", Commands.put("alone".getBytes(UTF_8), new byte[1 << 20]).by(new Sender("other", 0, 0)));
        submit("passed", Commands.put("passed".getBytes(UTF_8), new byte[1 << 20]));
        submit("next", Commands.put("passed".getBytes(UTF_8), new byte[1]));

        arrivals.get(0).busy("no memory");
        arrivals.get(1).busy("no memory");
        runDelayed();
        arrivals.getLast().answered(new Outcome.Committed(1));

        assertThat(sent).containsExactly("n1 alone", "n1 passed", "n1 passed", "n1 alone");
        assertThat(told).containsExactly("passed OVERLOADED", "alone 1");
    }

    @Test
    void whatWaitsIsDecidedHereWhenThisNodeIsElected() {
        submit("a");
        leadsHere = true;
        router.leaderChanged();
        decidedHere.getFirst().accept(new Outcome.Failed(new StoreException(Kind.NO_LEADER, "no longer")));
        leadsHere = false;
        leader = "n2";
        runDelayed();

        assertThat(sent).containsExactly("n2 a");
    }

    /**
     * Else nodes that have not heard of a leader's end would keep each other busy with refusals just when another one
     * is elected.
     */
    @Test
    void whatTheLeaderRefusesIsSentAgainAfterAWhileOrToTheNext() {
        leader = "n1";
        submit("a");
        submit("b");
        arrivals.get(0).answered(notLeading());
        arrivals.get(1).answered(notLeading());
        submit("c");
        assertThat(sent).containsExactly("n1 a", "n1 b");

        runDelayed();
        assertThat(sent.subList(2, sent.size())).containsExactly("n1 a", "n1 b", "n1 c");

        arrivals.get(2).answered(notLeading());
        leader = "n2";
        router.leaderChanged();
        arrivals.get(3).answered(notLeading());
        submit("d");
        assertThat(sent.subList(5, sent.size())).containsExactly("n2 a", "n2 b", "n2 d");
    }

    /** Else the thread that is to hear it would never come to that. */
    @Test
    void whatALeaderRefusesThatDoesNotKnowOfItsEndWaitsForAWhile() {
        submit("a");
        submit("b");
        leadsHere = true;
        refuses = true;
        router.leaderChanged();
        assertThat(decidedHere).hasSize(1);
        runDelayed();
        assertThat(decidedHere).hasSize(2);

        leadsHere = false;
        leader = "n2";
        runDelayed();

        assertThat(sent).containsExactly("n2 a", "n2 b");
    }

    @Test
    void whatMayHaveBeenTakenIsSentAgainUnderTheSameNameAndBeforeWhatCameLater() {
        leader = "n1";
        submit("a");
        leader = null;
        submit("b");
        arrivals.getFirst().lost(false, "the connection was closed");
        leader = "n2";
        runDelayed();
        arrivals.get(1).answered(new Outcome.Committed(3));

        assertThat(sent).containsExactly("n1 a", "n2 a", "n2 b");
        assertThat(names.get(1)).isNotNull().usingRecursiveComparison().isEqualTo(names.get(0));
        assertThat(names.get(2)).isNotNull().usingRecursiveComparison().isNotEqualTo(names.get(0));
        assertThat(told).containsExactly("a 3");
    }

    /** Else it would come first, and be refused, until its deadline, with everything else behind it. */
    @Test
    void whatMayHaveBeenTakenAndIsRefusedForWantOfSpaceIsToldAtOnce() {
        leader = "n1";
        submit("a");
        arrivals.getFirst().lost(false, "the connection was closed");
        leader = "n2";
        runDelayed();
        arrivals.get(1).answered(new Outcome.Failed(new StoreException(Kind.DISK_FULL, "no space")));
        submit("b");

        assertThat(told).containsExactly("a OUTCOME_UNKNOWN");
        assertThat(sent).containsExactly("n1 a", "n2 a", "n2 b");
    }

    @Test
    void whatALeaderLeavesUndecidedIsSentAgainAsWell() {
        leader = "n1";
        submit("a");
        arrivals.getFirst().answered(new Outcome.Failed(new StoreException(Kind.OUTCOME_UNKNOWN, "the term ended")));
        runDelayed();
        arrivals.get(1).answered(new Outcome.Committed(3));

        assertThat(told).containsExactly("a 3");
    }

    @Test
    void whatMayHaveBeenTakenIsNeverToldAsNotWritten() {
        leader = "n1";
        submit("a");
        arrivals.getFirst().lost(false, "the connection was closed");
        runDelayed();
        arrivals.get(1).answered(new Outcome.Failed(new StoreException(Kind.OVERLOADED, "too much")));
        now = DEADLINE;
        runDelayed();

        assertThat(told).containsExactly("a " + Kind.OUTCOME_UNKNOWN);
    }

    @Test
    void aCommandWithoutANameWhoseOutcomeIsUnknownIsNotDecidedAgain() {
        leadsHere = true;
        submit("a");
        decidedHere.getFirst().accept(new Outcome.Failed(new StoreException(Kind.OUTCOME_UNKNOWN, "the term ended")));
        runDelayed();

        assertThat(told).containsExactly("a " + Kind.OUTCOME_UNKNOWN);
        assertThat(decidedHere).hasSize(1);
    }

    @Test
    void anAnswerOfALeaderThatWasGivenUpComesTooLate() {
        leader = "n1";
        submit("a");
        leader = "n2";
        router.giveUpForwardedTo("n1");
        arrivals.getFirst().answered(new Outcome.Committed(3));
        assertThat(told).isEmpty();
        runDelayed();
        arrivals.get(1).answered(new Outcome.Committed(4));

        assertThat(sent).containsExactly("n1 a", "n2 a");
        assertThat(told).containsExactly("a 4");
    }

    @Test
    void whatNoLeaderTakesBeforeItsDeadlineIsCertainlyNotWritten() {
        submit("a");
        now = DEADLINE - 1;
        runDelayed();
        leader = "n1";
        router.leaderChanged();

        assertThat(told).containsExactly("a " + Kind.NO_LEADER);
        assertThat(sent).isEmpty();
    }

    @Test
    void aNodeThatStopsGivesUpWhatWaitsAndTakesNothing() {
        submit("a");
        router.close();
        submit("b");

        assertThat(told).containsExactly("a " + Kind.CLOSED, "b " + Kind.CLOSED);
    }

    /** An operation on one key that is only routed, and never run. */
    private interface Routed extends EncodedOperation {

        String key();

        @Override
        default List<byte[]> keys() {
            return List.of(key().getBytes(UTF_8));
        }

        @Override
        default Result apply(KeyView view) {
            return Result.of(0);
        }

        @Override
        default byte[] encode() {
            return new byte[0];
        }
    }

    private record Pop(String key, boolean needsName, boolean isRepeatedUntilKnown) implements Routed {}

    private record Script(String key, long extraNanos) implements Routed {}

    private void submitScript(String key) {
        submit(key, Commands.transact(100, new Script(key, 1)));
    }

    /** Lets a script and 511 commands on its key take all places. */
    private void stall() {
        leader = "n1";
        submitScript("hot");
        for (int i = 1; i < 512; i++) {
            submit("hot");
        }
        sent.clear();
    }

    private void passTime() {
        now += TimeUnit.MILLISECONDS.toNanos(20);
        runDelayed();
    }

    @Test
    void commandsOnOtherKeysOvertakeThoseBehindASlowScriptAndEachKeyKeepsItsOrder() {
        stall();
        submit("both", Commands.transact(100, new Script("linked", 0), new Script("hot", 0)));
        submit("linked");
        submit("large", Commands.put("large".getBytes(UTF_8), new byte[100_000]));
        submit("large");
        submit("second large", Commands.put("second".getBytes(UTF_8), new byte[100_000]));
        submit("second");
        submit("a");
        passTime();
        submit("b");
        submit("range", new Write().deleteRange(KeyRange.all()).command(Sender.ANONYMOUS));
        submit("c");
        passTime();
        assertThat(sent).containsExactly("n1 large", "n1 large", "n1 a", "n1 b");
        sent.clear();

        // The second large command takes four places.
        arrivals.subList(0, 7).stream().toList().forEach(each -> each.answered(new Outcome.Committed(1)));
        assertThat(sent).containsExactly("n1 linked", "n1 linked", "n1 second", "n1 second");
    }

    @Test
    void theSparePlacesAreBoundedAndScriptsGetHalfOfThem() {
        stall();
        IntStream.range(0, 200).forEach(i -> submitScript("script" + i));
        IntStream.range(0, 200).forEach(i -> submit("plain" + i));
        passTime();
        assertThat(sent)
                .hasSize(256)
                .filteredOn(each -> each.contains("script"))
                .hasSize(128);

        arrivals.getLast().answered(new Outcome.Committed(1));
        assertThat(sent).hasSize(257).endsWith("n1 plain128");
    }

    @Test
    void aTenantWhoFillsAllPlacesHoldsUpOnlyItsOwnCommands() {
        leader = "n1";
        for (int i = 0; i < 600; i++) {
            submit("greedy" + i);
        }
        Sender modest = new Sender("modest", 0, 0);
        submit("small", Commands.put("small".getBytes(UTF_8), new byte[1]).by(modest));
        submit("large", Commands.put("large".getBytes(UTF_8), new byte[4 << 20]).by(modest));
        submit("after", Commands.put("after".getBytes(UTF_8), new byte[1]).by(modest));
        assertThat(sent).hasSize(513).endsWith("n1 small");

        for (int i = 0; i < arrivals.size(); i++) {
            arrivals.get(i).answered(new Outcome.Committed(i + 1));
        }
        assertThat(sent).hasSize(603).containsSubsequence("n1 large", "n1 after", "n1 greedy512", "n1 greedy599");
    }

    @Test
    void theLeaderLearnsTheConnectionOfAClientOnAServerWithoutUsers() {
        Sender sender = new Sender(Sender.ANONYMOUS.user(), 0, 0, Tenant.connection(17));
        Write transaction = new Write().increment(new byte[1], 1).continueOnFailure(100);
        for (Write write : List.of(transaction, new Write().put(new byte[1], new byte[1]))) {
            byte[] message = CommandCodec.encode(new CommandCodec.Forwarded(5, write.command(sender)));
            assertThat(CommandCodec.decode(message, bytes -> {
                                throw new AssertionError();
                            })
                            .command()
                            .sender())
                    .isEqualTo(sender);
        }
    }

    @Test
    void withoutASlowScriptNoCommandOvertakes() {
        leader = "n1";
        IntStream.range(0, 513).forEach(i -> submit("k" + i));
        passTime();

        assertThat(sent).hasSize(512);
    }

    /** A sender that waits as long after each progress as it did at first. */
    private static final class Patient implements WaitObserver {
        long advancedNanos;

        @Override
        public void advanced(long nanos) {
            advancedNanos = nanos;
        }

        @Override
        public long deadlineNanos(long firstNanos) {
            return advancedNanos + firstNanos;
        }
    }

    private Patient submitPatiently(String name, Command command) {
        Patient sender = new Patient();
        submit(name, command.by(Sender.ANONYMOUS, sender));
        return sender;
    }

    private Patient submitPatiently(String key) {
        return submitPatiently(key, Commands.put(key.getBytes(UTF_8), new byte[1]));
    }

    private void passSeconds(int seconds) {
        for (int i = 0; i < seconds; i++) {
            now += TimeUnit.SECONDS.toNanos(1);
            runDelayed();
        }
    }

    @Test
    void theLeaderIsAskedOnlyAboutCommandsThatTakeLong() {
        leader = "n1";
        submit("a");
        passTime();
        arrivals.getFirst().answered(new Outcome.Committed(3));
        passSeconds(1);

        assertThat(asked).isEmpty();
        assertThat(delayed).isEmpty();
    }

    @Test
    void aCommandIsAwaitedWhileItAdvancesAndTheLeaderLearnsItsDeadline() {
        leader = "n1";
        Patient sender = submitPatiently("patient");
        submit("with a timeout");
        passSeconds(1);
        assertThat(sender.advancedNanos).isZero();
        assertThat(arrivals.getFirst().advances()).isFalse();

        ageMillis = 500;
        passSeconds(59);
        assertThat(sender.advancedNanos).isEqualTo(TimeUnit.MILLISECONDS.toNanos(59_500));
        assertThat(asked).extracting(ProgressCodec.Awaited::timeoutMillis).containsExactly(8500, 1);
        assertThat(arrivals).allMatch(CommandRouter.Arrival::advances);

        ageMillis = ProgressCodec.NEVER;
        passSeconds(17);
        assertThat(arrivals).allMatch(CommandRouter.Arrival::advances);
        passSeconds(1);
        assertThat(arrivals).noneMatch(CommandRouter.Arrival::advances);
    }

    @Test
    void aLongCommandGoesToTheNextLeaderAtOnceAndUnderTheSameName() {
        leader = "n1";
        ageMillis = 0;
        submitPatiently("a");
        passSeconds(60);
        leader = "n2";
        router.leaderChanged();
        arrivals.getLast().answered(new Outcome.Committed(3));

        assertThat(sent).containsExactly("n1 a", "n2 a");
        assertThat(names.getLast()).isSameAs(names.getFirst());
        assertThat(timeouts).containsExactly(10_000, 10_000);
        assertThat(told).containsExactly("a 3");
    }

    @Test
    void aLongCommandOfTheLeaderWaitsForTheNextLeaderButNotForEver() {
        leadsHere = true;
        Patient sender = submitPatiently("a");
        passSeconds(60);
        sender.advanced(now);
        leadsHere = false;
        decidedHere.getFirst().accept(notLeading());

        passSeconds(9);
        assertThat(told).isEmpty();
        passSeconds(1);
        assertThat(told).containsExactly("a NO_LEADER");
    }

    @Test
    void whileLongWorkTakesAllPlacesItsKeyWaitsAndOtherKeysPass() {
        leader = "n1";
        ageMillis = 0;
        IntStream.range(0, 513).forEach(_ -> submitPatiently("hot"));
        sent.clear();
        passSeconds(60);
        submit("large", Commands.put("large".getBytes(UTF_8), new byte[8 << 20]));
        submit("small");
        assertThat(sent).containsExactly("n1 large", "n1 small");
        assertThat(told).isEmpty();

        ageMillis = ProgressCodec.NEVER;
        passSeconds(10);
        assertThat(told).containsExactly("hot NO_LEADER");
    }

    @Test
    void theLeaderNamesAndRepeatsOnlyItsOwnCommandsThatNeedAName() {
        leadsHere = true;
        submit("plain", Commands.transact(100, new Pop("list", false, false)));
        submit("pop", Commands.transact(100, new Pop("list", true, false)));
        leadsHere = false;
        leader = "n2";
        decidedHere.forEach(callback ->
                callback.accept(new Outcome.Failed(new StoreException(Kind.OUTCOME_UNKNOWN, "the term is over"))));
        router.leaderChanged();
        arrivals.getFirst().answered(new Outcome.Committed(3));

        assertThat(told).containsExactly("plain OUTCOME_UNKNOWN", "pop 3");
        assertThat(namesHere.getFirst()).isNull();
        assertThat(names)
                .containsExactly(Objects.requireNonNull(namesHere.getLast()).local(false));
    }

    @Test
    void theTryOfABlockedClientOutlastsItsDeadlineOnlyIfItsOutcomeIsInDoubt() {
        leader = "n1";
        submit("doubtful", Commands.transact(100, new Pop("list", true, true)));
        leader = null;
        arrivals.getFirst().lost(false, "no answer");
        submit("unsent", Commands.transact(100, new Pop("list", true, true)));

        now = TimeUnit.MINUTES.toNanos(29);
        runDelayed();
        assertThat(told).containsExactly("unsent NO_LEADER");

        now = TimeUnit.MINUTES.toNanos(30);
        runDelayed();
        assertThat(told).endsWith("doubtful OUTCOME_UNKNOWN");
    }

    /** Lets the router hand over refused commands, and waiting ones with the key "moved". */
    private List<MovedCommand> takeMoved() {
        List<MovedCommand> taken = new ArrayList<>();
        router.handOverTo(new MovedCommand.Successor() {
            @Override
            public boolean hasMoved(Command command) {
                return new String(command.homeKey(), UTF_8).equals("moved");
            }

            @Override
            public void take(MovedCommand moved, @Nullable Descriptor descriptor) {
                assertThat(router.hasUnanswered()).isTrue();
                taken.add(moved);
            }
        });
        return taken;
    }

    @Test
    void aCommandThatFollowsItsKeyKeepsItsNameItsSlotAndItsDoubt() {
        List<MovedCommand> taken = takeMoved();
        leader = "n1";
        submit("a");
        arrivals.getFirst().lost(false, "no answer");
        runDelayed();
        arrivals.getLast().answered(new Outcome.Failed(WrongShard.failure(Descriptor.UNSHARDED)));
        assertThat(router.hasUnanswered()).isFalse();

        otherShard().resume(taken.getFirst(), taken.getFirst().callback());
        submit("b");

        RequestId name = Objects.requireNonNull(names.getFirst());
        assertThat(names.get(2)).isEqualTo(name);
        assertThat(Objects.requireNonNull(names.get(3)).name()).isNotEqualTo(name.name());
        arrivals.get(2).answered(new Outcome.Failed(new StoreException(Kind.DISK_FULL, "the disk is full")));
        assertThat(told).containsExactly("a OUTCOME_UNKNOWN");
        submit("c");
        assertThat(Objects.requireNonNull(names.getLast()).name()).isEqualTo(name.name());
    }

    @Test
    void aCommandWhoseKeyHasMovedDoesNotWaitForTheLeaderOfItsFormerShard() {
        List<MovedCommand> taken = takeMoved();
        submit("moved");
        submit("kept");
        submit("moved");

        runDelayed();

        assertThat(taken).extracting(MovedCommand::number).containsExactly(1L, 3L);
        leader = "n1";
        router.leaderChanged();
        assertThat(sent).containsExactly("n1 kept");
        arrivals.getFirst().answered(new Outcome.Committed(1));
        assertThat(router.hasUnanswered()).isFalse();
    }

    @Test
    void aCommandWhoseSubmissionHasThrownIsNotAwaited() {
        leadsHere = true;
        hasDefect = true;

        assertThatThrownBy(() -> submit("a")).isInstanceOf(IllegalStateException.class);

        assertThat(router.hasUnanswered()).isFalse();
    }

    @Test
    void aCallToASilentLeaderKeepsNothingOfACommandThatHasEnded() {
        leader = "silent";
        WeakReference<byte[]> value = submitValue("a");
        passSeconds(2);
        assertThat(unanswered).isNotEmpty();
        leader = "next";
        router.giveUpForwardedTo("silent");
        runDelayed();
        assertThat(sent).containsExactly("silent a", "next a");
        assertThat(arrivals.getFirst().command()).isNotNull();

        arrivals.getLast().answered(new Outcome.Failed(new StoreException(Kind.TOO_LARGE, "too large")));
        runDelayed();
        System.gc();
        assertThat(value.refersTo(null)).isTrue();
        arrivals.getFirst().lost(false, "the call has timed out");
        assertThat(told).hasSize(1);
        assertThat(sent).hasSize(2);
    }

    private WeakReference<byte[]> submitValue(String key) {
        byte[] value = new byte[1000];
        submit(key, Commands.put(key.getBytes(UTF_8), value));
        return new WeakReference<>(value);
    }
}
