package dev.varve.cli.transfer;

import dev.varve.cli.ArgumentText;
import dev.varve.cli.ConnectionOptions;
import dev.varve.cli.Console;
import dev.varve.cli.Failure;
import dev.varve.cli.Prefixes;
import dev.varve.cli.Progress;
import dev.varve.cli.Usage;
import dev.varve.protocol.Finding;
import dev.varve.protocol.RequestTarget;
import dev.varve.transfer.check.ServerCheck;
import dev.varve.transfer.csv.CsvSource;
import dev.varve.transfer.dump.AofFiles;
import dev.varve.transfer.dump.DumpFile;
import dev.varve.transfer.dump.RdbSource;
import dev.varve.transfer.dump.RedisFiles;
import dev.varve.transfer.files.DirectorySource;
import dev.varve.transfer.files.ZipSource;
import dev.varve.transfer.follow.Following;
import dev.varve.transfer.follow.Move;
import dev.varve.transfer.follow.Scope;
import dev.varve.transfer.importer.Loss;
import dev.varve.transfer.importer.Source;
import dev.varve.transfer.json.JsonSource;
import dev.varve.transfer.redis.KeyMapping;
import dev.varve.transfer.redis.RedisAddress;
import dev.varve.transfer.redis.RedisScope;
import dev.varve.transfer.redis.RedisSource;
import dev.varve.transfer.text.EmptyInput;
import dev.varve.transfer.text.EtcdFiles;
import dev.varve.transfer.text.SourceText;
import dev.varve.transfer.text.Unpacked;
import java.io.BufferedInputStream;
import java.io.File;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** What is to be imported, and how it is read. */
final class SourceOptions {

    /** An address of Redis without its scheme. */
    private static final Pattern HOST_AND_PORT =
            Pattern.compile("(?![a-zA-Z+]+://)([^/]*@)?([\\w.-]+|\\[[0-9a-fA-F:.]+]):[0-9]{2,5}(/[0-9]*)?");

    private static final Pattern SCHEME = Pattern.compile("[a-zA-Z][a-zA-Z0-9+.-]*://");

    @Parameters(
            index = "0",
            paramLabel = "SOURCE",
            description = {
                "A directory, a zip file, a JSON, NDJSON or CSV file (also compressed with gzip, zstd, lz4 or bzip2),"
                        + " or - for standard input.",
                "Or the files of Redis: dump.rdb, an AOF file, or a directory, zip or tar file with them. All their"
                        + " databases are imported.",
                "Or a Redis database: redis://[[USER:]PASSWORD@]HOST[:PORT][/DB], or rediss:// for TLS. The variable"
                        + " REDISCLI_AUTH hides the password from other users of this machine.",
                "Or the master that sentinels name: redis+sentinel://HOST[:PORT],.../NAME[/DB]."
            })
    void source(String text) {
        source = withScheme(text);
    }

    private String source = "";

    @Parameters(
            index = "1..*",
            paramLabel = "SHARD",
            description = "Further RDB files of the same cluster. Together with SOURCE, they are one source.")
    private List<String> shards = new ArrayList<>();

    @Option(
            names = "--format",
            paramLabel = "FORMAT",
            description = "ndjson, csv, dir, zip, rdb or aof. Default: CSV for a file named .csv or .tsv, else by its"
                    + " content.")
    private @Nullable SourceFormat format;

    @Option(
            names = "--prefix",
            paramLabel = "PREFIX",
            defaultValue = "",
            description = "Prefix to put before every key.")
    private String prefix = "";

    @Option(
            names = "--empty-values",
            description = "etcd: import a dump in which no key has a value. By default it is refused, since"
                    + " 'etcdctl get --keys-only' prints the same.")
    private boolean emptyValues;

    @Mixin
    private CsvOptions csv = new CsvOptions();

    @Mixin
    private RedisOptions redis = new RedisOptions();

    // Found on first use. The stream is that of standard input or a pipe.
    private DumpFile.@Nullable Kind kind;
    private @Nullable RedisFiles files;
    private @Nullable BufferedInputStream stream;

