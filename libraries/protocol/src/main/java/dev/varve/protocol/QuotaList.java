package dev.varve.protocol;

import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The answer of {@value Routes#QUOTAS}.
 *
 * <pre>{@code
 * {"quotas":[{"id":1,"prefix":"cache/","maxBytes":209715200,"whenFull":"evict","usedBytes":203423744,"keys":195600,
 *  "counted":true,"evictedKeys":1850000,"refusedWrites":0,"slowedWrites":12,"evictableBytes":203423744}]}
 * }</pre>
 *
 * @param quotas in the order of their prefixes
 */
public record QuotaList(List<Item> quotas) {

    public static final String REFUSE = "refuse";
    public static final String EVICT = "evict";
    public static final String EVICT_EXPIRING = "evict-expiring";

    public QuotaList {
        quotas = List.copyOf(quotas);
    }

    /**
     * A quota and its use. The evicted keys and the writes are sums over the nodes, each since its start.
     *
     * @param whenFull {@link #REFUSE}, {@link #EVICT} or {@link #EVICT_EXPIRING}
     * @param usedBytes an estimate, like the keys
     * @param counted false while a part of the prefix has no count, so that the size and the keys are too low
     * @param evictableBytes the part of the used bytes that eviction can free
     */
    public record Item(
            long id,
            ShownKey prefix,
            long maxBytes,
            String whenFull,
            long usedBytes,
            long keys,
            boolean counted,
            long evictedKeys,
            long refusedWrites,
            long slowedWrites,
            long evictableBytes) {

        /** Returns whether the quota may delete keys. So does an action that this version does not know. */
        public boolean evicts() {
            return !whenFull.equals(REFUSE);
        }

        /** Returns whether the keys that cannot be evicted have reached the limit. */
        public boolean refusesNow() {
            return usedBytes - evictableBytes >= maxBytes;
        }

        private void write(JsonWriter json) {
            json.number("id", id);
            prefix.write("prefix", json);
            json.number("maxBytes", maxBytes);
            json.text("whenFull", whenFull);
            json.number("usedBytes", usedBytes);
            json.number("keys", keys);
            json.flag("counted", counted);
            json.number("evictedKeys", evictedKeys);
            json.number("refusedWrites", refusedWrites);
            json.number("slowedWrites", slowedWrites);
            json.number("evictableBytes", evictableBytes);
        }

        private static Item read(JsonFields json) {
            return new Item(
                    json.number("id"),
                    ShownKey.read("prefix", json),
                    json.number("maxBytes"),
                    json.text("whenFull"),
                    json.number("usedBytes"),
                    json.number("keys"),
                    json.flag("counted"),
                    json.number("evictedKeys"),
                    json.number("refusedWrites"),
                    json.number("slowedWrites"),
                    json.number("evictableBytes"));
        }
    }

    /** Returns the quota of exactly this prefix, or null. */
    public @Nullable Item of(byte[] prefix) {
        ShownKey shown = ShownKey.of(prefix);
        return quotas.stream()
                .filter(item -> item.prefix.equals(shown))
                .findFirst()
                .orElse(null);
    }

    public String toJson() {
        return JsonWriter.line(json -> json.objects("quotas", quotas, Item::write));
    }

    /** Reads the answer of a server of any version. */
    public static QuotaList parse(String text) {
        return new QuotaList(JsonFields.parse(text).objects("quotas", Item::read));
    }
}
