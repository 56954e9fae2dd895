package dev.varve.sharding.admin;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.replication.node.ReplicaCopy;
import dev.varve.replication.rpc.Codec;
import dev.varve.sequencer.shards.AttemptId;
import dev.varve.sequencer.shards.DecisionRow;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sharding.admin.Recovery.Question;
import dev.varve.sharding.replicas.Decision;
import dev.varve.sharding.replicas.LostShards;
import dev.varve.storage.KeyRange;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class RecoveryBytesTest {

    private static <T> void assertBytes(Codec<T> codec, T value, String hex) {
        byte[] bytes = codec.encoder().apply(value);
        assertThat(HexFormat.of().formatHex(bytes)).isEqualTo(hex);
        assertThat(codec.decoder().apply(bytes)).isEqualTo(value);
    }

    @Test
    void theMessagesForALostShardKeepTheirBytes() {
        Descriptor shard = new Descriptor(2, 1, KeyRange.all(), 1, List.of());
        String row = "17000000" + HexFormat.of().formatHex(shard.encode());
        assertBytes(DescriptorSearch.CALL.request(), 2, "02000000");
        assertBytes(DescriptorSearch.CALL.answer(), List.of(shard), "001f000000" + "01000000" + row);
        assertBytes(LossRecovery.STAGED.request(), 2, "02000000");
        assertBytes(LossRecovery.STAGED.answer(), Optional.empty(), "0001000000" + "00");
        assertBytes(
                LossRecovery.STAGED.answer(),
                Optional.of(new LostShards.Archive(shard, 5, 6)),
                "002c000000" + "01" + row + "0500000000000000" + "0600000000000000");
        assertBytes(
                Rebirths.REBIRTH.request(),
                new LostShards.Rebirth(shard, null, 3, 1),
                row + "00" + "03000000" + "01000000");
    }

    @Test
    void theRequestForACopyKeepsItsBytes() {
        assertBytes(CopyRequests.CALL.request(), new CopyRequests.Save(2, true), "0200000001");
        assertBytes(CopyRequests.CALL.answer(), Optional.empty(), "0001000000" + "00");
        assertBytes(
                CopyRequests.CALL.answer(),
                Optional.of(new ReplicaCopy(2, "a", "/", 5, 6, null)),
                "001d000000" + "01" + "02000000" + "010061" + "0101002f" + "0500000000000000" + "0600000000000000"
                        + "00");
    }

    @Test
    void theQuestionsAboutDecisionsKeepTheirBytes() {
        assertBytes(Recovery.CALL.request(), new Question.Decisions(7), "0307000000");
        assertBytes(
                Recovery.CALL.request(),
                new Question.Remember(List.of(new Decision(new DecisionRow(new AttemptId(1, 2, 3), List.of(4)), 5))),
                "04" + "01000000" + "01000000" + "0200000000000000" + "0300000000000000" + "0100000004000000"
                        + "0500000000000000");
    }

    @Test
    void theQuestionsHaveTheBytesThatReleasedNodesKnow() {
        assertThat(Recovery.CALL.number()).isEqualTo(98);
        Map.of(new Question.Inspect(7), "0107000000", new Question.Claim(4, "a"), "0204000000010061")
                .forEach((question, hex) -> {
                    byte[] bytes = HexFormat.of().parseHex(hex);
                    assertThat(Recovery.CALL.request().encoder().apply(question))
                            .isEqualTo(bytes);
                    assertThat(Recovery.CALL.request().decoder().apply(bytes)).isEqualTo(question);
                });
    }
}
