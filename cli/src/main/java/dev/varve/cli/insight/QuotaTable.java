package dev.varve.cli.insight;

import dev.varve.cli.Printable;
import dev.varve.protocol.QuotaList;
import dev.varve.protocol.ShownKey;
import java.util.List;

/** Shows quotas and their use. */
public final class QuotaTable {

    private QuotaTable() {}

    public static List<String> lines(List<QuotaList.Item> quotas) {
        Table table = new Table()
                .numbers("QUOTA", "USED", "MAX", "SHARE")
                .texts("WHEN FULL")
                .numbers("EVICTED", "REFUSED", "SLOWED")
                .texts("PREFIX");
        for (QuotaList.Item quota : quotas) {
            double used = quota.counted() ? (double) quota.usedBytes() : Double.NaN;
            table.add(
                    Long.toString(quota.id()),
                    Figures.bytes(used),
                    Figures.bytes((double) quota.maxBytes()),
                    Figures.percent(used / (double) quota.maxBytes()),
                    Printable.of(quota.whenFull()),
                    Figures.count((double) quota.evictedKeys()),
                    Figures.count((double) quota.refusedWrites()),
                    Figures.count((double) quota.slowedWrites()),
                    prefix(quota.prefix()));
        }
        return table.lines();
    }

    private static String prefix(ShownKey prefix) {
        return !prefix.isHidden() && prefix.bytes().length == 0 ? "(all keys)" : Figures.key(prefix);
    }
}
