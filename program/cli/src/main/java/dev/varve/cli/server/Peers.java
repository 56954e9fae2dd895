package dev.varve.cli.server;

import dev.varve.http.options.ClusterSettings;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.ITypeConverter;
import picocli.CommandLine.TypeConversionException;

/**
 * The nodes of a cluster, as {@code --peers} has them.
 *
 * @param addresses where each listens for the others, by its name
 * @param dns in place of the addresses, a name that resolves to all nodes, with their port; or null
 */
record Peers(
        Map<String, ClusterSettings.Address> addresses,
        @Nullable HostPort dns) {

    private static final Pattern NAME = Pattern.compile("[A-Za-z0-9._-]{1,64}");

    /** Reads {@code a=host:port,b=host:port,...}, or one {@code name:port}. */
    static final class Converter implements ITypeConverter<Peers> {
        @Override
        public Peers convert(String text) {
            if (!text.contains("=") && !text.contains(",")) {
                return new Peers(Map.of(), new HostPort.Converter().convert(text));
            }
            Map<String, ClusterSettings.Address> addresses = new LinkedHashMap<>();
            for (String peer : text.split(",", -1)) {
                int equals = peer.indexOf('=');
                String name = peer.substring(0, Math.max(equals, 0));
                if (!NAME.matcher(name).matches()) {
                    throw new TypeConversionException("'" + peer
                            + "' is not a peer. Use ID=HOST:PORT, and commas between several; or one DNS NAME:PORT");
                }
                HostPort address = new HostPort.Converter().convert(peer.substring(equals + 1));
                ClusterSettings.Address socket = new ClusterSettings.Address(address.host(), address.port());
                if (addresses.put(name, socket) != null) {
                    throw new TypeConversionException("the node '" + name + "' is given twice");
                }
            }
            return new Peers(addresses, null);
        }
    }
}
