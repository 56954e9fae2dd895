package dev.varve.cli.server;

import java.net.Inet4Address;
import java.net.InetAddress;
import java.net.NetworkInterface;
import java.net.SocketException;
import java.net.UnknownHostException;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Finds the address at which other machines reach this one, for a server that listens on all addresses. */
final class OwnHost {

    private OwnHost() {}

    /**
     * Returns the address of this machine to which a DNS name resolves. If there is none yet, returns another address
     * of this machine, preferably of IPv4; null if it has no address that others could reach.
     */
    static @Nullable String among(String name) {
        List<InetAddress> record;
        try {
            record = Arrays.asList(InetAddress.getAllByName(name));
        } catch (UnknownHostException notYet) {
            record = List.of();
        }
        try {
            return NetworkInterface.networkInterfaces()
                    .flatMap(NetworkInterface::inetAddresses)
                    .filter(each -> !each.isLoopbackAddress() && !each.isLinkLocalAddress())
                    .min(Comparator.<InetAddress, Boolean>comparing(record::contains)
                            .reversed()
                            .thenComparing(each -> !(each instanceof Inet4Address)))
                    .map(InetAddress::getHostAddress)
                    .orElse(null);
        } catch (SocketException e) {
            return null;
        }
    }
}
