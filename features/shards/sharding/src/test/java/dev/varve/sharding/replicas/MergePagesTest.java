package dev.varve.sharding.replicas;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.replication.rpc.Codec;
import dev.varve.sequencer.shards.Intake;
import dev.varve.sequencer.shards.Slice;
import dev.varve.sharding.protocol.PageReply.Needs;
import dev.varve.sharding.protocol.PageReply.Page;
import dev.varve.storage.format.FrameEncoder;
import dev.varve.storage.format.Frames;
import dev.varve.storage.format.LostSpans;
import dev.varve.storage.format.RevisionGap;
import java.util.List;
import org.junit.jupiter.api.Test;

class MergePagesTest {

    @Test
    void anAnswerHasTheBytesOfItsPage() {
        FrameEncoder frames = new FrameEncoder(0).put(true, Frames.USER, new byte[] {1}, new byte[300_000], 5, 0, 3);
        Needs needs = new Needs(10, 5, 4, new LostSpans(List.of(new RevisionGap(2, 3, RevisionGap.RESTART))));
        Page page = new Page(Slice.of(frames, false), Intake.Position.START, true, 7, needs);
        Codec<Page> codec = MergePages.PAGE.answer();

        byte[] bytes = codec.encoder().apply(page);

        assertThat(bytes).isEqualTo(Codec.BYTES.orFailure().encoder().apply(page.encode()));
        Page read = codec.decoder().apply(bytes);
        assertThat(read.encode()).isEqualTo(page.encode());
        assertThat(read.needs()).isEqualTo(needs);
        assertThat(read.changes().addTo(new FrameEncoder(0)).payload()).isEqualTo(frames.payload());
    }

    @Test
    void aWriteIsNotCopiedForTheFramesBehindALargeValue() {
        FrameEncoder frames = new FrameEncoder(0).put(true, Frames.USER, new byte[] {1}, new byte[300_000], 0, 0);
        FrameEncoder write = Slice.of(frames, false).addTo(new FrameEncoder(0));
        byte[] array = write.payload().array();

        write.put(false, Frames.SYSTEM, new byte[] {2}, new byte[100], 0, 0);

        assertThat(write.payload().array()).isSameAs(array);
    }
}
