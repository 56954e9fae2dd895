package dev.varve.server;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import dev.varve.http.options.ClusterSettings;
import dev.varve.http.options.ServerOptions;
import dev.varve.storage.StoreOptions;
import dev.varve.testkit.network.FreePort;
import java.io.DataInputStream;
import java.io.IOException;
import java.net.InetAddress;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.util.Map;
import java.util.zip.CRC32C;
import javax.crypto.Mac;
import javax.crypto.spec.SecretKeySpec;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Greets a node with the bytes of version 0.6.0, which knows the secret but cannot encrypt. */
@Tag("proof")
@Timeout(120)
class ClearTextTest {

    private static final String SECRET = "0123456789abcdef";
    private static final int HEADER_BYTES = 20;
    private static final int KIND_AT = 16;
    private static final int HELLO = 1;
    private static final int FAILURE = 4;
    private static final int PROOF = 6;

    /** Version 1, no cluster, from "old" to "a", no member. */
    private static final String NAMES = "\1\0" + "\0" + "\3old" + "\1a" + "\0";

    private static final String TOKEN = "\40" + "r".repeat(32);
    private static final String VERSIONS = "\1\0\1\0";

    @ParameterizedTest
    @CsvSource({"9, " + HELLO + ", old", "10, " + FAILURE + ", refuses clear text"})
    void onlyLevel10RefusesClearText(int level, int kind, String words, @TempDir Path directory) throws Exception {
        int port = FreePort.find();
        ClusterSettings alone = new ClusterSettings(
                "127.0.0.1",
                port,
                Map.of("a", new ClusterSettings.Address("127.0.0.1", port)),
                true,
                null,
                new ClusterSettings.Credentials(SECRET, null, null),
                0,
                32 << 20,
                false,
                false);
        ServerOptions options = ServerOptions.builder(directory)
                .nodeId("a")
                .http("127.0.0.1", 0)
                .cluster(alone)
                .store(StoreOptions.defaults().withMaxLevel(level))
                .build();
        try (var _ = VarveServer.start(options)) {
            HttpCluster.until("the node answers as its level demands", () -> {
                try {
                    String answer = greet(port);
                    return answer.charAt(0) == kind && answer.contains(words);
                } catch (IOException | GeneralSecurityException e) {
                    return false; // A busy machine can miss the time limit of a greeting.
                }
            });
        }
    }

    /** Returns the answer to the proof, from its kind on. */
    private static String greet(int port) throws IOException, GeneralSecurityException {
        try (Socket socket = new Socket(InetAddress.getLoopbackAddress(), port)) {
            send(socket, HELLO, (NAMES + TOKEN + VERSIONS).getBytes(ISO_8859_1));
            String challenge = read(socket).substring(HEADER_BYTES - KIND_AT);
            Mac mac = Mac.getInstance("HmacSHA256");
            mac.init(new SecretKeySpec(SECRET.getBytes(ISO_8859_1), "HmacSHA256"));
            send(
                    socket,
                    PROOF,
                    mac.doFinal(("varve caller" + challenge + NAMES + TOKEN + NAMES + "\0").getBytes(ISO_8859_1)));
            return read(socket);
        }
    }

    private static void send(Socket socket, int kind, byte[] body) throws IOException {
        ByteBuffer frame = ByteBuffer.allocate(HEADER_BYTES + body.length).order(ByteOrder.LITTLE_ENDIAN);
        frame.putInt(0, frame.capacity() - Integer.BYTES)
                .put(KIND_AT, (byte) kind)
                .put(HEADER_BYTES, body);
        CRC32C crc = new CRC32C();
        crc.update(frame.array(), Long.BYTES, frame.capacity() - Long.BYTES);
        socket.getOutputStream()
                .write(frame.putInt(Integer.BYTES, (int) crc.getValue()).array());
    }

    private static String read(Socket socket) throws IOException {
        DataInputStream in = new DataInputStream(socket.getInputStream());
        byte[] frame = new byte[Integer.reverseBytes(in.readInt())];
        in.readFully(frame);
        return new String(frame, ISO_8859_1).substring(KIND_AT - Integer.BYTES);
    }
}
