package dev.varve.client;

import dev.varve.protocol.ErrorCode;
import dev.varve.protocol.ReceivedProblem;
import java.io.UncheckedIOException;
import java.net.URI;
import java.net.http.HttpHeaders;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandler;
import java.net.http.HttpResponse.BodyHandlers;
import java.net.http.HttpResponse.BodySubscribers;
import java.net.http.HttpTimeoutException;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Semaphore;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Sends requests until one is answered, and turns errors into exceptions.
 *
 * <ul>
 * <li>A request that could not be sent goes to the next server.
 * <li>A request that the server rejected temporarily (429, 503) is sent again, after the pause that the server asked
 *     for.
 * <li>A read or a named write is also sent again if its response was lost: the server applies a named write once. A
 *     write keeps its name in every attempt. After a lost attempt, its outcome is unknown until the server reports it.
 * <li>After a timeout, or if its server {@linkplain Probes hangs}, such a request goes to each other server once.
 * </ul>
 *
 * <p>Thread-safe.
 */
final class Transport implements AutoCloseable {

    /** Requests in flight. Further ones wait, so that a program with many threads does not open as many connections. */
    static final int IN_FLIGHT_MAX = 256;

    /** Servers remember the name of a write for at least an hour. Later it would be applied again. */
    private static final Duration REPEATABLE_FOR = Duration.ofMinutes(50);

    private static final Duration FIRST_PAUSE = Duration.ofMillis(50);
    private static final int DOUBLINGS_MAX = 6;
    private static final int NOT_MODIFIED = 304;

    private final Servers servers;
    private final ClientOptions options;
    private final Waiter waiter;
    private final RequestSlots slots = new RequestSlots();
    private final Semaphore inFlight = new Semaphore(IN_FLIGHT_MAX, true);

    /** One for each watch that must start before the next write; see {@link #holdWrites}. */
    private final Set<CountDownLatch> holds = ConcurrentHashMap.newKeySet();

    private volatile boolean closed;

    Transport(List<URI> urls, ClientOptions options, Waiter waiter) {
        this.servers = new Servers(urls, options, waiter);
        this.options = options;
        this.waiter = waiter;
    }

    /**
     * A successful response.
     *
     * @param server the index of the server that sent it
     */
    record Answer<T>(int server, int status, HttpHeaders headers, T body) {

        /** Returns a header, or null. */
        @Nullable
        String header(String name) {
            return headers.firstValue(name).orElse(null);
        }

        /** Returns the revision in the header {@code ETag}, or null. */
        @Nullable
        String tag() {
            return revision(headers);
        }

        /** Returns whether the server did not send the value, because the client has it. */
        boolean isUnchanged() {
            return status == NOT_MODIFIED;
        }
    }

    /** The body of a response: {@code value} for a successful status, {@code error} otherwise. */
    private record Body<T>(@Nullable T value, byte @Nullable [] error) {}

    List<URI> servers() {
        return servers.urls();
    }

    /** Returns the time limit for each pause in a response. */
    Duration requestTimeout() {
        return options.requestTimeout();
    }

    /** Returns how long a request is repeated. */
    Duration retryFor() {
        return options.retryFor();
    }

    /** Returns a monotonic time in nanoseconds. */
    long nanoTime() {
        return waiter.nanoTime();
    }

    /** Returns the index of the server to which the next request goes. */
    int preferred() {
        return servers.preferred();
    }

    /** Returns the index of the server behind this one. */
    int next(int server) {
        return servers.next(server);
    }

    /** Sends the next requests to another server than this one, if there is another one. */
    void avoid(int server) {
        servers.avoid(server);
    }

    /** Returns whether any server has ever responded. Its address is then right, and it may come back. */
    boolean wasReached() {
        return servers.wereReached();
    }

    boolean isClosed() {
        return closed;
    }

    /** Throws an {@link UnreachableException} if the client is closed. */
    void requireOpen() {
        if (closed) {
            throw closedFailure();
        }
    }

    private static UnreachableException closedFailure() {
        return new UnreachableException("The client is closed.", null);
    }

    /** Makes all later writes wait until the returned action has run. */
    Runnable holdWrites() {
        CountDownLatch hold = new CountDownLatch(1);
        holds.add(hold);
        return () -> {
            holds.remove(hold);
            hold.countDown();
        };
    }

