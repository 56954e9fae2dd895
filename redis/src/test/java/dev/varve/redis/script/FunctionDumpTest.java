package dev.varve.redis.script;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.redis.CommandException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Arrays;
import java.util.HexFormat;
import org.junit.jupiter.api.Test;

class FunctionDumpTest {

    /** A library of 40 times {@code a}, compressed: one literal byte, and a reference to it. */
    private static final byte[] COMPRESSED = HexFormat.of().parseHex("f5c305280061e01e00");

    private static byte[] withFooter(byte[] body) {
        ByteBuffer out = ByteBuffer.allocate(body.length + 10).order(ByteOrder.LITTLE_ENDIAN);
        out.put(body).putShort((short) 12);
        return out.putLong(FunctionDump.crc(out.array(), out.position())).array();
    }

    @Test
    void theChecksumIsThatOfRedis() {
        assertThat(FunctionDump.crc("123456789".getBytes(US_ASCII), 9)).isEqualTo(0xe9c6d914c4b8d9caL);
    }

    @Test
    void aChangedOrTruncatedPayloadIsRefused() {
        byte[] payload = withFooter(COMPRESSED);
        assertThat(FunctionDump.decode(payload)).containsExactly("a".repeat(40).getBytes(US_ASCII));

        for (int i = 0; i < payload.length; i++) {
            byte[] truncated = Arrays.copyOf(payload, i);
            byte[] changed = payload.clone();
            changed[i] ^= 1;
            assertThatThrownBy(() -> FunctionDump.decode(truncated)).hasMessageContaining("checksum");
            assertThatThrownBy(() -> FunctionDump.decode(changed)).hasMessageContaining("checksum");
        }
    }

    @Test
    void anyByteUnderARightChecksumGivesLibrariesOrARefusal() {
        for (int at = 0; at < COMPRESSED.length; at++) {
            for (int value = 0; value < 256; value++) {
                byte[] body = COMPRESSED.clone();
                body[at] = (byte) value;
                try {
                    FunctionDump.decode(withFooter(body));
                } catch (CommandException e) {
                    assertThat(e.reply()).startsWith("ERR ");
                }
            }
        }
    }

    @Test
    void aLengthIsCheckedBeforeItIsAllocated() {
        byte[] payload = withFooter(HexFormat.of().parseHex("f5c302807fffffff0061"));

        assertThatThrownBy(() -> FunctionDump.decode(payload)).hasMessageContaining("the limit is");
    }
}
