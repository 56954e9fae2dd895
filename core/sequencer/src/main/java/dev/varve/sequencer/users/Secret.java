package dev.varve.sequencer.users;

import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.Base64;
import java.util.random.RandomGenerator;

/**
 * A secret of a user, as the store keeps it: nobody can read the secret back. As text, a secret has
 * {@value #CHARACTERS} characters: {@code vrv_}, an id of {@value #ID_CHARACTERS} characters, {@code _}, and 32 random
 * bytes in base64url.
 *
 * @param id the characters of the id, one in each byte
 * @param hash the SHA-256 of the whole text
 * @param createdMicros when it was created, in cluster time
 * @param expiresMicros until when it is valid, in cluster time; 0 for ever
 */
@SuppressWarnings("ArrayRecordComponent") // Never compared.
public record Secret(long id, byte[] hash, long createdMicros, long expiresMicros) {

    /** The length of a secret. */
    public static final int CHARACTERS = 56;

    static final int ID_CHARACTERS = 8;

    private static final String BEGIN = "vrv_";
    private static final int ID_END = BEGIN.length() + ID_CHARACTERS;
    private static final int RANDOM_BYTES = 32;
    private static final String ID_ALPHABET = "abcdefghijklmnopqrstuvwxyz0123456789";

    /** Returns a new secret as text. */
    public static String generate(RandomGenerator random) {
        StringBuilder text = new StringBuilder(CHARACTERS).append(BEGIN);
        for (int i = 0; i < ID_CHARACTERS; i++) {
            text.append(ID_ALPHABET.charAt(random.nextInt(ID_ALPHABET.length())));
        }
        byte[] bytes = new byte[RANDOM_BYTES];
        random.nextBytes(bytes);
        return text.append('_')
                .append(Base64.getUrlEncoder().withoutPadding().encodeToString(bytes))
                .toString();
    }

    /** Returns whether a text has the form of a secret. */
    public static boolean isWellFormed(String text) {
        if (text.length() != CHARACTERS || !text.startsWith(BEGIN) || text.charAt(ID_END) != '_') {
            return false;
        }
        for (int i = BEGIN.length(); i < CHARACTERS; i++) {
            char c = text.charAt(i);
            boolean plain = (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9');
            boolean random = plain || (c >= 'A' && c <= 'Z') || c == '-' || c == '_';
            if (i < ID_END ? !plain : !random) {
                return false;
            }
        }
        return true;
    }

    /** Returns the id of a well-formed secret. */
    public static long id(String text) {
        return idOf(text.substring(BEGIN.length(), ID_END));
    }

    /**
     * Returns the number that stands for an id of {@value #ID_CHARACTERS} characters; 0, which is no id, for others.
     */
    public static long idOf(String characters) {
        if (characters.length() != ID_CHARACTERS) {
            return 0;
        }
        long id = 0;
        for (int i = 0; i < ID_CHARACTERS; i++) {
            id = id << Byte.SIZE | (characters.charAt(i) & 0xff);
        }
        return id;
    }

    /** Returns the id as text. */
    public static String text(long id) {
        StringBuilder text = new StringBuilder(ID_CHARACTERS);
        for (int shift = Long.SIZE - Byte.SIZE; shift >= 0; shift -= Byte.SIZE) {
            text.append((char) (id >>> shift & 0xff));
        }
        return text.toString();
    }

    /** Returns the SHA-256 of a secret. */
    public static byte[] hash(String text) {
        try {
            return MessageDigest.getInstance("SHA-256").digest(text.getBytes(StandardCharsets.ISO_8859_1));
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException("every Java has SHA-256", e);
        }
    }

    /** Returns whether the secret has expired at a point in cluster time. */
    public boolean isExpired(long nowMicros) {
        return expiresMicros != 0 && nowMicros >= expiresMicros;
    }
}