    /** The source as messages name it, without a password. */
    String name() {
        return isRedis() ? RedisAddress.parse(source, null).toString() : String.join(" ", names());
    }

    /** Whether the source is a Redis database, which may change at any time. */
    boolean isRedis() {
        if (!shards.isEmpty() && names().stream().anyMatch(name -> RedisAddress.isIn(name) || name.equals("-"))) {
            throw new Usage("Several sources must be files of Redis. For a running cluster, name one of its nodes.");
        }
        return RedisAddress.isIn(source);
    }

    private List<String> names() {
        return Stream.concat(Stream.of(source), shards.stream().map(SourceOptions::withScheme))
                .toList();
    }

    private static String withScheme(String name) {
        return HOST_AND_PORT.matcher(name).matches() && !new File(name).exists() ? "redis://" + name : name;
    }

    /**
     * Opens the source.
     *
     * @param connection says how long to wait for Redis, and whom to trust
     * @param wait how long Redis may be away
     * @param keepGoing whether entries that cannot be read are passed over
     * @throws Usage if the options do not fit the source
     */
    Source open(Console console, ConnectionOptions connection, Duration wait, boolean keepGoing) throws IOException {
        byte[] prefixBytes = prefixBytes();
        if (isRedis()) {
            return redis(console, connection, wait, prefixBytes);
        }
        if (kind(console) == DumpFile.Kind.RDB) {
            return snapshot(console, prefixBytes);
        }
        if (redis.isGiven()) {
            throw new Usage("--match, --all-databases, --ask-replica, --redis-tls-cert, --redis-tls-key and"
                    + " --redis-tls-name are for Redis, not for files.");
        }
        Path path = Path.of(source);
        boolean isDirectory = !source.equals("-") && Files.isDirectory(path);
        SourceFormat chosen = format != null ? format : isStream() ? SourceFormat.NDJSON : ofContent(path);
        if (csv.isGiven() && chosen != SourceFormat.CSV) {
            if (format != null || isDirectory || chosen == SourceFormat.ZIP) {
                throw new Usage("--columns, --header and --delimiter are for CSV.");
            }
            chosen = SourceFormat.CSV;
        }
        boolean isText = chosen == SourceFormat.NDJSON || chosen == SourceFormat.CSV;
        if (isStream() && !isText) {
            throw new Usage("Standard input and pipes support only --format ndjson and csv.");
        }
        if (isDirectory != (chosen == SourceFormat.DIR)) {
            throw new Usage(source + " is " + (isDirectory ? "a" : "not a") + " directory, so --format "
                    + chosen.name().toLowerCase(Locale.ROOT) + " cannot read it.");
        }
        return switch (chosen) {
            case NDJSON, CSV -> entries(text(console), chosen, prefixBytes);
            case DIR -> new DirectorySource(path, prefixBytes);
            case ZIP -> zip(path, prefixBytes, keepGoing);
            case RDB, AOF -> throw new IllegalStateException("the files of Redis are opened above");
        };
    }

    private Source redis(Console console, ConnectionOptions connection, Duration wait, byte[] prefixBytes) {
        requireNoFormat();
        RedisAddress address = address(console);
        RedisSource.Connector connector = redis.connector(address, connection);
        return new RedisSource(
                address,
                connector,
                redis.promotions(address, connector),
                redis.match(),
                redis.allDatabases(address),
                prefixBytes,
                wait,
                console.ticker(),
                console::say);
    }

    /** Returns whether the source is a snapshot or a log of Redis. */
    DumpFile.Kind kind(Console console) throws IOException {
        if (kind == null) {
            kind = isRedis() ? DumpFile.Kind.OTHER : kindOfFiles(console);
        }
        return kind;
    }

    /** Returns the files of Redis that {@code --format} leaves out, although they may have other keys. */
    List<Loss> skippedFiles(Console console) throws IOException {
        return kind(console) == DumpFile.Kind.OTHER || files == null ? List.of() : files.losses();
    }

