package dev.varve.replication.messages;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.sequencer.Command;
import dev.varve.sequencer.Condition;
import dev.varve.sequencer.Outcome;
import dev.varve.sequencer.RequestId;
import dev.varve.sequencer.Write;
import dev.varve.sequencer.operations.EncodedOperation.Decoder;
import dev.varve.sequencer.operations.Expiry;
import dev.varve.sequencer.operations.Operation;
import dev.varve.sequencer.operations.Result;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Mutation;
import dev.varve.storage.StoreException;
import java.math.BigDecimal;
import java.time.Duration;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import org.junit.jupiter.api.Test;

class CommandCodecTest {

    @Test
    void aCommandArrivesAsItWasSent() {
        CommandCodec.Forwarded arrived = CommandCodec.decode(
                CommandCodec.encode(new CommandCodec.Forwarded(5, SampleCommand.ALL)), Decoder.NONE);

        assertThat(arrived.timeoutMillis()).isEqualTo(5);
        assertThat(arrived.command().conditions()).usingRecursiveComparison().isEqualTo(SampleCommand.ALL.conditions());
        List<Mutation> effects = arrived.command().changes().mutations();
        assertThat(effects)
                .usingRecursiveComparison()
                .isEqualTo(SampleCommand.ALL.changes().mutations());
    }

    @Test
    void theConditionsOnWhatWasReadArriveInTheirFormat() {
        byte[] key = {'k'};
        Command command = Commands.of(new Write()
                .onlyIf(Condition.Unchanged.of(key, 7))
                .onlyIf(new Condition.Unchanged(KeyRange.atLeast(key), 8))
                .onlyIf(new Condition.Unchanged(KeyRange.prefix(key), 9)));
        byte[] bytes = CommandCodec.encode(new CommandCodec.Forwarded(5, command));

        assertThat(HexFormat.of().formatHex(bytes))
                .startsWith("05000000" + "0300" + "0501006b0700000000000000" + "0601006b");
        assertThat(CommandCodec.decode(bytes, Decoder.NONE).command().conditions())
                .isEqualTo(command.conditions());
    }

    @Test
    void computedChangesArriveWithTheirCommand() {
        List<Operation> changes = List.of(
                new Operation.Add(SampleCommand.KEY, -5),
                new Operation.Set("b".getBytes(UTF_8), new byte[300], Expiry.in(1L << 40)));
        Command command = Commands.of(new Write()
                .ifExists(SampleCommand.KEY)
                .delete(new byte[1])
                .add(changes.getFirst())
                .add(changes.getLast()));

        Command arrived = CommandCodec.decode(CommandCodec.encode(new CommandCodec.Forwarded(5, command)), Decoder.NONE)
                .command();

        assertThat(arrived).usingRecursiveComparison().isEqualTo(command);
    }

    @Test
    void theOperationsOfATransactionArriveWithTheirCommand() {
        byte[] key = SampleCommand.KEY;
        byte[] value = new byte[300];
        List<Operation> operations = List.of(
                new Operation.Get(key),
                new Operation.Set(key, value, Expiry.in(-5), Operation.Set.Only.EQUAL, new byte[0], true),
                new Operation.SetAllIfAbsent(List.of(key, value), List.of(value, key)),
                new Operation.Append(key, value),
                new Operation.WriteAt(key, 1L << 40, value),
                new Operation.Add(key, Long.MIN_VALUE),
                new Operation.AddDecimal(key, new BigDecimal("-12.5e3")),
                new Operation.Delete(key, null),
                new Operation.Delete(key, value, true),
                Operation.Get.withoutValue(key),
                new Operation.DeleteAll(),
                new Operation.Expire(key, Expiry.at(7), Operation.Expire.Deadlines.EARLIER, value),
                new Operation.Copy(key, value, true, false));
        Write write = new Write().ifRevision(key, 7).continueOnFailure(1000);
        operations.forEach(write::add);
        Command command = Commands.of(write);

        Command arrived = CommandCodec.decode(CommandCodec.encode(new CommandCodec.Forwarded(5, command)), Decoder.NONE)
                .command();

        assertThat(arrived).usingRecursiveComparison().isEqualTo(command);
    }

    @Test
    void theResultsOfATransactionArriveWithTheAnswer() {
        List<Result> results = List.of(
                new Result(null, -1, null),
                new Result(Result.Failure.NO_SUCH_KEY, 0, null),
                new Result(null, 5, new byte[70_000]));
        Outcome answer = new Outcome.Committed(7, results);
        Command command = Commands.transact(1000, new Operation.Get(SampleCommand.KEY));
        assertThat(CommandCodec.decodeAnswer(CommandCodec.encode(answer, command), command))
                .usingRecursiveComparison()
                .isEqualTo(answer);
    }

    @Test
    void theCountersOfAnAnswerArriveWithIt() {
        Outcome answer = new Outcome.Committed(7, List.of(Result.of(Long.MIN_VALUE), Result.of(true), Result.of(3)));
        byte[] key = SampleCommand.KEY;
        Command command = Commands.of(
                new Write().increment(key, 1).put(key, key, Duration.ofDays(1)).increment(key, 1));
        byte[] whole = CommandCodec.encode(answer, command);
        assertThat(CommandCodec.decodeAnswer(whole, command))
                .usingRecursiveComparison()
                .isEqualTo(answer);
        assertThatThrownBy(() -> CommandCodec.decodeAnswer(Arrays.copyOf(whole, whole.length - 8)))
                .isInstanceOf(IllegalArgumentException.class);
    }

    @Test
    void theNameOfACommandArrivesWithIt() {
        for (RequestId name : List.of(
                RequestId.ofClient(SampleCommand.KEY, SampleCommand.ALL), RequestId.ofNode(-3, 511, 1L << 40))) {
            CommandCodec.Forwarded arrived = CommandCodec.decode(
                    CommandCodec.encode(new CommandCodec.Forwarded(5, SampleCommand.ALL.named(name))), Decoder.NONE);
            assertThat(arrived.command().request()).usingRecursiveComparison().isEqualTo(name);
        }
    }

    @Test
    void everyAnswerArrivesAsItWasSent() {
        for (Outcome answer : List.of(new Outcome.Committed(1L << 60), new Outcome.ConditionFailed(3, 1L << 50))) {
            assertThat(CommandCodec.decodeAnswer(CommandCodec.encode(answer))).isEqualTo(answer);
        }
        for (StoreException.Kind kind : StoreException.Kind.values()) {
            Outcome failed = new Outcome.Failed(new StoreException(kind, "words"));
            assertThat(CommandCodec.decodeAnswer(CommandCodec.encode(failed)))
                    .isInstanceOfSatisfying(Outcome.Failed.class, arrived -> {
                        assertThat(arrived.failure().kind()).isEqualTo(kind);
                        assertThat(arrived.failure()).hasMessage("words");
                    });
        }
    }

    @Test
    void aCommandThatIsCutOffAnywhereIsRefused() {
        byte[] whole = CommandCodec.encode(new CommandCodec.Forwarded(5, SampleCommand.ALL));
        int released = whole.length - 2 - "anonymous".length() - 16; // Older nodes send no user.
        for (int length = 0; length < whole.length; length++) {
            if (length == released || length == whole.length - 16 || length == whole.length - 8) {
                continue;
            }
            byte[] cut = Arrays.copyOf(whole, length);
            assertThatThrownBy(() -> CommandCodec.decode(cut, Decoder.NONE))
                    .as("cut to %d bytes", length)
                    .isInstanceOf(IllegalArgumentException.class);
        }
    }
}
