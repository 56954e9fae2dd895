package dev.varve.backup.restore;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.varve.backup.format.BackupException;
import dev.varve.backup.progress.Pause;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sequencer.shards.RestoredRow;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Store;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.engine.StateMachine;
import dev.varve.storage.format.FrameCursor;
import dev.varve.storage.format.FrameKind;
import dev.varve.storage.format.Frames;
import dev.varve.storage.io.Environment;
import dev.varve.storage.io.OverlayFiles;
import dev.varve.storage.log.LogEntry;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.NavigableMap;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The shards that a node knows now, from the files of its root: {@code docs/formats/catalogue.md}. The node may run,
 * and no byte of its files changes. The result may lag, so the recovery checks the range again.
 */
final class NodeCatalogue {

    private static final StoreOptions SIZES = StoreOptions.defaults()
            .withSegmentBytes(1 << 20)
            .withMemtableBytes(1 << 20)
            .withCacheBytes(1 << 20);

    private static final List<SystemTable> TABLES = List.of(SystemTable.SHARDS, SystemTable.JOBS);

    /** A running node can append to a file, or delete it, while it is read. */
    private static final int ATTEMPTS = 10;

    private final NavigableMap<byte[], byte[]> rows = new TreeMap<>(Arrays::compareUnsigned);

    /**
     * A running job, as far as a restore needs it.
     *
     * @param shard the parent of the new shard
     * @param key the boundary that the job makes or removes; empty if it has none
     */
    @SuppressWarnings("ArrayRecordComponent") // Never compared.
    private record Job(String kind, int shard, int child, byte[] key) {}

    private NodeCatalogue() {}

    /** @param scratch an existing directory with room for the end of the root's log */
    static NodeCatalogue read(Environment machine, Path data, Path scratch) throws IOException {
        for (int attempt = 1; ; attempt++) {
            Pause.checkInterrupt();
            try (OverlayFiles files = new OverlayFiles(machine, data, scratch);
                    Store root = open(
                            data, new Environment(files, machine.ticker(), machine.wallClock(), machine.random()))) {
                NodeCatalogue catalogue = new NodeCatalogue();
                catalogue.readCheckpoint(root.state());
                catalogue.readLog(root.state());
                return catalogue;
            } catch (IOException | StoreException e) {
                if (attempt == ATTEMPTS) {
                    throw new BackupException(
                            "Cannot read the list of shards in " + data + ": " + e.getMessage()
                                    + ". Repeat the command, or restore the shard on another node.",
                            e);
                }
            }
        }
    }

    private static Store open(Path data, Environment overlay) {
        return Store.member(data, SIZES, overlay, () -> {
            throw new IOException("the manifest has disappeared");
        });
    }

    private void readCheckpoint(StateMachine root) throws IOException {
        for (SystemTable table : TABLES) {
            rows.putAll(table.entries(root));
        }
    }

    /** The entries are not applied, since the store would halt at the one that has enabled shards. */
    private void readLog(StateMachine root) throws IOException {
        for (long index = root.appliedIndex() + 1; index <= root.log().lastIndex(); index++) {
            LogEntry entry = root.log().entry(index);
            if (entry == null) {
                throw new IOException("the log lacks entry " + index);
            }
            FrameCursor frame = FrameCursor.trusted(entry.payload());
            while (frame.next()) {
                if (frame.keyspace() != Frames.SYSTEM) {
                    continue;
                }
                if (frame.kind() == FrameKind.DELETE) {
                    rows.remove(frame.key());
                } else if (frame.kind() == FrameKind.PUT && TABLES.stream().anyMatch(table -> table.has(frame.key()))) {
                    rows.put(frame.key(), frame.value());
                }
            }
        }
    }

    private Stream<byte[]> values(SystemTable table) {
        return rows.subMap(table.start(), table.end()).values().stream();
    }

    /** Returns the descriptors of the listed and the retired shards. */
    List<Descriptor> shards() {
        return values(SystemTable.SHARDS).map(RestoredRow::descriptorIn).toList();
    }

    /**
     * Returns the id and the range of the store that a shard needs; null if the shard is unknown or gone.
     *
     * <p>A running job may not have written its new shard, and a store with that id would count as proof of the write.
     * So such a store gets the id of the parent.
     */
    @Nullable
    Descriptor storeFor(int shard) {
        Descriptor listed = listed(shard);
        Job job = values(SystemTable.JOBS)
                .flatMap(NodeCatalogue::running)
                .filter(each -> each.child == shard)
                .findAny()
                .orElse(null);
        if (listed != null || job == null) {
            return listed;
        } else if (job.shard == Descriptor.ROOT) {
            return Descriptor.standIn(shard, KeyRange.all());
        }
        Descriptor parent = listed(job.shard);
        if (parent == null) {
            return null;
        }
        for (Descriptor.Child child : parent.children()) {
            if (child.id() == shard) {
                return parent.first(child);
            }
        }
        return job.kind.equals("MERGE") ? Descriptor.standIn(parent.id(), around(job.key)) : parent;
    }

    private @Nullable Descriptor listed(int shard) {
        return shards().stream().filter(each -> each.id() == shard).findAny().orElse(null);
    }

    /** Returns the keys of the two youngest shards that meet at a boundary. */
    private KeyRange around(byte[] boundary) {
        KeyRange both = new KeyRange(boundary, boundary);
        for (Descriptor shard : shards()) {
            KeyRange keys = shard.lastRange();
            both = new KeyRange(
                    Arrays.equals(keys.end(), boundary) ? keys.start() : both.start(),
                    Arrays.equals(keys.start(), boundary) ? keys.end() : both.end());
        }
        return both;
    }

    private static Stream<Job> running(byte[] row) {
        ByteBuffer in = ByteBuffer.wrap(row).order(ByteOrder.LITTLE_ENDIAN).position(1 + 2 * Long.BYTES);
        String kind = new String(bytes(in, in.getShort()), UTF_8);
        String step = new String(bytes(in, in.getShort()), UTF_8);
        return step.equals("DONE") || step.equals("CANCELLED")
                ? Stream.empty()
                : Stream.of(new Job(kind, in.getInt(), in.getInt(), bytes(in, in.get() == 0 ? 0 : in.getInt())));
    }

    private static byte[] bytes(ByteBuffer in, int length) {
        byte[] bytes = new byte[length];
        in.get(bytes);
        return bytes;
    }
}
