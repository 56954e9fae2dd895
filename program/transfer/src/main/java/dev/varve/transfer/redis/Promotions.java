package dev.varve.transfer.redis;

import dev.varve.transfer.InvalidOptionException;
import dev.varve.transfer.TransferException;
import dev.varve.transfer.Wording;
import dev.varve.transfer.importer.Loss;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Notices a replica that is promoted while its master runs on. Programs may write there, and the master shows nothing
 * but one replica less. So this remembers the replicas, and asks those that have left.
 *
 * <p>A replica chooses the address under which its master lists it, and another server may have that address by now. So
 * only an address that the user has allowed gets a connection, and with it the password. Thread-safe.
 */
public final class Promotions {

    /** The import itself is listed with the port 0. */
    private static final Pattern REPLICA = Pattern.compile("ip=([^,]+),port=([1-9][0-9]*),");

    private static final Pattern LOOPBACK = Pattern.compile("(::ffff:)?127\\.[0-9.]+|::1|localhost");

    private static final int REPLICAS_MAX = 100;

    /** Behind a proxy or NAT, replicas share an address. The second one has the place {@code HOST:PORT#2}. */
    private static final String NUMBER = "#";

    /**
     * A replica that a master has listed.
     *
     * @param place its {@code HOST:PORT}, with a number if other replicas have the same
     * @param master the master's {@code HOST:PORT}
     * @param history the master's replication id at that time
     */
    public record Replica(String place, String master, String history) {}

    private final RedisSource.Connector connector;
    private final List<RedisAddress> allowed;

    // Guarded by this.
    private final Map<String, Replica> replicas = new LinkedHashMap<>();
    private @Nullable RedisInfo noted;

    /**
     * @param source has the user and the password
     * @param places the {@code HOST:PORT} of each replica that may get them
     * @throws InvalidOptionException if a place is malformed
     */
    public Promotions(RedisSource.Connector connector, RedisAddress source, List<String> places) {
        this.connector = connector;
        this.allowed = places.stream().map(place -> address(source, place)).toList();
    }

    private static RedisAddress address(RedisAddress source, String place) {
        RedisAddress replica = source.at(place);
        if (replica == null) {
            throw new InvalidOptionException("--ask-replica takes HOST:PORT, such as 10.0.0.7:6379.");
        }
        return replica.withDatabase(0);
    }

    /** Remembers the present replicas of a server. In a cluster, or with sentinels, import asks for the master. */
    public synchronized void note(RedisInfo master) {
        if (!master.isInCluster() && master.address().sentinels().isEmpty()) {
            noted = master;
            listed(master)
                    .forEach(place -> add(new Replica(place, master.address().place(), history(master))));
        }
    }

    /** Takes a replica from an earlier run. Returns false if it belongs to another master than the noted one. */
    public synchronized boolean recall(Replica replica) {
        boolean isOwn = noted != null
                && (replica.master.equals(noted.address().place()) || replica.history.equals(history(noted)));
        if (isOwn && !replicas.containsKey(replica.place)) {
            add(replica);
        }
        return isOwn;
    }

    /** One replica beyond the limit stays, so that later runs also know that the list is incomplete. */
    private void add(Replica replica) {
        if (replicas.size() <= REPLICAS_MAX || replicas.containsKey(replica.place)) {
            replicas.put(replica.place, replica);
        }
    }

    public synchronized List<Replica> replicas() {
        return List.copyOf(replicas.values());
    }

    /** Redis before 4.0 has no replication id. Its address then tells it from other servers. */
    private static String history(RedisInfo server) {
        return server.fields().getOrDefault("master_replid", server.address().place());
    }

    private static List<String> listed(RedisInfo master) {
        List<String> listed = new ArrayList<>();
        Map<String, Integer> online = new HashMap<>();
        master.fields().forEach((name, value) -> {
            Matcher words = REPLICA.matcher(value);
            RedisAddress replica = name.matches("slave[0-9]+") && words.lookingAt()
                    ? master.address().at(host(words.group(1), master), words.group(2))
                    : null;
            if (replica != null) {
                // A replica that is still being synchronized may have two connections.
                int number = value.contains("state=online") ? online.merge(replica.place(), 1, Integer::sum) : 1;
                listed.add(number == 1 ? replica.place() : replica.place() + NUMBER + number);
            }
        });
        return listed;
    }

