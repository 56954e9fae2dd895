package dev.varve.cli.server;

import dev.varve.cli.CredentialFile;
import dev.varve.cli.Usage;
import dev.varve.http.options.ClusterSettings;
import java.nio.file.Path;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** The options by which nodes prove to each other who they are, and the files that they name. */
final class PeerCredentials {

    @Option(
            names = "--cluster-secret-file",
            paramLabel = "FILE",
            description = "File with a secret of 16 characters or more, the same on all nodes. Nodes authenticate each"
                    + " other with it, and encrypt their traffic. To change it, put a second secret on a line that starts"
                    + " with 'also-accept:'.")
    private @Nullable Path secret;

    @Option(
            names = "--raft-tls-cert",
            paramLabel = "FILE",
            description = "Certificate (PEM) of this node, with its --node-id as DNS name or common name. Nodes then"
                    + " authenticate each other by mutual TLS.")
    private @Nullable Path certificate;

    @Option(
            names = "--raft-tls-key",
            paramLabel = "FILE",
            description = "Private key (PEM, without a password) of --raft-tls-cert.")
    private @Nullable Path key;

    @Option(
            names = "--raft-tls-ca",
            paramLabel = "FILE",
            description = "Certificates (PEM) of the authority that signed the certificates of all nodes.")
    private @Nullable Path authority;

    /** True if one of the options is given. */
    boolean isGiven() {
        return Stream.of(secret, certificate, key, authority).anyMatch(file -> file != null);
    }

    /** Reads the files. */
    ClusterSettings.Credentials read() {
        Path certificateFile = certificate;
        Path keyFile = key;
        Path authorityFile = authority;
        Supplier<ClusterSettings.Tls> tls = null;
        if (certificateFile != null && keyFile != null && authorityFile != null) {
            tls = () -> new ClusterSettings.Tls(
                    CredentialFile.text("--raft-tls-cert", certificateFile),
                    CredentialFile.hidden("--raft-tls-key", keyFile),
                    CredentialFile.text("--raft-tls-ca", authorityFile));
        } else if (certificate != null || keyFile != null || authorityFile != null) {
            throw new Usage("--raft-tls-cert, --raft-tls-key and --raft-tls-ca must be given together.");
        }
        // An editor ends a file with a line break, other ways to make one do not.
        return new ClusterSettings.Credentials(
                secret == null
                        ? null
                        : CredentialFile.hiddenVerbatim("--cluster-secret-file", secret)
                                .strip(),
                tls == null ? null : tls.get(),
                tls);
    }
}