    /** Sends a write that the server applies once, even if the client has to send it several times. */
    <T> Answer<T> write(Call call, BodyHandler<T> onSuccess) {
        enter(call);
        RequestSlots.Slot slot = slots.take();
        RequestSlots.End end = RequestSlots.End.ANSWERED;
        try {
            return repeat(call.named(slot.name()), onSuccess);
        } catch (OutcomeUnknownException e) {
            end = RequestSlots.End.UNKNOWN;
            throw e;
        } catch (OverloadedException e) {
            end = e.is(ErrorCode.TOO_MANY_IDEMPOTENCY_KEYS) ? RequestSlots.End.NO_ROOM : end;
            throw e;
        } finally {
            slots.release(slot, end);
            inFlight.release();
        }
    }

    /** Sends a request. Returns the successful response, or throws the exception for the failure. */
    <T> Answer<T> send(Call call, BodyHandler<T> onSuccess) {
        enter(call);
        try {
            return repeat(call, onSuccess);
        } finally {
            inFlight.release();
        }
    }

    /** Returns the response of the first server that answers, whatever its status. Tries each server once. */
    HttpResponse<byte[]> page(Call call) {
        for (int others = servers().size() - 1; ; others--) {
            requireOpen();
            try {
                Servers.Response<byte[]> response =
                        servers.send(call, BodyHandlers.ofByteArray(), servers.preferred(), others > 0);
                int status = response.http().statusCode();
                boolean gateway = status >= 500
                        && ErrorResponses.isGatewayFailure(
                                status,
                                ReceivedProblem.parse(status, response.http().body()));
                if (others == 0 || !gateway) {
                    return response.http();
                }
                servers.avoid(response.server());
            } catch (InterruptedAnswerException e) {
                if (others == 0 || Thread.currentThread().isInterrupted()) {
                    throw e;
                }
            }
        }
    }

    private void enter(Call call) {
        try {
            if (call.write() && !holds.isEmpty()) {
                for (CountDownLatch hold : List.copyOf(holds)) {
                    hold.await();
                }
            }
            inFlight.acquire();
        } catch (InterruptedException e) {
            throw interrupted(call, null, e);
        }
    }

    /** @param lost an earlier attempt that may have been applied, or null */
    private static VarveException interrupted(
            Call call, @Nullable OutcomeUnknownException lost, InterruptedException cause) {
        Thread.currentThread().interrupt();
        return lost == null
                ? new CallInterruptedException(call.toString(), cause)
                : OutcomeUnknownException.interrupted(call, cause);
    }

    private <T> Answer<T> repeat(Call call, BodyHandler<T> onSuccess) {
        // The number of servers that may still be given up because they do not answer.
        int spare = call.isRepeatable() && retryFor().isPositive() ? servers().size() - 1 : 0;
        OutcomeUnknownException lost = null;
        long lostSentAt = 0;
        long failedAt = 0;
        for (int attempt = 0; ; attempt++) {
            long sentAt = nanoTime();
            VarveException failure;
            try {
                return sendOnce(call, onSuccess, servers.preferred(), spare > 0);
            } catch (VarveException e) {
                failure = e;
            } catch (UncheckedIOException e) { // The source of an upload has failed.
                throw lost == null ? e : lost;
            }
            if (failure.getCause() instanceof InterruptedException cause) {
                throw lost == null ? failure : interrupted(call, lost, cause);
            }
            if (attempt == 0) {
                failedAt = nanoTime();
            }
            if (failure instanceof OutcomeUnknownException unknown) {
                lostSentAt = lost == null ? sentAt : lostSentAt;
                lost = unknown;
            }
            Duration pause = pause(attempt, failure);
            long nextAt = nanoTime() + pause.toNanos();
            boolean again = isTimeout(failure)
                    ? spare-- > 0
                    : isRepeatable(call, failure, lost != null)
                            && Duration.ofNanos(nextAt - failedAt).compareTo(retryFor()) <= 0;
            if (!again || closed || (lost != null && nextAt - lostSentAt > REPEATABLE_FOR.toNanos())) {
                throw outcome(failure, lost);
            }
            pause(call, pause, lost);
        }
    }

