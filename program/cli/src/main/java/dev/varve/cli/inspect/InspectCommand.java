package dev.varve.cli.inspect;

import dev.varve.cli.Console;
import dev.varve.cli.ExitCode;
import dev.varve.cli.Failure;
import dev.varve.cli.Usage;
import dev.varve.client.Keys;
import dev.varve.storage.files.ShardDirectories;
import dev.varve.storage.format.CommitRevision;
import dev.varve.storage.format.CorruptionException;
import dev.varve.storage.format.FileHeader;
import dev.varve.storage.format.FileKind;
import dev.varve.storage.format.FileName;
import dev.varve.storage.format.FrameCursor;
import dev.varve.storage.format.FrameKind;
import dev.varve.storage.format.Frames;
import dev.varve.storage.format.RecordHeader;
import dev.varve.storage.format.RevisionFrame;
import dev.varve.storage.format.RowKeys;
import dev.varve.storage.format.ScopedChannel;
import dev.varve.storage.format.SplitMark;
import dev.varve.storage.format.WriteParts;
import dev.varve.storage.index.EntryKind;
import dev.varve.storage.index.IndexKey;
import dev.varve.storage.index.RangeTombstones;
import dev.varve.storage.index.TableInfo;
import dev.varve.storage.io.ByteSizes;
import dev.varve.storage.io.StoreFile;
import dev.varve.storage.log.ValueSegmentInfo;
import dev.varve.storage.log.ValueSegmentScanner;
import dev.varve.storage.log.VoteFile;
import dev.varve.storage.manifest.Manifest;
import dev.varve.storage.manifest.ManifestEdit;
import dev.varve.storage.manifest.ManifestState;
import dev.varve.storage.manifest.ReplayStart;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.Arrays;
import java.util.BitSet;
import java.util.HexFormat;
import java.util.Locale;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** Shows what is in the files of a store. */
@Command(
        name = "inspect",
        description = {
            "Shows the contents of a store's files.",
            "PATH is the directory of the store (shows its segments and tables), a log segment (records),"
                    + " a value segment (values), a table (entries) or a manifest (the state that it describes)."
                    + " Nothing is changed. 'verify' checks a whole store.",
            "Exit code 1: what should be shown is damaged. Each place is named by file and offset."
        })
public final class InspectCommand implements Callable<Integer> {

    private final Console console;

    @Parameters(paramLabel = "PATH", description = "Directory of a store, or one of its files.")
    private Path path = Path.of("");

    @Option(
            names = "--limit",
            paramLabel = "N",
            defaultValue = "100",
            description = "Maximum number of records or entries. Default: ${DEFAULT-VALUE}.")
    private long limit;

    public InspectCommand(Console console) {
        this.console = console;
    }

    @Override
    public Integer call() throws IOException {
        if (limit < 1) {
            throw new Usage("--limit must be at least 1.");
        }
        if (Files.isDirectory(path)) {
            try (StoreFiles store = StoreFiles.open(path)) {
                showState(store.manifestName(), store.scanManifest());
                for (Path shard : ShardDirectories.peek(store.files(), path)) {
                    console.println("");
                    console.println("directory " + shard);
                    try (StoreFiles replica = StoreFiles.open(path.resolve(shard))) {
                        showState(replica.manifestName(), replica.scanManifest());
                    }
                }
            }
            return ExitCode.OK;
        }
        if (!Files.exists(path)) {
            throw new Failure("The file or directory " + path + " does not exist.");
        }
        FileName name = FileName.parse(String.valueOf(path.getFileName()))
                .orElseThrow(() -> new Failure("The file " + path + " is not a file of a store, judging by its name."));
        Path parent = path.toAbsolutePath().getParent();
        Findings findings = new Findings();
        try (StoreFile file = StoreFiles.open(parent == null ? path : parent, name, null)) {
            FileHeader header = StoreFiles.header(file, name);
            console.println(
                    "file      " + name + ", " + ByteSizes.show(file.size()) + ", of store " + header.storeId());
            switch (name.kind()) {
                case LOG -> showSegment(file, name, findings);
                case TABLE -> showTable(file, name, findings);
                case VALUES -> showValues(file, name, findings);
                case MANIFEST -> showState(name, Manifest.scan(file, name));
                case VOTE -> showVote(VoteFile.read(file), name, findings);
            }
        }
        for (Findings.Damage damage : findings.damages()) {
            console.println("DAMAGED   " + damage);
        }
        return findings.damageCount() == 0 ? ExitCode.OK : ExitCode.FAILED;
    }

