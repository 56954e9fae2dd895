package dev.varve.replication.transport;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.Objects;
import org.junit.jupiter.api.Test;

class HelloTest {

    /** What a node of the first version says. */
    private static final byte[] FIRST_VERSION =
            HexFormat.of().parseHex("0100" + "026331" + "0161" + "0162" + "03613a37" + "020908");

    private static final Hello HELLO =
            new Hello("c1", "a", "b").ofMember("a:7").withToken(ByteString.copyFrom(new byte[] {9, 8}));

    private static Hello speaking(int lowest, int highest) {
        byte[] bytes = HELLO.encode();
        bytes[bytes.length - 4] = (byte) lowest;
        bytes[bytes.length - 2] = (byte) highest;
        return Objects.requireNonNull(Hello.decode(bytes));
    }

    @Test
    void aHelloBeginsWithWhatTheFirstVersionReads() {
        assertThat(HELLO.encodeProven()).isEqualTo(FIRST_VERSION);
        assertThat(HELLO.encode()).startsWith(FIRST_VERSION).hasSize(FIRST_VERSION.length + 4);
        assertThat(Hello.decode(HELLO.encode())).isEqualTo(HELLO);
    }

    /** It would apply entries of any level. */
    @Test
    void theFirstVersionIsRefused() {
        assertThat(Objects.requireNonNull(Hello.decode(FIRST_VERSION)).versionTrouble())
                .contains("node 'a' runs version 0.1.0", "upgrade it");
    }

    @Test
    void nodesTalkIfTheirRangesMeet() {
        assertThat(speaking(1, 9).versionTrouble()).isNull();
        assertThat(speaking(0, 1).versionTrouble()).isNull();
        assertThat(speaking(2, 9).versionTrouble())
                .isEqualTo("one node speaks version 1 of the protocol between nodes, the other versions 2 to 9:"
                        + " run versions of Varve that have a protocol version in common");
    }

    @Test
    void aHelloOfALaterVersionMayBeLonger() {
        byte[] later = Arrays.copyOf(HELLO.encode(), HELLO.encode().length + 7);

        assertThat(Hello.decode(later)).isEqualTo(HELLO);
    }

    @Test
    void theVersionsThatAreSpokenAreNoPartOfTheProof() {
        ClusterSecret secret = new ClusterSecret("a secret of the nodes");
        ByteString challenge = ByteString.copyFrom(new byte[ClusterSecret.BYTES]);
        ByteString proof = secret.proof(ClusterSecret.Side.CALLEE, HELLO, challenge, HELLO, ByteString.EMPTY);

        assertThat(secret.isProven(
                        proof, ClusterSecret.Side.CALLEE, speaking(1, 9), challenge, speaking(1, 9), ByteString.EMPTY))
                .isTrue();
    }
}
