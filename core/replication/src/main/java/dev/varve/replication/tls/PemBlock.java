package dev.varve.replication.tls;

import java.util.Base64;
import java.util.List;
import java.util.regex.Pattern;

/**
 * One block of a PEM file (RFC 7468).
 *
 * @param label the words after {@code BEGIN}, such as {@code CERTIFICATE}
 * @param body the text between the first and the last line
 */
record PemBlock(String label, String body) {

    private static final Pattern BLOCK =
            Pattern.compile("-----BEGIN ([A-Z0-9 ]+)-----(.*?)(?:-----END |\\z)", Pattern.DOTALL);

    /** Returns the blocks whose label ends with the given words. Other blocks and the text between them are skipped. */
    static List<PemBlock> find(String pem, String labelEnd) {
        return BLOCK.matcher(pem)
                .results()
                .map(found -> new PemBlock(found.group(1), found.group(2)))
                .filter(block -> block.label.endsWith(labelEnd))
                .toList();
    }

    /** PKCS#8 marks encryption in the label, and the older formats of OpenSSL in a header. */
    boolean isEncrypted() {
        return label.startsWith("ENCRYPTED") || body.contains("Proc-Type: 4,ENCRYPTED");
    }

    /**
     * Decodes the body.
     *
     * @throws IllegalArgumentException if it is not Base64
     */
    byte[] bytes() {
        return Base64.getMimeDecoder().decode(body);
    }

    @Override
    public String toString() {
        return label; // The body may be a secret.
    }
}
