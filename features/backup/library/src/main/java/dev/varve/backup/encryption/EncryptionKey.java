package dev.varve.backup.encryption;

import dev.varve.backup.format.DamagedObjectException;
import dev.varve.backup.repository.ObjectCipher;
import dev.varve.sequencer.users.Secret;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.util.Base64;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/** The key of an encrypted repository: the 32 random bytes at the end of a secret. Thread-safe. */
public final class EncryptionKey implements ObjectCipher {

    /** The length of 32 bytes in base64 without padding. */
    private static final int KEY_CHARACTERS = 43;

    private final byte[] key;
    private final RandomGenerator random;

    private EncryptionKey(byte[] key, RandomGenerator random) {
        this.key = key;
        this.random = random;
    }

    /**
     * Parses what {@code varve secret} prints. Returns null for any other text. A password is no key, because nothing
     * here slows down guessing.
     *
     * @param random makes the salt of each object; it must be thread-safe and cryptographically strong
     */
    public static @Nullable EncryptionKey parse(String secret, RandomGenerator random) {
        if (!Secret.isWellFormed(secret)) {
            return null;
        }
        return new EncryptionKey(
                Base64.getUrlDecoder().decode(secret.substring(secret.length() - KEY_CHARACTERS)), random);
    }

    @Override
    public OutputStream encrypt(OutputStream target, byte[] associatedData) throws IOException {
        byte[] header = SegmentCipher.newHeader(random);
        target.write(header);
        return new EncryptingStream(target, new SegmentCipher(key, header, associatedData));
    }

    @Override
    public InputStream decrypt(String name, InputStream source, byte[] associatedData) throws IOException {
        byte[] header = source.readNBytes(SegmentCipher.HEADER_BYTES);
        if (header.length < SegmentCipher.HEADER_BYTES || header[0] != SegmentCipher.HEADER_BYTES) {
            throw new DamagedObjectException(name, "it does not begin like an encrypted object");
        }
        return new DecryptingStream(name, source, new SegmentCipher(key, header, associatedData));
    }
}
