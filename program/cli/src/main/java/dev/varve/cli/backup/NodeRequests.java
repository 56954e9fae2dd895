package dev.varve.cli.backup;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.varve.backup.format.BackupException;
import dev.varve.backup.source.HoldEndedException;
import dev.varve.backup.source.LogGoneException;
import dev.varve.backup.source.UnavailableException;
import dev.varve.cli.ConnectionOptions;
import dev.varve.cli.ErrorMessage;
import dev.varve.cli.Usage;
import dev.varve.client.ClientOptions;
import dev.varve.client.OutcomeUnknownException;
import dev.varve.client.OverloadedException;
import dev.varve.client.RefusedException;
import dev.varve.client.ToolClient;
import dev.varve.client.UnreachableException;
import dev.varve.client.VarveClient;
import dev.varve.client.VarveException;
import dev.varve.protocol.ErrorCode;
import dev.varve.protocol.UnexpectedAnswerException;
import java.io.IOException;
import java.io.InputStream;
import java.net.URI;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JacksonException;

/** Sends the requests of a backup to one node, and says of each failure whether waiting can cure it. Thread-safe. */
final class NodeRequests implements AutoCloseable {

    private static final ClientOptions ONCE = ClientOptions.defaults().withRetryFor(Duration.ZERO);

    /** Short, since Ctrl-C waits for a bulk read. After a timeout the download continues with a new request. */
    private static final Duration FILE_TIMEOUT = Duration.ofSeconds(5);

    /** The timeout of {@link #brief} requests is this part of the command's timeout, but not below the minimum. */
    private static final int BRIEF_PARTS = 6;

    private static final Duration BRIEF_TIMEOUT_MIN = Duration.ofSeconds(10);

    private final ConnectionOptions connection;
    private final String url;
    private final Duration timeout;
    private final BulkRequests bulk;

    @GuardedBy("this")
    private VarveClient client;

    /** The secret that the client sends. */
    @GuardedBy("this")
    private @Nullable String secret;

    NodeRequests(ConnectionOptions connection, String url) {
        this(connection, url, connection.timeout());
    }

    private NodeRequests(ConnectionOptions connection, String url, Duration timeout) {
        this.connection = connection;
        this.timeout = timeout;
        this.url = url;
        this.bulk = new BulkRequests(url, connection.tls());
        this.secret = connection.secret();
        this.client = connection.connect(url, ONCE, timeout);
    }

    /**
     * Returns requests to the same node that give up sooner. The other nodes keep their logs for an archiver only for a
     * minute, so a node that hangs must not hold it up that long. The caller closes the result.
     */
    NodeRequests brief() {
        Duration part = Collections.max(List.of(timeout.dividedBy(BRIEF_PARTS), BRIEF_TIMEOUT_MIN));
        return new NodeRequests(connection, url, Collections.min(List.of(timeout, part)));
    }

    Duration timeout() {
        return timeout;
    }

    String url() {
        return url;
    }

    /** Sends a request. After a 401 it is sent once more if the file of the secret has changed. */
    <T> T send(Function<VarveClient, T> request) throws IOException {
        try {
            try {
                return request.apply(client());
            } catch (RefusedException e) {
                if (!is(e, ErrorCode.UNAUTHENTICATED) || !takeNewSecret()) {
                    throw e;
                }
                return request.apply(client());
            }
        } catch (RefusedException e) {
            throw refusal(e);
        } catch (VarveException e) {
            throw new UnavailableException(reason(e), trouble(e), e);
        } catch (UnexpectedAnswerException | JacksonException e) {
            throw new BackupException(
                    "The answer of " + url + " cannot be read. Check that the URL is that of a Varve server.", e);
        }
    }

    /** Requests a file. */
    InputStream readFile(String target, boolean large) throws IOException {
        return download(target, large, Collections.min(List.of(timeout, FILE_TIMEOUT)));
    }

    /** Requests entries. Damaged entries count as gone: no later request gets them, but a new backup passes them. */
    InputStream readLog(String target, boolean large) throws IOException {
        try {
            return download(target, large, timeout);
        } catch (UnavailableException e) {
            if (e.getCause() instanceof RefusedException refusal && is(refusal, ErrorCode.CORRUPTION)) {
                throw new LogGoneException(url + ": " + refusal.getMessage());
            }
            throw e;
        }
    }

