package dev.varve.http.metrics;

import com.sun.management.OperatingSystemMXBean;
import dev.varve.storage.io.DiskFileSystem;
import dev.varve.storage.io.StoreFile;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** What this process takes of its machine, as Linux reports it. A figure is NaN if it is unknown. Thread-safe. */
public final class ProcessUsage {

    private static final Path STATUS = Path.of("/proc/self/status");
    private static final Path STAT = Path.of("/proc/self/stat");
    private static final boolean REPORTED = DiskFileSystem.instance().exists(STATUS);
    private static final Pattern RESIDENT = Pattern.compile("VmRSS:\\s*([0-9]+) kB");

    /** The fields 14 and 15 of proc_pid_stat(5). Field 2 is a name in parentheses, which may have spaces. */
    private static final Pattern TIMES = Pattern.compile("(?s).*\\)(?: \\S+){11} ([0-9]+) ([0-9]+) ");

    /** USER_HZ, which Linux has fixed for programs. */
    private static final double TICKS_PER_SECOND = 100;

    /** The processor time of all threads, in seconds. */
    public record ProcessorTime(double user, double system) {}

    /** Read at the first use, because that reads the files of control groups. */
    private static final class Total {
        static final double BYTES = ManagementFactory.getOperatingSystemMXBean() instanceof OperatingSystemMXBean system
                ? (double) system.getTotalMemorySize()
                : Double.NaN;
    }

    private ProcessUsage() {}

    /** The resident memory, with the pages of mapped files. */
    public static double residentBytes() {
        Matcher line = RESIDENT.matcher(text(STATUS));
        return line.find() ? 1024.0 * Long.parseLong(line.group(1)) : Double.NaN;
    }

    public static ProcessorTime processorTime() {
        Matcher ticks = TIMES.matcher(text(STAT));
        return ticks.lookingAt()
                ? new ProcessorTime(
                        Double.parseDouble(ticks.group(1)) / TICKS_PER_SECOND,
                        Double.parseDouble(ticks.group(2)) / TICKS_PER_SECOND)
                : new ProcessorTime(Double.NaN, Double.NaN);
    }

    /** The memory of the machine or container. */
    public static double machineBytes() {
        return Total.BYTES;
    }

    private static String text(Path path) {
        if (!REPORTED) {
            return "";
        }
        ByteBuffer bytes = ByteBuffer.allocate(4096);
        try (StoreFile file = DiskFileSystem.instance().openForRead(path)) {
            var _ = file.read(bytes, 0);
            return new String(bytes.array(), 0, bytes.position(), StandardCharsets.ISO_8859_1);
        } catch (IOException e) { // All descriptors may be in use for a moment.
            return "";
        }
    }
}
