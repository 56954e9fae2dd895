package dev.varve.http;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.http.options.ClusterSettings;
import dev.varve.http.options.ServerOptions;
import dev.varve.replication.members.NodeCertificate;
import io.netty.pkitesting.CertificateBuilder;
import io.netty.pkitesting.CertificateBuilder.Algorithm;
import io.netty.pkitesting.X509Bundle;
import java.io.IOException;
import java.util.Arrays;
import java.util.Base64;
import java.util.List;
import javax.net.ssl.X509KeyManager;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

/** Every user of a key takes the formats of docs/manual/security.md. The ports test each in a TLS handshake. */
class KeyFormatsTest {

    private static final String EC_PARAMETERS =
            "-----BEGIN EC PARAMETERS-----\nBggqhkjOPQMBBw==\n-----END EC PARAMETERS-----\n";

    private static X509Bundle authority;
    private static X509Bundle ec;
    private static X509Bundle rsa;

    @BeforeAll
    static void makeKeys() throws Exception {
        authority = new CertificateBuilder()
                .subject("CN=authority")
                .setIsCertificateAuthority(true)
                .buildSelfSigned();
        ec = sign(Algorithm.ecp256);
        rsa = sign(Algorithm.rsa2048);
    }

    private static X509Bundle sign(Algorithm algorithm) throws Exception {
        return new CertificateBuilder().subject("CN=a").algorithm(algorithm).buildIssuedBy(authority);
    }

    /** Returns the key in PKCS#1 or SEC1, which is the content of the third element of PKCS#8. */
    private static String traditional(String type, X509Bundle bundle) {
        byte[] pkcs8 = bundle.getKeyPair().getPrivate().getEncoded();
        int algorithm = content(pkcs8, 0) + 3;
        int key = content(pkcs8, algorithm) + pkcs8[algorithm + 1];
        String body =
                Base64.getMimeEncoder().encodeToString(Arrays.copyOfRange(pkcs8, content(pkcs8, key), pkcs8.length));
        return "-----BEGIN " + type + " PRIVATE KEY-----\n" + body + "\n-----END " + type + " PRIVATE KEY-----\n";
    }

    private static int content(byte[] der, int element) {
        return element + 2 + (der[element + 1] < 0 ? der[element + 1] & 0x7f : 0);
    }

    private static void assertTaken(String certificate, String key) throws IOException {
        ServerOptions.Tls files = new ServerOptions.Tls(certificate, key);
        new HttpCertificate(files).renew(files);
        String trusted = authority.getCertificatePEM();
        NodeCertificate.of("a", certificate, key, trusted).renew(certificate, key, trusted);
        X509KeyManager client = (X509KeyManager) ClientCertificate.keyManagers("--cert", certificate, "--key", key)[0];
        assertThat(client.chooseClientAlias(new String[] {"RSA", "EC", "EdDSA"}, null, null))
                .isNotNull();
        assertThat(files + " " + new ClusterSettings.Tls(certificate, key, trusted))
                .doesNotContain("PRIVATE KEY");
    }

    private static void assertRefused(String certificate, String key, String... words) {
        List<ThrowingCallable> users = List.of(
                () -> new HttpCertificate(new ServerOptions.Tls(certificate, key)),
                () -> NodeCertificate.of("a", certificate, key, authority.getCertificatePEM()),
                () -> ClientCertificate.keyManagers("--tls-cert", certificate, "--tls-key", key));
        for (ThrowingCallable user : users) {
            assertThatThrownBy(user).isInstanceOf(IOException.class).hasMessageContainingAll(words);
        }
    }

    @Test
    void anRsaKeyMayBeInPkcs1OrPkcs8() throws Exception {
        assertTaken(rsa.getCertificatePathPEM(), traditional("RSA", rsa));
        assertTaken(rsa.getCertificatePathPEM(), rsa.getPrivateKeyPEM());
    }

    @Test
    void anEcKeyMayBeInSec1BehindItsParameters() throws Exception {
        assertTaken(ec.getCertificatePathPEM(), EC_PARAMETERS + traditional("EC", ec));
    }

    @Test
    void aKeyMayBeEd25519() throws Exception {
        X509Bundle bundle = sign(Algorithm.ed25519);
        assertTaken(bundle.getCertificatePathPEM(), bundle.getPrivateKeyPEM());
    }

    @Test
    void oneFileMayHoldKeyAndCertificatesInEitherOrder() throws Exception {
        String keyFirst = "Bag Attributes\n" + ec.getPrivateKeyPEM() + "subject=CN = a\n" + ec.getCertificatePathPEM();
        assertTaken(keyFirst, keyFirst);
        String keyLast = ec.getCertificatePathPEM() + traditional("EC", ec);
        assertTaken(keyLast, keyLast);
    }

    @Test
    void pkcs8UnderTheLabelOfAnOlderFormatIsTaken() throws Exception {
        assertTaken(ec.getCertificatePathPEM(), ec.getPrivateKeyPEM().replace("PRIVATE KEY", "EC PRIVATE KEY"));
    }

    @Test
    void anEncryptedKeyIsRefusedWithTheRemedy() throws Exception {
        String pkcs8 = ec.getPrivateKeyPEM().replace("PRIVATE KEY", "ENCRYPTED PRIVATE KEY");
        String sec1 = traditional("EC", ec)
                .replaceFirst(
                        "\n", "\nProc-Type: 4,ENCRYPTED\nDEK-Info: AES-128-CBC,00112233445566778899AABBCCDDEEFF\n\n");
        for (String key : List.of(pkcs8, sec1)) {
            assertRefused(ec.getCertificatePathPEM(), key, "tls-key is encrypted", "openssl pkey");
        }
    }

    @Test
    void wrongFilesAreRefusedWithTheirCause() throws Exception {
        String certificate = ec.getCertificatePathPEM();
        assertRefused(certificate, certificate, "no private key found", "tls-key");
        assertRefused(
                certificate, traditional("EC", sign(Algorithm.ecp256)), "does not belong to the first certificate");
        assertRefused(certificate, traditional("EC", sign(Algorithm.ecp384)), "do not match");
        assertRefused(certificate, traditional("RSA", rsa), "needs an EC key");
        assertRefused(rsa.getCertificatePathPEM(), traditional("EC", ec), "needs an RSA key");
        assertRefused(certificate, ec.getPrivateKeyPEM().substring(0, 60), "damaged");
        assertRefused(certificate + certificate.substring(0, 200), ec.getPrivateKeyPEM(), "tls-cert is damaged");
    }
}
