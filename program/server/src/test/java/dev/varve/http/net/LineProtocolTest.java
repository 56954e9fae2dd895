package dev.varve.http.net;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.http.metrics.OperationKind;
import dev.varve.http.metrics.Protocol;
import dev.varve.http.options.Timeouts;
import dev.varve.http.traffic.RequestFacts;
import dev.varve.protocol.ErrorCode;
import dev.varve.protocol.Problem;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.server.ManualTime;
import dev.varve.storage.memory.Allocator;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.time.Duration;
import java.time.InstantSource;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/**
 * Connections of a protocol of lines, each of which is answered by itself, but a line that begins with {@code later}
 * later.
 */
@Timeout(60)
class LineProtocolTest {

    private final BlockingQueue<Line> later = new LinkedBlockingQueue<>();
    private final ManualTime time = new ManualTime();
    private final NetworkContext network = new NetworkContext(
            Timeouts.defaults().withRequest(Duration.ofSeconds(2)),
            new RequestMemory(1 << 20, 1 << 10, Allocator.unlimited()),
            2,
            false,
            time::nanos,
            InstantSource.system());
    private final EventLoops loops = new EventLoops(network, 1);
    private Port port;

    @BeforeEach
    void open() {
        port = loops.open(
                new InetSocketAddress(InetAddress.getLoopbackAddress(), 0),
                PortSecurity.NONE,
                (loop, accepted, refusal) -> accepted.pipeline().addLast(new LineConnection(loop, accepted, refusal)));
        port.accept();
    }

    @AfterEach
    void close() {
        loops.close();
    }

    private record Request(String text, long startNanos, long deadlineNanos) implements TimedRequest {
        @Override
        public OperationKind kind() {
            return OperationKind.OTHER;
        }
    }

    private static final class Line extends PendingAnswer {
        private final Request request;

        Line(Connection connection, Request request) {
            super(connection, 0);
            this.request = request;
        }

        void arrive() {
            complete(null);
        }

        @Override
        public Request request() {
            return request;
        }
    }

    private final class LineConnection extends Connection {
        private final LineIntake intake = new LineIntake(this);

        LineConnection(EventLoopContext loop, Channel channel, @Nullable Problem refusal) {
            super(Protocol.HTTP, loop, channel, refusal);
        }

        @Override
        protected void countCommand(TimedRequest request, @Nullable ErrorCode error, long latencyNanos) {}

        @Override
        protected RequestFacts describe(
                TimedRequest request, @Nullable PendingAnswer answer, @Nullable ErrorCode error, long answerBytes) {
            RequestFacts.Client client = new RequestFacts.Client(null, "", 0, "");
            return new RequestFacts(
                    Protocol.HTTP, "line", RequestFacts.Access.NONE, List.of(), client, 0, answerBytes, "ok", true);
        }

        @Override
        public void channelRead(ChannelHandlerContext context, Object bytes) {
            super.channelRead(context, bytes);
            intake.text.append(((ByteBuf) bytes).toString(US_ASCII));
            ((ByteBuf) bytes).release();
            intake.decode();
        }

        @Override
        public Tenant tenant() {
            return Tenant.ANONYMOUS;
        }

        @Override
        protected Intake intake() {
            return intake;
        }

        @Override
        protected void encode(PendingAnswer answer, boolean last) {
            Problem problem = answer.problem();
            String text = problem == null
                    ? ((Line) answer).request().text()
                    : problem.code().code();
            write(Unpooled.copiedBuffer(text + "\n", US_ASCII));
        }

        @Override
        protected void writable() {}

        @Override
        protected boolean isAnswering() {
            return false;
        }

        @Override
        protected boolean abandonAnswer() {
            return false;
        }
    }

    private final class LineIntake extends Intake {
        private final LineConnection connection;
        private final StringBuilder text = new StringBuilder();

        LineIntake(LineConnection connection) {
            super(connection);
            this.connection = connection;
        }

        @Override
        protected @Nullable TimedRequest request() {
            return null;
        }

        @Override
        protected long bodyBytes() {
            return 0;
        }

        @Override
        protected long unleasedBytes() {
            return 0;
        }

        @Override
        protected boolean hasInput() {
            return !text.isEmpty();
        }

        @Override
        protected void decode() {
            for (int end = text.indexOf("\n"); end >= 0 && connection.canBegin(); end = text.indexOf("\n")) {
                String line = text.substring(0, end);
                text.delete(0, end + 1);
                Line answer = answer(line);
                if (line.startsWith("later")) {
                    connection.enqueue(answer);
                    later.add(answer);
                } else {
                    answer.settle(null);
                    connection.enqueue(answer);
                    connection.sendAnswers();
                }
            }
        }

        @Override
        protected void refuse(Problem problem) {
            Line answer = answer("");
            connection.takeNoMore();
            answer.settle(problem);
            connection.enqueue(answer);
            connection.sendAnswers();
        }

        private Line answer(String line) {
            long start = connection.loop().now();
            return new Line(connection, new Request(line, start, start + connection.requestNanos()));
        }
    }

    private final class Client implements AutoCloseable {
        private final Socket socket =
                new Socket(port.address().getAddress(), port.address().getPort());
        private final BufferedReader answers =
                new BufferedReader(new InputStreamReader(socket.getInputStream(), US_ASCII));

        Client() throws IOException {}

        void send(String lines) throws IOException {
            socket.getOutputStream().write(lines.getBytes(US_ASCII));
        }

        @Nullable
        String answer() throws IOException {
            return answers.readLine();
        }

        @Override
        public void close() throws IOException {
            socket.close();
        }
    }

    @Test
    void answersComeInTheOrderOfTheRequests() throws Exception {
        try (Client client = new Client()) {
            client.send("later 1\nlater 2\nnow\n");
            Line first = later.take();
            later.take().arrive();
            first.arrive();
            assertThat(client.answer()).isEqualTo("later 1");
            assertThat(client.answer()).isEqualTo("later 2");
            assertThat(client.answer()).isEqualTo("now");
        }
    }

    @Test
    void aWriteWithoutAResultAtItsDeadlineHasAnUnknownOutcome() throws Exception {
        try (Client client = new Client()) {
            client.send("later\nnow\n");
            Line late = later.take();
            time.advance(Duration.ofMillis(2001));
            assertThat(client.answer()).isEqualTo("outcome-unknown");
            assertThat(client.answer()).isEqualTo("now");
            late.arrive();
            client.send("next\n");
            assertThat(client.answer()).isEqualTo("next");
        }
    }

    @Test
    void aConnectionBeyondTheLimitIsRefused() throws Exception {
        try (Client one = new Client();
                Client two = new Client()) {
            one.send("1\n");
            two.send("2\n");
            assertThat(one.answer() + two.answer()).isEqualTo("12");
            try (Client three = new Client()) {
                assertThat(three.answer()).isEqualTo("too-many-connections");
                assertThat(three.answer()).as("the end").isNull();
            }
        }
    }

    @Test
    void aServerThatStopsAnswersWhatItHasBegun() throws Exception {
        try (Client client = new Client()) {
            client.send("later\n");
            Line begun = later.take();
            CompletableFuture<Void> closing = CompletableFuture.runAsync(() -> {
                loops.drain(TimeUnit.MINUTES.toNanos(2)); // Longer than the test may take.
            });
            begun.arrive();
            assertThat(client.answer()).isEqualTo("later");
            assertThat(client.answer()).as("the end").isNull();
            while (!closing.isDone()) { // The connection lingers for a while after its last answer.
                time.advance(Duration.ofMillis(500));
                Thread.sleep(20);
            }
            closing.get();
        }
    }
}
