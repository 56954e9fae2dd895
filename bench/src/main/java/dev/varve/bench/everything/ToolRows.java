package dev.varve.bench.everything;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import dev.varve.bench.everything.Row.Action;
import dev.varve.bench.everything.Row.Setup;
import dev.varve.bench.everything.Row.Trial;
import dev.varve.bench.everything.Row.Use;
import dev.varve.bench.everything.Servers.Port;
import dev.varve.storage.Durability;
import dev.varve.storage.Store;
import dev.varve.storage.StoreOptions;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;

/**
 * The commands of {@code varve} that move many keys. Each reference includes the start of the program. To that, import
 * and export add Valkey's time for the same keys, and backup and restore a durable copy of the store's files.
 */
final class ToolRows {

    /** A tool gets so many times the keys of other rows, since it takes long to start. */
    private static final int SIZE_FACTOR = 10;

    private ToolRows() {}

    static List<Row> all() {
        return List.of(
                row(
                        "import",
                        ToolRows::importFile,
                        RequestRows.reference("MSET <$out# $item>").setup()),
                row(
                        "export",
                        ToolRows::exportFile,
                        RequestRows.reference("MGET <$key#>").setup()),
                row("backup create", ToolRows::backUp, ToolRows::copyFiles),
                row("restore", ToolRows::restore, ToolRows::copyFiles));
    }

    private static Row row(String command, Setup tool, Setup reference) {
        return new Row(
                "varve " + command + ", " + SIZE_FACTOR + " times the keys",
                List.of(),
                new Action(
                        Use.ONCE,
                        (servers, input) -> tool.prepare(servers, input.withSize(SIZE_FACTOR * input.size()))),
                new Action(Use.ONCE, (servers, input) -> {
                    Trial work = reference.prepare(servers, input.withSize(SIZE_FACTOR * input.size()));
                    return new Trial(() -> {
                        servers.runVarve("--version");
                        work.timed().run();
                    });
                }),
                true,
                true);
    }

    private static Trial importFile(Servers servers, Input input) throws IOException {
        String file = path(servers, input, "source.ndjson");
        Files.write(
                Path.of(file),
                IntStream.range(0, input.size())
                        .mapToObj(
                                i -> "{\"key\":\"%s\",\"value\":\"%s\"}".formatted(input.key("out" + i), input.item()))
                        .toList());
        return new Trial(() -> servers.runVarve("import", file, "--url", servers.url()));
    }

    private static Trial exportFile(Servers servers, Input input) throws IOException {
        var sets = new Template("<SET $key# $item ;> PING").expand(input, Map.of()); // Too much for one MSET.
        servers.wire(Port.VARVE).call(Wire.Pipeline.of(sets));
        String file = path(servers, input, "target.ndjson");
        return new Trial(() -> servers.runVarve("export", file, "--prefix", input.key("key"), "--url", servers.url()));
    }

    private static Trial backUp(Servers servers, Input input) {
        String store = stoppedStore(servers, input);
        String repository = path(servers, input, "repository");
        return new Trial(
                () -> servers.runVarve("backup", "create", repository, "--data", store, "--bytes-per-second", "0"));
    }

    private static Trial restore(Servers servers, Input input) throws IOException {
        backUp(servers, input).timed().run();
        String repository = path(servers, input, "repository");
        return new Trial(() -> servers.runVarve("restore", repository, "--data", path(servers, input, "restored")));
    }

    private static Trial copyFiles(Servers servers, Input input) {
        String store = stoppedStore(servers, input);
        String copy = path(servers, input, "copy");
        return new Trial(() -> servers.run(List.of("sh", "-c", "cp -r \"$0\" \"$1\" && sync \"$1\"/*", store, copy)));
    }

    private static String stoppedStore(Servers servers, Input input) {
        String directory = path(servers, input, "store");
        try (Store store = Store.open(Path.of(directory), StoreOptions.defaults())) {
            for (int i = 0; i < input.size(); i++) {
                store.put(input.keyBytes("key" + i), input.item().getBytes(ISO_8859_1), Durability.ACCEPTED);
            }
        }
        return directory;
    }

    private static String path(Servers servers, Input input, String name) {
        return servers.stores().resolve(input.key(name).replace(':', '-')).toString();
    }
}
