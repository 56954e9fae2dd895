package dev.varve.cli.insight;

import dev.varve.cli.Printable;
import dev.varve.protocol.QuotaList;
import dev.varve.protocol.ShownKey;
import java.util.ArrayList;
import java.util.List;

/** Shows quotas and their use. */
public final class QuotaTable {

    private QuotaTable() {}

    public static List<String> lines(List<QuotaList.Item> quotas) {
        // For other quotas, all or nothing is evictable.
        boolean showsEvictable =
                quotas.stream().anyMatch(quota -> quota.whenFull().equals(QuotaList.EVICT_EXPIRING));
        Table table = new Table().numbers("QUOTA", "USED", "MAX", "SHARE").texts("WHEN FULL");
        if (showsEvictable) {
            table.numbers("EVICTABLE");
        }
        table.numbers("EVICTED", "REFUSED", "SLOWED").texts("PREFIX");
        for (QuotaList.Item quota : quotas) {
            double used = quota.counted() ? (double) quota.usedBytes() : Double.NaN;
            List<String> cells = new ArrayList<>(List.of(
                    Long.toString(quota.id()),
                    Figures.bytes(used),
                    Figures.bytes((double) quota.maxBytes()),
                    Figures.percent(used / (double) quota.maxBytes()),
                    Printable.of(quota.whenFull())));
            if (showsEvictable) {
                cells.add(Figures.bytes(quota.counted() ? (double) quota.evictableBytes() : Double.NaN));
            }
            cells.addAll(List.of(
                    Figures.count((double) quota.evictedKeys()),
                    Figures.count((double) quota.refusedWrites()),
                    Figures.count((double) quota.slowedWrites()),
                    prefix(quota.prefix())));
            table.add(cells.toArray(String[]::new));
        }
        return table.lines();
    }

    private static String prefix(ShownKey prefix) {
        return !prefix.isHidden() && prefix.bytes().length == 0 ? "(all keys)" : Figures.key(prefix);
    }
}
