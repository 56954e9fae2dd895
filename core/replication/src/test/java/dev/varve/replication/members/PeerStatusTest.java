package dev.varve.replication.members;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.replication.members.PeerStatusTable.PeerStatus;
import dev.varve.replication.raft.MemberStatus;
import java.time.Instant;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import org.junit.jupiter.api.Test;

class PeerStatusTest {

    /** What a node of the first released version said of itself. */
    private static final byte[] FIRST_VERSION = HexFormat.of()
            .parseHex("0300613a31" + "0b0031302e302e302e313a3830" + "0600" + "4c4541444552" + "0900000000000000"
                    + "0800000000000000" + "01" + "04006275737900" + "03000000000000");

    private static final PeerStatus STATUS = new PeerStatus(
            "a:1",
            "10.0.0.1:80",
            MemberStatus.Role.LEADER,
            9,
            8,
            true,
            "busy",
            768,
            2,
            1L << 40,
            10,
            1L << 50,
            "0.2.0",
            84,
            true,
            List.of(new NodeProfile.Certificate("raft", Instant.ofEpochSecond(1L << 31))),
            1L << 49,
            7);

    @Test
    void aStatusArrivesAsItWasSent() {
        assertThat(PeerStatus.decode(STATUS.encode())).isEqualTo(STATUS);
    }

    @Test
    void theFirstVersionReadsWhatItKnowsFromTheBeginningOfAStatus() {
        assertThat(STATUS.encode()).startsWith(FIRST_VERSION);
    }

    @Test
    void fieldsThatTheFirstVersionDoesNotSendAreUnknown() {
        assertThat(PeerStatus.decode(FIRST_VERSION))
                .isEqualTo(new PeerStatus(
                        "a:1",
                        "10.0.0.1:80",
                        MemberStatus.Role.LEADER,
                        9,
                        8,
                        true,
                        "busy",
                        768,
                        0,
                        PeerStatus.UNKNOWN,
                        PeerStatus.UNKNOWN,
                        PeerStatus.UNKNOWN,
                        "",
                        0,
                        false,
                        List.of(),
                        PeerStatus.UNKNOWN,
                        PeerStatus.UNKNOWN));
    }

    @Test
    void version020SendsNoLimitAndNoCertificates() {
        byte[] whole = STATUS.encode();
        int added = 1 + 1 + 2 + "raft".length() + 3 * Long.BYTES;

        PeerStatus status = PeerStatus.decode(Arrays.copyOf(whole, whole.length - added));

        assertThat(status.newestMessage()).isEqualTo(84);
        assertThat(status.limitsLevel()).isFalse();
        assertThat(status.certificates()).isEmpty();
    }

    @Test
    void version050SendsNoClusterTime() {
        byte[] old = Arrays.copyOf(STATUS.encode(), STATUS.encode().length - 2 * Long.BYTES);

        PeerStatus status = PeerStatus.decode(old);

        assertThat(status.ledMicros()).isEqualTo(PeerStatus.UNKNOWN);
        assertThat(status.storeIndex()).isEqualTo(PeerStatus.UNKNOWN);
    }

    @Test
    void fieldsOfLaterVersionsAreIgnored() {
        byte[] later = Arrays.copyOf(STATUS.encode(), STATUS.encode().length + 5);

        assertThat(PeerStatus.decode(later)).isEqualTo(STATUS);
    }

    @Test
    void aStatusThatEndsWithinAFieldIsRefused() {
        byte[] torn = Arrays.copyOf(STATUS.encode(), STATUS.encode().length - 1);

        assertThatThrownBy(() -> PeerStatus.decode(torn)).isInstanceOf(IllegalArgumentException.class);
    }
}
