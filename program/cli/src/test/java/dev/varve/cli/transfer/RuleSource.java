package dev.varve.cli.transfer;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.io.ByteArrayOutputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.zip.GZIPOutputStream;
import org.apache.commons.compress.archivers.tar.TarArchiveEntry;
import org.apache.commons.compress.archivers.tar.TarArchiveOutputStream;
import org.apache.commons.compress.archivers.zip.UnixStat;
import org.apache.commons.compress.archivers.zip.ZipArchiveEntry;
import org.apache.commons.compress.archivers.zip.ZipArchiveOutputStream;
import org.jspecify.annotations.Nullable;

/** The kinds of sources that {@link SuccessRuleTest} tries, and the files of each. */
enum RuleSource {
    REDIS(null),
    CLUSTER(null),
    FOLLOWED_REDIS(null),
    FOLLOWED_CLUSTER(null),
    RDB(SourceFormat.RDB),
    SEVERAL_RDBS(SourceFormat.RDB),
    RDB_IN_ZIP(SourceFormat.RDB),
    RDBS_IN_TAR(SourceFormat.RDB),
    AOF(SourceFormat.AOF),
    AOF_DIRECTORY(SourceFormat.AOF),
    JSON(SourceFormat.NDJSON),
    ETCD(SourceFormat.NDJSON),
    CSV(SourceFormat.CSV),
    DIRECTORY(SourceFormat.DIR),
    ZIP(SourceFormat.ZIP);

    /** What a source has besides its strings. Each has {@link #ODD} in its name. */
    enum Extra {
        UNKNOWN_TYPE,
        LIBRARY,
        /** What is no key: another database, a lease, a column or a link. */
        NO_KEY
    }

    static final String ODD = "odd";
    static final String LIBRARY = "#!lua name=" + ODD + "\nredis.register_function('one', function() return 1 end)";

    /** Null for a running Redis. */
    final @Nullable SourceFormat format;

    RuleSource(@Nullable SourceFormat format) {
        this.format = format;
    }

    boolean isLive() {
        return format == null;
    }

    boolean isFollowed() {
        return this == FOLLOWED_REDIS || this == FOLLOWED_CLUSTER;
    }

    boolean isCluster() {
        return this == CLUSTER || this == FOLLOWED_CLUSTER;
    }

    boolean isOfRedis() {
        return isLive() || format == SourceFormat.RDB || format == SourceFormat.AOF;
    }

    /** Whether the import applies commands, and so can skip nothing. */
    boolean hasCommands() {
        return isFollowed() || format == SourceFormat.AOF;
    }

    /** Writes the source into a folder, and returns the paths that name it. */
    List<Path> write(Path folder, NavigableMap<String, String> data, Set<Extra> extras) throws IOException {
        String middle = List.copyOf(data.keySet()).get(data.size() * 9 / 10);
        Map<String, String> first = data.headMap(middle);
        Map<String, String> rest = data.tailMap(middle);
        boolean hasMore = extras.contains(Extra.NO_KEY);
        return switch (this) {
            case REDIS, CLUSTER, FOLLOWED_REDIS, FOLLOWED_CLUSTER -> throw new IllegalStateException("it has no files");
            case RDB -> List.of(file(folder, "dump.rdb", snapshot(data, extras)));
            case SEVERAL_RDBS ->
                List.of(
                        file(folder, "1.rdb", snapshot(first, Set.of())),
                        file(folder, "2.rdb", snapshot(rest, extras)));
            case RDB_IN_ZIP -> List.of(zip(folder, Map.of("dump.rdb", snapshot(data, extras)), false));
            case RDBS_IN_TAR ->
                List.of(tar(folder, Map.of("1.rdb", snapshot(first, Set.of()), "2.rdb", snapshot(rest, extras))));
            case AOF -> List.of(file(folder, "log.aof", snapshot(first, Set.of()) + commands(rest, extras)));
            case AOF_DIRECTORY -> {
                file(folder, "log.aof.1.base.rdb", snapshot(first, extras));
                file(folder, "log.aof.1.incr.aof", commands(rest, Set.of()));
                String manifest = "file log.aof.1.base.rdb seq 1 type b\nfile log.aof.1.incr.aof seq 1 type i\n";
                file(folder, "log.aof.manifest", manifest);
                yield List.of(folder);
            }
            case JSON -> {
                String odd = extras.contains(Extra.UNKNOWN_TYPE)
                        ? "{\"key\":\"odd\",\"type\":\"odd\",\"part\":0,\"items\":[\"a\"]}\n"
                        : "";
                yield List.of(file(folder, "in.ndjson", each(data, "{\"key\":\"%s\",\"value\":\"%s\"}\n", "") + odd));
            }
            case ETCD -> {
                Map<String, String> encoded = new TreeMap<>();
                data.forEach((key, value) -> encoded.put(base64(key), base64(value)));
                String entry = "{\"key\":\"%s\",\"value\":\"%s\"" + (hasMore ? ",\"lease\":7}" : "}");
                String text = "{\"header\":{},\"kvs\":[" + each(encoded, entry, ",") + "],\"count\":" + data.size();
                yield List.of(file(folder, "etcd.json", text + "}"));
            }
            case CSV -> {
                String header = "key,value" + (hasMore ? "," + ODD + "\n" : "\n");
                yield List.of(file(folder, "in.csv", header + each(data, hasMore ? "%s,%s,x\n" : "%s,\"%s\"\n", "")));
            }
            case DIRECTORY -> {
                for (Map.Entry<String, String> entry : data.entrySet()) {
                    file(folder, entry.getKey(), entry.getValue());
                }
                if (hasMore) {
                    Files.createSymbolicLink(folder.resolve(ODD), Path.of(middle));
                }
                yield List.of(folder);
            }
            case ZIP -> List.of(zip(folder, data, hasMore));
        };
    }

