package dev.varve.shardserver;

import static dev.varve.protocol.QueryParameters.CONFIRM;
import static dev.varve.protocol.QueryParameters.EMPTY;
import static dev.varve.protocol.QueryParameters.FROM;
import static dev.varve.protocol.QueryParameters.ID;
import static dev.varve.protocol.QueryParameters.JOB;
import static dev.varve.protocol.QueryParameters.KEY;
import static dev.varve.protocol.QueryParameters.KEY64;
import static dev.varve.protocol.QueryParameters.MAX_SHARD_BYTES;
import static dev.varve.protocol.QueryParameters.PAUSED;
import static dev.varve.protocol.QueryParameters.PREFIX;
import static dev.varve.protocol.QueryParameters.PREFIX64;
import static dev.varve.protocol.QueryParameters.REPLACE_AFTER;
import static dev.varve.protocol.QueryParameters.REPLICAS;
import static dev.varve.protocol.QueryParameters.REST;
import static dev.varve.protocol.QueryParameters.SHARD;
import static dev.varve.protocol.QueryParameters.TIMEOUT;
import static dev.varve.protocol.QueryParameters.TO;
import static dev.varve.protocol.QueryParameters.WITH;

import dev.varve.http.metrics.OperationKind;
import dev.varve.http.routes.AnswerWriter;
import dev.varve.http.routes.Endpoint;
import dev.varve.http.routes.HttpConnection;
import dev.varve.http.routes.Parameters;
import dev.varve.http.routes.Problems;
import dev.varve.http.routes.ReportAnswer;
import dev.varve.http.routes.Request;
import dev.varve.protocol.ErrorCode;
import dev.varve.protocol.ParameterText;
import dev.varve.protocol.PrefixMistakes;
import dev.varve.protocol.ProblemException;
import dev.varve.protocol.RecoveryCopy;
import dev.varve.protocol.Routes;
import dev.varve.protocol.ShardJob;
import dev.varve.service.Permission;
import dev.varve.service.ServiceException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.BiFunction;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** The routes of {@code varve shards}. */
public final class ShardEndpoints {

    private static final String SEE_SHARDS = "See the jobs in /v1/shards before you repeat the request.";

    private static final int REPLICAS_DEFAULT = 3;

    /** The memory for a list: its jobs, the reports on each shard, and each kept prefix. */
    private static final long LIST_BYTES = 64 << 10;

    private static final long SHARD_BYTES = 8 << 10;
    private static final long PREFIX_BYTES = 1 << 10;

    private final Supplier<ShardControl> control;

    /** @param control is called for each request, when the store is open */
    public ShardEndpoints(Supplier<ShardControl> control) {
        this.control = control;
    }

    /** Returns the entries for the table of routes. */
    public List<Endpoint> all() {
        return List.of(
                Endpoint.read(Routes.SHARDS, Permission.MONITOR, OperationKind.OTHER, parameters -> this::list)
                        .only(TIMEOUT),
                Endpoint.task(Routes.SHARDS_ENABLE, "POST", this::enable).only(REPLICAS, CONFIRM, PAUSED, TIMEOUT),
                Endpoint.task(Routes.SHARDS_SPLIT, "POST", this::split).only(KEY, KEY64, SHARD, TIMEOUT),
                Endpoint.task(Routes.SHARDS_MERGE, "POST", this::merge).only(SHARD, WITH, TIMEOUT),
                Endpoint.task(Routes.SHARDS_MOVE, "POST", this::move).only(SHARD, FROM, TO, TIMEOUT),
                Endpoint.task(Routes.SHARDS_CANCEL, "POST", this::cancel).only(JOB, TIMEOUT),
                Endpoint.task(Routes.SHARDS_BALANCER, "POST", this::balancer)
                        .only(PAUSED, MAX_SHARD_BYTES, REPLACE_AFTER, REST, TIMEOUT),
                Endpoint.task(Routes.SHARDS_DRAINED, "PUT", parameters -> drain(parameters, true))
                        .only(ID, TIMEOUT),
                Endpoint.task(Routes.SHARDS_DRAINED, "DELETE", parameters -> drain(parameters, false))
                        .only(ID, TIMEOUT),
                Endpoint.task(Routes.SHARDS_RECOVER, "POST", this::recover).only(SHARD, FROM, CONFIRM, TIMEOUT),
                Endpoint.task(Routes.SHARDS_RESTORE, "POST", this::restore).only(SHARD, FROM, EMPTY, CONFIRM, TIMEOUT),
                Endpoint.task(Routes.SHARDS_KEPT, "PUT", parameters -> keep(parameters, true))
                        .only(PREFIX, PREFIX64, TIMEOUT),
                Endpoint.task(Routes.SHARDS_KEPT, "DELETE", parameters -> keep(parameters, false))
                        .only(PREFIX, PREFIX64, TIMEOUT));
    }

    private void list(HttpConnection connection, Request request, byte[] body) {
        ShardControl shards = control.get();
        ReportAnswer.send(
                connection,
                request,
                LIST_BYTES + SHARD_BYTES * (shards.count() + shards.retiredCount()) + PREFIX_BYTES * shards.keptCount(),
                () -> shards.list(request.caller()).thenApply(status -> AnswerWriter.utf8(status.toJson())));
    }