    private InputStream download(String target, boolean large, Duration bulkTimeout) throws IOException {
        InputStream body = large ? bulk.open(target, secret(), bulkTimeout) : null;
        return body != null ? body : send(sender -> ToolClient.of(sender).download(target));
    }

    /** Returns the secret of the client, also if somebody has typed it. */
    private synchronized @Nullable String secret() {
        return secret != null ? secret : connection.secret();
    }

    private synchronized VarveClient client() {
        return client;
    }

    private synchronized boolean takeNewSecret() {
        try {
            String present = connection.secret();
            if (Objects.equals(present, secret)) {
                return false;
            }
            VarveClient before = client;
            client = connection.connect(url, ONCE, timeout);
            secret = present;
            before.close();
            return true;
        } catch (Usage e) {
            return false; // The file is being replaced. The refusal says what is needed.
        }
    }

    private IOException refusal(RefusedException refusal) {
        String message = url + ": " + ErrorMessage.of(refusal);
        if (is(refusal, ErrorCode.HOLD_ENDED)) {
            return new HoldEndedException(url + ": " + refusal.detail());
        }
        if (is(refusal, ErrorCode.COMPACTED)) {
            return new LogGoneException("The log of " + url + " no longer has the entries that the archive needs.");
        }
        if (is(refusal, ErrorCode.NOT_ALLOWED)) {
            return new BackupException(
                    url + " refuses this user. Backups need the right monitor and the right to read all keys:"
                            + " varve user add backup --read \"\" --monitor.",
                    refusal);
        }
        // A proxy may answer 404 or 408 while the server restarts.
        boolean passes = refusal.status() >= 500 || refusal.status() == 404 || refusal.status() == 408;
        return passes ? new UnavailableException(message, refusal) : new BackupException(message, refusal);
    }

    private static UnavailableException.Reason reason(VarveException failure) {
        return switch (failure) {
            case UnreachableException _, OutcomeUnknownException _ -> UnavailableException.Reason.SILENT;
            case OverloadedException e
            when e.code().equals(ErrorCode.NOT_LEADER.code()) -> UnavailableException.Reason.NO_REPLICA;
            default -> UnavailableException.Reason.OTHER;
        };
    }

    /** True if a failure may mean that the cluster has shards, and the request has named none. */
    static boolean lacksShard(BackupException failure) {
        return failure.getCause() instanceof RefusedException refusal && is(refusal, ErrorCode.INVALID_ARGUMENT);
    }

    /** Leaves out the remedies that do not help a cluster with shards. */
    static UnavailableException withShards(UnavailableException failure, int shard, String url) {
        String group = shard == 0 ? "the root" : "shard " + shard;
        if (failure.reason() == UnavailableException.Reason.NO_REPLICA) {
            return new UnavailableException(
                    failure.reason(), url + " has no replica of " + group + ", or does not lead it.", failure);
        }
        return failure.getCause() instanceof OverloadedException e && e.code().equals(ErrorCode.NO_LEADER.code())
                ? new UnavailableException(url + " knows no leader of " + group + ".", failure)
                : failure;
    }

    /** Returns the requests to another node, which has the same scheme and credentials. */
    NodeRequests to(String hostAndPort) {
        return new NodeRequests(connection, URI.create(url).getScheme() + "://" + hostAndPort);
    }

    private String trouble(VarveException failure) {
        return switch (failure) {
            case UnreachableException e -> String.valueOf(e.getMessage());
            case OutcomeUnknownException _ -> url + " did not answer, or the connection broke.";
            case OverloadedException e
            when e.code().equals(ErrorCode.NO_LEADER.code()) ->
                url + " has no leader. 'varve backup create --stale' needs none.";
            case OverloadedException e
            when e.code().equals(ErrorCode.NOT_LEADER.code()) ->
                url + " is not the leader, and only the leader sends its log. --url must name every node.";
            default -> url + ": " + failure.getMessage();
        };
    }

    private static boolean is(RefusedException refusal, ErrorCode code) {
        return refusal.code().equals(code.code());
    }

    @Override
    public synchronized void close() {
        client.close();
    }
}