    /**
     * Returns what is known about a request after its last attempt.
     *
     * @param lost the last attempt that may have been applied, or null
     */
    private static VarveException outcome(VarveException last, @Nullable OutcomeUnknownException lost) {
        if (lost == null || ErrorResponses.settlesWrite(last)) {
            return last;
        }
        return last instanceof RefusedException
                ? new OutcomeUnknownException(
                        lost.getMessage() + " A repetition was refused, which says nothing about the first attempt: "
                                + last.getMessage(),
                        last)
                : lost;
    }

    /** Returns whether a server has taken the request and not answered in time. */
    private static boolean isTimeout(VarveException failure) {
        return failure.getCause() instanceof HttpTimeoutException && !(failure instanceof UnreachableException);
    }

    /**
     * Returns whether to send the request again after a failure other than a timeout.
     *
     * @param lost whether this attempt or an earlier one may have been applied
     */
    private boolean isRepeatable(Call call, VarveException failure, boolean lost) {
        return switch (failure) {
            case OverloadedException busy -> !busy.is(ErrorCode.LOG_FAILED);
            case UnreachableException unreachable -> lost || servers.wereReached();
            case OutcomeUnknownException unknown -> call.isRepeatable();
            case InterruptedAnswerException broken -> call.isRepeatable();
            case RefusedException refusal -> lost && !ErrorResponses.isVarves(refusal);
            case NotFoundException notFound -> false;
        };
    }

    /** Returns how long to wait after a failure: longer after each, and at least as long as the server asked for. */
    private static Duration pause(int failures, VarveException failure) {
        Duration pause = FIRST_PAUSE.multipliedBy(1L << Math.min(failures, DOUBLINGS_MAX));
        return failure instanceof OverloadedException busy && busy.retryAfter().compareTo(pause) > 0
                ? busy.retryAfter()
                : pause;
    }

    private void pause(Call call, Duration pause, @Nullable OutcomeUnknownException lost) {
        try {
            waiter.sleep(pause, () -> closed);
        } catch (InterruptedException e) {
            throw interrupted(call, lost, e);
        }
    }

    /**
     * Waits before the next attempt of a watch. Returns early if the client is closed.
     *
     * @param failures the number of failures in a row before this one
     * @param ended whether the watch is closed; call {@link #wake} when that changes
     * @throws CallInterruptedException if the thread is interrupted
     */
    void pauseAfter(VarveException failure, int failures, BooleanSupplier ended) {
        try {
            waiter.sleep(pause(failures, failure), () -> closed || ended.getAsBoolean());
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new CallInterruptedException("The watch", e);
        }
    }

    /** Ends the pauses of watches that were closed. */
    void wake() {
        waiter.wake();
    }

    /**
     * Sends a request once, to the first server that can be reached. Returns the successful response, or throws the
     * exception for the failure.
     *
     * @param first the index of the server to try first
     * @param impatient whether to give up a server that hangs before the timeout
     */
    <T> Answer<T> sendOnce(Call call, BodyHandler<T> onSuccess, int first, boolean impatient) {
        requireOpen();
        BodyHandler<Body<T>> handler = info -> info.statusCode() / 100 == 2 || info.statusCode() == NOT_MODIFIED
                ? BodySubscribers.mapping(onSuccess.apply(info), value -> new Body<T>(value, null))
                : BodySubscribers.mapping(BodySubscribers.ofByteArray(), bytes -> new Body<T>(null, bytes));
        Servers.Response<Body<T>> response;
        try {
            response = servers.send(call, handler, first, impatient);
        } catch (InterruptedAnswerException | UnreachableException e) {
            throw closed && !(e instanceof CallInterruptedException) ? closedFailure() : e;
        }
        HttpResponse<Body<T>> http = response.http();
        T value = http.body().value();
        if (value != null) {
            return new Answer<>(response.server(), http.statusCode(), http.headers(), value);
        }
        byte[] error = http.body().error();
        VarveException failure = ErrorResponses.failure(call, http, error == null ? new byte[0] : error);
        boolean decided = failure instanceof NotFoundException
                || (failure instanceof RefusedException refusal && ErrorResponses.isVarves(refusal));
        if (!decided) {
            servers.avoid(response.server());
        }
        throw failure;
    }

    /** Returns the revision in the header {@code ETag}, or null. */
    static @Nullable String revision(HttpHeaders headers) {
        return headers.firstValue("ETag")
                .map(tag -> tag.replaceFirst("^W/", "").replace("\"", ""))
                .orElse(null);
    }

    @Override
    public void close() {
        closed = true;
        waiter.wake();
        servers.close();
    }
}
