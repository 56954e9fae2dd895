package dev.varve.cli.backup;

import dev.varve.backup.format.BackupException;
import dev.varve.backup.format.BackupFile;
import dev.varve.backup.format.EntryMark;
import dev.varve.backup.source.Attempt;
import dev.varve.backup.source.BackupSource;
import dev.varve.backup.source.BackupStatus;
import dev.varve.backup.source.Hold;
import dev.varve.backup.source.LogAnswer;
import dev.varve.backup.source.UnavailableException;
import dev.varve.cli.ConnectionOptions;
import dev.varve.cli.Usage;
import dev.varve.client.ClientOptions;
import dev.varve.client.ToolClient;
import dev.varve.client.VarveClient;
import dev.varve.protocol.ArchiverVersion;
import dev.varve.protocol.BackupHold;
import dev.varve.protocol.BackupLog;
import dev.varve.protocol.BackupProgress;
import dev.varve.protocol.ClusterStatus;
import dev.varve.protocol.ParameterText;
import dev.varve.protocol.QueryParameters;
import dev.varve.protocol.RepositoryReport;
import dev.varve.protocol.RepositoryStatus;
import dev.varve.protocol.Routes;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.storage.StoreException;
import dev.varve.storage.format.Checksum;
import dev.varve.storage.format.ClusterLevel;
import dev.varve.storage.format.FileKind;
import dev.varve.storage.format.FileName;
import dev.varve.storage.format.RecordType;
import dev.varve.storage.format.StoreId;
import dev.varve.storage.format.UnsupportedVersionException;
import dev.varve.storage.io.IoErrors;
import dev.varve.storage.log.LogEntry;
import dev.varve.storage.manifest.ManifestState;
import java.io.IOException;
import java.io.InputStream;
import java.net.URI;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Base64;
import java.util.Collections;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** One running server or node, reached over HTTP. It sends each request once; the caller repeats it. Thread-safe. */
public final class NodeSource implements BackupSource {

    /** A leader that cannot confirm its leadership within this time has probably been replaced. */
    private static final Duration LOG_TIMEOUT = Duration.ofSeconds(5);

    /** A download of this size is worth a connection of its own. */
    private static final long LARGE_BYTES = 1 << 20;

    private static final ArchiverVersion VERSION = new ArchiverVersion(
            Objects.requireNonNullElse(NodeSource.class.getPackage().getImplementationVersion(), "unpackaged"),
            ClusterLevel.HIGHEST);

    private final NodeRequests node;

    /** For the log, the members, reports and renewals, which wait for no flush. */
    private final NodeRequests brief;

    private final String holdTarget;
    private final String logTimeout;

    /** The groups whose last request for the log got only a part of it. */
    private final Set<Integer> hasMoreLog = ConcurrentHashMap.newKeySet();

    /** The other nodes of the cluster by their addresses, once they are needed. */
    private final Map<String, NodeSource> members = new ConcurrentHashMap<>();

    /** True once the node has demanded that requests name the root. It has shards then, and needs other remedies. */
    private volatile boolean namesRoot;

    /** Null if the reports name no repository. */
    private final @Nullable RepositoryLabel label;

    /** The attempts that the node was told last. */
    private volatile List<Attempt> told = List.of();

    private NodeSource(NodeRequests node, boolean stale, long bytesPerSecond, @Nullable RepositoryLabel label) {
        this.label = label;
        this.node = node;
        this.brief = node.brief();
        // The node gives up before this command does, and so can say why.
        Duration ofNode = Duration.ofMillis(
                Math.clamp(node.timeout().toMillis() * 3 / 4, 1, ParameterText.TIMEOUT_MAX.toMillis()));
        this.holdTarget = Routes.BACKUP_HOLDS + "?" + QueryParameters.STALE + "=" + stale + "&"
                + QueryParameters.BYTES_PER_SECOND + "=" + bytesPerSecond + timeout(ofNode);
        this.logTimeout = timeout(Collections.min(List.of(ofNode, LOG_TIMEOUT)));
    }

