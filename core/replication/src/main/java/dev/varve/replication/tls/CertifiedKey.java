package dev.varve.replication.tls;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.security.GeneralSecurityException;
import java.security.KeyFactory;
import java.security.KeyStore;
import java.security.PrivateKey;
import java.security.PublicKey;
import java.security.Signature;
import java.security.cert.Certificate;
import java.security.spec.InvalidKeySpecException;
import java.security.spec.PKCS8EncodedKeySpec;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import javax.net.ssl.KeyManagerFactory;

/**
 * A certificate chain with the private key of its first certificate. The key may be in PKCS#8 (RFC 5208), PKCS#1 (RFC
 * 8017) or SEC1 (RFC 5915), and may share a file with the certificates. Immutable.
 */
public final class CertifiedKey {

    /** A signature algorithm for each type of key. The TLS handshake checks the rare other types. */
    private static final Map<String, String> SIGNATURES =
            Map.of("RSA", "SHA256withRSA", "EC", "SHA256withECDSA", "EdDSA", "EdDSA");

    private final CertificateChain chain;
    private final PrivateKey key;

    CertifiedKey(CertificateChain chain, PrivateKey key) {
        this.chain = chain;
        this.key = key;
    }

    /**
     * Reads the key of a chain from a file in PEM format.
     *
     * @param option the option that names the file, for error messages
     * @throws IOException if the file has no key, or the key is encrypted or belongs to another certificate
     */
    public static CertifiedKey parse(CertificateChain chain, String option, String pem) throws IOException {
        List<PemBlock> blocks = PemBlock.find(pem, "PRIVATE KEY");
        if (blocks.isEmpty()) {
            throw new IOException("no private key found in the file of " + option
                    + ": it needs a PEM block such as 'BEGIN PRIVATE KEY'");
        }
        PemBlock block = blocks.getFirst();
        if (block.isEncrypted()) {
            throw new IOException("the key of " + option + " is encrypted, but Varve cannot ask for a password."
                    + " Decrypt it: openssl pkey -in ENCRYPTED.key -out PLAIN.key");
        }
        PublicKey certified = chain.first().getPublicKey();
        String mismatch = "the files of " + chain.option() + " and " + option + " do not match: ";
        try {
            PrivateKey key = decode(block.bytes(), certified);
            if (!isPair(key, certified)) {
                throw new IOException(mismatch + "the key does not belong to the first certificate, "
                        + chain.first().getSubjectX500Principal());
            }
            return new CertifiedKey(chain, key);
        } catch (GeneralSecurityException | IllegalArgumentException e) {
            throw new IOException(
                    mismatch + "the first certificate needs an " + certified.getAlgorithm() + " key in PKCS#8, PKCS#1"
                            + " or SEC1, but the " + block.label() + " is of another kind, or damaged",
                    e);
        }
    }

    /** Ignores the label of the block, because some tools write PKCS#8 under the label of an older format. */
    private static PrivateKey decode(byte[] bytes, PublicKey certified) throws GeneralSecurityException {
        KeyFactory factory = KeyFactory.getInstance(certified.getAlgorithm());
        try {
            return factory.generatePrivate(new PKCS8EncodedKeySpec(bytes));
        } catch (InvalidKeySpecException notPkcs8) {
            // The JDK reads only PKCS#8, which is a version and an algorithm around a key in PKCS#1 or SEC1.
            byte[] version = Der.element(Der.INTEGER, new byte[] {0});
            return factory.generatePrivate(new PKCS8EncodedKeySpec(
                    Der.element(Der.SEQUENCE, version, algorithm(certified), Der.element(Der.OCTET_STRING, bytes))));
        }
    }

    /** Returns the AlgorithmIdentifier of a key: the first element of its SubjectPublicKeyInfo (RFC 5280, 4.1). */
    private static byte[] algorithm(PublicKey key) {
        ByteBuffer in = ByteBuffer.wrap(key.getEncoded());
        readHeader(in);
        int start = in.position();
        int length = readHeader(in);
        return Arrays.copyOfRange(in.array(), start, in.position() + length);
    }

    /** Reads the tag and the length of a DER element, and returns the length. */
    private static int readHeader(ByteBuffer in) {
        in.get();
        int first = in.get();
        if (first >= 0) {
            return first;
        }
        int length = 0;
        for (int i = 0; i < (first & 0x7f); i++) {
            length = length << 8 | Byte.toUnsignedInt(in.get());
        }
        return length;
    }

    private static boolean isPair(PrivateKey key, PublicKey certified) throws GeneralSecurityException {
        String algorithm = SIGNATURES.get(certified.getAlgorithm());
        if (algorithm == null) {
            return true;
        }
        Signature signature = Signature.getInstance(algorithm);
        signature.initSign(key);
        signature.update((byte) 1);
        byte[] signed = signature.sign();
        signature.initVerify(certified);
        signature.update((byte) 1);
        return signature.verify(signed);
    }

    /** Returns the source of the certificate and the key for either side of a TLS connection. */
    public KeyManagerFactory keyManagers() {
        try {
            char[] password = {};
            // This store stays in memory. PKCS12 would delay the start by deriving a key from the password.
            KeyStore store = KeyStore.getInstance("JKS");
            store.load(null, null);
            store.setKeyEntry("key", key, password, chain.certificates().toArray(Certificate[]::new));
            KeyManagerFactory factory = KeyManagerFactory.getInstance(KeyManagerFactory.getDefaultAlgorithm());
            factory.init(store, password);
            return factory;
        } catch (GeneralSecurityException | IOException e) {
            throw new IllegalStateException("cannot put a valid key into a key store", e);
        }
    }
}