    private void showState(FileName name, Manifest.Scan scan) throws IOException {
        ManifestState state = scan.state();
        ManifestEdit.Identity identity = state.identity();
        console.println("store     " + state.storeId() + ", incarnation " + identity.incarnation() + ", node "
                + identity.nodeId() + ", created " + time(identity.createdMicros()));
        console.println("manifest  " + name + ", " + scan.number() + " records"
                + (scan.torn() ? ", followed by an edit that was never synced" : "")
                + (scan.flipped() >= 0 ? ", of which the one at offset " + scan.flipped() + " has a flipped bit" : ""));
        if (state.isSharded()) {
            ManifestEdit.Split split = state.split();
            console.println("shard     " + (state.shard() == 0 ? "the root" : state.shard())
                    + (split == null
                            ? ""
                            : "; entry " + split.index() + " split off shard "
                                    + split.mark().child()));
        }
        ReplayStart checkpoint = state.replayStart();
        if (checkpoint != null) {
            console.println(String.format(
                    Locale.ROOT,
                    "tables    contain the log up to entry %d (term %d, revision %d), which ends at %s offset %d",
                    checkpoint.appliedIndex(),
                    checkpoint.appliedTerm(),
                    checkpoint.revision(),
                    new FileName(FileKind.LOG, checkpoint.segmentId()),
                    checkpoint.offset()));
        }
        ManifestEdit.LogBegins begins = state.logBegins();
        if (begins != null) {
            console.println("log       starts with entry " + begins.index() + " at "
                    + new FileName(FileKind.LOG, begins.segmentId()) + " offset " + begins.offset());
        }
        ManifestEdit.Closed closed = state.closed();
        console.println(
                closed == null
                        ? "closed    no: the log is replayed when the store is opened"
                        : "closed    cleanly, at " + new FileName(FileKind.LOG, closed.segmentId()) + " offset "
                                + closed.offset());
        for (long id : state.segments()) {
            console.println("segment   " + new FileName(FileKind.LOG, id));
        }
        for (ValueSegmentInfo info : state.values()) {
            console.println(
                    "values    " + new FileName(FileKind.VALUES, info.id()) + "  " + ByteSizes.show(info.sizeBytes()));
        }
        for (TableInfo table : state.tables()) {
            console.println(String.format(
                    Locale.ROOT,
                    "table     %s  level %d, %s, %,d entries (%,d tombstones), %,d range tombstones, revisions %d to"
                            + " %d, keys %s to %s",
                    new FileName(FileKind.TABLE, table.id()),
                    state.level(table.id()),
                    ByteSizes.show(table.sizeBytes()),
                    table.entries(),
                    table.tombstones(),
                    table.rangeTombstones(),
                    table.minRevision(),
                    table.maxRevision(),
                    key(table.smallestKey()),
                    key(table.largestKey())));
        }
    }

    private void showSegment(StoreFile file, FileName name, Findings findings) throws IOException {
        SegmentScan scan = new SegmentScan(file, name);
        long shown = 0;
        while (shown < limit && scan.next()) {
            RecordHeader header = scan.header();
            shown++;
            console.println(String.format(
                    Locale.ROOT,
                    "%10d  %-13s index %d, term %d, revision %d, %s, %d bytes, durable to %d",
                    scan.recordOffset(),
                    header.type(),
                    header.index(),
                    header.term(),
                    header.firstRevision(),
                    time(header.timeMicros()),
                    header.length(),
                    header.durableOffset()));
            if (header.type().isEntry()) {
                showFrames(scan.frames());
            }
        }
        if (shown == limit) {
            return;
        }
        if (scan.sealed()) {
            console.println("sealed; the log continues in " + new FileName(FileKind.LOG, scan.successor()));
            return;
        }
        long behind = scan.provenBehind();
        console.println(
                "no record at offset " + scan.offset() + (behind < 0 ? ": only zeroes follow" : ": " + scan.trouble()));
        long proven = Math.max(behind, scan.durable());
        if (proven > scan.offset()) {
            findings.damage(
                    name.toString(),
                    scan.offset(),
                    scan.trouble() + ", although the log was durable up to offset " + proven);
        }
    }

