package dev.varve.replication.members;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.replication.messages.BodyReader;
import dev.varve.replication.messages.BodyWriter;
import dev.varve.replication.messages.MessageIds;
import dev.varve.replication.node.InProcessCluster;
import dev.varve.replication.node.Outsider;
import dev.varve.storage.format.RaftConfiguration;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.junit.jupiter.api.Test;

/** The messages by which a node joins. */
class JoinProtocolTest {

    private static final HexFormat HEX = HexFormat.of();

    @Test
    void theMessagesHaveTheBytesThatReleasedVersionsExpect() {
        JoinProtocol.Request request = new JoinProtocol.Request("b:1", true, 7, 3, "h:1", "a", 0, 0);
        String requestBytes = "0300623a31" + "01" + "0700000000000000" + "03000000" + "0300683a31" + "010061";
        assertThat(HEX.formatHex(request.encode())).isEqualTo(requestBytes);
        assertThat(JoinProtocol.Request.decode(HEX.parseHex(requestBytes))).isEqualTo(request);

        JoinProtocol.Answer answer = new JoinProtocol.Answer(true, "x", Map.of("a", "h:1"), false, "y", 0);
        String answerBytes = "01" + "010078" + "0500613d683a31" + "00" + "010079";
        assertThat(HEX.formatHex(answer.encode())).isEqualTo(answerBytes);
        assertThat(JoinProtocol.Answer.decode(HEX.parseHex(answerBytes))).isEqualTo(answer);
    }

    @Test
    void aRecoveredRootAddsItsEpoch() {
        JoinProtocol.Request request = new JoinProtocol.Request("b:1", true, 7, 3, "h:1", "a", 2, 0);
        JoinProtocol.Answer answer = new JoinProtocol.Answer(true, "x", Map.of(), false, "y", 3);
        assertThat(JoinProtocol.Request.decode(request.encode())).isEqualTo(request);
        assertThat(JoinProtocol.Answer.decode(answer.encode())).isEqualTo(answer);
    }

    @Test
    void theLargestValueFollowsTheEpochAlsoIfThatIsZero() {
        JoinProtocol.Request request = new JoinProtocol.Request("b:1", true, 7, 9, "", "a", 0, 24 << 20);
        assertThat(HEX.formatHex(request.encode())).endsWith("010061" + "00000000" + "00008001");
        assertThat(JoinProtocol.Request.decode(request.encode())).isEqualTo(request);
    }

    @Test
    void theShorterMessagesOfTheFirstVersionAreUnderstood() {
        assertThat(JoinProtocol.Request.decode(HEX.parseHex("0300623a31" + "00" + "0700000000000000")))
                .isEqualTo(new JoinProtocol.Request("b:1", false, 7, 0, "", "", 0, 0));
        assertThat(JoinProtocol.Answer.decode(HEX.parseHex("00" + "010078")))
                .isEqualTo(new JoinProtocol.Answer(false, "x", Map.of(), false, "", 0));
    }

    @Test
    void aNodeThatIsBeingTakenInDoesNotTakeItselfForAMember() throws Exception {
        Set<Integer> claims = ConcurrentHashMap.newKeySet();
        try (Outsider node = new Outsider()) {
            node.other().handle(MessageIds.JOIN, (from, body, reply) -> {
                BodyReader in = new BodyReader(body);
                assertThat(in.text()).startsWith("b:");
                claims.add(in.u8());
                reply.answer(new BodyWriter(8).u8(0).text("").bytes()); // As the first version does.
            });
            String member = node.member();

            node.known().set(new RaftConfiguration(List.of("a:1", member), List.of("a:1"), List.of(), List.of()));
            node.joining().start(() -> {});
            InProcessCluster.until("it asks", () -> !claims.isEmpty());
            assertThat(claims)
                    .as("while the change may still end with its leader")
                    .containsExactly(0);

            node.known().set(new RaftConfiguration(List.of("a:1", member), List.of(), List.of(), List.of()));
            InProcessCluster.until("it asks as a member that hears of no leader", () -> claims.contains(1));
        }
    }
}
