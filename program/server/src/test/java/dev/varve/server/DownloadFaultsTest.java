package dev.varve.server;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.storage.io.Environment;
import dev.varve.storage.io.Ticker;
import dev.varve.testkit.CallKind;
import dev.varve.testkit.FaultPlan;
import dev.varve.testkit.SimulatedFileSystem;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.net.SocketException;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.Random;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Downloads from a disk that cannot read. A missing chunk stands for zeros, but an unreadable one must not. */
@Tag("proof")
@Timeout(120)
class DownloadFaultsTest {

    private final String value = Uploader.value(DownloadCases.LONG);
    private final SimulatedFileSystem files = new SimulatedFileSystem();
    private final AtomicBoolean failsReads = new AtomicBoolean();

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void aFailedReadResetsTheConnectionAfterTheRightBytes(boolean usesHttp) throws IOException {
        try (VarveServer server = start()) {
            assertThat(Uploader.put(server, Uploader.Way.PUT, "k", value)).isEqualTo(Uploader.OK);
            ByteArrayOutputStream received = new ByteArrayOutputStream();
            try (RawClient client = beginDownload(server, usesHttp)) {
                received.writeBytes(client.input().readNBytes(DownloadCases.MIB));
                failsReads.set(true);
                assertThatThrownBy(() -> client.input().transferTo(received)).isInstanceOf(SocketException.class);
            }
            assertThat(received.size()).isLessThan(value.length());
            assertThat(value.startsWith(received.toString(ISO_8859_1))).isTrue();

            failsReads.set(false);
            HttpCluster.until(
                    "the snapshot is closed", () -> server.store().stats().openSnapshots() == 0);
            assertThat(Uploader.stored(server, "k")).isEqualTo(Uploader.summary(value));
        }
    }

    private VarveServer start() {
        files.setResidentReads(false);
        files.faults()
                .failFrom(call -> call.kind() == CallKind.READ && failsReads.get(), 1, FaultPlan::inputOutputError);
        return VarveServer.start(
                Uploader.limits(QuotaClient.options(Path.of("/data"))).build(),
                new Environment(files, Ticker.system(), InstantSource.system(), new Random()));
    }

    private RawClient beginDownload(VarveServer server, boolean usesHttp) throws IOException {
        RawClient client =
                new RawClient(usesHttp ? server.httpAddress() : requireNonNull(server.respAddress()), 64 << 10);
        if (!usesHttp) {
            return DownloadCases.beginRedis(client, value.length());
        }
        assertThat(client.send(RawClient.head("GET /v1/key?key=k"))
                        .answerWithoutBody()
                        .status())
                .isEqualTo(200);
        return client;
    }
}
