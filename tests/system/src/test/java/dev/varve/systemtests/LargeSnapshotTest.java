package dev.varve.systemtests;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.client.CollectionInfo;
import dev.varve.client.RangeQuery;
import dev.varve.client.VarveClient;
import java.io.BufferedOutputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * An import of an RDB file needs less heap than its largest collection, which is half of the file. With {@code
 * -Dvarve.rdb.mebibytes=2048} that hash has 1 GiB, and the heap 256 MiB.
 *
 * <p>{@code -Dvarve.rdb.server.mebibytes} sets the heap of the server, which is otherwise 512 MiB. So the values 512
 * and 128 give a quarter of that long form, with the same ratios.
 */
@Tag("proof")
class LargeSnapshotTest {

    private static final int MEBIBYTES = Integer.getInteger("varve.rdb.mebibytes", 72);
    private static final int HEAP_MEBIBYTES = Math.max(32, MEBIBYTES / 8);
    private static final int SERVER_MEBIBYTES = Integer.getInteger("varve.rdb.server.mebibytes", 512);

    /** Requests in flight take memory, too. At the full size this is the default. */
    private static final int PARALLEL = HEAP_MEBIBYTES / 4;

    private static final int VALUE_BYTES = 500;

    /** The number of the hash's fields, and of the strings. */
    private static final int COUNT = (int) (((long) MEBIBYTES << 20) / 2 / VALUE_BYTES);

    private static final int STRING = 0;
    private static final int HASH = 4;
    private static final int LONG_LENGTH = 0x80;
    private static final int END = 0xff;

    @TempDir
    private Path directory;

    @Test
    void memoryDoesNotGrowWithACollection() throws Exception {
        Path file = write(directory.resolve("dump.rdb"));
        Path output = directory.resolve("import.log");
        try (ServerProcess server = new ServerProcess(directory, List.of("-Xmx" + SERVER_MEBIBYTES + "m")).start();
                VarveClient client = server.client()) {
            List<String> line = List.of("import", file.toString(), "--url", server.url(), "--parallel=" + PARALLEL);
            Process importing = Program.start(Program.command(List.of("-Xmx" + HEAP_MEBIBYTES + "m"), line), output);
            try {
                assertThat(importing.waitFor(1, TimeUnit.HOURS)).isTrue();
            } finally {
                importing.destroyForcibly();
            }
            assertThat(importing.exitValue()).as(Files.readString(output)).isZero();
            assertThat(client.collection("hash".getBytes(US_ASCII)))
                    .extracting(CollectionInfo::size)
                    .isEqualTo((long) COUNT);
            assertThat(client.count(RangeQuery.prefix("key".getBytes(US_ASCII))))
                    .isEqualTo(COUNT);
        }
    }

    private static Path write(Path file) throws IOException {
        try (DataOutputStream out = new DataOutputStream(new BufferedOutputStream(Files.newOutputStream(file)))) {
            out.writeBytes("REDIS0009");
            out.write(HASH);
            string(out, "hash");
            length(out, COUNT);
            for (int i = 0; i < 2 * COUNT; i++) {
                if (i >= COUNT) {
                    out.write(STRING);
                }
                string(out, "key" + i);
                string(out, Integer.toString(i).repeat(VALUE_BYTES).substring(0, VALUE_BYTES));
            }
            out.write(END);
            out.writeLong(0); // No checksum.
        }
        return file;
    }

    private static void string(DataOutputStream out, String text) throws IOException {
        length(out, text.length());
        out.write(text.getBytes(US_ASCII));
    }

    private static void length(DataOutputStream out, int length) throws IOException {
        out.write(LONG_LENGTH);
        out.writeInt(length);
    }
}
