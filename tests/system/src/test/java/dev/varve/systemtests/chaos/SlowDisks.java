package dev.varve.systemtests.chaos;

import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Path;
import java.util.List;

/**
 * Delays the fsyncs of nodes by a library that they preload. A delay also holds while a node starts, and costs no
 * processor time, unlike one by {@code strace}. Needs a C compiler. Thread-safe.
 */
final class SlowDisks {

    /** The size of a file is the delay in milliseconds, since a size changes atomically. */
    private static final String SOURCE = """
            #include <stdlib.h>
            #include <sys/stat.h>
            #include <sys/syscall.h>
            #include <unistd.h>

            static int delayed(long call, int descriptor) {
                struct stat delay;
                if (stat(getenv("FSYNC_DELAY_FILE"), &delay) == 0 && delay.st_size > 0) usleep(1000 * delay.st_size);
                return syscall(call, descriptor);
            }

            int fsync(int descriptor) { return delayed(SYS_fsync, descriptor); }
            int fdatasync(int descriptor) { return delayed(SYS_fdatasync, descriptor); }
            """;

    private final Path directory;
    private final List<Path> library;

    /** Builds the library in the directory of a run, if this machine can. */
    SlowDisks(Tools tools, Path directory) throws IOException, InterruptedException {
        this.directory = directory;
        this.library = tools.library("slow-fsync", SOURCE);
    }

    /** Returns the library that a node must preload, if it was built. */
    List<Path> library() {
        return library;
    }

    /** Returns the environment variable that the library needs in a node. */
    String variable(String node) {
        return "FSYNC_DELAY_FILE=" + file(node);
    }

    /** Delays each further fsync of some nodes; 0 ends that. */
    void delay(List<String> nodes, int millis) throws IOException {
        for (String node : nodes) {
            try (RandomAccessFile file = new RandomAccessFile(file(node).toFile(), "rw")) {
                file.setLength(millis);
            }
        }
    }

    private Path file(String node) {
        return directory.resolve(node + ".fsync-delay");
    }
}
