package dev.varve.backupserver;

import dev.varve.http.metrics.OperationKind;
import dev.varve.http.net.Refusals;
import dev.varve.http.routes.AnswerWriter;
import dev.varve.http.routes.BodyRule;
import dev.varve.http.routes.BodySource;
import dev.varve.http.routes.Endpoint;
import dev.varve.http.routes.HttpConnection;
import dev.varve.http.routes.Parameters;
import dev.varve.http.routes.Problems;
import dev.varve.http.routes.Request;
import dev.varve.http.routes.ValueSource;
import dev.varve.protocol.ArchiverVersion;
import dev.varve.protocol.BackupHold;
import dev.varve.protocol.BackupLog;
import dev.varve.protocol.ErrorCode;
import dev.varve.protocol.ParameterText;
import dev.varve.protocol.ProblemException;
import dev.varve.protocol.QueryParameters;
import dev.varve.protocol.RepositoryReport;
import dev.varve.protocol.Routes;
import dev.varve.service.Permission;
import dev.varve.service.ServiceException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** The routes of {@code varve backup}. */
public final class BackupEndpoints {

    /** The memory of a download: its pieces in transit, and the window of the log. A large entry needs more. */
    private static final long DOWNLOAD_BYTES = 384 << 10;

    private final Supplier<BackupService> service;

    /** @param service is called for each request, when the store is open */
    public BackupEndpoints(Supplier<BackupService> service) {
        this.service = service;
    }

    /** Returns the entries for the table of routes. */
    public List<Endpoint> all() {
        return List.of(
                change(Routes.BACKUP_HOLDS, "POST", BodyRule.EMPTY, this::hold)
                        .only(
                                QueryParameters.SHARD,
                                QueryParameters.STALE,
                                QueryParameters.BYTES_PER_SECOND,
                                QueryParameters.TIMEOUT),
                change(Routes.BACKUP_HOLD, "PUT", BodyRule.EMPTY, this::renew),
                change(Routes.BACKUP_HOLD, "DELETE", BodyRule.EMPTY, this::release),
                read(Routes.BACKUP_FILE, this::file).only(QueryParameters.OFFSET, QueryParameters.TIMEOUT),
                read(Routes.BACKUP_LOG, this::log)
                        .only(
                                QueryParameters.SHARD,
                                QueryParameters.FROM,
                                QueryParameters.RAISE,
                                QueryParameters.STALE,
                                QueryParameters.TIMEOUT),
                Endpoint.read(Routes.BACKUP_STATUS, Permission.MONITOR, OperationKind.OTHER, this::progress)
                        .only(QueryParameters.NODES, QueryParameters.TIMEOUT),
                change(Routes.BACKUP_STATUS, "PUT", BodyRule.DOCUMENT, parameters -> this::report),
                Endpoint.task(Routes.BACKUP_STATUS, "DELETE", this::drop)
                        .only(QueryParameters.REPOSITORY, QueryParameters.TIMEOUT));
    }

    private static Endpoint read(String path, Endpoint.Parser parser) {
        return Endpoint.read(path, Permission.BACKUP, OperationKind.OTHER, parser);
    }

    private static Endpoint change(String path, String method, BodyRule body, Endpoint.Parser parser) {
        return Endpoint.task(path, method, Permission.BACKUP, body, parser);
    }

    private Endpoint.Handler hold(Parameters parameters) {
        Integer shard = shard(parameters);
        boolean stale = parameters.flag(QueryParameters.STALE);
        long rate = rate(parameters.optionalText(QueryParameters.BYTES_PER_SECOND));
        return (connection, request, body) -> {
            BackupService backups = service.get();
            await(
                    connection,
                    request,
                    backups.hold(request.caller(), shard, stale, rate, request.deadlineNanos()),
                    hold -> {
                        byte[] json = AnswerWriter.utf8(hold.toJson()); // Some MiB for a large store.
                        connection.keys().stream(
                                request,
                                ValueSource.raw(json, hold.revision()),
                                AnswerWriter.JSON,
                                -1,
                                DOWNLOAD_BYTES + json.length);
                    },
                    unwanted -> {
                        var _ = backups.release(request.caller(), unwanted.id());
                    });
        };
    }

    private static @Nullable Integer shard(Parameters parameters) {
        String text = parameters.optionalText(QueryParameters.SHARD);
        return text == null
                ? null
                : Integer.valueOf((int) Math.min(position(QueryParameters.SHARD, text), Integer.MAX_VALUE));
    }

    private Endpoint.Handler renew(Parameters parameters) {
        String id = parameters.variable(0);
        return (connection, request, body) -> {
            service.get().renew(request.caller(), id);
            connection.noContent(request);
        };
    }

