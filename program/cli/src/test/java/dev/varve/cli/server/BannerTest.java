package dev.varve.cli.server;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.cli.ExitCode;
import dev.varve.cli.Shell;
import dev.varve.http.options.ServerOptions;
import dev.varve.server.VarveServer;
import io.netty.pkitesting.CertificateBuilder;
import io.netty.pkitesting.X509Bundle;
import java.nio.file.Path;
import java.time.Instant;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class BannerTest {

    @Test
    void itShowsACommandThatWorksWithoutASecret(@TempDir Path directory) throws Exception {
        X509Bundle authority = new CertificateBuilder()
                .subject("CN=authority")
                .setIsCertificateAuthority(true)
                .buildSelfSigned();
        X509Bundle own = new CertificateBuilder().subject("CN=server").buildIssuedBy(authority);
        ServerOptions options = ServerOptions.builder(directory.resolve("data"))
                .http("0.0.0.0", 0)
                .tls(() -> new ServerOptions.Tls(own.getCertificatePathPEM(), own.getPrivateKeyPEM()))
                .build();
        try (VarveServer server = VarveServer.start(options)) {
            String command = Banner.lines(server, Instant.now()).getLast();
            assertThat(command).startsWith("try     varve user add ann --admin --data ");
            Shell shell = new Shell();
            assertThat(shell.run(command.replaceFirst("try +varve ", "").split(" ")))
                    .as(shell.err())
                    .isEqualTo(ExitCode.OK);
            assertThat(shell.out()).startsWith("vrv_");
            command = Banner.lines(server, Instant.now()).getLast();
            assertThat(command).startsWith("try     varve user list --data ");
            assertThat(shell.run(command.replaceFirst("try +varve ", "").split(" ")))
                    .as(shell.err())
                    .isEqualTo(ExitCode.OK);
            assertThat(shell.out()).startsWith("ann ");
        }
    }
}