    private DumpFile.Kind kindOfFiles(Console console) throws IOException {
        names().forEach(SourceOptions::requireFile);
        List<Path> paths = names().stream().map(Path::of).toList();
        DumpFile.Kind chosen = format != null ? format.kind : csv.isGiven() ? DumpFile.Kind.OTHER : null;
        if (csv.isGiven() && chosen != DumpFile.Kind.OTHER) {
            throw new Usage("--columns, --header and --delimiter are for CSV.");
        } else if (!shards.isEmpty()
                && (chosen == DumpFile.Kind.OTHER || paths.stream().anyMatch(SourceOptions::isPipe))) {
            throw new Usage("Several sources must be files of Redis, and no pipes. Import others one at a time.");
        } else if (chosen != null && (chosen == DumpFile.Kind.OTHER || isStream())) {
            return chosen;
        } else if (isStream()) {
            return DumpFile.kind(streamName(), stream(console));
        }
        long tarBytes = RedisFiles.tarBytes(paths);
        try (Progress progress = tarBytes == 0 ? null : Progress.start(console, "list", tarBytes, " MiB", 1 << 20)) {
            files = RedisFiles.find(paths, chosen, progress == null ? _ -> {} : progress::step);
        }
        return files.kind();
    }

    private static void requireFile(String name) {
        Matcher scheme = SCHEME.matcher(name);
        if (scheme.lookingAt()) { // The rest may have a password.
            throw new Usage("Import cannot read an address that begins with " + scheme.group() + ". For Redis or"
                    + " Valkey, use redis://HOST:PORT. Download a file first.");
        } else if (!name.equals("-") && !Files.exists(Path.of(name))) {
            throw new Failure("The file or directory " + name + " does not exist.");
        } else if (!name.equals("-") && Files.isRegularFile(Path.of(name))) {
            EmptyInput.refuse(Path.of(name));
        }
    }

    private String streamName() {
        return source.equals("-") ? "standard input" : source;
    }

    private BufferedInputStream stream(Console console) throws IOException {
        if (stream == null) {
            stream = new BufferedInputStream(source.equals("-") ? console.in() : Files.newInputStream(Path.of(source)));
        }
        return stream;
    }

    private Source snapshot(Console console, byte[] prefixBytes) throws IOException {
        if (isStream()) {
            InputStream content = Unpacked.open(streamName(), stream(console));
            return RdbSource.ofStream(streamName(), content, prefixBytes, redis.match());
        }
        RedisFiles found = Objects.requireNonNull(files);
        try (Progress progress = Progress.start(console, "check", found.snapshotBytes(), " MiB", 1 << 20)) {
            return RdbSource.ofFiles(found, prefixBytes, redis.match(), progress::step);
        }
    }

    /**
     * Returns snapshots that must not lack a shard, or null. {@code --format rdb} turns that check off only for files
     * that are named one by one. A directory may need that option to choose among its files.
     */
    @Nullable
    RdbSource checkedSnapshots(Source items) {
        boolean isConfirmed = format != null
                && files != null
                && files.areNamedBy(names().stream().map(Path::of).toList());
        return !isConfirmed && items instanceof RdbSource snapshots ? snapshots : null;
    }

    /** The address of a source that {@link #isRedis}. */
    RedisAddress address(Console console) {
        return RedisAddress.parse(source, console.environment().get("REDISCLI_AUTH"));
    }

    Following following(Move move, Console console, ConnectionOptions connection) {
        RedisAddress address = address(console);
        RedisSource.Connector connector = redis.connector(address, connection);
        return new Following(move, address, connector, redis.promotions(address, connector));
    }

    /** Returns what the commands of a Redis or of its log may change. */
    Scope scopeOfCommands(Console console) {
        if (redis.match() != null) {
            throw new Usage("--follow and AOF files cannot be combined with --match, since a command can read any key"
                    + " of its database. Import all keys, or import a snapshot.");
        } else if (!isRedis()) {
            return new Scope(new KeyMapping(prefixBytes(), true), 0);
        }
        requireNoFormat();
        RedisAddress address = address(console);
        return new Scope(new KeyMapping(prefixBytes(), redis.allDatabases(address)), address.database());
    }

