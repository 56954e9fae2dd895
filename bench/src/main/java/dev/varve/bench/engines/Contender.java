package dev.varve.bench.engines;

import dev.varve.storage.Store;
import java.io.IOException;
import java.util.Arrays;
import java.util.List;
import org.h2.mvstore.MVStore;
import org.lmdbjava.Env;
import org.rocksdb.RocksDB;

/** An engine that takes part in the benchmark. */
enum Contender {
    VARVE("Varve", true),
    /** The engine of an older build, whose jar comes first on the class path of its process. */
    OLDER("older Varve", true),
    ROCKSDB("RocksDB", false),
    ROCKSDB_BLOB("RocksDB blob", false),
    LMDB("LMDB", false),
    MVSTORE("MVStore", true);

    private final String title;
    private final boolean virtualThreads;

    Contender(String title, boolean virtualThreads) {
        this.title = title;
        this.virtualThreads = virtualThreads;
    }

    /** Returns the name in the report. */
    String title() {
        return title;
    }

    /**
     * Returns whether many writers run in virtual threads. A native call pins the carrier of a virtual thread, so
     * engines with native code are faster with platform threads.
     */
    boolean takesVirtualThreads() {
        return virtualThreads;
    }

    /** Returns the seconds without clients after which the engine has started all its background work. */
    int restDelaySeconds() {
        return this == VARVE ? 16 : 0;
    }

    /** Opens the engine. The directory must exist. */
    Engine open(Engine.Setup setup) throws IOException {
        return switch (this) {
            case VARVE, OLDER -> new VarveEngine(setup);
            case ROCKSDB -> RocksEngine.plain(setup);
            case ROCKSDB_BLOB -> RocksEngine.withBlobs(setup);
            case LMDB -> new LmdbEngine(setup);
            case MVSTORE -> new MvStoreEngine(setup);
        };
    }

    /** Returns the version, as far as it is known. */
    String version() {
        return switch (this) {
            case VARVE -> implementationVersion(Store.class);
            case OLDER -> "unknown";
            case ROCKSDB, ROCKSDB_BLOB -> {
                RocksDB.loadLibrary();
                yield RocksDB.rocksdbVersion() + " (JNI)";
            }
            case LMDB -> "lmdbjava " + implementationVersion(Env.class);
            case MVSTORE -> implementationVersion(MVStore.class);
        };
    }

    private static String implementationVersion(Class<?> type) {
        String version = type.getPackage().getImplementationVersion();
        return version == null ? "unknown" : version;
    }

    /** Returns all engines except Varve. */
    static List<Contender> peers() {
        return Arrays.stream(values())
                .filter(contender -> contender != VARVE && contender != OLDER)
                .toList();
    }
}
