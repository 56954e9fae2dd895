package dev.varve.transfer.follow;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import dev.varve.client.Entry;
import dev.varve.client.RangeQuery;
import dev.varve.client.RefusedException;
import dev.varve.client.VarveClient;
import dev.varve.client.WriteBatch;
import dev.varve.transfer.Outage;
import dev.varve.transfer.Wording;
import dev.varve.transfer.importer.Loss;
import dev.varve.transfer.redis.KeyMapping;
import dev.varve.transfer.redis.Promotions;
import dev.varve.transfer.redis.Promotions.Replica;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;

/**
 * Keeps the replicas of a source in the target until an import succeeds. A master forgets a replica that has left, so a
 * repeated import could not notice its {@linkplain Promotions promotion} otherwise.
 *
 * <p>Each replica has a key {@code replica-DIGEST} beside the positions of the {@link Move}. Its value has the three
 * words of a {@link Replica}. For one thread.
 */
public final class StoredReplicas {

    private static final String NAME = "replica-";
    private static final Pattern KEY = Pattern.compile(Move.STATE_PREFIX + ".*/" + NAME + "[^/]*");
    private static final int SERVER_ERRORS = 500;

    private final Target target;
    private final KeyMapping mapping;
    private final Promotions promotions;

    /** The replicas of this source that the target has, by their keys. */
    private final Map<String, Replica> stored = new HashMap<>();

    public StoredReplicas(
            VarveClient client, Port.Opener port, Outage outage, KeyMapping mapping, Promotions promotions) {
        this(new Target(client, port, outage), mapping, promotions);
    }

    StoredReplicas(Target target, KeyMapping mapping, Promotions promotions) {
        this.target = target;
        this.mapping = mapping;
        this.promotions = promotions;
    }

    static boolean isKey(byte[] key) {
        return KEY.matcher(new String(key, ISO_8859_1)).matches();
    }

    /** Returns the keys of the replicas of all sources that were imported with a mapping. */
    static RangeQuery range(KeyMapping mapping) {
        return RangeQuery.prefix(Move.bytes(prefix(mapping)));
    }

    private static String prefix(KeyMapping mapping) {
        return Move.STATE_PREFIX + Scope.identity(mapping) + NAME;
    }

    /** Reads the replicas of earlier runs. A repeated command may have gained or lost {@code --all-databases}. */
    public void load() {
        for (boolean allDatabases : List.of(false, true)) {
            try {
                target.scan(range(new KeyMapping(mapping.prefix(), allDatabases)), listed -> {
                    if (listed instanceof Entry entry) {
                        recall(entry);
                    }
                });
            } catch (RefusedException e) {
                if (e.status() >= SERVER_ERRORS) {
                    throw e;
                }
                // This user has no right to these keys.
            }
        }
    }

    private void recall(Entry entry) {
        String[] words = new String(entry.value(), UTF_8).split(" ", 3);
        if (words.length < 3) {
            throw Position.unknownForm();
        }
        Replica replica = new Replica(words[0], words[1], words[2]);
        if (promotions.recall(replica)) {
            stored.put(new String(entry.key(), ISO_8859_1), replica);
        }
    }

    /** Writes the replicas that the target lacks. Usually there are none, and no request is sent. */
    public void save() {
        for (Replica replica : promotions.replicas()) {
            if (!stored.containsValue(replica)) {
                String places = replica.place() + " " + replica.master();
                String key = prefix(mapping) + Wording.digest(places);
                target.write(new WriteBatch().put(Move.bytes(key), (places + " " + replica.history()).getBytes(UTF_8)));
                stored.put(key, replica);
            }
        }
    }

    /** Returns the loss if the target has refused to {@link #save}. */
    public Loss forgotten(RefusedException refusal) {
        String cause = refusal.status() == Move.FORBIDDEN
                ? "The user needs a right to store the replicas of Redis: 'varve user grant NAME --write "
                        + Move.STATE_PREFIX + Scope.identity(mapping) + "'."
                : "Varve cannot store the replicas of Redis (" + refusal.getMessage() + ").";
        return new Loss(
                Loss.Kind.REPLICAS, cause + " Without them, a repeated import would not notice one that was promoted.");
    }

    /** Deletes the replicas of this source. Call it when the import has succeeded. */
    public void delete() {
        stored.keySet().forEach(key -> target.write(new WriteBatch().delete(Move.bytes(key))));
        stored.clear();
    }
}