    private NodeSource(NodeRequests node, NodeSource like) {
        this.label = like.label;
        this.node = node;
        this.brief = node.brief();
        this.holdTarget = like.holdTarget;
        this.logTimeout = like.logTimeout;
    }

    private static String timeout(Duration timeout) {
        return "&" + QueryParameters.TIMEOUT + "=" + ParameterText.of(timeout);
    }

    /**
     * Returns a source for each URL of a command. Sends nothing yet.
     *
     * @param stale true to back up what a node has, also if it has no leader
     * @param bytesPerSecond the highest rate for files; 0 for no limit
     * @throws Usage if an option is wrong
     */
    public static List<BackupSource> of(ConnectionOptions connection, boolean stale, long bytesPerSecond) {
        return of(connection, stale, bytesPerSecond, null);
    }

    /** Like the other method, for sources whose reports name their repository. */
    static List<BackupSource> of(
            ConnectionOptions connection, boolean stale, long bytesPerSecond, @Nullable RepositoryLabel label) {
        if (bytesPerSecond != 0 && bytesPerSecond < BackupHold.BYTES_PER_SECOND_MIN) {
            throw new Usage("--bytes-per-second must be at least " + (BackupHold.BYTES_PER_SECOND_MIN >> 10)
                    + "KiB, or 0 for no limit.");
        }
        List<URI> urls;
        try (VarveClient all = connection.connectWithoutPrompt(connection.url(), ClientOptions.defaults())) {
            urls = all.servers();
        }
        return urls.stream()
                .distinct()
                .<BackupSource>map(url ->
                        new NodeSource(new NodeRequests(connection, url.toString()), stale, bytesPerSecond, label))
                .toList();
    }

    @Override
    public String address() {
        return node.url();
    }

    private interface Request<T> {
        /** @param group the query parameter that names the group, or nothing */
        T send(String group) throws IOException;
    }

    private <T> T send(int shard, Request<T> request) throws IOException {
        String group = "&" + QueryParameters.SHARD + "=" + shard;
        if (shard != 0 || namesRoot) {
            try {
                return request.send(group);
            } catch (BackupException e) {
                namesRoot = false; // Another server may have taken the address.
                throw e;
            } catch (UnavailableException e) {
                throw NodeRequests.withShards(e, shard, address());
            }
        }
        try {
            return request.send("");
        } catch (BackupException e) {
            if (!NodeRequests.lacksShard(e)) {
                throw e;
            }
            namesRoot = true;
            return request.send(group);
        }
    }

    @Override
    public List<BackupSource> members() throws IOException {
        ClusterStatus status = brief.send(client -> ClusterStatus.parse(ToolClient.of(client)
                .document("GET", Routes.CLUSTER, null, null)
                .text()));
        List<BackupSource> found = new ArrayList<>();
        for (ClusterStatus.Member member : status.members()) {
            String http = member.http();
            try {
                if (http != null && !member.name().equals(status.node())) {
                    found.add(members.computeIfAbsent(http, _ -> new NodeSource(node.to(http), this)));
                }
            } catch (Usage | IllegalArgumentException e) {
                // No client can use that address, so --url must name the node.
            }
        }
        return found;
    }

    @Override
    public Hold hold() throws IOException {
        return hold(0);
    }

