package dev.varve.backup.catalog;

import dev.varve.backup.format.Backup;
import java.time.Instant;
import java.util.List;

/** A period of a store or of a cluster with shards, as commands show it. Every moment of it can be restored. */
public sealed interface Moments permits Period, ClusterPeriod {

    long incarnation();

    /** The backups from which its moments can be restored, oldest first; at least one. */
    List<Backup> backups();

    Instant from();

    Instant to();

    long firstRevision();

    long lastRevision();
}
