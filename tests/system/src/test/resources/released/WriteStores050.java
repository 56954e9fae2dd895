import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.stream.Stream;

/**
 * Writes stores of version 0.5.0: server.zip, cluster.zip, embedded.zip, and {@linkplain WriteShards050 shards.zip and
 * repository.zip}. All have {@linkplain LongStrings050 chunked strings and unfinished uploads}. The servers also get
 * all that those of {@link WriteStores040} get, pending entries that {@code XNACK} has released, and a quota that
 * evicts only keys with a deadline.
 */
class WriteStores050 extends WriteStores040 {

    final LongStrings050 strings = new LongStrings050(this);

    WriteStores050(String varve, int port, List<String> nodes) {
        super(varve, port, nodes);
    }

    public static void main(String[] arguments) throws Exception {
        int port = Integer.parseInt(arguments[2]);
        for (String name : names(arguments)) {
            WriteStores050 writer = switch (name) {
                case "server", "embedded" -> new WriteStores050(arguments[0], port, List.of("server"));
                case "cluster" -> new WriteStores050(arguments[0], port, THREE);
                case "shards", "repository" -> new WriteShards050(arguments[0], port);
                default -> throw new IllegalArgumentException("there is no archive " + name);
            };
            switch (name) {
                case "embedded" -> writer.writeEmbedded(archive(arguments, name));
                case "repository" -> writer.writeRepository(archive(arguments, name));
                default -> writer.write(archive(arguments, name));
            }
        }
    }

    /** A program cannot write chunks. So {@link WriteEmbedded030} continues the store of a killed server. */
    void writeEmbedded(Path archive) throws Exception {
        try {
            start(Files.createTempDirectory("varve-released"));
            writeStrings("first");
            beginUploads();
        } finally {
            kill();
        }
        Files.move(home.resolve("server/data"), home.resolve("embedded"));
        WriteEmbedded020.write(archive, WriteEmbedded030.class, home, lists);
    }

    /** Otherwise the low value limit would also bound strings, and nothing would be uploaded. */
    @Override
    List<String> furtherOptions() {
        return Stream.concat(super.furtherOptions().stream(), Stream.of("--max-string-bytes=512MiB"))
                .toList();
    }

    /** Of the four entries, the first two are released, the third is deleted, and the last stays with its consumer. */
    @Override
    List<String[]> firstWrites(String prefix, boolean large) {
        List<String[]> commands = new ArrayList<>(super.firstWrites(prefix, large));
        """
        XADD @ 1-1 item a
        XADD @ 2-1 item b
        XADD @ 3-1 item c
        XADD @ 4-1 item d
        XGROUP CREATE @ billing 0
        XREADGROUP GROUP billing ann STREAMS @ >
        XNACK @ billing FAIL IDS 1 1-1
        XNACK @ billing SILENT IDS 1 2-1
        XACKDEL @ billing DELREF IDS 1 3-1
        """.replace("@", prefix + "released-stream").lines().forEach(line -> commands.add(line.split(" ")));
        return commands;
    }

    @Override
    List<Callable<Void>> furtherWriters(String phase, boolean last) throws Exception {
        if (phase.equals("first")) {
            fill("quota/expiring/key");
            String quota = "/v1/quotas?prefix=quota/expiring/&max_bytes=3000000000&when_full=evict-expiring";
            expect(204, admin, "PUT", quota, "");
        }
        writeStrings(phase);
        return super.furtherWriters(phase, last);
    }

    /** A later phase also changes, in the log, strings that are in tables by then. */
    private void writeStrings(String phase) throws Exception {
        strings.editAll(phase);
        strings.write("long/" + phase + "/");
        strings.upload("long/" + phase + "/uploaded", LongStrings050.UPLOAD_BYTES);
    }

    @Override
    void overdue() throws Exception {
        beginUploads();
        super.overdue();
    }

    /** One upload would create a key, and the other one would replace a chunked string. */
    private void beginUploads() throws Exception {
        strings.beginUploads("absent", "long/first/dense");
    }
}