    private Endpoint.Handler enable(Parameters parameters) {
        String text = parameters.optionalText(REPLICAS);
        int replicas = text == null ? REPLICAS_DEFAULT : number(REPLICAS, text);
        boolean confirmed = parameters.flag(CONFIRM);
        boolean paused = parameters.flag(PAUSED);
        return job((shards, request) ->
                shards.enable(request.caller(), replicas, confirmed, paused, request.deadlineNanos()));
    }

    private Endpoint.Handler split(Parameters parameters) {
        byte[] key = parameters.boundary(KEY, KEY64);
        String text = parameters.optionalText(SHARD);
        Integer shard = text == null ? null : number(SHARD, text);
        return job((shards, request) -> shards.split(request.caller(), key, shard, request.deadlineNanos()));
    }

    private Endpoint.Handler merge(Parameters parameters) {
        int shard = number(SHARD, parameters.text(SHARD));
        int other = number(WITH, parameters.text(WITH));
        return job((shards, request) -> shards.merge(request.caller(), shard, other, request.deadlineNanos()));
    }

    private Endpoint.Handler move(Parameters parameters) {
        int shard = number(SHARD, parameters.text(SHARD));
        String from = parameters.optionalText(FROM);
        String to = parameters.optionalText(TO);
        return job((shards, request) -> shards.move(request.caller(), shard, from, to, request.deadlineNanos()));
    }

    private Endpoint.Handler cancel(Parameters parameters) {
        int job = number(JOB, parameters.text(JOB));
        return job((shards, request) -> shards.cancel(request.caller(), job, request.deadlineNanos()));
    }

    private Endpoint.Handler recover(Parameters parameters) {
        int shard = number(SHARD, parameters.text(SHARD));
        String from = parameters.optionalText(FROM);
        boolean confirmed = parameters.flag(CONFIRM);
        return (connection, request, body) -> await(
                connection,
                request,
                control.get().recover(request.caller(), shard, from, confirmed, request.deadlineNanos()),
                recovery -> connection.json(
                        request,
                        AnswerWriter.utf8(RecoveryCopy.addTo(recovery.result().toJson(), recovery.copies()))));
    }

    private Endpoint.Handler restore(Parameters parameters) {
        int shard = number(SHARD, parameters.text(SHARD));
        String from = parameters.optionalText(FROM);
        boolean isEmpty = parameters.flag(EMPTY);
        boolean confirmed = parameters.flag(CONFIRM);
        return (connection, request, body) -> await(
                connection,
                request,
                control.get().restore(request.caller(), shard, from, isEmpty, confirmed, request.deadlineNanos()),
                restore -> connection.json(
                        request,
                        AnswerWriter.utf8(RecoveryCopy.addTo(restore.result().toJson(), restore.copies()))));
    }

    private Endpoint.Handler keep(Parameters parameters, boolean kept) {
        byte[] given = parameters.boundary(PREFIX, PREFIX64);
        byte[] prefix = given == null ? parameters.query().required(PREFIX) : given;
        if (kept) {
            PrefixMistakes.requireSafe(prefix);
        }
        return change((shards, request) -> shards.keep(request.caller(), prefix, kept, request.deadlineNanos()));
    }

    private Endpoint.Handler balancer(Parameters parameters) {
        Boolean paused = parameters.optionalText(PAUSED) == null ? null : parameters.flag(PAUSED);
        String size = parameters.optionalText(MAX_SHARD_BYTES);
        Long maxShardBytes = size == null ? null : ParameterText.count(MAX_SHARD_BYTES, size);
        Duration replaceAfter = seconds(parameters, REPLACE_AFTER);
        Duration rest = seconds(parameters, REST);
        return change((shards, request) -> shards.setBalancer(
                request.caller(), paused, maxShardBytes, replaceAfter, rest, request.deadlineNanos()));
    }

    private static @Nullable Duration seconds(Parameters parameters, String name) {
        String text = parameters.optionalText(name);
        return text == null ? null : Duration.ofSeconds(number(name, text));
    }

    private Endpoint.Handler drain(Parameters parameters, boolean drained) {
        String node = parameters.text(ID);
        return change((shards, request) -> shards.drain(request.caller(), node, drained, request.deadlineNanos()));
    }

    private Endpoint.Handler change(BiFunction<ShardControl, Request, CompletableFuture<Boolean>> make) {
        return (connection, request, body) ->
                await(connection, request, make.apply(control.get(), request), done -> connection.noContent(request));
    }

    private static int number(String name, String text) {
        Long number = ParameterText.number(text);
        if (number == null || number < 0 || number > Integer.MAX_VALUE) {
            throw new ProblemException(
                    ErrorCode.MALFORMED_PARAMETER,
                    "The query parameter \"" + name + "\" is not a small whole number.",
                    "Give a number such as " + name + "=3.");
        }
        return number.intValue();
    }

    private Endpoint.Handler job(BiFunction<ShardControl, Request, CompletableFuture<ShardJob>> begin) {
        return (connection, request, body) -> await(
                connection,
                request,
                begin.apply(control.get(), request),
                job -> connection.json(request, AnswerWriter.utf8(job.toJson())));
    }

    private static <T> void await(
            HttpConnection connection, Request request, CompletableFuture<T> change, Consumer<T> answer) {
        Executor suspended = connection.suspend(Problems.changeUnknown(SEE_SHARDS));
        var _ = change.whenComplete((result, failure) -> suspended.execute(() -> {
            if (failure == null) {
                answer.accept(result);
            } else {
                connection.fail(request, Problems.ofChange(ServiceException.ofRead(failure), SEE_SHARDS));
            }
        }));
    }
}