    private static Path file(Path folder, String name, String content) throws IOException {
        return Files.writeString(folder.resolve(name), content, ISO_8859_1);
    }

    private static String each(Map<String, String> data, String form, String between) {
        return data.entrySet().stream()
                .map(entry -> form.formatted(entry.getKey(), entry.getValue()))
                .collect(Collectors.joining(between));
    }

    private static String base64(String text) {
        return Base64.getEncoder().encodeToString(text.getBytes(ISO_8859_1));
    }

    private static String snapshot(Map<String, String> data, Set<Extra> extras) throws IOException {
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        DataOutputStream out = new DataOutputStream(bytes);
        out.writeBytes("REDIS0011");
        if (extras.contains(Extra.LIBRARY)) {
            record(out, 0xF5, LIBRARY);
        }
        out.writeShort(0xFE00);
        for (Map.Entry<String, String> entry : data.entrySet()) {
            record(out, 0, entry.getKey(), entry.getValue());
        }
        if (extras.contains(Extra.UNKNOWN_TYPE)) { // The key of a module, with its id, and without fields.
            record(out, 7, ODD);
            out.write(0x81);
            out.writeLong(1L << 62);
            out.write(0);
        }
        out.write(0xFF);
        out.writeLong(0); // No checksum.
        return bytes.toString(ISO_8859_1);
    }

    private static void record(DataOutputStream out, int kind, String... strings) throws IOException {
        out.write(kind);
        for (String string : strings) {
            out.write(0x80);
            out.writeInt(string.length());
            out.writeBytes(string);
        }
    }

    private static String commands(Map<String, String> data, Set<Extra> extras) {
        StringBuilder log = new StringBuilder();
        data.forEach((key, value) -> log.append(command("SET", key, value)));
        log.append(extras.contains(Extra.LIBRARY) ? command("FUNCTION", "LOAD", LIBRARY) : "");
        log.append(extras.contains(Extra.UNKNOWN_TYPE) ? command("odd.add", ODD, "1") : "");
        return log.toString();
    }

    static String command(String... words) {
        StringBuilder command = new StringBuilder("*" + words.length + "\r\n");
        for (String word : words) {
            command.append("$" + word.length() + "\r\n" + word + "\r\n");
        }
        return command.toString();
    }

    private static Path zip(Path folder, Map<String, String> files, boolean hasLink) throws IOException {
        Path archive = folder.resolve("in.zip");
        try (ZipArchiveOutputStream out = new ZipArchiveOutputStream(archive)) {
            for (Map.Entry<String, String> file : files.entrySet()) {
                out.putArchiveEntry(new ZipArchiveEntry(file.getKey()));
                out.write(file.getValue().getBytes(ISO_8859_1));
                out.closeArchiveEntry();
            }
            if (hasLink) {
                ZipArchiveEntry link = new ZipArchiveEntry(ODD);
                link.setUnixMode(UnixStat.LINK_FLAG | UnixStat.DEFAULT_LINK_PERM);
                out.putArchiveEntry(link);
                out.write('x');
                out.closeArchiveEntry();
            }
        }
        return archive;
    }

    private static Path tar(Path folder, Map<String, String> files) throws IOException {
        Path archive = folder.resolve("in.tar.gz");
        try (OutputStream packed = new GZIPOutputStream(Files.newOutputStream(archive));
                TarArchiveOutputStream out = new TarArchiveOutputStream(packed)) {
            for (Map.Entry<String, String> file : new TreeMap<>(files).entrySet()) {
                TarArchiveEntry entry = new TarArchiveEntry(file.getKey());
                entry.setSize(file.getValue().length());
                out.putArchiveEntry(entry);
                out.write(file.getValue().getBytes(ISO_8859_1));
                out.closeArchiveEntry();
            }
        }
        return archive;
    }
}
