package dev.varve.protocol;

import java.util.Comparator;
import java.util.List;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The busiest keys, prefixes, users and clients of a node: its report in the answer of {@value Routes#TOP}. The numbers
 * are estimated from samples.
 *
 * <pre>{@code
 * {"node":"n1","windows":[{"seconds":10,"coveredMillis":10400,
 *   "reads":9000,"writes":1000,"readBytes":900000,"writtenBytes":64000,
 *   "keys":[{"name":"app/a","reads":5000,"writes":0,"readBytes":500000,"writtenBytes":0},{"hidden":true,...}],
 *   "prefixes":[{"name":"app/",...}],"users":[{"name":"app",...}],"clients":[{"name":"10.0.0.7",...}]},
 *  {"seconds":300,...}]}
 * }</pre>
 *
 * @param windows the last 10 seconds, and the last 5 minutes
 */
public record TopLoad(List<Window> windows) {

    public static final NodeReports.Form<TopLoad> FORM = new NodeReports.Form<>(TopLoad::write, TopLoad::read);

    public TopLoad {
        windows = List.copyOf(windows);
    }

    /** Requests and their bytes within a window. */
    public record Load(long reads, long writes, long readBytes, long writtenBytes) {

        public static final Load NONE = new Load(0, 0, 0, 0);

        public long requests() {
            return reads + writes;
        }

        public long bytes() {
            return readBytes + writtenBytes;
        }

        public Load plus(Load other) {
            return new Load(
                    reads + other.reads,
                    writes + other.writes,
                    readBytes + other.readBytes,
                    writtenBytes + other.writtenBytes);
        }

        private void write(JsonWriter json) {
            json.number("reads", reads);
            json.number("writes", writes);
            json.number("readBytes", readBytes);
            json.number("writtenBytes", writtenBytes);
        }

        private static Load read(JsonFields json) {
            return new Load(
                    json.number("reads"), json.number("writes"), json.number("readBytes"), json.number("writtenBytes"));
        }
    }

    /** The load of a key, a prefix, a user or a client address. */
    public record Entry(ShownKey name, Load load) {

        /** With equal requests, hidden entries come last, so that their place says nothing about their names. */
        private static final Comparator<Entry> ORDER = Comparator.<Entry>comparingLong(entry -> -entry.load.requests())
                .thenComparing(entry -> entry.name.isHidden())
                .thenComparingLong(entry -> -entry.load.bytes())
                .thenComparingLong(entry -> -entry.load.reads)
                .thenComparingLong(entry -> -entry.load.readBytes);

        private void write(JsonWriter json) {
            name.write("name", json);
            load.write(json);
        }

        private static Entry read(JsonFields json) {
            return new Entry(ShownKey.read("name", json), Load.read(json));
        }
    }

    /**
     * The load of the requests whose first key lies in a shard.
     *
     * @param middle a key at which a split divides these requests about in half. Null if there are too few samples, or
     *     if one key or kept prefix takes most of them
     */
    public record Shard(int id, Load load, @Nullable ShownKey middle) {

        private Shard shownIf(Predicate<byte[]> readable) {
            return new Shard(id, load, middle == null ? null : middle.shownIf(readable));
        }

        private void write(JsonWriter json) {
            json.number("id", id);
            load.write(json);
            json.object("middle", middle, (key, fields) -> key.write("key", fields));
        }

        private static Shard read(JsonFields json) {
            return new Shard(
                    (int) json.number("id"),
                    Load.read(json),
                    json.optionalObject("middle", fields -> ShownKey.read("key", fields)));
        }
    }

    /**
     * The load of a period. Each list has the leaders by each of the four numbers of a {@link Load}, and is sorted by
     * requests. Sort it again to rank it by another number.
     *
     * @param seconds the nominal length: 10 or 300
     * @param coveredMillis the time that the numbers cover. Divide by it to get rates
     * @param total all requests, also those that are in no list
     * @param shards the busiest shards, sorted by requests
     * @param spanning the requests that name keys of several shards; null if the cluster has no shards
     */
    public record Window(
            int seconds,
            long coveredMillis,
            Load total,
            List<Entry> keys,
            List<Entry> prefixes,
            List<Entry> users,
            List<Entry> clients,
            List<Shard> shards,
            @Nullable Load spanning) {

        public Window {
            keys = List.copyOf(keys);
            prefixes = List.copyOf(prefixes);
            users = List.copyOf(users);
            clients = List.copyOf(clients);
            shards = List.copyOf(shards);
        }

        /** Creates the window of a node without shards. */
        public Window(
                int seconds,
                long coveredMillis,
                Load total,
                List<Entry> keys,
                List<Entry> prefixes,
                List<Entry> users,
                List<Entry> clients) {
            this(seconds, coveredMillis, total, keys, prefixes, users, clients, List.of(), null);
        }

        /** Turns a number of this window into a rate. */
        public double perSecond(long amount) {
            return amount / Math.max(1, coveredMillis / 1e3);
        }

        private Window shownIf(Predicate<byte[]> readable) {
            return new Window(
                    seconds,
                    coveredMillis,
                    total,
                    shown(keys, readable),
                    shown(prefixes, readable),
                    users,
                    clients,
                    shards.stream().map(shard -> shard.shownIf(readable)).toList(),
                    spanning);
        }

        private static List<Entry> shown(List<Entry> entries, Predicate<byte[]> readable) {
            return entries.stream()
                    .map(entry -> new Entry(entry.name.shownIf(readable), entry.load))
                    .sorted(Entry.ORDER)
                    .toList();
        }

        private void write(JsonWriter json) {
            json.number("seconds", seconds);
            json.number("coveredMillis", coveredMillis);
            total.write(json);
            json.objects("keys", keys, Entry::write);
            json.objects("prefixes", prefixes, Entry::write);
            json.objects("users", users, Entry::write);
            json.objects("clients", clients, Entry::write);
            if (spanning != null) {
                json.objects("shards", shards, Shard::write);
                json.object("spanning", spanning, Load::write);
            }
        }

        private static Window read(JsonFields json) {
            return new Window(
                    (int) json.number("seconds"),
                    json.number("coveredMillis"),
                    Load.read(json),
                    json.objects("keys", Entry::read),
                    json.objects("prefixes", Entry::read),
                    json.objects("users", Entry::read),
                    json.objects("clients", Entry::read),
                    json.objects("shards", Shard::read),
                    json.optionalObject("spanning", Load::read));
        }
    }

    /** Returns the windows of one length in the reports of some nodes. */
    public static List<Window> windows(NodeReports<TopLoad> reports, int seconds) {
        return reports.nodes().stream()
                .flatMap(node -> node.report().windows.stream())
                .filter(window -> window.seconds == seconds)
                .toList();
    }

    /** Hides keys and prefixes; see {@link ShownKey#shownIf}. */
    public TopLoad shownIf(Predicate<byte[]> readable) {
        return new TopLoad(
                windows.stream().map(window -> window.shownIf(readable)).toList());
    }

    private void write(JsonWriter json) {
        json.objects("windows", windows, Window::write);
    }

    private static TopLoad read(JsonFields json) {
        return new TopLoad(json.objects("windows", Window::read));
    }
}
