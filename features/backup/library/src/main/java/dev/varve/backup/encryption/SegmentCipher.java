package dev.varve.backup.encryption;

import java.nio.ByteBuffer;
import java.security.GeneralSecurityException;
import java.util.Arrays;
import java.util.random.RandomGenerator;
import javax.crypto.AEADBadTagException;
import javax.crypto.Cipher;
import javax.crypto.KDF;
import javax.crypto.SecretKey;
import javax.crypto.spec.GCMParameterSpec;
import javax.crypto.spec.HKDFParameterSpec;

/**
 * Encrypts or decrypts the segments of one object, in their order.
 *
 * <pre>
 * object  = header segment+
 * header  = length (1 byte, 40)  salt (32)  nonce prefix (7)
 * segment = AES-256-GCM ciphertext  tag (16)
 * key     = HKDF-SHA256(the repository's key, salt, info = associated data)
 * nonce   = nonce prefix  index of the segment (4, big-endian)  1 for the last segment, otherwise 0 (1)
 * </pre>
 *
 * <p>Each segment but the last ends at a multiple of 64 KiB in the object. The index in the nonce exposes reordered
 * segments, and the last byte exposes a truncated object. See Hoang, Reyhanitabar, Rogaway, Vizár: Online
 * Authenticated-Encryption and its Nonce-Reuse Misuse-Resistance, 2015.
 */
final class SegmentCipher {

    static final int SEGMENT_BYTES = 64 << 10;
    static final int TAG_BYTES = 16;

    private static final int KEY_BYTES = 32;
    private static final int PREFIX_BYTES = 7;
    private static final int NONCE_BYTES = PREFIX_BYTES + Integer.BYTES + 1;

    static final int HEADER_BYTES = 1 + KEY_BYTES + PREFIX_BYTES;

    private final SecretKey key;
    private final Cipher cipher;
    private final ByteBuffer nonce = ByteBuffer.allocate(NONCE_BYTES);
    private int index;

    SegmentCipher(byte[] repositoryKey, byte[] header, byte[] associatedData) {
        byte[] salt = Arrays.copyOfRange(header, 1, 1 + KEY_BYTES);
        nonce.put(header, 1 + KEY_BYTES, PREFIX_BYTES);
        try {
            key = KDF.getInstance("HKDF-SHA256")
                    .deriveKey(
                            "AES",
                            HKDFParameterSpec.ofExtract()
                                    .addIKM(repositoryKey)
                                    .addSalt(salt)
                                    .thenExpand(associatedData, KEY_BYTES));
            cipher = Cipher.getInstance("AES/GCM/NoPadding");
        } catch (GeneralSecurityException e) {
            throw new IllegalStateException("the Java runtime lacks HKDF-SHA256 or AES-GCM", e);
        }
    }

    /** Returns the header of a new object. */
    static byte[] newHeader(RandomGenerator random) {
        byte[] header = new byte[HEADER_BYTES];
        random.nextBytes(header);
        header[0] = HEADER_BYTES;
        return header;
    }

    /** Returns the length of the next segment with its tag, unless it is the last. */
    int nextSegmentBytes() {
        return index == 0 ? SEGMENT_BYTES - HEADER_BYTES : SEGMENT_BYTES;
    }

    /** Encrypts the next segment, and returns its length. */
    int encrypt(byte[] plain, int length, boolean last, byte[] segment) {
        try {
            return next(Cipher.ENCRYPT_MODE, last).doFinal(plain, 0, length, segment);
        } catch (GeneralSecurityException e) {
            throw new IllegalStateException("AES-GCM cannot encrypt a segment", e);
        }
    }

    /** Decrypts the next segment, and returns the length of its plaintext, or -1 if it is not authentic. */
    int decrypt(byte[] segment, int length, boolean last, byte[] plain) {
        try {
            return length < TAG_BYTES ? -1 : next(Cipher.DECRYPT_MODE, last).doFinal(segment, 0, length, plain);
        } catch (AEADBadTagException e) {
            return -1;
        } catch (GeneralSecurityException e) {
            throw new IllegalStateException("AES-GCM cannot decrypt a segment", e);
        }
    }

    private Cipher next(int mode, boolean last) throws GeneralSecurityException {
        nonce.putInt(PREFIX_BYTES, index).put(NONCE_BYTES - 1, (byte) (last ? 1 : 0));
        index = Math.incrementExact(index); // A nonce must never repeat. This limits an object to 128 TiB.
        cipher.init(mode, key, new GCMParameterSpec(TAG_BYTES * Byte.SIZE, nonce.array()));
        return cipher;
    }
}
