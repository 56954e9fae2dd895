package dev.varve.transfer.redis;

import dev.varve.transfer.TransferException;
import dev.varve.transfer.importer.Loss;
import java.io.IOException;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Consumer;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Notices a replica that is promoted while its master runs on. Programs may write there, and the master shows nothing
 * but one replica less. So this remembers the replicas, and asks those that have left. Thread-safe.
 */
public final class Promotions {

    /** The import itself is listed with the port 0. */
    private static final Pattern REPLICA = Pattern.compile("ip=([^,]+),port=([1-9][0-9]*),");

    private static final Pattern LOOPBACK = Pattern.compile("(::ffff:)?127\\.[0-9.]+|::1|localhost");

    private static final int REPLICAS_MAX = 100;

    private final RedisSource.Connector connector;
    private final Set<RedisAddress> replicas = new LinkedHashSet<>();

    public Promotions(RedisSource.Connector connector) {
        this.connector = connector;
    }

    /** Remembers the present replicas of a server. In a cluster, or with sentinels, import asks for the master. */
    public synchronized void note(RedisInfo master) {
        if (!master.isInCluster() && master.address().sentinels().isEmpty()) {
            listed(master).stream().limit(REPLICAS_MAX - replicas.size()).forEach(replicas::add);
        }
    }

    private static List<RedisAddress> listed(RedisInfo master) {
        List<RedisAddress> listed = new ArrayList<>();
        master.fields().forEach((name, value) -> {
            Matcher words = REPLICA.matcher(value);
            RedisAddress replica = name.matches("slave[0-9]+") && words.lookingAt()
                    ? master.address().at(host(words.group(1), master), words.group(2))
                    : null;
            if (replica != null) {
                listed.add(replica.withDatabase(0));
            }
        });
        return listed;
    }

    /** A loopback address means the master's machine. The password must not go to this one instead. */
    private static String host(String listed, RedisInfo master) {
        return LOOPBACK.matcher(listed).matches() ? master.address().host() : listed;
    }

    /**
     * Returns a loss for each former replica that has taken writes as a master.
     *
     * @param say receives a warning for one that has not, or that cannot be asked
     */
    public synchronized List<Loss> find(RedisInfo master, Consumer<String> say) {
        List<Loss> losses = new ArrayList<>();
        List<RedisAddress> present = listed(master);
        for (RedisAddress replica :
                replicas.stream().filter(each -> !present.contains(each)).toList()) {
            String name =
                    "The replica " + replica.place() + " of " + master.address().place();
            RedisInfo info = ask(replica);
            if (info == null) {
                say.accept(name + " has left, and does not answer. Make sure that it was not promoted.");
            } else if (!info.isReplica() && info.continues(master.fields().get("master_replid"))) {
                if (info.number("master_repl_offset") >= info.number("second_repl_offset")) {
                    losses.add(new Loss(
                            Loss.Kind.WRITES,
                            name + " was promoted, and has taken writes that Varve lacks."
                                    + " If programs use it, repeat the command with its address."));
                } else {
                    say.accept(name + " was promoted. Varve will not get its writes.");
                }
            }
        }
        return losses;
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