    private void showValues(StoreFile file, FileName name, Findings findings) throws IOException {
        try {
            showValues(new ValueSegmentScanner(file, name));
        } catch (CorruptionException e) {
            findings.damage(e);
        }
    }

    private void showValues(ValueSegmentScanner scan) throws IOException {
        for (long shown = 0; shown < limit && scan.next(); shown++) {
            FrameCursor frame = scan.frame();
            console.println(String.format(
                    Locale.ROOT,
                    "%10d  %s, %d bytes%s%s",
                    scan.frameOffset(),
                    key(IndexKey.of(frame.keyspace(), frame.key())),
                    frame.originalLength(),
                    frame.codec() == Frames.NO_CODEC ? "" : ", compressed to " + frame.valueLength(),
                    marks(frame.marks(), frame.deadlineMicros(), frame.origin())));
        }
    }

    private void showFrames(FrameCursor frame) throws IOException {
        while (frame.next()) {
            String kind = switch (frame.kind()) {
                case FrameKind.PUT -> "put";
                case FrameKind.DELETE -> frame.deadlineMicros() == 0 ? "delete" : "expire";
                case FrameKind.RANGE_DELETE -> "delete range";
                case FrameKind.REQUEST -> "request";
                case FrameKind.MESSAGE -> "message";
                case FrameKind.PART -> "part";
                case FrameKind.COMMIT -> "commit";
                case FrameKind.REVISION -> "revision";
                case FrameKind.COMMIT_REVISION -> "finish";
                case FrameKind.SPLIT -> "split";
                case FrameKind.STEP -> "step";
                default -> "kind " + Byte.toUnsignedInt(frame.kind());
            };
            String what = switch (frame.kind()) {
                case FrameKind.RANGE_DELETE -> range(IndexKey.of(frame.keyspace(), frame.key()), end(frame));
                case FrameKind.PART -> WriteParts.numberOf(frame.payload()) + " of a large write";
                case FrameKind.STEP -> "of a pipeline, without a change";
                case FrameKind.COMMIT -> "of " + WriteParts.committedBy(frame.payload()) + " parts";
                case FrameKind.REVISION -> "at least " + RevisionFrame.leastRevision(frame) + ", " + settled(frame);
                case FrameKind.COMMIT_REVISION -> "of the commit with revision " + CommitRevision.namedBy(frame, 0);
                case FrameKind.SPLIT ->
                    "into shard " + SplitMark.decode(frame.value()).child();
                default ->
                    key(IndexKey.of(frame.keyspace(), frame.key())) + ", " + frame.valueLength() + " bytes"
                            + marks(frame.marks(), frame.deadlineMicros(), frame.origin());
            };
            console.println(
                    String.format(Locale.ROOT, "            %s %-6s %s", frame.first() ? "+" : " ", kind, what));
        }
    }

    private static String settled(FrameCursor frame) {
        long limit = RevisionFrame.settledLimit(frame);
        if (limit == RevisionFrame.SETTLES_NOTHING) {
            return "settles nothing";
        }
        return limit == RevisionFrame.SETTLES_ALL ? "settles all" : "settles up to " + limit;
    }

    private static byte[] end(FrameCursor frame) {
        return frame.valueLength() == 0
                ? IndexKey.endOf(frame.keyspace())
                : IndexKey.of(frame.keyspace(), frame.value());
    }

    private static String range(byte[] start, byte[] end) {
        int keyspace = IndexKey.keyspace(start);
        String from = start.length == IndexKey.prefixLength(keyspace) ? "the first key" : key(start);
        return "from " + from + " to "
                + (Arrays.equals(end, IndexKey.endOf(keyspace)) ? "the last key" : "below " + key(end));
    }

