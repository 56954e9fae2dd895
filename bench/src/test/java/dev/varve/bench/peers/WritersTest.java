package dev.varve.bench.peers;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.bench.harness.Series;
import dev.varve.cli.Failure;
import java.io.BufferedInputStream;
import java.io.DataInputStream;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.locks.LockSupport;
import java.util.function.IntFunction;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** The clients that write, against a server that answers one command at a time as a test says. */
@Timeout(120)
class WritersTest {

    private static final String OK = "+OK";

    private final ServerSocket listener = new ServerSocket(0, 50, InetAddress.getLoopbackAddress());
    private final List<List<String>> commands = new CopyOnWriteArrayList<>();

    WritersTest() throws IOException {}

    @AfterEach
    void close() throws IOException {
        listener.close();
    }

    /** @param reply gets the number of the command, from 0 */
    private Writers serve(IntFunction<String> reply) {
        Thread.ofPlatform().daemon().start(() -> {
            try {
                while (true) {
                    Socket socket = listener.accept();
                    Thread.ofPlatform().daemon().start(() -> answer(socket, reply));
                }
            } catch (IOException e) {
                // The test has ended.
            }
        });
        return new Writers(listener.getLocalPort());
    }

    private void answer(Socket socket, IntFunction<String> reply) {
        try (socket) {
            socket.setTcpNoDelay(true);
            DataInputStream in = new DataInputStream(new BufferedInputStream(socket.getInputStream()));
            while (true) {
                List<String> words = new ArrayList<>();
                for (int left = length(in); left > 0; left--) {
                    words.add(new String(in.readNBytes(length(in)), ISO_8859_1));
                    in.skipNBytes(2);
                }
                synchronized (this) {
                    commands.add(words);
                    socket.getOutputStream().write((reply.apply(commands.size() - 1) + "\r\n").getBytes(ISO_8859_1));
                }
            }
        } catch (IOException e) {
            // The client has left.
        }
    }

    private static int length(DataInputStream in) throws IOException {
        StringBuilder line = new StringBuilder();
        for (byte next = in.readByte(); next != '\n'; next = in.readByte()) {
            line.append((char) next);
        }
        return Integer.parseInt(line.substring(1).strip());
    }

    private static String after(Duration pause) {
        long end = System.nanoTime() + pause.toNanos();
        while (System.nanoTime() - end < 0) {
            LockSupport.parkNanos(end - System.nanoTime());
        }
        return OK;
    }

    private List<String> writtenKeys() {
        return commands.stream()
                .flatMap(words -> IntStream.range(0, words.size() / 2).mapToObj(i -> words.get(1 + 2 * i)))
                .distinct()
                .toList();
    }

    private static List<String> firstKeys(int count) {
        return IntStream.range(0, count).mapToObj(ColdSize::key).toList();
    }

    /** All 100 pipelines are due within 100 ms. Only the first one of each client is sent before the pause ends. */
    @Test
    void aPauseCountsForAllPipelinesThatWereDueInIt() {
        Writers writers = serve(number -> number == 0 ? after(Duration.ofMillis(600)) : OK);
        Map<String, Double> figures = new FixedRate(32_000, 0.1, () -> List.of("SET", "k", "v")).run(writers, () -> {});
        assertThat(commands).hasSize(3_200);
        assertThat(figures.get(Series.P50_MICROS)).isGreaterThan(500_000);
        assertThat(figures).containsEntry(Writers.FAILED, 0.0);
    }

    @Test
    void aFailedWriteIsCountedAndRepeated() {
        Writers writers = serve(number -> number == 3 ? "-UNKNOWN the deadline has passed" : OK);
        RedisFill.Speed speed =
                RedisFill.cold(writers, new ColdSize(990, 7), 990, place -> place, Duration.ofHours(1), _ -> true);
        assertThat(speed.count()).isEqualTo(990);
        assertThat(commands).hasSize(21).allMatch(words -> words.get(2).length() == 7);
        assertThat(writtenKeys()).containsExactlyInAnyOrderElementsOf(firstKeys(990));
        assertThat(writers.problem()).startsWith("1 requests have failed").endsWith("UNKNOWN the deadline has passed");
    }

    @Test
    void aLoadEndsWithItsTimeAndHasThenWrittenTheFirstKeys() {
        Writers writers = serve(_ -> after(Duration.ofMillis(20)));
        RedisFill.Speed speed = RedisFill.cold(
                writers, new ColdSize(1_000_000, 1), 1_000_000, place -> place, Duration.ofMillis(300), _ -> true);
        assertThat(speed.count()).isLessThan(1_000_000);
        assertThat(writtenKeys()).containsExactlyInAnyOrderElementsOf(firstKeys(speed.count()));
    }

    @Test
    void aLoadEndsWhenItIsNoLongerWanted() {
        Writers writers = serve(_ -> after(Duration.ofMillis(20)));
        RedisFill.Speed speed = RedisFill.cold(
                writers, new ColdSize(1_000_000, 1), 1_000_000, place -> place, Duration.ofHours(1), _ -> false);
        assertThat(speed.count()).isLessThan(1_000_000);
        assertThat(writtenKeys()).hasSize(speed.count());
    }

    @Test
    void noTwoValuesOfALoadAreEqual() {
        var _ = RedisFill.cold(serve(_ -> OK), new ColdSize(990, 21), 990, _ -> 7, Duration.ofHours(1), _ -> true);
        assertThat(writtenKeys()).containsExactly(ColdSize.key(7));
        assertThat(commands.stream()
                        .flatMap(List::stream)
                        .filter(word -> word.length() == 21)
                        .distinct())
                .hasSize(990);
    }

    @Test
    void eachKeyOfARowOfReadsIsReadOnce() {
        var _ = serve(_ -> OK);
        new RedisFill(listener.getLocalPort()).readAll(120, RedisWorkload.named("MGET of 10, 64 clients"));
        assertThat(commands)
                .containsExactlyInAnyOrderElementsOf(IntStream.range(0, 120)
                        .mapToObj(number -> List.of("GET", "s:" + RedisFill.digits(number)))
                        .toList());
    }

    @Test
    void aFillThatHadAnErrorFails() {
        var _ = serve(number -> number == 0 ? "-ERR no" : OK);
        assertThatThrownBy(() -> new RedisFill(listener.getLocalPort())
                        .strings(10, List.of(RedisWorkload.named("GET, 1 client"))))
                .isInstanceOf(Failure.class)
                .hasMessageContaining("ERR no");
    }
}
