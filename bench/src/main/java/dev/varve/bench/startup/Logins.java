package dev.varve.bench.startup;

import static java.nio.charset.StandardCharsets.US_ASCII;

import dev.varve.cli.Failure;
import dev.varve.client.ToolClient;
import dev.varve.client.VarveClient;
import java.io.IOException;
import java.net.InetAddress;
import java.net.Socket;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;

/** Many Redis connections log in at once, as the pools of applications do after a start. */
final class Logins {

    static final int CONNECTIONS = 1000;

    private static final int TIMEOUT_MILLIS = 60_000;
    private static final String OK = "+OK\r\n";
    private static final Pattern SECRET = Pattern.compile("vrv_[A-Za-z0-9_-]+");

    private Logins() {}

    /** Adds a user to a server that has none, and returns the seconds in which all connections log in as that user. */
    static double seconds(String url, int redisPort) throws IOException {
        String secret = addUser(url);
        byte[] login = ("*2\r\n$4\r\nAUTH\r\n$" + secret.length() + "\r\n" + secret + "\r\n").getBytes(US_ASCII);
        List<Socket> sockets = new ArrayList<>();
        try {
            for (int i = 0; i < CONNECTIONS; i++) {
                sockets.add(new Socket(InetAddress.getLoopbackAddress(), redisPort));
                sockets.getLast().setSoTimeout(TIMEOUT_MILLIS);
            }
            long begun = System.nanoTime();
            for (Socket socket : sockets) {
                socket.getOutputStream().write(login);
            }
            for (Socket socket : sockets) {
                String reply = new String(socket.getInputStream().readNBytes(OK.length()), US_ASCII);
                if (!reply.equals(OK)) {
                    throw new Failure("The server refused a login. Its reply begins with '" + reply + "'.");
                }
            }
            return (System.nanoTime() - begun) / 1e9;
        } finally {
            for (Socket socket : sockets) {
                socket.close();
            }
        }
    }

    private static String addUser(String url) {
        try (VarveClient client = VarveClient.connect(url)) {
            ToolClient.of(client).document("PUT", "/v1/users/bench", null, "{\"rights\":[{\"admin\":true}]}");
            return SECRET.matcher(ToolClient.of(client)
                            .document("POST", "/v1/users/bench/secrets", null, null)
                            .text())
                    .results()
                    .findFirst()
                    .orElseThrow()
                    .group();
        }
    }
}
