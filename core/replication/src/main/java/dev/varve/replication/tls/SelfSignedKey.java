package dev.varve.replication.tls;

import static java.nio.charset.StandardCharsets.US_ASCII;

import java.io.ByteArrayInputStream;
import java.security.GeneralSecurityException;
import java.security.KeyPair;
import java.security.KeyPairGenerator;
import java.security.Signature;
import java.security.cert.CertificateFactory;
import java.security.cert.X509Certificate;
import java.security.spec.ECGenParameterSpec;
import java.util.HexFormat;
import java.util.List;
import javax.security.auth.x500.X500Principal;

/** Creates a P-256 key with a minimal certificate (RFC 5280, 4.1), because the JDK's TLS needs one on a server. */
public final class SelfSignedKey {

    /** The object identifier 1.2.840.10045.4.3.2 (RFC 5758, 3.2). */
    private static final byte[] ECDSA_WITH_SHA_256 = HexFormat.of().parseHex("2a8648ce3d040302");

    private SelfSignedKey() {}

    /** Returns a new key. Its certificate never expires, and proves nothing. */
    public static CertifiedKey generate() {
        try {
            KeyPairGenerator generator = KeyPairGenerator.getInstance("EC");
            generator.initialize(new ECGenParameterSpec("secp256r1"));
            KeyPair pair = generator.generateKeyPair();
            X509Certificate certificate = (X509Certificate) CertificateFactory.getInstance("X.509")
                    .generateCertificate(new ByteArrayInputStream(certificate(pair)));
            return new CertifiedKey(new CertificateChain("", List.of(certificate)), pair.getPrivate());
        } catch (GeneralSecurityException e) {
            throw new IllegalStateException("every Java has ECDSA with P-256", e);
        }
    }

    private static byte[] certificate(KeyPair pair) throws GeneralSecurityException {
        byte[] serial = Der.element(Der.INTEGER, new byte[] {1});
        byte[] algorithm = Der.element(Der.SEQUENCE, Der.element(Der.OBJECT_IDENTIFIER, ECDSA_WITH_SHA_256));
        byte[] name = new X500Principal("CN=varve").getEncoded();
        byte[] validity = Der.element(
                Der.SEQUENCE,
                Der.element(Der.UTC_TIME, "700101000000Z".getBytes(US_ASCII)),
                Der.element(Der.GENERALIZED_TIME, "99991231235959Z".getBytes(US_ASCII)));
        byte[] signed = Der.element(
                Der.SEQUENCE,
                serial,
                algorithm,
                name,
                validity,
                name,
                pair.getPublic().getEncoded());
        Signature signature = Signature.getInstance("SHA256withECDSA");
        signature.initSign(pair.getPrivate());
        signature.update(signed);
        byte[] unusedBits = {0};
        return Der.element(Der.SEQUENCE, signed, algorithm, Der.element(Der.BIT_STRING, unusedBits, signature.sign()));
    }
}
