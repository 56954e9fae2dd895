package dev.varve.cli.user;

import dev.varve.cli.ErrorMessage;
import dev.varve.cli.Failure;
import dev.varve.cli.Paths;
import dev.varve.client.HostNames;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The secret that a server writes to its data directory, for an administrator on the same machine.
 *
 * @param file where it was found
 * @param url the URL of the server that wrote it; only this server may get the secret
 */
record AdminSecret(Path file, URI url, String secret) {

    private static final String NAME = "admin-secret";

    /**
     * Finds the file.
     *
     * @param data the directory that was given, or null to look in the usual places
     * @return null if there is no such file
     */
    static @Nullable AdminSecret find(@Nullable Path data, Map<String, String> environment) {
        String named = environment.getOrDefault("VARVE_DATA", "");
        Stream<Path> places = data != null
                ? Stream.of(data)
                : Stream.concat(
                        named.isEmpty() ? Stream.of() : Stream.of(new Paths(environment).convert(named)),
                        Stream.of(Path.of("varve-data"), Path.of("/var/lib/varve")));
        Path file = places.map(place -> place.resolve(NAME))
                .filter(Files::exists)
                .findFirst()
                .orElse(null);
        if (file == null) {
            return null;
        }
        try {
            List<String> lines = Files.readAllLines(file);
            if (lines.size() >= 2) {
                return new AdminSecret(
                        file, URI.create(lines.getFirst().strip()), lines.get(1).strip());
            }
            throw new Failure(
                    "The file " + file + " does not have two lines. The server writes it again when it starts.");
        } catch (IOException e) {
            throw new Failure(
                    "The secret for administrators cannot be read: " + ErrorMessage.of(e)
                            + " Run the command as the user of the server, or give a secret with --secret-file.",
                    e);
        }
    }

    /** Returns whether a URL leads to the server that wrote the secret. */
    boolean isFor(URI server) {
        InetSocketAddress own = HostNames.lookUp(url);
        return own != null && !own.isUnresolved() && own.equals(HostNames.lookUp(server));
    }
}
