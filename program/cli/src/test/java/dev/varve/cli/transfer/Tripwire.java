package dev.varve.cli.transfer;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.io.IOException;
import java.io.InputStream;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.function.Executable;

/** A proxy before a local port. It holds back the first request with a certain text, and runs an action meanwhile. */
final class Tripwire implements AutoCloseable {

    /** An action throws this to drop the request that was held back. */
    static final class Cut extends IOException {
        private static final long serialVersionUID = 1L;
    }

    private final ServerSocket listener = new ServerSocket(0, 100, InetAddress.getLoopbackAddress());
    private final AtomicBoolean isTripped = new AtomicBoolean();
    private final CompletableFuture<Void> done = new CompletableFuture<>();
    private final int target;
    private final String text;
    private final Executable action;
    private final AtomicInteger cutsLeft = new AtomicInteger();
    private volatile long answerBytesMax = Long.MAX_VALUE;
    private volatile boolean repeats;

    Tripwire(int target, String text, Executable action) throws IOException {
        this.target = target;
        this.text = text;
        this.action = action;
        Thread.startVirtualThread(this::accept);
    }

    /** Returns a proxy that holds back no request. It runs the action, and then cuts an answer, a number of times. */
    static Tripwire cuttingAnswers(int target, long afterBytes, int times, Executable action) throws IOException {
        Tripwire wire = new Tripwire(target, "", action);
        wire.isTripped.set(true);
        wire.answerBytesMax = afterBytes;
        wire.cutsLeft.set(times);
        return wire;
    }

    /** Runs the action before each such request. */
    Tripwire repeating() {
        repeats = true;
        return this;
    }

    int port() {
        return listener.getLocalPort();
    }

    String url() {
        return "http://127.0.0.1:" + port();
    }

    /** Waits for the end of the action, and throws its failure. */
    void awaitAction() throws Exception {
        done.get(2, TimeUnit.MINUTES);
    }

    private void accept() {
        try {
            while (true) {
                Socket client = listener.accept();
                Thread.startVirtualThread(() -> serve(client));
            }
        } catch (IOException closed) {
            // The test has ended.
        }
    }

    private void serve(Socket client) {
        try (client;
                Socket server = new Socket(InetAddress.getLoopbackAddress(), target)) {
            client.setTcpNoDelay(true);
            server.setTcpNoDelay(true);
            Thread.startVirtualThread(() -> answer(server, client));
            InputStream requests = client.getInputStream();
            byte[] buffer = new byte[64 << 10];
            String seen = "";
            for (int length = requests.read(buffer); length >= 0; length = requests.read(buffer)) {
                seen = seen.substring(Math.max(0, seen.length() - text.length()))
                        + new String(buffer, 0, length, ISO_8859_1);
                if (seen.contains(text) && (isTripped.compareAndSet(false, true) || repeats)) {
                    seen = "";
                    trip();
                }
                server.getOutputStream().write(buffer, 0, length);
            }
        } catch (IOException broken) {
            // The other side sees its connection close.
        }
    }

    private void answer(Socket server, Socket client) {
        try (client) {
            InputStream answers = server.getInputStream();
            byte[] buffer = new byte[16 << 10];
            long passed = 0;
            for (int length = answers.read(buffer); length >= 0; length = answers.read(buffer)) {
                passed += length;
                if (passed > answerBytesMax && cutsLeft.getAndUpdate(left -> Math.max(0, left - 1)) > 0) {
                    trip();
                    return;
                }
                client.getOutputStream().write(buffer, 0, length);
            }
        } catch (IOException broken) {
            // The client sees its connection close.
        }
    }

    private void trip() throws Cut {
        try {
            action.execute();
            done.complete(null);
        } catch (Cut e) {
            done.complete(null);
            throw e;
        } catch (Throwable e) {
            done.completeExceptionally(e);
        }
    }

    @Override
    public void close() throws IOException {
        listener.close();
    }
}
