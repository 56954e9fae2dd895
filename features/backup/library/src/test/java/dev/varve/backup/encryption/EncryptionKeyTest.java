package dev.varve.backup.encryption;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.crypto.tink.subtle.AesGcmHkdfStreaming;
import dev.varve.backup.format.DamagedObjectException;
import dev.varve.sequencer.users.Secret;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.FilterInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.security.GeneralSecurityException;
import java.util.Arrays;
import java.util.Base64;
import java.util.Objects;
import java.util.Random;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

class EncryptionKeyTest {

    private static final int SEGMENT = 65_536;
    private static final int HEADER = 40;
    private static final int TAG = 16;
    private static final byte[] NAME = "0123/files/a".getBytes(UTF_8);

    private final Random random = new Random(1);
    private final String secret = Secret.generate(random);
    private final EncryptionKey key = Objects.requireNonNull(EncryptionKey.parse(secret, random));

    /** The sizes around the ends of the first three segments. */
    static IntStream sizes() {
        return IntStream.concat(
                IntStream.of(0, 1, 1_000),
                IntStream.rangeClosed(1, 3)
                        .map(segments -> segments * (SEGMENT - TAG) - HEADER)
                        .flatMap(full -> IntStream.of(full - 1, full, full + 1)));
    }

    @ParameterizedTest
    @MethodSource("sizes")
    void tinkAndVarveReadEachOthersObjects(int size) throws IOException, GeneralSecurityException {
        byte[] keyBytes = Base64.getUrlDecoder().decode(secret.substring("vrv_12345678_".length()));
        AesGcmHkdfStreaming tink = new AesGcmHkdfStreaming(keyBytes, "HmacSha256", 32, SEGMENT, 0);
        byte[] plain = bytes(size);

        byte[] ours = encrypt(plain);
        assertThat(ours).hasSize((int) tink.expectedCiphertextSize(size));
        assertThat(tink.newDecryptingStream(new ByteArrayInputStream(ours), NAME)
                        .readAllBytes())
                .isEqualTo(plain);

        ByteArrayOutputStream theirs = new ByteArrayOutputStream();
        try (OutputStream out = tink.newEncryptingStream(theirs, NAME)) {
            out.write(plain);
        }
        assertThat(decrypt(key, theirs.toByteArray(), NAME)).isEqualTo(plain);
    }

    @Test
    void aFlippedBitIsFoundInEachByte() throws IOException {
        byte[] object = encrypt(bytes(50));
        for (int at = 0; at < object.length; at++) {
            byte[] changed = object.clone();
            changed[at] ^= (byte) (1 << (at % 8));
            assertDamaged(changed);
        }
    }

    @Test
    void anObjectWithAnotherLengthIsDamaged() throws IOException {
        byte[] object = encrypt(bytes(3 * (SEGMENT - TAG) - HEADER));
        for (int end : new int[] {0, HEADER, HEADER + TAG, SEGMENT, 2 * SEGMENT, 3 * SEGMENT}) {
            for (int length = Math.max(0, end - 1); length <= end + 1; length++) {
                if (length != object.length) {
                    assertDamaged(Arrays.copyOf(object, length));
                }
            }
        }
    }

    @Test
    void swappedSegmentsAreFound() throws IOException {
        byte[] object = encrypt(bytes(4 * SEGMENT));
        byte[] swapped = object.clone();
        System.arraycopy(object, SEGMENT, swapped, 2 * SEGMENT, SEGMENT);
        System.arraycopy(object, 2 * SEGMENT, swapped, SEGMENT, SEGMENT);
        assertDamaged(swapped);
    }

    @Test
    void anObjectNeedsItsKeyAndItsName() throws IOException {
        byte[] object = encrypt(bytes(10));
        EncryptionKey other = Objects.requireNonNull(EncryptionKey.parse(Secret.generate(random), random));
        assertThatThrownBy(() -> decrypt(other, object, NAME)).isInstanceOf(DamagedObjectException.class);
        assertThatThrownBy(() -> decrypt(key, object, "0123/files/b".getBytes(UTF_8)))
                .isInstanceOf(DamagedObjectException.class);
    }

    @Test
    void aStreamThatHasFailedKeepsFailing() throws IOException {
        byte[] object = encrypt(bytes(2 * SEGMENT));
        object[HEADER] ^= 1;
        try (InputStream in = key.decrypt("files/a", new ByteArrayInputStream(object), NAME)) {
            for (int attempt = 0; attempt < 4; attempt++) {
                assertThatThrownBy(in::read).isInstanceOf(DamagedObjectException.class);
            }
        }
    }

    @Test
    void equalContentsGiveDifferentObjects() throws IOException {
        byte[] first = encrypt(new byte[32]);
        byte[] second = encrypt(new byte[32]);
        assertThat(Arrays.copyOfRange(first, HEADER, HEADER + 32))
                .isNotEqualTo(Arrays.copyOfRange(second, HEADER, HEADER + 32));
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "",
                "correct horse battery staple",
                "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef",
                "vrv_abcdefgh_short",
                "vrv_abcdefgh_this is a password of the right length 1234"
            })
    void aPasswordIsNoKey(String text) {
        assertThat(EncryptionKey.parse(text, random)).isNull();
    }

    private byte[] bytes(int size) {
        byte[] bytes = new byte[size];
        random.nextBytes(bytes);
        return bytes;
    }

    /** Writes in parts of random lengths. */
    private byte[] encrypt(byte[] plain) throws IOException {
        ByteArrayOutputStream object = new ByteArrayOutputStream();
        try (OutputStream out = key.encrypt(object, NAME)) {
            for (int at = 0; at < plain.length; ) {
                int count = Math.min(plain.length - at, random.nextInt(2 * SEGMENT));
                out.write(plain, at, count);
                at += count;
            }
        }
        return object.toByteArray();
    }

    /** Reads from a source that returns few bytes at a time, as a socket does. */
    private static byte[] decrypt(EncryptionKey key, byte[] object, byte[] name) throws IOException {
        InputStream source = new FilterInputStream(new ByteArrayInputStream(object)) {
            @Override
            public int read(byte[] bytes, int offset, int length) throws IOException {
                return in.read(bytes, offset, Math.min(length, 1_499));
            }
        };
        try (InputStream in = key.decrypt("files/a", source, name)) {
            return in.readAllBytes();
        }
    }

    private void assertDamaged(byte[] object) {
        assertThatThrownBy(() -> decrypt(key, object, NAME))
                .isInstanceOf(DamagedObjectException.class)
                .hasMessageStartingWith("The object files/a is damaged: ");
    }
}
