package dev.varve.client;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;

/**
 * Accepts one request per connection and sends the next scripted response. Then it closes the connection, or leaves it
 * open without more data if it is stalling.
 *
 * <p>A client sends a probe whenever a response is late. So probes are not part of the script, nor of the requests.
 */
final class ScriptedServer implements AutoCloseable {

    private final ServerSocket socket;
    private final Queue<String> answers = new ArrayDeque<>();
    private final List<String> requests = Collections.synchronizedList(new ArrayList<>());

    private final List<String> heads = Collections.synchronizedList(new ArrayList<>());

    private final List<Socket> accepted = Collections.synchronizedList(new ArrayList<>());

    /** The connection of each request. */
    private final List<Socket> scripted = Collections.synchronizedList(new ArrayList<>());

    private final BlockingQueue<String> probes = new LinkedBlockingQueue<>();
    private final boolean stalls;
    private final Thread thread;
    private volatile String health = answer("200 OK", "", "");

    ScriptedServer(String... answers) throws IOException {
        this(false, answers);
    }

    /** Creates a server that leaves its connections open. */
    static ScriptedServer stalling(String... answers) throws IOException {
        return new ScriptedServer(true, answers);
    }

    private ScriptedServer(boolean stalls, String... answers) throws IOException {
        this.stalls = stalls;
        this.answers.addAll(List.of(answers));
        socket = new ServerSocket(0, 50, InetAddress.getLoopbackAddress());
        thread = Thread.ofVirtual().start(this::serve);
    }

    static String answer(String status, String headers, String body) {
        return "HTTP/1.1 " + status + "\r\n" + headers + "Content-Length: "
                + body.getBytes(StandardCharsets.UTF_8).length + "\r\nConnection: close\r\n\r\n" + body;
    }

    /** Sets the response to probes. */
    ScriptedServer withHealth(String response) {
        health = response;
        return this;
    }

    String url() {
        return "http://127.0.0.1:" + socket.getLocalPort();
    }

    /** Returns the first line and the body of each request, separated by a newline. */
    List<String> requests() {
        return requests;
    }

    /** Returns the Idempotency-Key of each request, or an empty string if it had none. */
    List<String> names() {
        return headers("Idempotency-Key");
    }

    /** Returns a header of each request, or an empty string if it had none. */
    List<String> headers(String name) {
        return List.copyOf(heads).stream().map(head -> header(head, name)).toList();
    }

    private static String header(String head, String name) {
        return head.lines()
                .filter(line -> line.regionMatches(true, 0, name + ":", 0, name.length() + 1))
                .map(line -> line.substring(name.length() + 1).strip())
                .findFirst()
                .orElse("");
    }

    private void serve() {
        while (!socket.isClosed()) {
            try {
                serve(socket.accept());
            } catch (IOException closed) {
                // The test is over, or the client has given up this connection.
            }
        }
    }

    private void serve(Socket connection) throws IOException {
        accepted.add(connection);
        String head = readHead(connection.getInputStream());
        String line = head.lines().findFirst().orElseThrow();
        if (line.matches("GET /(livez|readyz) .*")) {
            try (connection) {
                connection.getOutputStream().write(health.getBytes(StandardCharsets.UTF_8));
            }
            probes.add(line);
        } else if (!answers.isEmpty()) {
            String length = header(head, "Content-Length");
            byte[] body = connection.getInputStream().readNBytes(length.isEmpty() ? 0 : Integer.parseInt(length));
            heads.add(head);
            scripted.add(connection);
            requests.add(line + "\n" + new String(body, StandardCharsets.ISO_8859_1));
            connection.getOutputStream().write(answers.remove().getBytes(StandardCharsets.UTF_8));
            if (!stalls) {
                connection.close();
            }
        }
    }

    private static String readHead(InputStream in) throws IOException {
        ByteArrayOutputStream head = new ByteArrayOutputStream();
        while (!head.toString(StandardCharsets.ISO_8859_1).endsWith("\r\n\r\n")) {
            int b = in.read();
            if (b < 0) {
                throw new IOException("the request broke off");
            }
            head.write(b);
        }
        return head.toString(StandardCharsets.ISO_8859_1);
    }

    /** Waits until this many requests have arrived. The test's timeout ends the wait. */
    void awaitRequests(int count) throws InterruptedException {
        while (requests.size() < count) {
            Thread.sleep(1);
        }
    }

    /** Waits until a probe has been answered, and returns its first line. */
    String awaitProbe() throws InterruptedException {
        return probes.take();
    }

    /** Sends more of a response on a connection that was left open. */
    void send(int connection, String text) throws IOException {
        scripted.get(connection).getOutputStream().write(text.getBytes(StandardCharsets.UTF_8));
    }

    /** Refuses further connections. */
    void stopListening() {
        try {
            socket.close();
            thread.join(); // The port stays open until accept() has returned.
        } catch (IOException | InterruptedException e) {
            throw new IllegalStateException(e);
        }
    }

    /** Closes the connections that are open. */
    void closeConnections() throws IOException {
        for (Socket connection : List.copyOf(accepted)) {
            connection.close();
        }
    }

    @Override
    public void close() throws IOException {
        socket.close();
        closeConnections();
    }
}
