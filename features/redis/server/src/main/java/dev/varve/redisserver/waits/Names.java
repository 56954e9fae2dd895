package dev.varve.redisserver.waits;

import java.nio.charset.StandardCharsets;

/** Keys and channels as strings with one character for each byte. Hash maps of strings withstand chosen collisions. */
final class Names {

    private Names() {}

    static String of(byte[] bytes) {
        return new String(bytes, StandardCharsets.ISO_8859_1);
    }

    static byte[] bytes(String name) {
        return name.getBytes(StandardCharsets.ISO_8859_1);
    }
}
