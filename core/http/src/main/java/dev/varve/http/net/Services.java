package dev.varve.http.net;

import dev.varve.http.metrics.MetricsPage;
import dev.varve.service.AuditLog;
import dev.varve.service.admin.ClusterAdmin;
import dev.varve.service.admin.UserAdmin;
import dev.varve.service.journal.Journal;
import dev.varve.service.keys.KeyValueService;
import dev.varve.service.watch.Watches;
import java.util.concurrent.atomic.AtomicLong;

/**
 * The services of an open store, which all ports share.
 *
 * @param evictedKeys counts the keys that this node has evicted since its start
 */
public record Services(
        KeyValueService keys,
        Watches watches,
        ClusterAdmin admin,
        UserAdmin users,
        Journal journal,
        AuditLog audit,
        MetricsPage metrics,
        AtomicLong evictedKeys) {

    /** Ends the services that have threads or files. Called when all connections are closed. */
    public void close() {
        watches.close();
        journal.close();
        audit.close();
    }
}
