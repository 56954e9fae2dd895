package dev.varve.transfer.follow;

import dev.varve.client.Keys;
import dev.varve.client.RangeQuery;
import dev.varve.client.ToolClient;
import dev.varve.protocol.QuotaList;
import dev.varve.protocol.Routes;
import dev.varve.transfer.TransferException;
import java.util.List;

/**
 * The quotas of a target that evict keys of a move. A command such as {@code APPEND} would then miss its key, and store
 * a wrong value.
 *
 * @param quotas those that the user may see
 * @param isComplete false if there may be others
 */
record Caches(List<QuotaList.Item> quotas, boolean isComplete) {

    private static final int OK = 200;
    private static final int NOT_FOUND = 404;

    static Caches in(Scope scope, Target target) {
        ToolClient.Page page = target.request(server -> ToolClient.of(server).page(Routes.QUOTAS));
        if (page.status() != OK) {
            return new Caches(List.of(), page.status() == NOT_FOUND);
        }
        List<QuotaList.Item> all = QuotaList.parse(page.text()).quotas().stream()
                .filter(QuotaList.Item::evicts)
                .toList();
        return new Caches(
                all.stream()
                        .filter(quota -> !quota.prefix().isHidden())
                        .filter(quota ->
                                scope.overlaps(RangeQuery.prefix(quota.prefix().bytes())))
                        .toList(),
                all.stream().noneMatch(quota -> quota.prefix().isHidden()));
    }

    /** Refuses to begin or to continue a move into a cache. */
    void requireNone(boolean isUnfinished) {
        if (!quotas.isEmpty()) {
            throw refusal(quotas.getFirst(), isUnfinished);
        }
    }

    /** Refuses to call a move finished during which a quota was set, and has evicted. */
    void requireNoEviction() {
        for (QuotaList.Item quota : quotas) {
            if (quota.evictedKeys() > 0) {
                throw refusal(quota, true);
            }
        }
    }

    private static TransferException refusal(QuotaList.Item quota, boolean isUnfinished) {
        byte[] prefix = quota.prefix().bytes();
        return new TransferException("The quota of " + (prefix.length == 0 ? "all keys" : Keys.show(prefix))
                + " evicts keys of this import, but commands such as INCR need an exact copy. Remove it with"
                + " 'varve quota remove', repeat the import" + (isUnfinished ? " with --restart" : "")
                + ", and set the quota after the switch.");
    }
}
