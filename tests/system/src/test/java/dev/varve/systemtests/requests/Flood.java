package dev.varve.systemtests.requests;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.systemtests.requests.FloodRow.Way;
import dev.varve.systemtests.requests.Wire.Answer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.IntPredicate;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * The clients of one row. A single client first tries the row alone. That shows the largest size which the server
 * takes, the answer to expect, and whether the request uses its data up, so that each client needs keys of its own.
 */
final class Flood {

    /** The digit after this prefix selects the shard. */
    static final String PREFIX = "flood/";

    static final Executor THREADS = task -> Thread.ofPlatform().daemon().start(task);

    /** The sizes that are tried, as parts of the value limit. */
    private static final double[] PARTS = {1, 0.99, 0.75, 0.5, 1 / 3.0, 0.25, 0.125, 1 / 64.0, 1 / 1024.0, 1 / 8192.0};

    private static final Pattern TOO_LARGE =
            Pattern.compile("(?s)41[34] .*|(-|4\\d\\d ).*(limit|too large|too long|exceeds|--memory|--max-).*");

    /** A row that gets such an answer would prove nothing. */
    private static final Pattern ILLEGAL = Pattern.compile(
            "-(NOPERM|NOAUTH|WRONGTYPE|NOSCRIPT|ERR (syntax|wrong number|unknown|Function not found|DUMP))|40[13] |5\\d\\d ");

    /** A write across shards may have a little more on the smallest node. */
    private static final int SPANNING_BYTES_MAX = 4 << 20;

    private static final int SHARED_BYTES_MIN = 64 << 10;

    /** The number of the keys with which a row's kinds of data are found. */
    private static final int TRIAL = 99;

    /** Letters that hardly compress, and need no escapes in JSON. They are as many as the longest value so far. */
    private static String letters = "";

    private final FloodServers servers;
    private final FloodRow form;
    private final FloodData data;
    private final int number;
    private final FloodClient root;

    /** Sends the row in its way, before the flood. */
    private final FloodClient first;

    private final List<FloodClient> clients = new ArrayList<>();
    private final List<List<byte[]>> requests = new ArrayList<>();

    /** Equal parts of the requests are one array, since the test's heap is small too. */
    private final List<byte[]> sharedParts = new ArrayList<>();

    private String value = "";
    private Answer alone = new Answer(0, "", 0);

    /** The answer to a second lone request on the same keys, if there was one. */
    private Answer again = alone;

    /** The number of sets of keys. */
    private int owners;

    /** @param number distinguishes the keys of the rows in a mix */
    Flood(FloodServers servers, FloodRow form, FloodData data, int number) {
        this.servers = servers;
        this.form = form;
        this.data = data;
        this.number = number;
        this.root = new FloodClient(servers, "root", 0);
        this.first = new FloodClient(servers, "root", 0, form.way());
    }

    /** Returns the kinds of data on which a row is sent. The server tells which ones the request accepts. */
    static List<FloodData> dataOf(FloodServers servers, FloodRow form) {
        Row row = form.row();
        if (form.data() != null) {
            return List.of(form.data());
        }
        List<FloodData> accepted = Stream.of(FloodData.values())
                .filter(data -> data != FloodData.NOTHING && new Flood(servers, form, data, TRIAL).acceptsType())
                .toList();
        if (accepted.size() < FloodData.values().length - 1) {
            return accepted.isEmpty() ? List.of(FloodData.NOTHING) : accepted;
        }
        return row.has("$value")
                ? List.of(FloodData.STRING)
                : List.of(FloodData.STRING, FloodData.CHUNKS, FloodData.HASH);
    }

    private boolean acceptsType() {
        value = "1";
        plant(0);
        Answer answer = root.send(form.row(), input(0));
        noteChange(0);
        return !answer.text().contains("WRONGTYPE") && !answer.text().contains("wrong_type");
    }

    /** Writes the data, and builds the requests. */
    void prepare(int count, IntPredicate isSlow) {
        boolean usesUp = tryAlone();
        owners = usesUp ? count : Math.min(count, servers.count());
        IntStream.range(0, owners).parallel().forEach(this::plant);
        for (int owner = 0; owner < owners; owner++) {
            requests.add(form.row().bytes(input(owner), servers.secret("greedy")).stream()
                    .map(this::shared)
                    .toList());
            noteChange(owner);
        }
        for (int i = 0; i < count; i++) {
            clients.add(new FloodClient(servers, "greedy", i / servers.count() + number, form.way()));
            if (isSlow.test(i)) {
                clients.getLast().slowDown();
            }
        }
    }

    /** Finds the size. Returns whether the request cannot be repeated on the same keys. */
    private boolean tryAlone() {
        Row row = form.wake() == null ? form.row() : form.wake();
        // A request that waits is not tried alone. Its reply has the key beside the value, and needs room for that.
        for (double part : Arrays.copyOfRange(PARTS, form.wake() == null ? 0 : 1, PARTS.length)) {
            value = text((int) (valueBytesMax() * part / form.pieces()));
            plant(0);
            long before = storedBytes();
            alone = first.send(row, input(0));
            noteChange(0);
            if (!TOO_LARGE.matcher(alone.toString()).matches()) {
                assertThat(ILLEGAL.matcher(alone.toString()).lookingAt())
                        .as("%s is refused alone: %s", this, alone)
                        .isFalse();
                if (!form.writes() || storedBytes() < before / 2 || row.isFor("append")) {
                    return form.writes();
                }
                again = first.send(row, input(0));
                return again.isError() != alone.isError();
            }
            assertThat(form.mustReachTheLimit()).as("%s: %s", this, alone).isFalse();
        }
        throw new AssertionError(this + " is too large at any size: " + alone);
    }

