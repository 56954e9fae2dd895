import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.Callable;

/**
 * Writes stores of version 0.6.0. They get all that those of {@link WriteStores050} and {@link WriteShards050} get. In
 * each phase, the servers also get strings whose keys have more than 4 KiB.
 *
 * <p>The archives of {@link WriteLevels060} are written only if the arguments name them.
 */
final class WriteStores060 {

    private static final int KEY_BYTES_MAX = 16 << 10;

    private WriteStores060() {}

    public static void main(String[] arguments) throws Exception {
        String varve = arguments[0];
        int port = Integer.parseInt(arguments[2]);
        for (String name : WriteStores040.names(arguments)) {
            Path archive = WriteStores040.archive(arguments, name);
            switch (name) {
                case "server" -> servers(varve, port, List.of("server")).write(archive);
                case "cluster" -> servers(varve, port, WriteStores040.THREE).write(archive);
                case "shards" -> shards(varve, port).write(archive);
                case "repository" -> shards(varve, port).writeRepository(archive);
                case "embedded" -> new WriteStores050(varve, port, List.of("server")).writeEmbedded(archive);
                case "lower-shards" -> WriteLevels060.writeLowerShards(varve, port, archive);
                case "rising-repository" -> WriteLevels060.writeRisingRepository(varve, port, archive);
                case String level when level.matches("level-[0-8]") ->
                    WriteLevels060.writeServer(varve, port, level.charAt(6) - '0', archive);
                default -> throw new IllegalArgumentException("there is no archive " + name);
            }
        }
    }

    private static WriteStores050 servers(String varve, int port, List<String> nodes) {
        return new WriteStores050(varve, port, nodes) {
            @Override
            List<Callable<Void>> furtherWriters(String phase, boolean last) throws Exception {
                writeLongKeys(this, phase);
                return super.furtherWriters(phase, last);
            }
        };
    }

    private static WriteStores050 shards(String varve, int port) {
        return new WriteShards050(varve, port) {
            @Override
            List<Callable<Void>> furtherWriters(String phase, boolean last) throws Exception {
                writeLongKeys(this, phase);
                return super.furtherWriters(phase, last);
            }
        };
    }

    /** One value fits into a table, and one stays in the log. The key between them is deleted again. */
    private static void writeLongKeys(WriteStores050 writer, String phase) throws Exception {
        for (int length : List.of(4097, 10_000, KEY_BYTES_MAX)) {
            String start = "long-key/" + phase + "/";
            String key = start + "k".repeat(length - start.length());
            String value = "v".repeat(length / 20);
            writer.expect(200, writer.admin, "POST", "/batchput", "{\"" + key + "\":\"" + value + "\"}");
            if (length == 10_000) {
                writer.expect(200, writer.admin, "POST", "/v1/batch", "{\"do\":[{\"delete\":{\"key\":\"" + key + "\"}}]}");
            } else {
                writer.stored(key, value);
            }
        }
    }
}
