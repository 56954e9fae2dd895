package dev.varve.systemtests.requests;

import dev.varve.http.options.ServerOptions;
import io.netty.pkitesting.CertificateBuilder;
import io.netty.pkitesting.X509Bundle;
import java.time.Duration;
import java.time.Instant;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManagerFactory;

/** A certificate for servers, and the context of clients that trust it. */
record Certificate(ServerOptions.Tls files, SSLContext trusting) {

    static Certificate create() throws Exception {
        X509Bundle signed = new CertificateBuilder()
                .subject("CN=localhost")
                .addSanDnsName("localhost")
                .notAfter(Instant.now().plus(Duration.ofDays(90)))
                .setIsCertificateAuthority(true)
                .buildSelfSigned();
        TrustManagerFactory trust = TrustManagerFactory.getInstance("PKIX");
        trust.init(signed.toKeyStore(new char[0]));
        SSLContext trusting = SSLContext.getInstance("TLS");
        trusting.init(null, trust.getTrustManagers(), null);
        return new Certificate(
                new ServerOptions.Tls(signed.getCertificatePathPEM(), signed.getPrivateKeyPEM()), trusting);
    }
}
