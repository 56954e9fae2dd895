package dev.varve.bench.check;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.io.BufferedInputStream;
import java.io.Closeable;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetAddress;
import java.net.Socket;
import java.util.ArrayList;
import java.util.List;
import java.util.function.IntFunction;

/** Connections to a port of this machine, each with one request at a time. One thread serves them in turn. */
final class Clients implements Closeable {

    private static final int TIMEOUT_MILLIS = 60_000;

    private final boolean http;
    private final List<Socket> sockets = new ArrayList<>();
    private final List<InputStream> inputs = new ArrayList<>();

    /** @param http whether the port speaks HTTP, and not the Redis protocol */
    Clients(int port, boolean http, int count) throws IOException {
        this.http = http;
        for (int i = 0; i < count; i++) {
            Socket socket = new Socket(InetAddress.getLoopbackAddress(), port);
            sockets.add(socket);
            socket.setSoTimeout(TIMEOUT_MILLIS);
            socket.setTcpNoDelay(true);
            inputs.add(new BufferedInputStream(socket.getInputStream()));
        }
    }

    /**
     * Sends requests, and returns when all are answered.
     *
     * @param request makes the request with a number
     * @param replies the number of replies to each request
     */
    void send(int count, IntFunction<String> request, int replies) throws IOException {
        int clients = sockets.size();
        for (int i = 0; i < count + clients; i++) {
            if (i >= clients) {
                read(inputs.get(i % clients), replies);
            }
            if (i < count) {
                sockets.get(i % clients)
                        .getOutputStream()
                        .write(request.apply(i).getBytes(ISO_8859_1));
            }
        }
    }

    private void read(InputStream in, int replies) throws IOException {
        for (int i = 0; i < replies; i++) {
            if (http) {
                Replies.readHttp(in);
            } else {
                Replies.readRedis(in);
            }
        }
    }

    @Override
    public void close() throws IOException {
        for (Socket socket : sockets) {
            socket.close();
        }
    }
}