    private void showTable(StoreFile file, FileName name, Findings findings) throws IOException {
        TableScan table = new TableScan(file, name, findings);
        console.println(String.format(
                Locale.ROOT,
                "table     %,d entries, %d levels of index, meta blocks %s",
                table.footer().entries(),
                table.footer().indexLevels(),
                table.metaBlocks()));
        for (long segment : table.segments()) {
            console.println("points to segment " + id(segment));
        }
        for (RangeTombstones.Fragment fragment : table.rangeTombstones().fragments()) {
            console.println("deleted " + range(fragment.start(), fragment.end()) + " @"
                    + Arrays.toString(fragment.revisions()));
        }
        long[] shown = new long[1];
        table.walk(entry -> {
            console.println(String.format(
                    Locale.ROOT,
                    "%s @%d  %s%s",
                    key(entry.indexKey()),
                    entry.revision(),
                    switch (entry.kind()) {
                        case EntryKind.POINTER ->
                            entry.valueLength() + " bytes at segment " + id(entry.segmentId()) + " offset "
                                    + entry.offset()
                                    + (entry.codec() == Frames.NO_CODEC
                                            ? ""
                                            : ", compressed to " + entry.storedLength());
                        case EntryKind.INLINE -> entry.valueLength() + " bytes, inline";
                        default -> "deleted";
                    },
                    marks(entry.marks(), entry.deadlineMicros(), entry.origin())));
            return ++shown[0] < limit;
        });
    }

    private void showVote(VoteFile.Content vote, FileName name, Findings findings) throws IOException {
        console.println(
                "vote      term " + vote.term() + ", for " + (vote.votedFor() == null ? "nobody" : vote.votedFor()));
        if (vote.validCopies() < 2) {
            findings.damage(name.toString(), 0, "one of the two copies is damaged");
        }
    }

    /** The id of a segment of which the table does not say whether it is one of the log. */
    private static String id(long segment) {
        return String.format(Locale.ROOT, "%016x", segment);
    }

    private static String key(byte[] indexKey) {
        if (indexKey.length == 0) {
            return "nothing";
        }
        int keyspace = IndexKey.keyspace(indexKey);
        byte[] key = IndexKey.key(indexKey, indexKey.length);
        return switch (keyspace) {
            case Frames.USER -> Keys.show(key);
            case Frames.ROWS -> row(key);
            case Frames.CHANNELS -> "channel " + Keys.show(key);
            case Frames.SHARDED_CHANNELS -> "sharded channel " + Keys.show(key);
            case Frames.SCOPED_CHANNELS -> channel(key);
            case Frames.EVENTS -> "event of " + Keys.show(key);
            default -> "keyspace " + keyspace + " " + Keys.show(key);
        };
    }

    /** Shows the key of a message with a scope. */
    private static String channel(byte[] key) {
        int scope = ScopedChannel.scope(key);
        return (ScopedChannel.isSharded(key) ? "sharded channel " : "channel ")
                + Keys.show(ScopedChannel.channel(key))
                + (scope == ScopedChannel.BY_NAME ? "" : " of the databases " + BitSet.valueOf(new long[] {scope}));
    }

    /** Shows the key of a row. The bound of a range need not name a collection. */
    private static String row(byte[] rowKey) {
        int prefix = RowKeys.prefixLength(rowKey);
        return prefix < 0
                ? "rows at " + Keys.show(rowKey)
                : "row of " + Keys.show(RowKeys.key(rowKey)) + " "
                        + HexFormat.of().formatHex(rowKey, prefix, rowKey.length);
    }

    private static String marks(int marks, long deadlineMicros, long origin) {
        return (marks == Frames.ATTRIBUTES ? ", head of a collection or chunked string" : "")
                + (deadlineMicros == 0 ? "" : ", deadline " + time(deadlineMicros))
                + (marks == Frames.INDEXED ? " (indexed)" : "")
                + (origin == 0 ? "" : ", origin " + origin);
    }

    private static String time(long micros) {
        return Instant.EPOCH.plus(micros, ChronoUnit.MICROS).toString();
    }
}