    /** A loopback address means the master's machine. */
    private static String host(String listed, RedisInfo master) {
        return LOOPBACK.matcher(listed).matches() ? master.address().host() : listed;
    }

    /**
     * Returns the losses for the former replicas that have taken writes as a master, or may have. A replica that
     * cannot be asked is a loss of its own kind, so that a user who accepts it still learns of writers.
     *
     * @param say receives a warning for a promoted replica without writes
     */
    public synchronized List<Loss> find(RedisInfo master, Consumer<String> say) {
        List<Loss> found = new ArrayList<>();
        Consumer<String> doubt = message -> found.add(new Loss(Loss.Kind.REPLICAS, message));
        List<String> unasked = new ArrayList<>();
        List<String> present = listed(master);
        for (Replica replica : replicas.values()) {
            if (present.contains(replica.place)) {
                continue;
            }
            int number = replica.place.indexOf(NUMBER);
            if (number >= 0) {
                doubt.accept(replica.master + " has listed several replicas as " + replica.place.substring(0, number)
                        + ", and has lost one. If it was promoted, Varve lacks its writes.");
            } else {
                allowed.stream()
                        .filter(address -> address.place().equalsIgnoreCase(replica.place))
                        .findFirst()
                        .ifPresentOrElse(
                                address -> judge(replica, ask(address), master, found::add, say),
                                () -> unasked.add(replica.place));
            }
        }
        if (!unasked.isEmpty()) {
            doubt.accept(master.address().place() + " has lost " + Wording.count(unasked.size(), "replica")
                    + ". To let import log in there with the password of the source, add --ask-replica "
                    + String.join(",", unasked) + ". A replica that was promoted may have writes that Varve lacks.");
        }
        if (replicas.size() > REPLICAS_MAX) {
            doubt.accept(master.address().place() + " has had more than " + REPLICAS_MAX
                    + " replicas, so import cannot tell whether one was promoted.");
        }
        return found.stream().distinct().toList();
    }

    private static void judge(
            Replica replica, @Nullable RedisInfo info, RedisInfo master, Consumer<Loss> loss, Consumer<String> say) {
        String name = "The replica " + replica.place + " of " + replica.master;
        String remedy = " If programs use it, repeat the command with its address.";
        String doubt = " If it was promoted, Varve lacks its writes.";
        boolean hasIdOfSource = info != null && history(info).equals(history(master));
        if (info == null) {
            loss.accept(new Loss(
                    Loss.Kind.REPLICAS, name + " has left, and does not answer or refuses this user." + doubt));
        } else if (info.isReplica() || (hasIdOfSource && (master.isReplica() || info.continues(replica.history)))) {
            // It is still a replica, or its promotion has made it the source or the master of the source.
        } else if (hasIdOfSource) {
            loss.accept(new Loss(Loss.Kind.REPLICAS, name + " has left, and its address leads to the source." + doubt));
        } else if (!info.continues(replica.history)) { // A restart or a freed backlog drops the former id.
            loss.accept(new Loss(
                    Loss.Kind.WRITES, name + " is a master now, and may have writes that Varve lacks." + remedy));
        } else if (info.number("master_repl_offset") >= info.number("second_repl_offset")) {
            loss.accept(new Loss(
                    Loss.Kind.WRITES, name + " was promoted, and has taken writes that Varve lacks." + remedy));
        } else {
            say.accept(name + " was promoted. Varve will not get its writes.");
        }
    }

    private @Nullable RedisInfo ask(RedisAddress replica) {
        try (RedisConnection redis = connector.connect(replica)) {
            RedisInfo info = RedisInfo.ofReplication(redis, replica);
            return info.fields().containsKey("master_repl_offset") ? info : null;
        } catch (IOException | TransferException e) {
            return null;
        }
    }
}
