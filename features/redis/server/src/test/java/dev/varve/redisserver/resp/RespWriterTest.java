package dev.varve.redisserver.resp;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.CompositeByteBuf;
import io.netty.buffer.Unpooled;
import org.junit.jupiter.api.Test;

class RespWriterTest {

    @Test
    void aLargeValueThatWasNotAnnouncedIsNotCopied() {
        String text = "v".repeat(300_000);
        ByteBuf first = Unpooled.buffer().writeBytes("+OK\r\n".getBytes(ISO_8859_1));
        CompositeByteBuf parts = Unpooled.compositeBuffer();
        RespWriter writer = new RespWriter(first, () -> parts.addComponent(true, first), false);

        writer.array(2);
        writer.bulk(text.getBytes(ISO_8859_1));
        writer.integer(7);
        writer.finish();

        assertThat(first.capacity()).isLessThan(1000);
        assertThat(parts.toString(ISO_8859_1).replace(text, "TEXT"))
                .isEqualTo("+OK\r\n*2\r\n$300000\r\nTEXT\r\n:7\r\n");
        assertThat(writer.writtenBytes()).isEqualTo(parts.writerIndex() - 5);
    }
}
