package dev.varve.sharding.protocol;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.sequencer.shards.AttemptId;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sequencer.shards.Intake;
import dev.varve.sequencer.shards.Merge;
import dev.varve.sequencer.shards.MergePlan;
import dev.varve.sequencer.shards.PreparedRow;
import dev.varve.sequencer.shards.Slice;
import dev.varve.storage.KeyRange;
import dev.varve.storage.format.FrameEncoder;
import dev.varve.storage.format.FrameKind;
import dev.varve.storage.format.Frames;
import dev.varve.storage.format.LostSpans;
import java.nio.ByteBuffer;
import java.util.HexFormat;
import java.util.List;
import org.junit.jupiter.api.Test;

class MergeMessagesTest {

    private final Descriptor target = new Descriptor(4, 2, new KeyRange(null, bytes("m")), 1, List.of());
    private final Descriptor source = new Descriptor(5, 1, new KeyRange(bytes("m"), bytes("p")), 4, List.of());
    private final Merge merge = target.mergeWith(source, 9);

    private static byte[] bytes(String text) {
        return text.getBytes(UTF_8);
    }

    private static String hex(byte[] bytes) {
        return HexFormat.of().formatHex(bytes);
    }

    @Test
    void aPreparedRowFreezesTheSourceUntilItsFinishIsVisible() {
        AttemptId attempt = new AttemptId(4, 1, 1);
        byte[] key = PreparedRow.key(attempt);
        Descriptor retired = source.retiredAsSource(merge);
        byte[] value = new PreparedRow(attempt, List.of(), List.of(source.range()), Slice.EMPTY, retired).encode();
        PreparedKeys prepared = new PreparedKeys(() -> 0);

        prepared.add(PreparedRow.decodeLocks(key, ByteBuffer.wrap(value)));
        FrameEncoder finish = new FrameEncoder(0).add(FrameKind.DELETE, true, Frames.SYSTEM, key, new byte[0]);
        Slice.forEach(finish.payload(), prepared::applying);
        assertThat(prepared.frozen()).isEqualTo(retired);
        prepared.published(1);
        assertThat(prepared.frozen()).isNull();
    }

    @Test
    void theBytesOfAPageAndItsRequestStayAsTheyAre() {
        MergePlan plan = new MergePlan(3, 9, 2, source, 1);
        Intake.Position position = new Intake.Position(5, 6, bytes("n"));
        String positionBytes = "0000000000000005" + "0000000000000006" + "000000016e";
        Slice changes = Slice.of(source.addTo(new FrameEncoder(0)), false);
        byte[] request = new PageRequest(plan, position, 7).encode();
        byte[] page =
                new PageReply.Page(changes, position, true, 7, new PageReply.Needs(9, 10, 11, LostSpans.NONE)).encode();

        assertThat(hex(request)).isEqualTo(hex(plan.encode()) + positionBytes + "0000000000000007");
        assertThat(hex(page))
                .isEqualTo("01" + positionBytes + "01" + "0000000000000007" + "00000009" + "000000000000000a"
                        + "000000000000000b" + "00000034" + hex(changes.frames()));
        assertThat(PageRequest.decode(request).encode()).isEqualTo(request);
        assertThat(PageReply.Page.decode(page).encode()).isEqualTo(page);
        page[page.length - 1]++;
        assertThatThrownBy(() -> PageReply.Page.decode(page)).hasMessageContaining("checksum");
    }

    @Test
    void plansAndStatusesTravel() {
        MergePlan plan = new MergePlan(3, 9, 2, source, 1);
        MergeStatus status = new MergeStatus(MergeStatus.State.READY, 1, 2, "slow");

        assertThat(MergePlan.decode(plan.encode())).isEqualTo(plan);
        assertThat(MergeStatus.decode(status.encode())).isEqualTo(status);
    }
}
