package dev.varve.replication.transport;

import com.google.protobuf.ByteString;
import java.nio.charset.StandardCharsets;
import java.security.InvalidKeyException;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import javax.crypto.Mac;
import javax.crypto.spec.SecretKeySpec;

/**
 * The secret that all nodes of a cluster share. A node proves that it knows the secret with an HMAC-SHA-256 (RFC 2104)
 * of what both sides have sent, which includes a random number from each side. So a proof is worthless on another
 * connection, for another node, and in the other direction. While the secret is being changed, a node has two: see
 * {@link #parse}. Thread-safe.
 */
final class ClusterSecret {

    /** Size of a proof, and of the random numbers. */
    static final int BYTES = 32;

    /** Minimum length of a secret in characters. */
    static final int CHARACTERS_MIN = 16;

    /** Starts the second secret of a file. A line break alone cannot, because a secret may have several lines. */
    private static final Pattern SECOND = Pattern.compile("^[ \\t]*also-accept:", Pattern.MULTILINE);

    private static final String MARK = "\uFEFF";
    private static final String ALGORITHM = "HmacSHA256";

    private final SecretKeySpec key;
    private final boolean hasMark;

    /** The side of a connection that gives a proof. */
    enum Side {
        CALLER("varve caller"),
        CALLEE("varve callee");

        private final String label;

        Side(String label) {
            this.label = label;
        }
    }

    /**
     * Creates the secret.
     *
     * @throws IllegalArgumentException if it is shorter than {@value #CHARACTERS_MIN} characters
     */
    private static ClusterSecret of(String secret) {
        if (secret.length() < CHARACTERS_MIN) {
            throw new IllegalArgumentException("a cluster secret (--cluster-secret-file) has " + secret.length()
                    + " characters, but must have " + CHARACTERS_MIN
                    + " or more. Create a random one: openssl rand -base64 32");
        }
        return new ClusterSecret(secret);
    }

    ClusterSecret(String secret) {
        this.key = new SecretKeySpec(secret.getBytes(StandardCharsets.UTF_8), ALGORITHM);
        this.hasMark = secret.contains(MARK);
    }

    /** Returns whether the secret has a byte order mark. */
    boolean hasMark() {
        return hasMark;
    }

    /**
     * Returns the one or two secrets of a file, and then their other {@linkplain #spellings spellings}. A node calls
     * with the first, and accepts callers with any.
     *
     * @throws IllegalArgumentException if there are more, or one is too short
     */
    static List<ClusterSecret> parse(String text) {
        String[] secrets = SECOND.split(text, -1);
        if (secrets.length > 2) {
            throw new IllegalArgumentException("the file of --cluster-secret-file has " + (secrets.length - 1)
                    + " lines that start with 'also-accept:', but at most one is allowed");
        }
        List<String> given = Stream.of(secrets).map(String::strip).toList();
        Stream<String> others = given.stream().flatMap(ClusterSecret::spellings).filter(each -> !given.contains(each));
        return Stream.concat(
                        given.stream().map(ClusterSecret::of), others.distinct().map(ClusterSecret::new))
                .toList();
    }

    /**
     * Returns a secret as editors save it: with and without a byte order mark, and with either kind of line end. A node
     * still calls with the spelling of its own file, since that is the only one that a node of 0.6.0 accepts.
     */
    private static Stream<String> spellings(String secret) {
        String plain = secret.replace(MARK, "").strip().replace("\r\n", "\n");
        return Stream.of(plain, plain.replace("\n", "\r\n")).flatMap(each -> Stream.of(each, MARK + each));
    }

    /**
     * Returns the proof that a side knows the secret.
     *
     * @param caller the caller's hello, which contains its random number
     * @param challenge the callee's random number, {@value #BYTES} bytes
     * @param callee the callee's hello. It is not known yet when the caller gives its proof; the caller's own hello
     *     takes its place
     * @param binding that of the connection's {@link SecretTls}; empty without it
     */
    ByteString proof(Side side, Hello caller, ByteString challenge, Hello callee, ByteString binding) {
        try {
            Mac mac = Mac.getInstance(ALGORITHM);
            mac.init(key);
            // Each part is delimited, so two different conversations never give the same bytes.
            mac.update(side.label.getBytes(StandardCharsets.US_ASCII));
            mac.update(challenge.toByteArray());
            mac.update(caller.encodeProven());
            mac.update(callee.withToken(ByteString.EMPTY).encodeProven());
            if (caller.lane() != Lane.ROOT) { // A connection ends the earlier one of its lane.
                mac.update((byte) caller.lane().code());
            }
            mac.update(binding.toByteArray());
            return ByteString.copyFrom(mac.doFinal());
        } catch (NoSuchAlgorithmException | InvalidKeyException e) {
            throw new IllegalStateException("every Java has " + ALGORITHM, e);
        }
    }

    /** Checks a proof from the other side in constant time. */
    boolean isProven(
            ByteString given, Side side, Hello caller, ByteString challenge, Hello callee, ByteString binding) {
        return MessageDigest.isEqual(
                given.toByteArray(),
                proof(side, caller, challenge, callee, binding).toByteArray());
    }
}
