package dev.varve.http;

import dev.varve.sequencer.users.Secret;
import dev.varve.storage.format.FileName;
import dev.varve.storage.io.Environment;
import dev.varve.storage.io.OwnedFiles;
import dev.varve.storage.io.PrivateFiles;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The secret by which an administrator of this machine can always administer the server. Each start writes a new one to
 * the data directory. The file has two lines: the URL of the server, and the secret. Only its owner can read it.
 */
final class AdminSecret {

    private static final Logger logger = LoggerFactory.getLogger(AdminSecret.class);

    private AdminSecret() {}

    /**
     * Writes a new secret.
     *
     * @param data the data directory, in which a store is open
     * @param address the address of the HTTP port
     * @return the secret; null if the file cannot be written, for example because the disk is full
     */
    static @Nullable String write(Environment environment, Path data, InetSocketAddress address, boolean tls) {
        if (!data.toFile().isDirectory()) {
            return null; // A store in memory has no administrators.
        }
        String secret = Secret.generate(environment.random());
        Path file = data.resolve(FileName.ADMIN_SECRET);
        try {
            OwnedFiles.of(environment.files(), data).check(); // A node may have waited long for its cluster.
            PrivateFiles.writeSecret(
                    file,
                    data.resolve(FileName.ADMIN_SECRET + FileName.TEMPORARY_SUFFIX),
                    url(address, tls) + "\n" + secret + "\n");
            return secret;
        } catch (IOException e) {
            logger.warn("Cannot write {}, so there is no admin secret until the next start: {}", file, e.toString());
            return null;
        }
    }

    private static String url(InetSocketAddress address, boolean tls) {
        InetAddress listened = address.getAddress();
        String host = listened.isAnyLocalAddress() ? "127.0.0.1" : listened.getHostAddress();
        return (tls ? "https://" : "http://") + (host.indexOf(':') >= 0 ? "[" + host + "]" : host) + ":"
                + address.getPort();
    }
}