    @Override
    public Hold hold(int shard) throws IOException {
        BackupHold answer = send(
                shard,
                group -> node.send(client -> BackupHold.parse(ToolClient.of(client)
                        .document("POST", holdTarget + group, null, null)
                        .text())));
        try {
            List<BackupFile> files = answer.files().stream()
                    .map(file -> new BackupFile(
                            FileName.parse(file.name())
                                    .orElseThrow(
                                            () -> new IllegalArgumentException("it has a file of an unknown kind")),
                            file.sizeBytes(),
                            file.modifiedMicros()))
                    .toList();
            return new NodeHold(
                    node,
                    brief,
                    target(answer),
                    manifest(answer),
                    files,
                    answer.wallMicros(),
                    answer.clusterMicros(),
                    answer.shards(),
                    answer.descriptor().isEmpty()
                            ? null
                            : Descriptor.decode(Base64.getDecoder().decode(answer.descriptor())));
        } catch (IOException | IllegalArgumentException | IndexOutOfBoundsException | StoreException e) {
            BackupException failure = new BackupException(
                    "The checkpoint of " + address() + " cannot be read: " + e.getMessage()
                            + ". If the server is newer than this command, use the command of its version.",
                    e);
            try {
                release(node, target(answer));
            } catch (IOException suppressed) {
                failure.addSuppressed(suppressed);
            }
            throw failure;
        }
    }

    private static String target(BackupHold hold) {
        return Routes.BACKUP_HOLD.replace(Routes.ID, hold.id());
    }

    private static ManifestState manifest(BackupHold hold) throws IOException {
        byte[] edits = Base64.getDecoder().decode(hold.manifest());
        if (Integer.toUnsignedLong(Checksum.of(edits, 0, edits.length)) != hold.manifestChecksum()) {
            throw new IOException("its manifest was damaged in transit");
        }
        StoreId store = new StoreId(
                HexFormat.fromHexDigitsToLong(hold.storeId(), 0, 16),
                HexFormat.fromHexDigitsToLong(hold.storeId(), 16, 32));
        return ManifestState.decode(
                store, ByteBuffer.wrap(edits).order(ByteOrder.LITTLE_ENDIAN), new FileName(FileKind.MANIFEST, 0));
    }

    private static void release(NodeRequests node, String target) throws IOException {
        node.send(client -> ToolClient.of(client).document("DELETE", target, null, null));
    }

    @Override
    public LogAnswer log(long afterIndex) throws IOException {
        return log(0, afterIndex, false);
    }

    @Override
    public LogAnswer log(int shard, long afterIndex, boolean raise) throws IOException {
        return log(shard, afterIndex, raise ? "&" + QueryParameters.RAISE + "=true" : "");
    }

    @Override
    public LogAnswer staleLog(int shard, long afterIndex) throws IOException {
        return log(shard, afterIndex, "&" + QueryParameters.STALE + "=true");
    }

    /** @param option a query parameter that only a cluster with shards gets, or nothing */
    private LogAnswer log(int shard, long afterIndex, String option) throws IOException {
        String target = Routes.BACKUP_LOG + "?" + QueryParameters.FROM + "=" + afterIndex + logTimeout;
        boolean large = hasMoreLog.remove(shard);
        InputStream body = send(shard, group -> brief.readLog(target + group + (group.isEmpty() ? "" : option), large));
        try (body) {
            LogAnswer answer = answer(new BackupLog.Reader(body));
            if (!answer.complete()) {
                hasMoreLog.add(shard);
            }
            return answer;
        } catch (UnsupportedVersionException e) {
            throw new BackupException(String.valueOf(e.getMessage()), e);
        } catch (IOException e) {
            throw new UnavailableException(
                    "The log of " + address() + " did not arrive: " + IoErrors.describe(e) + ".", e);
        }
    }

    private LogAnswer answer(BackupLog.Reader reader) throws IOException {
        BackupLog.Head head = reader.head();
        List<LogEntry> entries = new ArrayList<>();
        for (BackupLog.Entry entry = reader.next(); entry != null; entry = reader.next()) {
            RecordType type = RecordType.of(entry.type());
            if (type == null || !type.isEntry()) {
                throw new UnsupportedVersionException("The log of " + address() + " has an entry of the unknown type "
                        + entry.type() + ". Use the command of that server's version.");
            }
            long index = head.index() + 1 + entries.size();
            entries.add(
                    new LogEntry(type, index, entry.term(), entry.timeMicros(), entry.firstRevision(), entry.frames()));
        }
        return new LogAnswer(
                head.incarnation(),
                new EntryMark(head.index(), head.term(), head.timeMicros()),
                entries,
                reader.isComplete(),
                head.wallMicros(),
                head.clusterMicros());
    }

