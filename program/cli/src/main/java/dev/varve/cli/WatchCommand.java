package dev.varve.cli;

import dev.varve.client.ClientOptions;
import dev.varve.client.CollectionInfo;
import dev.varve.client.Entry;
import dev.varve.client.InterruptedAnswerException;
import dev.varve.client.LineReader;
import dev.varve.client.Listed;
import dev.varve.client.OverloadedException;
import dev.varve.client.RangeQuery;
import dev.varve.client.RangeReader;
import dev.varve.client.RefusedException;
import dev.varve.client.ToolClient;
import dev.varve.client.UnreachableException;
import dev.varve.client.VarveClient;
import dev.varve.client.VarveException;
import dev.varve.protocol.ErrorCode;
import dev.varve.protocol.QueryParameters;
import dev.varve.protocol.RequestTarget;
import dev.varve.protocol.Routes;
import dev.varve.protocol.WatchJson;
import dev.varve.storage.KeyRange;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** Prints the entries and their changes, so that a reader can keep a copy. */
@Command(
        name = "watch",
        description = {
            "Prints the entries with a prefix, and then each change of them, as lines of JSON.",
            "A program that applies all lines in their order has a copy. If the connection breaks, the command continues"
                    + " on the next server of --url. If no server has the changes that it missed, it prints a deletion"
                    + " of the whole prefix and then all entries again.",
            "The lines have the form of GET /v1/watch. Those of entries have no revision. A collection has its type and"
                    + " size in place of a value. So has a large string whose value is not available; 'varve get' prints it."
        })
final class WatchCommand implements Callable<Integer> {

    private static final String NOW = "now";
    private static final Duration PAUSE = Duration.ofMillis(500);
    private static final long HEARTBEAT_MILLIS_MIN = 1_000;
    private static final long HEARTBEAT_MILLIS_MAX = 10_000;
    private static final Pattern REVISION = Pattern.compile("\\{\"revision\":\"([0-9a-f]+-[0-9]+)\"");
    private static final Pattern END = Pattern.compile("\\{\"end\":\\{\"code\":\"([a-z-]+)\"");

    private final Console console;
    private final ByteBuffer buffer = ByteBuffer.allocate(8 << 10);

    @Mixin
    private ConnectionOptions connection = new ConnectionOptions();

    @Mixin
    private KeyOptions keys = new KeyOptions();

    @Option(names = "--prefix", paramLabel = "PREFIX", description = "Only keys with this prefix. Default: all keys.")
    private @Nullable String prefix;

    @Option(
            names = "--after",
            paramLabel = "REVISION",
            description = "Print only the changes after this revision, such as that of the last line of an earlier run;"
                    + " 'now' for future changes.")
    private @Nullable String after;

    /** Everything up to this revision was printed; null before the entries. */
    private @Nullable String position;

    /** True after a server has answered. */
    private boolean answered;

    /** True while no server can be reached. */
    private boolean away;

    WatchCommand(Console console) {
        this.console = console;
    }

    @Override
    public Integer call() throws IOException {
        byte[] begin = prefix == null ? new byte[0] : keys.decode(prefix);
        position = after;
        List<VarveClient> servers = new ArrayList<>();
        try {
            // Each client starts with another server, and moves on by itself if that one is away or hangs.
            List<String> urls = new ArrayList<>(List.of(connection.url().split(",")));
            for (int i = 0; i < urls.size(); i++) {
                servers.add(connection.connect(String.join(",", urls), ClientOptions.defaults()));
                Collections.rotate(urls, -1);
            }
            follow(servers, begin);
            return ExitCode.OK;
        } finally {
            servers.forEach(VarveClient::close);
        }
    }

