package dev.varve.replication.transfer;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.replication.messages.CommandCodec;
import dev.varve.replication.messages.MessageIds;
import dev.varve.replication.messages.SampleCommand;
import dev.varve.sequencer.Command;
import dev.varve.sequencer.Outcome;
import dev.varve.sequencer.RequestId;
import dev.varve.sequencer.operations.EncodedOperation.Decoder;
import dev.varve.storage.StoreException;
import dev.varve.storage.format.FileKind;
import dev.varve.storage.format.FileName;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HexFormat;
import org.junit.jupiter.api.Test;

/**
 * Messages of nodes of the first released version, byte by byte. The present version reads them, and what it sends
 * itself begins with the same bytes: an older node ignores what stands behind them.
 *
 * <p>The golden files of {@code replication}, {@code sharding} and {@code service} have the bytes of later messages.
 */
class ReleasedMessagesTest {

    private static final String ALL_BYTES = "0500000004000103006b657902050076616c75650303006b6579f9ffffffffffffff"
            + "0403006b65790500000076616c7565050000000103006b65790500000076616c756502050076616c75650301030000006b6579"
            + "010500000076616c756503000001050076616c756500000000";

    private static byte[] bytes(String hex) {
        return HexFormat.of().parseHex(hex);
    }

    private static void assertForwarded(Command command, String released) {
        assertThat(CommandCodec.encode(new CommandCodec.Forwarded(5, command))).startsWith(bytes(released));
        assertThat(CommandCodec.decode(bytes(released), Decoder.NONE))
                .usingRecursiveComparison()
                .isEqualTo(new CommandCodec.Forwarded(5, command));
    }

    /** The list has the messages of all released versions. A number may never leave it, or get another meaning. */
    @Test
    void messagesKeepTheirNumbers() throws Exception {
        for (String line : Files.readAllLines(Path.of("src/test/resources/released/messages.txt"))) {
            String name = line.substring(line.indexOf(' ') + 1);
            assertThat(MessageIds.class.getField(name).getInt(null) + " " + name)
                    .isEqualTo(line);
        }
    }

    @Test
    void commandsAreForwardedBetweenVersions() {
        assertForwarded(SampleCommand.ALL, ALL_BYTES + "00");
        assertForwarded(
                SampleCommand.ALL.named(RequestId.ofClient(SampleCommand.KEY, SampleCommand.ALL)),
                ALL_BYTES + "0103006b65791000cb71b19fc619fada0d809912da0740f6");
        assertForwarded(
                SampleCommand.ALL.named(RequestId.ofNode(-3, 511, 1L << 40)),
                ALL_BYTES + "020a0001fffffffffffffffffd08000000010000000000");
    }

    @Test
    void answersAreUnderstoodBetweenVersions() {
        StoreException nobody = new StoreException(StoreException.Kind.NO_LEADER, "nobody leads");
        assertAnswer(new Outcome.Committed(1L << 60), "010000000000000010");
        assertAnswer(new Outcome.ConditionFailed(3, 1L << 50), "0203000000000000000400");
        assertThat(CommandCodec.encode(new Outcome.Failed(nobody)))
                .startsWith(bytes("0309004e4f5f4c45414445520c006e6f626f6479206c65616473"));
    }

    private static void assertAnswer(Outcome answer, String released) {
        assertThat(CommandCodec.encode(answer)).startsWith(bytes(released));
        assertThat(CommandCodec.decodeAnswer(bytes(released))).isEqualTo(answer);
    }

    @Test
    void checkpointsAreFetchedBetweenVersions() throws Exception {
        StateMessages.PieceRequest request = new StateMessages.PieceRequest(7, new FileName(FileKind.TABLE, 8), 9, 10);
        byte[] released = bytes("070000000000000002080000000000000009000000000000000a000000");
        assertThat(request.encode()).startsWith(released);
        assertThat(StateMessages.PieceRequest.decode(released)).isEqualTo(request);
        assertThat(StateMessages.piece("value".getBytes(UTF_8))).startsWith(bytes("010500000076616c7565"));
        assertThat(StateMessages.refusal("no")).startsWith(bytes("0002006e6f"));
    }
}
