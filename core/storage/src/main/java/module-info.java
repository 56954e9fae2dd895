/**
 * The embeddable engine. Everybody may use {@code dev.varve.storage}; the log, the formats and the tables below it are
 * open only to the modules of this project that are named here.
 */
@SuppressWarnings("module") // The named modules are compiled later, so javac cannot see them here.
module dev.varve.storage {
    requires com.github.luben.zstd_jni;
    requires org.lz4.java;
    requires com.dynatrace.hash4j;
    requires org.slf4j;
    requires static com.google.errorprone.annotations;
    requires static transitive org.jspecify;

    exports dev.varve.storage;
    exports dev.varve.storage.io to
            dev.varve.backup,
            dev.varve.backupserver,
            dev.varve.bench,
            dev.varve.cli,
            dev.varve.embedded,
            dev.varve.http,
            dev.varve.insight,
            dev.varve.quotas,
            dev.varve.redis,
            dev.varve.redisserver,
            dev.varve.replication,
            dev.varve.sequencer,
            dev.varve.server,
            dev.varve.service,
            dev.varve.sharding,
            dev.varve.shardserver,
            dev.varve.testkit,
            dev.varve.transfer;
    exports dev.varve.storage.memory to
            dev.varve.backup,
            dev.varve.backupserver,
            dev.varve.http,
            dev.varve.redis,
            dev.varve.redisserver,
            dev.varve.replication,
            dev.varve.sequencer,
            dev.varve.service,
            dev.varve.sharding,
            dev.varve.shardserver,
            dev.varve.testkit;
    exports dev.varve.storage.format to
            dev.varve.backup,
            dev.varve.backupserver,
            dev.varve.bench,
            dev.varve.cli,
            dev.varve.http,
            dev.varve.redis,
            dev.varve.redisserver,
            dev.varve.replication,
            dev.varve.sequencer,
            dev.varve.service,
            dev.varve.sharding,
            dev.varve.shardserver,
            dev.varve.testkit,
            dev.varve.transfer;
    exports dev.varve.storage.log to
            dev.varve.backup,
            dev.varve.backupserver,
            dev.varve.bench,
            dev.varve.cli,
            dev.varve.http,
            dev.varve.replication,
            dev.varve.sequencer,
            dev.varve.sharding,
            dev.varve.testkit;
    exports dev.varve.storage.compaction to
            dev.varve.testkit;
    exports dev.varve.storage.index to
            dev.varve.backup,
            dev.varve.bench,
            dev.varve.cli,
            dev.varve.replication,
            dev.varve.sequencer,
            dev.varve.sharding,
            dev.varve.testkit;
    exports dev.varve.storage.manifest to
            dev.varve.backup,
            dev.varve.backupserver,
            dev.varve.bench,
            dev.varve.cli,
            dev.varve.replication,
            dev.varve.sharding,
            dev.varve.testkit;
    exports dev.varve.storage.files to
            dev.varve.backup,
            dev.varve.backupserver,
            dev.varve.bench,
            dev.varve.cli,
            dev.varve.insight,
            dev.varve.replication,
            dev.varve.sequencer,
            dev.varve.sharding,
            dev.varve.testkit;
    exports dev.varve.storage.versions to
            dev.varve.backup,
            dev.varve.bench,
            dev.varve.replication,
            dev.varve.sequencer,
            dev.varve.service,
            dev.varve.sharding,
            dev.varve.shardserver,
            dev.varve.testkit;
    exports dev.varve.storage.maintenance to
            dev.varve.replication,
            dev.varve.sharding,
            dev.varve.testkit;
    exports dev.varve.storage.engine to
            dev.varve.backup,
            dev.varve.backupserver,
            dev.varve.bench,
            dev.varve.http,
            dev.varve.insight,
            dev.varve.quotas,
            dev.varve.replication,
            dev.varve.sequencer,
            dev.varve.service,
            dev.varve.sharding,
            dev.varve.shardserver,
            dev.varve.testkit;
}
