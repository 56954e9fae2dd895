package dev.varve.storage.format;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.Random;
import java.util.function.IntFunction;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

class CodecTest {

    private static byte[] halfRandom(int length) {
        byte[] bytes = new byte[length];
        new Random(length).nextBytes(bytes);
        Arrays.fill(bytes, 0, length / 2, (byte) 7);
        return bytes;
    }

    private static byte[] compressed(Codec codec, byte[] source) {
        byte[] target = new byte[3 + codec.maxCompressedBytes(source.length)];
        int length = codec.compress(source, 0, source.length, target, 3);
        return Arrays.copyOfRange(target, 3, 3 + length);
    }

    @ParameterizedTest
    @EnumSource
    void whatIsCompressedComesBack(Codec codec) throws Exception {
        for (int length : new int[] {100, 1024, 100_000}) {
            byte[] source = halfRandom(length);
            byte[] compressed = compressed(codec, source);
            assertThat(compressed.length).isBetween(length / 2, length * 7 / 8);
            assertThat(codec.decompress(compressed, 0, compressed.length, length))
                    .isEqualTo(source);
        }
    }

    @ParameterizedTest
    @EnumSource
    void whatIsCompressedThoroughlyComesBackAndNoiseIsLeftAlone(Codec codec) throws Exception {
        for (int length : new int[] {100, 2047, 2048, 100_000, 256 << 10, (256 << 10) + 1}) {
            byte[] source = halfRandom(length + 5);
            byte[] target = new byte[3 + codec.maxCompressedBytes(length)];
            int stored = codec.compressThoroughly(source, 5, length, target, 3);
            assertThat(codec.decompress(target, 3, stored, length))
                    .isEqualTo(Arrays.copyOfRange(source, 5, length + 5));
            new Random(1).nextBytes(source);
            assertThat(codec.compressThoroughly(source, 5, length, target, 3)).isZero();
        }
    }

    @ParameterizedTest
    @EnumSource
    void buffersThatBeginWithinAnArrayAreRestoredWhereTheyBegin(Codec codec) throws Exception {
        byte[] source = halfRandom(1024);
        byte[] compressed = compressed(codec, source);
        ByteBuffer stored = ByteBuffer.allocate(7 + compressed.length).put(7, compressed);
        ByteBuffer target = ByteBuffer.allocate(5 + source.length);
        codec.decompress(stored.slice(4, 3 + compressed.length), 3, compressed.length, target.slice(5, source.length));
        assertThat(Arrays.copyOfRange(target.array(), 5, target.capacity())).isEqualTo(source);
    }

    @ParameterizedTest
    @EnumSource
    void memoryOutsideTheHeapIsRestoredLikeArrays(Codec codec) throws Exception {
        byte[] source = halfRandom(1024);
        byte[] compressed = compressed(codec, source);
        List<IntFunction<ByteBuffer>> kinds = List.of(ByteBuffer::allocate, ByteBuffer::allocateDirect);
        for (IntFunction<ByteBuffer> kindOfSource : kinds) {
            for (IntFunction<ByteBuffer> kindOfTarget : kinds) {
                ByteBuffer stored = kindOfSource.apply(3 + compressed.length).put(3, compressed);
                ByteBuffer target = kindOfTarget.apply(source.length);
                codec.decompress(stored, 3, compressed.length, target);
                assertThat(target).isEqualTo(ByteBuffer.wrap(source));
            }
        }
    }

    @Test
    void aFrameOfTheToolZstdIsRead() throws Exception {
        byte[] frame = HexFormat.of().parseHex("28b52ffd00586d00003076617276652001001bb41401");
        assertThat(Codec.ZSTD.decompress(frame, 0, frame.length, 84)).asString().isEqualTo("varve ".repeat(14));
    }

    @ParameterizedTest
    @EnumSource
    void whatSavesLessThanAnEighthIsLeftAlone(Codec codec) throws Exception {
        byte[] random = new byte[1000];
        new Random(1).nextBytes(random);
        assertThat(compressed(codec, random)).isEmpty();
        assertThat(compressed(codec, new byte[0])).isEmpty();
        Arrays.fill(random, 0, 100, (byte) 0);
        assertThat(compressed(codec, random)).as("a tenth").isEmpty();
        Arrays.fill(random, 0, 200, (byte) 0);
        assertThat(compressed(codec, random)).as("a fifth").isNotEmpty();
    }

    @ParameterizedTest
    @EnumSource
    void bytesThatStandForAnotherLengthAreRefused(Codec codec) throws Exception {
        byte[] compressed = compressed(codec, halfRandom(1024));
        for (int length : new int[] {-1, 0, 1023, 1025, 100_000}) {
            assertThatThrownBy(() -> codec.decompress(compressed, 0, compressed.length, length))
                    .isInstanceOf(IllegalArgumentException.class);
        }
    }

    @ParameterizedTest
    @EnumSource
    void aWildLengthAllocatesNothing(Codec codec) throws Exception {
        byte[] compressed = compressed(codec, halfRandom(1024));
        assertThatThrownBy(() -> codec.decompress(compressed, 0, compressed.length, Integer.MAX_VALUE))
                .isInstanceOf(IllegalArgumentException.class)
                .hasMessageContaining("cannot expand to");
    }

    @ParameterizedTest
    @EnumSource
    void arbitraryBytesAreRefusedOrStandForAsManyAsWereAskedFor(Codec codec) throws Exception {
        Random random = new Random(5);
        byte[] valid = compressed(codec, halfRandom(200));
        for (int i = 0; i < 20_000; i++) {
            byte[] bytes = i % 2 == 0 ? valid.clone() : new byte[1 + random.nextInt(60)];
            if (i % 2 == 0) {
                bytes[random.nextInt(bytes.length)] = (byte) random.nextInt();
            } else {
                random.nextBytes(bytes);
            }
            int length = i % 4 == 0 ? 200 : random.nextInt(300);
            try {
                assertThat(codec.decompress(bytes, 0, bytes.length, length)).hasSize(length);
            } catch (IllegalArgumentException e) {
                assertThat(e).hasMessageNotContaining("null");
            }
        }
    }
}
