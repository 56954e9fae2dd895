package dev.varve.cli;

import java.security.Security;

/**
 * Limits how long the JVM caches the results of DNS lookups, so that a node is soon found at a new address. By default
 * it keeps addresses for 30 seconds, and failures for 10.
 */
final class NameCache {

    private static final String SECONDS = "5";

    private NameCache() {}

    /** Must run before the first lookup. The JVM's own options, such as {@code -Dsun.net.inetaddr.ttl}, still work. */
    static void limit() {
        Security.setProperty("networkaddress.cache.ttl", System.getProperty("sun.net.inetaddr.ttl", SECONDS));
        Security.setProperty(
                "networkaddress.cache.negative.ttl", System.getProperty("sun.net.inetaddr.negative.ttl", SECONDS));
    }
}
