package dev.varve.bench.peers;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import dev.varve.bench.harness.Latencies;
import dev.varve.bench.harness.Series;
import dev.varve.cli.Failure;
import java.io.EOFException;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.management.ManagementFactory;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.StandardSocketOptions;
import java.nio.ByteBuffer;
import java.nio.channels.SelectionKey;
import java.nio.channels.Selector;
import java.nio.channels.SocketChannel;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.concurrent.TimeUnit;
import java.util.function.IntUnaryOperator;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/**
 * Redis clients that each send a pipeline, and the next one when all its replies have come. One thread serves them,
 * with one write and usually one read for each pipeline. {@code redis-benchmark} takes more time for a request than
 * Valkey does, and would be the bound. For one run.
 */
final class ClosedLoop {

    /** The processor time of the clients for each request, in microseconds. */
    static final String CLIENT_MICROS = "clientMicros";

    /** The number of requests that were answered. */
    static final String REQUESTS = "requests";

    private static final int DIGITS = RedisFill.digits(0).length();
    private static final int SILENCE_SECONDS_MAX = 60;

    private final int pipeline;
    private final int replyCount;
    private final int numbers;
    private final IntUnaryOperator numbering;
    private final ByteBuffer request;

    /** The places of the random numbers in the request. */
    private final int[] holes;

    private final byte[] replies = new byte[1 << 16];
    private final ByteBuffer input = ByteBuffer.allocateDirect(replies.length);
    private final SplittableRandom random = new SplittableRandom();
    private final Latencies latencies = new Latencies();

    private long requestsLeft;
    private long endNanos;
    private int waiting;

    private static final class Client {
        final SocketChannel channel;
        final ReplyCounter counter = new ReplyCounter();
        long sentNanos;

        Client(SocketChannel channel) {
            this.channel = channel;
        }
    }

    ClosedLoop(List<String> command, int pipeline, int numbers) {
        this(command, List.of(), pipeline, numbers, IntUnaryOperator.identity());
    }

    /**
     * @param command words, in which each {@code #} stands for a random number
     * @param after commands that end each pipeline, and do not count as requests
     * @param numbers the random numbers are below this
     * @param numbering turns a random number into the number that is sent
     */
    ClosedLoop(List<String> command, List<List<String>> after, int pipeline, int numbers, IntUnaryOperator numbering) {
        this.numbering = numbering;
        this.pipeline = pipeline;
        this.replyCount = pipeline + after.size();
        this.numbers = numbers;
        String end = after.stream().map(ClosedLoop::encode).collect(Collectors.joining());
        byte[] bytes = (encode(command).repeat(pipeline) + end).getBytes(ISO_8859_1);
        this.request = ByteBuffer.allocateDirect(bytes.length).put(bytes);
        this.holes =
                IntStream.range(0, bytes.length).filter(at -> bytes[at] == '#').toArray();
    }

    private static String encode(List<String> command) {
        StringBuilder encoded = new StringBuilder("*" + command.size() + "\r\n");
        for (String word : command) {
            String wide = word.replace("#", "#" + "0".repeat(DIGITS - 1));
            encoded.append('$')
                    .append(wide.length())
                    .append("\r\n")
                    .append(wide)
                    .append("\r\n");
        }
        return encoded.toString();
    }

    /** Sends pipelines until the requests or the seconds are used up. Returns the figures by name. */
    Map<String, Double> run(int port, int clientCount, long requests, double seconds) throws IOException {
        List<Client> clients = new ArrayList<>();
        try (Selector selector = Selector.open()) {
            while (clients.size() < clientCount) {
                SocketChannel channel =
                        SocketChannel.open(new InetSocketAddress(InetAddress.getLoopbackAddress(), port));
                clients.add(new Client(channel));
                channel.setOption(StandardSocketOptions.TCP_NODELAY, true)
                        .configureBlocking(false)
                        .register(selector, SelectionKey.OP_READ, clients.getLast());
            }
            long beginCpuNanos = cpuNanos();
            long beginNanos = System.nanoTime();
            requestsLeft = requests;
            endNanos = beginNanos + (long) (seconds * 1e9);
            for (Client client : clients) {
                sendIfDue(client, System.nanoTime());
            }
            while (waiting > 0) {
                if (selector.select(this::receive, TimeUnit.SECONDS.toMillis(SILENCE_SECONDS_MAX)) == 0) {
                    throw new Failure("A server has not answered for " + SILENCE_SECONDS_MAX + " s.");
                }
            }
            return figures(System.nanoTime() - beginNanos, cpuNanos() - beginCpuNanos);
        } finally {
            for (Client client : clients) {
                client.channel.close();
            }
        }
    }

    private static long cpuNanos() {
        return ManagementFactory.getThreadMXBean().getCurrentThreadCpuTime();
    }

    private Map<String, Double> figures(long nanos, long cpuNanos) {
        double answered = (double) latencies.count();
        Map<String, Double> figures = new HashMap<>(latencies.figures());
        figures.put(REQUESTS, answered);
        figures.put(Series.PER_SECOND, answered * 1e9 / nanos);
        figures.put(CLIENT_MICROS, cpuNanos / 1e3 / answered);
        return figures;
    }

    private void sendIfDue(Client client, long nowNanos) throws IOException {
        if (requestsLeft <= 0 || nowNanos - endNanos >= 0) {
            return;
        }
        for (int hole : holes) {
            int number = numbering.applyAsInt(random.nextInt(numbers));
            for (int digit = DIGITS - 1, rest = number; digit >= 0; digit--, rest /= 10) {
                request.put(hole + digit, (byte) ('0' + rest % 10));
            }
        }
        requestsLeft -= pipeline;
        waiting++;
        client.counter.expect(replyCount);
        client.sentNanos = nowNanos;
        for (request.clear(); request.hasRemaining(); ) { // A pipeline fits into the empty buffer of a socket.
            client.channel.write(request);
        }
    }

    private void receive(SelectionKey ready) {
        Client client = (Client) ready.attachment();
        try {
            int length = client.channel.read(input.clear());
            if (length < 0) {
                throw new EOFException("the server closed the connection");
            }
            input.get(0, replies, 0, length);
            if (length > 0 && client.counter.take(replies, length)) {
                long nowNanos = System.nanoTime();
                latencies.add(TimeUnit.NANOSECONDS.toMicros(nowNanos - client.sentNanos), pipeline);
                waiting--;
                sendIfDue(client, nowNanos);
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