    private static long rate(@Nullable String text) {
        long rate = text == null
                ? BackupHold.BYTES_PER_SECOND_DEFAULT
                : ParameterText.number(QueryParameters.BYTES_PER_SECOND, text);
        if (rate != 0 && rate < BackupHold.BYTES_PER_SECOND_MIN) {
            throw new ProblemException(
                    ErrorCode.MALFORMED_PARAMETER,
                    "The query parameter \"" + QueryParameters.BYTES_PER_SECOND + "\" is too small.",
                    "Give at least " + BackupHold.BYTES_PER_SECOND_MIN + ", or 0 for no limit.");
        }
        return rate;
    }

    private Endpoint.Handler release(Parameters parameters) {
        String id = parameters.variable(0);
        return (connection, request, body) -> await(
                connection,
                request,
                service.get().release(request.caller(), id),
                done -> connection.noContent(request),
                unwanted -> {});
    }

    private Endpoint.Handler file(Parameters parameters) {
        String id = parameters.variable(0);
        String file = parameters.variable(1);
        String text = parameters.optionalText(QueryParameters.OFFSET);
        long offset = text == null ? 0 : position(QueryParameters.OFFSET, text);
        return (connection, request, body) ->
                download(connection, request, service.get().file(request.caller(), id, file, offset));
    }

    private Endpoint.Handler log(Parameters parameters) {
        Integer shard = shard(parameters);
        boolean raise = parameters.flag(QueryParameters.RAISE);
        boolean stale = parameters.flag(QueryParameters.STALE);
        long from = position(QueryParameters.FROM, parameters.text(QueryParameters.FROM));
        return (connection, request, body) -> await(
                connection,
                request,
                stale
                        ? service.get().staleLog(request.caller(), shard, from)
                        : service.get().log(request.caller(), shard, from, raise, request.deadlineNanos()),
                entries -> download(connection, request, entries),
                unwanted -> {});
    }

    private static long position(String name, String text) {
        Long position = ParameterText.number(text);
        if (position == null || position < 0) {
            throw new ProblemException(
                    ErrorCode.MALFORMED_PARAMETER,
                    "The query parameter \"" + name + "\" is not a whole number of at least 0.",
                    "Give a number such as " + name + "=0.");
        }
        return position;
    }

    private Endpoint.Handler progress(Parameters parameters) {
        boolean allNodes = parameters.allNodes();
        return (connection, request, body) -> {
            BackupService backups = service.get();
            await(
                    connection,
                    request,
                    allNodes ? backups.overviewOfAll() : CompletableFuture.completedFuture(backups.overview()),
                    progress -> connection.json(request, AnswerWriter.utf8(progress.toJson())),
                    unwanted -> {});
        };
    }

    private void report(HttpConnection connection, Request request, byte[] body) {
        service.get().report(request.caller(), RepositoryReport.parseBody(body), ArchiverVersion.parseBody(body));
        connection.noContent(request);
    }

    private Endpoint.Handler drop(Parameters parameters) {
        String name = new String(parameters.query().required(QueryParameters.REPOSITORY), StandardCharsets.UTF_8);
        return (connection, request, body) -> await(
                connection,
                request,
                service.get().drop(request.caller(), name),
                done -> connection.noContent(request),
                unwanted -> {});
    }

    /**
     * Answers when another thread has done the work.
     *
     * @param unwanted receives the result instead if the deadline has passed, or the client has left
     */
    private static <T> void await(
            HttpConnection connection,
            Request request,
            CompletableFuture<T> work,
            Consumer<T> answer,
            Consumer<T> unwanted) {
        Executor suspended = connection.suspend(Refusals.deadlineExceeded());
        var _ = work.whenComplete((result, failure) -> {
            if (failure instanceof ServiceException known) {
                suspended.execute(() -> connection.fail(request, Problems.of(known)));
                return;
            }
            AtomicBoolean answered = new AtomicBoolean();
            suspended.execute(() -> {
                answered.set(true);
                answer.accept(result);
            });
            connection.later(() -> {
                if (!answered.get()) {
                    unwanted.accept(result);
                }
            });
        });
    }

    private static void download(HttpConnection connection, Request request, BackupBody body) {
        connection.keys().stream(request, new Download(body), BackupLog.MEDIA_TYPE, body.sizeBytes(), DOWNLOAD_BYTES);
    }

    private record Download(BackupBody body) implements BodySource {

        @Override
        public boolean fill(ByteBuffer out) {
            return body.fill(out);
        }

        @Override
        public long memoryBytes() {
            return body.memoryBytes();
        }

        @Override
        public boolean awaitsMemory() {
            return body.awaitsMemory();
        }

        @Override
        public long delayNanos() {
            return body.delayNanos();
        }

        @Override
        public long revision() {
            return body.revision();
        }

        @Override
        public void close() {}
    }
}
