package dev.varve.bench.harness;

import dev.varve.cli.Failure;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.ConnectException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.BooleanSupplier;

/** Starts servers, waits until they are ready, and stops them at the end. */
public final class ServerStarter implements AutoCloseable {

    private static final Duration START = Duration.ofSeconds(30);
    private static final Duration REQUEST = Duration.ofSeconds(20);
    private static final long POLL_MILLIS = 50;

    private final Processes processes;
    private final Duration patience;
    private final HttpClient http = HttpClient.newHttpClient();
    private final List<Process> started = new ArrayList<>();

    public ServerStarter(Processes processes) {
        this(processes, START);
    }

    /** @param patience how long a server may take to get ready */
    public ServerStarter(Processes processes, Duration patience) {
        this.processes = processes;
        this.patience = patience;
    }

    /** Starts a server. Its output goes to {@code NAME.log}. */
    public Process start(String name, List<String> command) {
        Process process = processes.start(name, command);
        started.add(process);
        return process;
    }

    /** Starts a server whose standard input and output belong to the caller. Its errors go to {@code NAME.log}. */
    public Process startTalking(String name, List<String> command) {
        Process process = processes.startTalking(name, command);
        started.add(process);
        return process;
    }

    /**
     * Waits until a server is ready.
     *
     * @param name the server whose output explains a failure
     * @throws Failure if a server has ended or the time is over
     */
    public void await(String name, BooleanSupplier ready) {
        long deadline = System.nanoTime() + patience.toNanos();
        while (System.nanoTime() < deadline && started.stream().allMatch(Process::isAlive)) {
            if (ready.getAsBoolean()) {
                return;
            }
            sleep();
        }
        throw new Failure(
                name + " is not ready after " + patience.toSeconds() + " s, or has ended: " + processes.tail(name));
    }

    /** Returns whether a URL responds with status 200. */
    public boolean answers(String url) {
        try {
            return send(HttpRequest.newBuilder(URI.create(url))).statusCode() == 200;
        } catch (ConnectException e) {
            return false;
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Fetches a page. */
    public HttpResponse<String> get(String url) {
        return successful(HttpRequest.newBuilder(URI.create(url)));
    }

    /** Posts JSON and returns the response. */
    public String post(String url, String body) {
        return successful(HttpRequest.newBuilder(URI.create(url)).POST(BodyPublishers.ofString(body)))
                .body();
    }

    private HttpResponse<String> successful(HttpRequest.Builder request) {
        try {
            HttpResponse<String> answer = send(request);
            if (answer.statusCode() / 100 != 2) {
                throw new Failure(answer.uri() + " answered " + answer.statusCode() + ": " + answer.body());
            }
            return answer;
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private HttpResponse<String> send(HttpRequest.Builder request) throws IOException {
        try {
            return http.send(request.timeout(REQUEST).build(), BodyHandlers.ofString());
        } catch (InterruptedException e) {
            throw new Failure("Interrupted.", e);
        }
    }

    private static void sleep() {
        try {
            Thread.sleep(POLL_MILLIS);
        } catch (InterruptedException e) {
            throw new Failure("Interrupted.", e);
        }
    }

    /** Returns an address of this machine on which nothing listens. */
    public static String freeAddress() {
        return "127.0.0.1:" + freePort();
    }

    /** Returns a port of 127.0.0.1 on which nothing listens. */
    public static int freePort() {
        try (ServerSocket socket = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
            return socket.getLocalPort();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    @Override
    public void close() {
        http.close();
        started.forEach(processes::stop);
    }
}