    /** The files of a source whose {@link #kind} is AOF. */
    AofFiles log() {
        if (isStream()) {
            throw new Usage("The input has commands of Redis, as an AOF does. Import reads them twice, so save them in"
                    + " a file.");
        }
        return Objects.requireNonNull(files).log();
    }

    /** Says which files belong to the {@link #log}. */
    List<String> remarksOfLog() {
        return Objects.requireNonNull(files).remarks();
    }

    private void requireNoFormat() {
        if (format != null || csv.isGiven()) {
            throw new Usage("--format, --columns, --header and --delimiter are for files, not for Redis.");
        }
    }

    /** Returns the keys of Varve that the import covers; null unless the source is a Redis or its snapshot. */
    @Nullable
    RedisScope scope(Console console) throws IOException {
        if (isRedis()) {
            return new RedisScope(prefixBytes(), redis.match(), redis.allDatabases(address(console)));
        }
        return kind(console) == DumpFile.Kind.RDB ? new RedisScope(prefixBytes(), redis.match(), true) : null;
    }

    /** Returns null unless the source is a running Redis. */
    @Nullable
    KeyMapping mappingOfServer(Console console) {
        return isRedis() ? new KeyMapping(prefixBytes(), redis.allDatabases(address(console))) : null;
    }

    /** Returns what {@code --check} finds in the settings and figures of the source, if that is a running Redis. */
    List<Finding> checkServer(Console console, ConnectionOptions connection, boolean leavesOutDatabases)
            throws IOException {
        if (!isRedis()) {
            return List.of();
        }
        RedisAddress address = address(console);
        return ServerCheck.run(
                address, redis.connector(address, connection), redis.allDatabases(address), leavesOutDatabases);
    }

    private SourceFormat ofContent(Path path) throws IOException {
        SourceFormat found = SourceFormat.ofContent(path);
        if (found == SourceFormat.ZIP && SourceFormat.isNamedTable(source)) {
            throw new Failure(source + " is a spreadsheet. Save it as CSV, and import that file.");
        } else if (found == SourceFormat.DIR) {
            EtcdFiles.refuseDirectory(path);
        }
        return found;
    }

    private SourceText text(Console console) throws IOException {
        if (isStream()) {
            return SourceText.stream(streamName(), stream(console));
        }
        Path path = Path.of(source);
        try (Progress progress = Progress.start(console, "check", Files.size(path), " MiB", 1 << 20)) {
            return SourceText.file(path, progress::step);
        }
    }

    private Source entries(SourceText text, SourceFormat chosen, byte[] prefixBytes) throws IOException {
        try {
            return chosen == SourceFormat.CSV
                    ? new CsvSource(text, prefixBytes, csv.hints())
                    : new JsonSource(text, prefixBytes, emptyValues);
        } catch (IOException | RuntimeException e) {
            text.close();
            throw e;
        }
    }

    private static Source zip(Path path, byte[] prefixBytes, boolean keepGoing) throws IOException {
        ZipSource zip = new ZipSource(path, prefixBytes);
        try {
            zip.requireFiles();
            if (!keepGoing) {
                zip.check();
            }
            return zip;
        } catch (IOException | RuntimeException e) {
            zip.close();
            throw e;
        }
    }

    /**
     * True for standard input, and for pipes and the like: they are read once, and nothing tells whether they are the
     * same again.
     */
    boolean isStream() {
        return source.equals("-") || isPipe(Path.of(source));
    }

    private static boolean isPipe(Path path) {
        return !(Files.isRegularFile(path) || Files.isDirectory(path));
    }

    /** The state of the source, and under which keys it is stored. */
    String fingerprint(Source items) {
        return items.fingerprint() + (prefix.isEmpty() ? "" : ", prefix " + RequestTarget.encode(prefixBytes()));
    }

    /** Names the source and its prefix, whatever its state. */
    String identity() throws IOException {
        return Path.of(source).toRealPath().toUri() + "\n" + prefix;
    }

    private byte[] prefixBytes() {
        return Prefixes.requireSafe(ArgumentText.bytes("The prefix", prefix, "import NDJSON with whole keys"));
    }
}
