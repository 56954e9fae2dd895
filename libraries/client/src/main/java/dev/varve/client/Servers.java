package dev.varve.client;

import dev.varve.protocol.Headers;
import dev.varve.protocol.Routes;
import java.io.IOException;
import java.net.ConnectException;
import java.net.URI;
import java.net.http.HttpConnectTimeoutException;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandler;
import java.net.http.HttpResponse.BodyHandlers;
import java.net.http.HttpTimeoutException;
import java.time.Duration;
import java.util.List;
import java.util.function.Supplier;
import java.util.regex.Pattern;
import javax.net.ssl.SSLException;
import javax.net.ssl.SSLHandshakeException;
import org.jspecify.annotations.Nullable;

/**
 * The servers of a client, and the connections to them. Sends a request once: to the first server that can be reached.
 *
 * <p>Thread safety: immutable except for {@link #preferred}, which is only a hint, and the volatile fields.
 */
final class Servers implements AutoCloseable {

    /** How the JDK's client shows such an answer. */
    private static final Pattern REDIS_ERROR = Pattern.compile("Invalid status line: \"-[A-Z]+ ");

    private static final int UNAUTHENTICATED = 401;

    /**
     * A body of at least this size is sent only after the server has accepted the header. So the client receives a
     * refusal instead of a broken connection.
     */
    private static final long ASK_FIRST_BYTES = 1 << 20;

    private final Sender sender;
    private final List<URI> urls;
    private final ClientOptions options;
    private final Waiter waiter;
    private final Probes probes;

    /** The index of the server that responded last. If that one has failed since, the index of the next server. */
    private volatile int preferred;

    /** Whether any server has ever responded. */
    private volatile boolean reached;

    /** The secret that the next request is sent with, or null. */
    private volatile @Nullable String secret;

    Servers(List<URI> urls, ClientOptions options, Waiter waiter) {
        this.urls = List.copyOf(urls);
        this.options = options;
        this.waiter = waiter;
        this.secret = options.secret();
        this.sender = new Sender(options, waiter);
        this.probes = new Probes(sender, options, urls.size(), waiter);
    }

    /**
     * A response.
     *
     * @param server the index of the server that sent it
     */
    record Response<T>(int server, HttpResponse<T> http) {}

    List<URI> urls() {
        return urls;
    }

    /** Returns whether any server has ever responded. Its address is then right, and it may come back. */
    boolean wereReached() {
        return reached;
    }

    /** Returns the index of the server to which the next request goes. */
    int preferred() {
        return preferred;
    }

    /** Returns the index of the server behind this one. */
    int next(int server) {
        return (server + 1) % urls.size();
    }

    /** Sends the next requests to another server than this one, if there is another one. */
    void avoid(int server) {
        if (preferred == server) {
            preferred = next(server);
        }
    }

    /**
     * Sends a request to the first server that can be reached. Returns its response, whatever the status. If the server
     * demands a secret, asks for one and sends the request again.
     *
     * @param first the index of the server to try first
     * @param impatient whether to give up a server that hangs before the timeout; see {@link Probes}
     * @throws UnreachableException if no server can be reached
     * @throws OutcomeUnknownException if the response to a change was lost
     * @throws InterruptedAnswerException if any other response was lost, or an upload broke off
     * @throws CallInterruptedException if the thread is interrupted, and nothing can have been changed
     * @throws java.io.UncheckedIOException if the source of an upload cannot be read
     */
    <T> Response<T> send(Call call, BodyHandler<T> handler, int first, boolean impatient) {
        String sent = secret;
        Response<T> response = send(call, handler, first, impatient, sent);
        Supplier<@Nullable String> prompt = options.secretPrompt();
        if (response.http().statusCode() != UNAUTHENTICATED || options.secret() != null || prompt == null) {
            return response;
        }
        String given = prompt.get();
        if (given == null || given.equals(sent)) {
            return response;
        }
        secret = given;
        return send(call, handler, response.server(), impatient, given);
    }

