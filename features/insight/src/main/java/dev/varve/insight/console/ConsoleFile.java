package dev.varve.insight.console;

import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.HexFormat;

/**
 * One file of the console.
 *
 * @param mediaType the value of {@code Content-Type}
 * @param tag a hash of the content, so it changes with an upgrade and is equal on all nodes of one version
 * @param bytes the content, which callers must not change
 */
public record ConsoleFile(String mediaType, String tag, byte[] bytes) {

    private static final int TAG_BYTES = 12;

    static ConsoleFile of(String mediaType, byte[] bytes) {
        try {
            byte[] hash = MessageDigest.getInstance("SHA-256").digest(bytes);
            return new ConsoleFile(mediaType, HexFormat.of().formatHex(hash, 0, TAG_BYTES), bytes);
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException("every JVM has SHA-256", e);
        }
    }
}