    /** Only the keys of the client that tries a row alone lie in the shard of the other databases. */
    private int valueBytesMax() {
        return servers.count() > 1 && form.row().isFor("move") ? SPANNING_BYTES_MAX : servers.valueBytesMax();
    }

    private long storedBytes() {
        String reply =
                root.call(List.of("MEMORY", "USAGE", input(0).key().apply(0))).toString();
        return reply.startsWith(":") ? Long.parseLong(reply.substring(1)) : 0;
    }

    private static String text(int length) {
        if (letters.length() < length) {
            byte[] bytes = new byte[length];
            new Random(1).nextBytes(bytes);
            for (int i = 0; i < bytes.length; i++) {
                bytes[i] = (byte) ('a' + (bytes[i] & 0xff) % 26);
            }
            letters = new String(bytes, ISO_8859_1);
        }
        return letters.substring(0, Math.max(1, length - FloodClient.END_OF_VALUE.length())) + FloodClient.END_OF_VALUE;
    }

    private byte[] shared(byte[] part) {
        if (part.length < SHARED_BYTES_MIN) {
            return part;
        }
        byte[] known = sharedParts.stream()
                .filter(each -> Arrays.equals(each, part))
                .findFirst()
                .orElse(null);
        if (known == null) {
            sharedParts.add(part);
        }
        return known == null ? part : known;
    }

    private Input input(int owner) {
        List<String> prefixes = prefixes(owner);
        return new Input(
                i -> prefixes.get(i % prefixes.size()) + "key" + i,
                prefixes.get(1 % prefixes.size()) + "second",
                prefixes.getFirst(),
                value,
                "1",
                form.pieces());
    }

    /** Returns the prefix of an owner's keys in each shard that has some. */
    private List<String> prefixes(int owner) {
        int shards = form.way() == Way.ACROSS_SHARDS ? 3 : 1;
        return IntStream.range(0, shards)
                .mapToObj(i ->
                        "%s%d/%d/%d/%s/%d/".formatted(PREFIX, (owner + number + i) % 3, number, shards, data, owner))
                .toList();
    }

    /** The second key gets data too if the request reads it. */
    private void plant(int owner) {
        Row row = form.row();
        boolean readsOther =
                row.line().matches(".*\\$other.*\\$other.*") || (row.need() == Row.Need.READ && row.has("$other"));
        servers.keys().plant(prefixes(owner), input(owner), data, readsOther);
    }

    private void noteChange(int owner) {
        if (form.writes()) {
            servers.keys().changed(form.deletesAll() ? PREFIX : input(owner).prefix());
        }
    }

    /** Lets all clients send their request. */
    CompletableFuture<Void> start() {
        List<CompletableFuture<Void>> running = new ArrayList<>();
        for (int i = 0; i < clients.size(); i++) {
            FloodClient client = clients.get(i);
            List<byte[]> request = requests.get(i % owners);
            running.add(CompletableFuture.runAsync(
                    () -> check(client, client.send(form.row(), request, form.wake() != null)), THREADS));
        }
        CompletableFuture<Void> all = CompletableFuture.allOf(running.toArray(CompletableFuture[]::new));
        Row wake = form.wake();
        return wake == null
                ? all
                : CompletableFuture.allOf(all, CompletableFuture.runAsync(() -> wake(wake, running), THREADS));
    }

    /** Writes to the keys of each client that still waits. A client may have missed the earlier writes. */
    private void wake(Row wake, List<CompletableFuture<Void>> running) {
        while (!running.stream().allMatch(CompletableFuture::isDone)) {
            for (int i = 0; i < running.size(); i++) {
                if (!running.get(i).isDone()) {
                    LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(500));
                    check(root, root.send(wake, input(i % owners)));
                }
            }
        }
    }

    /** A client that has repeated a request of unknown outcome may meet its own write. */
    private void check(FloodClient client, Answer answer) {
        if (client.mayHaveWritten() && !alone.isError() && answer.text().equals(again.text())) {
            return;
        }
        boolean isRefused = TOO_LARGE.matcher(answer.toString()).matches()
                || ILLEGAL.matcher(answer.toString()).lookingAt();
        assertThat(isRefused || (answer.isError() && !alone.isError() && client.repetitions() == 0))
                .as("%s fails in the flood, after %d repetitions: %s", this, client.repetitions(), answer)
                .isFalse();
    }

    /** Describes what has happened. */
    String report() {
        int repetitions = clients.stream().mapToInt(FloodClient::repetitions).sum();
        String refusal = clients.stream()
                .map(FloodClient::lastRefusal)
                .filter(text -> !text.isEmpty())
                .findFirst()
                .orElse("");
        return this
                + (alone.isError() ? "; always " + brief(alone.toString()) : "")
                + (repetitions > 0 ? "; " + repetitions + " repetitions, as after " + brief(refusal) : "");
    }

    private static String brief(String text) {
        return text.substring(0, Math.min(100, text.length())).replaceAll("\\s+", " ");
    }

    @Override
    public String toString() {
        return form + " on " + data + " of " + (long) value.length() * form.pieces() / 1024 + " KiB";
    }
}