    @Override
    public void report(BackupStatus status) throws IOException {
        List<BackupProgress.Period> periods = status.periods().stream()
                .map(span -> new BackupProgress.Period(span.from(), span.to()))
                .toList();
        List<BackupProgress.Backup> backups = status.backups().stream()
                .map(each -> new BackupProgress.Backup(
                        each.name().toString(), each.name().time(), each.sizeBytes(), each.spoiled()))
                .toList();
        BackupProgress progress = new BackupProgress(
                status.backup(), status.archive(), status.verified(), periods, backups, status.damagedObjects(), null);
        BackupStatus.Drill last = status.drill();
        RepositoryStatus.Drill drill = last == null
                ? null
                : new RepositoryStatus.Drill(last.time(), last.duration(), last.moment(), last.error());
        // A second archiver that was refused and has exited must not leave a working archive marked as failing.
        List<Boolean> archiving = told.stream()
                .filter(attempt -> attempt.task() == Attempt.Task.ARCHIVE)
                .map(attempt -> attempt.error() == null)
                .toList();
        boolean archives = status.archive() != null && !archiving.isEmpty() && !archiving.contains(false);
        put(
                label == null
                        ? new RepositoryStatus(null, progress, null, List.of(), List.of(), drill)
                        : new RepositoryStatus(
                                label.place(status.backups()),
                                progress,
                                label.interval(),
                                List.of(),
                                archives ? List.of(Attempt.Task.ARCHIVE.label()) : List.of(),
                                drill),
                status.archivedRevision());
    }

    /** A success is sent only once, so that it does not end the failure of another command again and again. */
    @Override
    public void reportAttempts(List<Attempt> attempts) throws IOException {
        List<RepositoryStatus.Failure> failures = attempts.stream()
                .flatMap(attempt -> Stream.ofNullable(attempt.error())
                        .map(error ->
                                new RepositoryStatus.Failure(attempt.task().label(), attempt.since(), error, null)))
                .toList();
        List<String> succeeded = attempts.stream()
                .map(attempt -> attempt.task().label())
                .filter(task ->
                        failures.stream().noneMatch(failure -> failure.task().equals(task)))
                .toList();
        if (label != null && !(failures.isEmpty() && attempts.equals(told))) {
            put(new RepositoryStatus(label.place(), BackupProgress.NONE, null, failures, succeeded, null), null);
            told = attempts;
        }
    }

    private void put(RepositoryStatus status, @Nullable Long archivedRevision) throws IOException {
        RepositoryReport report = new RepositoryReport(status, archivedRevision);
        String json = label != null && label.interval() != null ? VERSION.toJson(report) : report.toJson();
        brief.send(client -> ToolClient.of(client).document("PUT", Routes.BACKUP_STATUS, null, json));
    }

    @Override
    public void close() {
        members.values().forEach(NodeSource::close);
        brief.close();
        node.close();
    }

    private record NodeHold(
            NodeRequests node,
            NodeRequests brief,
            String target,
            ManifestState state,
            List<BackupFile> files,
            long wallMicros,
            long clusterMicros,
            List<Integer> shards,
            @Nullable Descriptor descriptor)
            implements Hold {

        @Override
        public void renew() throws IOException {
            brief.send(client -> ToolClient.of(client).document("PUT", target, null, null));
        }

        @Override
        public InputStream read(BackupFile file, long offset) throws IOException {
            return node.readFile(
                    target + "/" + file.name() + "?" + QueryParameters.OFFSET + "=" + offset,
                    file.sizeBytes() - offset >= LARGE_BYTES);
        }

        @Override
        public void close() throws IOException {
            release(node, target);
        }
    }
}
