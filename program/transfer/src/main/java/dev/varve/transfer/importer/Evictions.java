package dev.varve.transfer.importer;

import dev.varve.client.Keys;
import dev.varve.client.ToolClient;
import dev.varve.client.VarveClient;
import dev.varve.client.VarveException;
import dev.varve.protocol.QuotaList;
import dev.varve.protocol.Routes;
import dev.varve.transfer.Outage;
import java.util.Arrays;
import java.util.List;

/** Notices that a quota evicts keys of an import, as far as the user may see the quotas. For one thread. */
public final class Evictions {

    private static final int OK = 200;

    private final VarveClient client;
    private final Outage outage;
    private final List<QuotaList.Item> before;

    /** The bytes that were imported below each of these quotas. */
    private final long[] importedBytes;

    /** Call it before the import. */
    public Evictions(VarveClient client, Outage outage) {
        this.client = client;
        this.outage = outage;
        this.before = quotas();
        this.importedBytes = new long[before.size()];
    }

    private List<QuotaList.Item> quotas() {
        while (true) {
            try {
                ToolClient.Page page = ToolClient.of(client).page(Routes.QUOTAS);
                outage.answered();
                return page.status() != OK
                        ? List.of()
                        : QuotaList.parse(page.text()).quotas().stream()
                                .filter(quota ->
                                        quota.evicts() && !quota.prefix().isHidden())
                                .toList();
            } catch (VarveException e) {
                outage.pauseOrThrow(e);
            }
        }
    }

    /** Takes an item that the import sends. */
    public void note(Item item) {
        byte[] key = item.key();
        for (int i = 0; i < before.size(); i++) {
            byte[] prefix = before.get(i).prefix().bytes();
            if (Arrays.equals(key, 0, Math.min(key.length, prefix.length), prefix, 0, prefix.length)) {
                importedBytes[i] += key.length + item.valueBytes();
            }
        }
    }

    /** Call it after the import. The server counts an eviction a moment late, so a full quota counts as one too. */
    public List<Loss> losses() {
        return Arrays.stream(importedBytes).sum() == 0
                ? List.of()
                : quotas().stream().filter(this::evicts).map(Evictions::loss).toList();
    }

    private boolean evicts(QuotaList.Item now) {
        for (int i = 0; i < before.size(); i++) {
            if (before.get(i).id() == now.id() && importedBytes[i] > 0) {
                return now.evictedKeys() > before.get(i).evictedKeys()
                        || Math.max(now.usedBytes(), importedBytes[i]) > now.maxBytes();
            }
        }
        return false;
    }

    private static Loss loss(QuotaList.Item quota) {
        byte[] prefix = quota.prefix().bytes();
        return new Loss(
                Loss.Kind.EVICTED,
                "The quota of " + (prefix.length == 0 ? "all keys" : Keys.show(prefix)) + " is full, so it may have"
                        + " evicted imported keys. Raise it, and repeat the import.");
    }
}