    private <T> Response<T> send(
            Call call, BodyHandler<T> handler, int first, boolean impatient, @Nullable String sent) {
        Duration patience = call.patience() == null ? options.requestTimeout() : call.patience();
        BodyHandler<T> timed = head -> new BodyTimeout<>(handler.apply(head), patience, waiter);
        IOException unreachable = null;
        URI failed = urls.get(first);
        for (int i = 0; i < urls.size(); i++) {
            int server = (first + i) % urls.size();
            Upload upload = call.content() == null ? null : new Upload(call.content(), waiter);
            boolean started = false;
            try {
                if (Thread.interrupted()) {
                    throw new InterruptedException();
                }
                URI base = HostNames.reachable(urls.get(server));
                // This request cannot go to the next server once it is sent, so the server must be known to answer.
                if (!call.isRepeatable() && i < urls.size() - 1 && !probes.isUp(healthPage(base, call))) {
                    avoid(server);
                    continue;
                }
                HttpRequest request = request(base, call, upload, sent);
                started = true;
                // An upload may take any time while it makes progress.
                HttpResponse<T> response = probes.await(
                        sender.start(request, timed, upload == null ? sender.headerTimeout() : null),
                        impatient ? healthPage(base, call) : null,
                        () -> upload != null && upload.isStalled(patience));
                preferred = server;
                reached = true;
                return new Response<>(server, response);
            } catch (ConnectException | HttpConnectTimeoutException | SSLHandshakeException e) {
                avoid(server);
                unreachable = e;
                failed = urls.get(server);
            } catch (Probes.HangException e) {
                avoid(server);
                throw lost(call, upload, String.valueOf(e.getMessage()), e);
            } catch (HttpTimeoutException e) {
                avoid(server);
                throw lost(
                        call,
                        upload,
                        "no answer, or no more of it, within "
                                + options.requestTimeout().toMillis() + " ms",
                        e);
            } catch (IOException e) {
                avoid(server);
                if (e instanceof SSLException && isWithoutTls(urls.get(server))) {
                    unreachable = e;
                    continue;
                } else if (isRedisError(e)) {
                    unreachable = e;
                    failed = urls.get(server);
                    continue;
                }
                throw lost(call, upload, "the connection broke", e);
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
                throw started && call.write() && (upload == null || upload.abort())
                        ? OutcomeUnknownException.interrupted(call, e)
                        : new CallInterruptedException(call.toString(), e);
            } finally {
                if (upload != null) {
                    upload.closeSource();
                }
            }
        }
        throw new UnreachableException(unreachable(failed, unreachable), unreachable);
    }

    /**
     * Returns the page that tells whether waiting for a response is worth while. A read leaves a node without a leader.
     * A write stays, since that node can still say that the write was not applied.
     */
    private static URI healthPage(URI base, Call call) {
        return URI.create(base + (call.write() ? Routes.LIVEZ : Routes.READYZ));
    }

    private static VarveException lost(Call call, @Nullable Upload upload, String what, Exception cause) {
        if (upload != null && !upload.abort()) {
            return new InterruptedAnswerException(
                    call + ": " + what + " before the whole value was sent; nothing was stored.", cause);
        }
        return call.write()
                ? new OutcomeUnknownException(
                        call + ": " + what + " after the request was sent; it may or may not have been applied. "
                                + "Read the key to find out, or repeat the write if repeating it does no harm.",
                        cause)
                : new InterruptedAnswerException(call + ": " + what + "; reading again does no harm.", cause);
    }

    /** Returns whether the server has answered with an error of Redis's protocol, and so has not run the request. */
    private static boolean isRedisError(@Nullable Throwable failure) {
        for (Throwable cause = failure; cause != null; cause = cause.getCause()) {
            if (REDIS_ERROR.matcher(String.valueOf(cause.getMessage())).find()) {
                return true;
            }
        }
        return false;
    }

    /** Explains why no server could be reached. Nothing was sent to any of them. */
    private String unreachable(URI failed, @Nullable IOException failure) {
        if (isRedisError(failure)) {
            return failed
                    + " is a port for Redis clients (--resp). Use the server's HTTP port (--http), by default 8080.";
        }
        String certificate = TlsFailure.explain(failed, failure);
        if (certificate != null) {
            return certificate;
        }
        for (URI server : urls) {
            if (isWithoutTls(server)) {
                return server + " speaks plain HTTP, without TLS: use " + ServerUrls.withoutTls(server) + ".";
            }
        }
        String all = String.join(", ", urls.stream().map(URI::toString).toList());
        return failure instanceof SSLHandshakeException
                ? "No TLS connection can be made to " + all + ": " + failure.getMessage() + "."
                : "No server answers at " + all
                        + ". Is it running there? 'varve server' starts one; '--url' or VARVE_URL name another.";
    }

    /**
     * Returns whether the port of an https URL accepts requests without TLS. If so, it did not understand the request
     * with TLS.
     */
    private boolean isWithoutTls(URI server) {
        if (!ServerUrls.isSecure(server)) {
            return false;
        }
        try {
            // Without the secret, which must not be sent without TLS.
            HttpRequest request =
                    request(HostNames.reachable(ServerUrls.withoutTls(server)), Call.get(Routes.LIVEZ), null, null);
            // Servers with TLS respond to a plain request with status 400.
            BodyHandler<Void> handler =
                    head -> new BodyTimeout<>(BodyHandlers.discarding().apply(head), options.requestTimeout(), waiter);
            var response = sender.start(request, handler, sender.headerTimeout());
            return probes.await(response, null, () -> false).statusCode() != 400;
        } catch (IOException e) {
            return false;
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return false;
        }
    }

    private HttpRequest request(URI base, Call call, @Nullable Upload upload, @Nullable String secret) {
        HttpRequest.BodyPublisher body = upload == null ? call.body() : upload.publisher();
        HttpRequest.Builder request =
                HttpRequest.newBuilder(URI.create(base + call.target())).method(call.method(), body);
        if (secret != null) {
            request.header("Authorization", "Bearer " + secret);
        }
        call.headers().forEach(request::header);
        if (call.name() != null) {
            request.header(Headers.IDEMPOTENCY_KEY, call.name());
        }
        if (body.contentLength() < 0 || body.contentLength() >= ASK_FIRST_BYTES) {
            request.expectContinue(true);
        }
        return request.build();
    }

    @Override
    public void close() {
        sender.close();
    }
}