    /** Follows the changes until an error with which no other server can help. */
    private void follow(List<VarveClient> servers, byte[] begin) throws IOException {
        int without = 0; // The number of servers in a row that no longer have the next changes.
        for (int server = 0; ; server = (server + 1) % servers.size()) {
            VarveClient client = servers.get(server);
            try {
                String from = position == null ? printEntries(client, begin) : position;
                position = from;
                boolean compacted = !printChanges(client, begin, from);
                without = !compacted ? 0 : from.equals(position) ? without + 1 : 1;
                if (without == servers.size()) {
                    console.say("No server has the next changes any more. All entries follow again.");
                    position = null;
                    without = 0;
                }
            } catch (UnreachableException | OverloadedException | InterruptedAnswerException e) {
                if (!answered && server == servers.size() - 1) {
                    throw e;
                }
                pause(e);
            } catch (RefusedException e) {
                // Some gateways have no route to a server while it restarts.
                if (!answered
                        || e.status() != ErrorCode.NO_SUCH_ROUTE.status()
                        || !e.code().isEmpty()) {
                    throw e;
                }
                pause(e);
            }
        }
    }

    private void pause(VarveException failure) {
        if (answered && !away && !Thread.currentThread().isInterrupted()) {
            away = true;
            console.say(failure.getMessage() + " Trying again.");
        }
        try {
            Thread.sleep(PAUSE);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw failure;
        }
    }

    /**
     * Prints changes until the server ends the watch.
     *
     * @return false if the server no longer has the next changes
     */
    private boolean printChanges(VarveClient client, byte[] begin, String from) throws IOException {
        Duration heartbeat = connection.timeout().dividedBy(3);
        RequestTarget target = new RequestTarget(Routes.WATCH)
                .with(QueryParameters.PREFIX, begin.length == 0 ? null : begin)
                .with(QueryParameters.AFTER, from.equals(NOW) ? null : from)
                .with(
                        QueryParameters.HEARTBEAT,
                        Math.clamp(heartbeat.toMillis(), HEARTBEAT_MILLIS_MIN, HEARTBEAT_MILLIS_MAX) + "ms");
        try (LineReader lines = open(client, target)) {
            answered = true;
            away = false;
            for (String line = lines.next(); line != null; line = lines.next()) {
                Matcher end = END.matcher(line);
                if (end.lookingAt()) {
                    if (end.group(1).equals(ErrorCode.NOT_ALLOWED.code())) {
                        throw new Failure("The user may no longer read these keys, or the secret has expired.");
                    }
                    if (end.group(1).equals(ErrorCode.NO_LEADER.code())) {
                        console.say("The server has no leader, and may be missing writes. Trying again.");
                    }
                    return !end.group(1).equals(ErrorCode.COMPACTED.code());
                }
                Matcher revision = REVISION.matcher(line);
                if (revision.lookingAt()) { // Otherwise it is a heartbeat.
                    console.out().write((line + '\n').getBytes(StandardCharsets.UTF_8));
                    console.out().flush();
                    position = revision.group(1);
                }
            }
            return true;
        } catch (RefusedException e) {
            if (e.status() != ErrorCode.COMPACTED.status()) {
                throw e;
            }
            return false;
        }
    }

    private static LineReader open(VarveClient client, RequestTarget watch) {
        return ToolClient.of(client)
                .lines(watch.with(QueryParameters.TYPES, "true")
                        .with(QueryParameters.LARGE, "auto")
                        .text());
    }

    /** Prints all entries, in place of whatever the reader has, and returns their revision. */
    private String printEntries(VarveClient client, byte[] begin) throws IOException {
        WatchJson json = new WatchJson();
        KeyRange range = KeyRange.prefix(begin);
        try (RangeReader entries = client.entriesWithTypes(RangeQuery.prefix(begin))) {
            json.beginWrite(null);
            json.deleteRange(begin, range.end());
            print(json);
            for (Listed entry = entries.nextListed(); entry != null; entry = entries.nextListed()) {
                json.beginWrite(null);
                if (entry instanceof CollectionInfo collection) {
                    json.collection(entry.key(), collection.type(), collection.size());
                } else {
                    json.put(entry.key(), ((Entry) entry).value());
                }
                print(json);
            }
            String revision = entries.revision();
            console.out().write(WatchJson.progress(revision));
            console.out().flush();
            return revision;
        }
    }

    private void print(WatchJson json) throws IOException {
        drain(json);
        json.endWrite();
        drain(json);
    }

    private void drain(WatchJson json) throws IOException {
        boolean whole = false;
        while (!whole) {
            whole = json.drain(buffer.clear());
            console.out().write(buffer.array(), 0, buffer.position());
        }
    }
}
