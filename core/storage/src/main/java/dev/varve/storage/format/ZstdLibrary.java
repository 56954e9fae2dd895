package dev.varve.storage.format;

import com.github.luben.zstd.util.Native;
import java.io.File;
import org.jspecify.annotations.Nullable;

/**
 * Loads the native code of zstd on first use. The Java runtime of an installed Varve has that code. Elsewhere it is
 * unpacked into the JVM's temporary directory. Hardened systems let no file run there, so {@code TMPDIR} is tried next.
 */
public final class ZstdLibrary {

    private static final @Nullable String FAILURE = load();

    private ZstdLibrary() {}

    /** Must precede each use of zstd, whose classes would throw an {@link Error} without a remedy. */
    public static void require() throws UnsupportedVersionException {
        if (FAILURE != null) {
            throw new UnsupportedVersionException("the library for zstd cannot be loaded (" + FAILURE
                    + "). Set TMPDIR to a directory in which files can be written and executed");
        }
    }

    private static @Nullable String load() {
        String failure = attempt(Native::load);
        String named = System.getenv("TMPDIR");
        return failure == null || named == null || named.isEmpty()
                ? failure
                : attempt(() -> Native.load(new File(named)));
    }

    /** Returns why the attempt has failed, or null. */
    private static @Nullable String attempt(Runnable load) {
        try {
            load.run();
            return null;
        } catch (LinkageError e) {
            return String.valueOf(e.getMessage()).lines().findFirst().orElse(e.toString());
        }
    }
}
