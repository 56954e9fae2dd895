package dev.varve.http.net;

import static org.assertj.core.api.Assertions.assertThat;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.buffer.Unpooled;
import io.netty.channel.ChannelFuture;
import io.netty.channel.embedded.EmbeddedChannel;
import java.io.ByteArrayOutputStream;
import java.util.Arrays;
import java.util.Random;
import org.junit.jupiter.api.Test;

class SlicedOutputTest {

    private final SlicedOutput slices = new SlicedOutput();
    private final EmbeddedChannel channel = new EmbeddedChannel(slices);
    private final byte[] large = new byte[1_000_000];

    @Test
    void aLargeBufferLeavesInSlicesAndLaterOutputFollowsIt() {
        new Random(1).nextBytes(large);
        ChannelFuture first = channel.write(Unpooled.wrappedBuffer(large));
        ChannelFuture second = channel.write(Unpooled.wrappedBuffer(new byte[] {7}));

        assertThat(channel.isWritable()).isFalse();
        assertThat(slices.passedBytes()).isLessThanOrEqualTo(128 << 10);
        assertThat(slices.heldBytes()).isEqualTo(large.length + 1);

        channel.flush();
        channel.runPendingTasks();

        ByteArrayOutputStream sent = new ByteArrayOutputStream();
        for (ByteBuf slice = channel.readOutbound(); slice != null; slice = channel.readOutbound()) {
            assertThat(slice.readableBytes()).isLessThanOrEqualTo(64 << 10);
            sent.writeBytes(ByteBufUtil.getBytes(slice));
            slice.release();
        }
        byte[] expected = Arrays.copyOf(large, large.length + 1);
        expected[large.length] = 7;
        assertThat(sent.toByteArray()).isEqualTo(expected);
        assertThat(first.isSuccess() && second.isSuccess()).isTrue();
        assertThat(slices.heldBytes()).isZero();
    }

    @Test
    void aClosedChannelReleasesWhatWaits() {
        ByteBuf bytes = Unpooled.wrappedBuffer(large);
        ChannelFuture written = channel.write(bytes);

        var _ = channel.close();

        assertThat(written.cause()).isNotNull();
        assertThat(bytes.refCnt()).isZero();
        assertThat(slices.heldBytes()).isZero();
    }
}
