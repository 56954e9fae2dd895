package dev.varve.replication.messages;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.sequencer.Command;
import dev.varve.sequencer.Outcome;
import dev.varve.sequencer.RequestId;
import dev.varve.sequencer.Write;
import dev.varve.sequencer.operations.EncodedOperation.Decoder;
import dev.varve.sequencer.operations.Expiry;
import dev.varve.sequencer.operations.Operation;
import dev.varve.sequencer.operations.Result;
import dev.varve.storage.KeyRange;
import dev.varve.storage.StoreException;
import java.io.IOException;
import java.math.BigDecimal;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HexFormat;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/**
 * Pins the bytes of every kind of condition, change, operation and answer, and the fingerprints that stores remember.
 * Released nodes read and write these bytes, so their meaning never changes.
 */
class CommandBytesTest {

    private static final byte[] K = "k".getBytes(UTF_8);
    private static final byte[] L = "l".getBytes(UTF_8);
    private static final byte[] V = "v".getBytes(UTF_8);

    private final Map<String, String> found = new LinkedHashMap<>();

    @Test
    void theBytesAreThoseThatReleasedNodesKnow() throws IOException {
        writes();
        operations();
        answers();
        StringBuilder lines = new StringBuilder();
        found.forEach((name, hex) -> lines.append(name).append(": ").append(hex).append('\n'));
        assertThat(lines.toString()).isEqualTo(Files.readString(Path.of("src/test/resources/golden/commands.txt")));
    }

    @Test
    void theRangeThatVersion060AddsToADeleteOfAllKeysIsIgnored() {
        byte[] sent = HexFormat.of()
                .parseHex("050000000000020000000300000602000000090601006b0100000000000000000900"
                        + "616e6f6e796d6f757300000000000000000000000000000000e80300000100000003");

        assertThat(CommandCodec.decode(sent, Decoder.NONE).command())
                .usingRecursiveComparison()
                .isEqualTo(Commands.transact(1000, new Operation.DeleteAll(), new Operation.Add(K, 1)));
    }

    private void writes() {
        write("exists", Commands.of(new Write().ifExists(K).put(K, V)));
        write("absent", Commands.of(new Write().ifAbsent(K).put(K, V)));
        write("revision", Commands.of(new Write().ifRevision(K, 7).put(K, V)));
        write("value", Commands.of(new Write().ifValue(K, V).delete(K)));
        write("range", Commands.of(new Write().deleteRange(KeyRange.closedOpen(K, L))));
        write("all keys", Commands.of(new Write().deleteRange(KeyRange.all())));
        write("increment", Commands.of(new Write().increment(K, -3)));
        write(
                "mixed",
                Commands.of(new Write()
                        .put(V, V)
                        .add(new Operation.Set(K, V, Expiry.in(5)))
                        .increment(L, 1)));
        write("only conditions", Commands.of(new Write().ifExists(K)));
        write(
                "in order",
                Commands.of(new Write()
                        .put(K, V)
                        .expire(K, Expiry.in(5))
                        .put(K, V, Expiry.KEEP)
                        .delete(K)
                        .deleteRange(KeyRange.closedOpen(K, L))
                        .increment(K, 1, Expiry.in(5))
                        .inOrder()));
    }

    private void write(String name, Command command) {
        command(name, command);
        note("fingerprint of " + name, RequestId.ofClient(K, command).mark());
    }

    private void operations() {
        operation("get", new Operation.Get(K));
        operation("get without value", Operation.Get.withoutValue(K));
        for (Operation.Set.Only only : Operation.Set.Only.values()) {
            operation("set, only " + only, new Operation.Set(K, V, Expiry.NEVER, only, L, true));
        }
        for (Expiry.Kind kind : Expiry.Kind.values()) {
            operation("set, expiry " + kind, new Operation.Set(K, V, new Expiry(kind, 9)));
        }
        operation("set all", new Operation.SetAllIfAbsent(List.of(K, L), List.of(V, K)));
        operation("append", new Operation.Append(K, V));
        operation("write at", new Operation.WriteAt(K, 3, V));
        operation("add", new Operation.Add(K, -2));
        operation("add decimal", new Operation.AddDecimal(K, new BigDecimal("-1.25")));
        operation("delete", new Operation.Delete(K, null));
        operation("delete with value", new Operation.Delete(K, V, true));
        operation("delete all", new Operation.DeleteAll(), new Operation.Add(K, 1));
        for (Operation.Expire.Deadlines only : Operation.Expire.Deadlines.values()) {
            operation("expire, only " + only, new Operation.Expire(K, Expiry.in(4), only, V));
        }
        operation("copy", new Operation.Copy(K, L, true, false));
        command("named by a node", Commands.put(K, V).named(RequestId.ofNode(1, 2, 3)));
    }

    private void operation(String name, Operation... operations) {
        command("operation " + name, Commands.transact(1000, operations));
    }

    private void command(String name, Command command) {
        byte[] bytes = CommandCodec.encode(new CommandCodec.Forwarded(5, command));
        note(name, bytes);
        assertThat(CommandCodec.encode(CommandCodec.decode(bytes, Decoder.NONE)))
                .as(name)
                .isEqualTo(bytes);
    }

    private void answers() {
        note("committed", CommandCodec.encode(new Outcome.Committed(7)));
        note(
                "counted",
                CommandCodec.encode(
                        new Outcome.Committed(7, List.of(Result.of(-4))), Commands.of(new Write().increment(K, 1))));
        for (Result.Failure failure : Result.Failure.values()) {
            List<Result> results = List.of(new Result(null, 2, V), new Result(failure, 0, null));
            note(
                    "results, failure " + failure,
                    CommandCodec.encode(
                            new Outcome.Committed(7, results),
                            Commands.transact(1000, new Operation.Get(K), new Operation.Get(L))));
        }
        note("condition failed", CommandCodec.encode(new Outcome.ConditionFailed(1, 7)));
        for (StoreException.Kind kind : StoreException.Kind.values()) {
            note("failed " + kind, CommandCodec.encode(new Outcome.Failed(new StoreException(kind, "m"))));
        }
    }

    private void note(String name, byte[] bytes) {
        found.put(name, HexFormat.of().formatHex(bytes));
    }
}
