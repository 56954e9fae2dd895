package dev.varve.bench.harness;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.OptionalLong;

/** The block device of a directory. It counts the reads and writes of all processes. */
public final class BlockDevice {

    private static final int READS = 3;
    private static final int SECTORS_READ = 5;
    private static final int SECTORS_WRITTEN = 9;
    private static final int SECTOR_BYTES = 512;
    private static final Path COUNTERS = Path.of("/proc/diskstats");

    private final String major;
    private final String minor;

    public BlockDevice(Path directory) throws IOException {
        long number = ((Number) Files.getAttribute(directory, "unix:dev")).longValue();
        // The layout of glibc: the major number has 12 bits from bit 8. The minor number has 8 bits from bit 0 and the
        // rest from bit 20.
        this.major = Long.toString(number >>> 8 & 0xfff);
        this.minor = Long.toString((number & 0xff) | (number >>> 12 & 0xfff00));
    }

    /** Returns the bytes written since the machine started. Empty if the directory is not on a block device. */
    public OptionalLong bytesWritten() throws IOException {
        return bytesWritten(Files.readAllLines(COUNTERS), major, minor);
    }

    /** Returns the number of reads since the machine started. Empty if the directory is not on a block device. */
    public OptionalLong reads() throws IOException {
        return reads(Files.readAllLines(COUNTERS), major, minor);
    }

    /** Returns the bytes read since the machine started. Empty if the directory is not on a block device. */
    public OptionalLong bytesRead() throws IOException {
        return counter(Files.readAllLines(COUNTERS), major, minor, SECTORS_READ, SECTOR_BYTES);
    }

    static OptionalLong bytesWritten(List<String> lines, String major, String minor) {
        return counter(lines, major, minor, SECTORS_WRITTEN, SECTOR_BYTES);
    }

    static OptionalLong reads(List<String> lines, String major, String minor) {
        return counter(lines, major, minor, READS, 1);
    }

    /** Parses the lines of /proc/diskstats (Documentation/admin-guide/iostats.rst of Linux). */
    private static OptionalLong counter(List<String> lines, String major, String minor, int field, int unit) {
        for (String line : lines) {
            String[] fields = line.strip().split(" +", -1);
            if (fields.length > field && fields[0].equals(major) && fields[1].equals(minor)) {
                return OptionalLong.of(Long.parseLong(fields[field]) * unit);
            }
        }
        return OptionalLong.empty();
    }

    /** Returns the bytes that the file system has allocated for the files below a directory. */
    public static long allocatedBytes(Path directory) throws IOException {
        Process process = new ProcessBuilder("du", "--summarize", "--block-size=1", directory.toString())
                .redirectError(ProcessBuilder.Redirect.DISCARD)
                .start();
        // If a file disappears during the count, du only prints a message to standard error.
        String line = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        return Long.parseLong(line.substring(0, line.indexOf('\t')));
    }
}
