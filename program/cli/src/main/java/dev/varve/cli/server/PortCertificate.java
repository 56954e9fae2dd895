package dev.varve.cli.server;

import dev.varve.cli.CredentialFile;
import dev.varve.cli.Usage;
import dev.varve.http.options.ServerOptions;
import java.nio.file.Path;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** The options for TLS between clients and the server. */
final class PortCertificate {

    @Option(
            names = "--tls-cert",
            paramLabel = "FILE",
            description = "Certificate (PEM) of the HTTP port, followed by the intermediate ones. The port then takes"
                    + " only TLS; with --insecure also plain HTTP.")
    private @Nullable Path certificate;

    @Option(
            names = "--tls-key",
            paramLabel = "FILE",
            description = "Private key (PEM, without a password) of --tls-cert.")
    private @Nullable Path key;

    /** Reads the files whenever it is asked; null if the options are not given. */
    @Nullable
    Supplier<ServerOptions.Tls> files() {
        Path certificateFile = certificate;
        Path keyFile = key;
        if (certificateFile == null && keyFile == null) {
            return null;
        }
        if (certificateFile == null || keyFile == null) {
            throw new Usage("--tls-cert and --tls-key must be given together.");
        }
        return () -> new ServerOptions.Tls(
                CredentialFile.text("--tls-cert", certificateFile), CredentialFile.hidden("--tls-key", keyFile));
    }
}
