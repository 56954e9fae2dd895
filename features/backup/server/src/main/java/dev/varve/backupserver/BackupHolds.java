package dev.varve.backupserver;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.varve.protocol.BackupHold;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.service.ServiceException;
import dev.varve.service.ServiceException.Kind;
import dev.varve.storage.engine.ClusterTime;
import dev.varve.storage.engine.StateMachine;
import dev.varve.storage.files.HeldFiles;
import dev.varve.storage.files.ShippedState.ShippedFile;
import dev.varve.storage.format.Checksum;
import dev.varve.storage.format.Frames;
import dev.varve.storage.manifest.ManifestEdit;
import dev.varve.storage.manifest.ManifestState;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Base64;
import java.util.Collections;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Supplier;
import java.util.random.RandomGenerator;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** The holds that clients have, by their ids. The store ends those that are unused or fill the disk. Thread-safe. */
final class BackupHolds {

    /** A backup has one hold of each group, so the limit holds for each of them. */
    private static final int HOLDS_MAX = 4;

    /** @param files the files by name; a name from a request is only ever looked up here */
    private record Held(int shard, HeldFiles held, Map<String, ShippedFile> files, BackupRate.Pace pace) {}

    @GuardedBy("this")
    private final Map<String, Held> holds = new HashMap<>();

    /** The shards of the holds that are being made. */
    @GuardedBy("this")
    private final List<Integer> making = new ArrayList<>();

    /**
     * Makes a hold. Waits for a flush.
     *
     * @param shards returns the shards that the node knows; null if the client expects a store with all keys
     */
    BackupHold add(StateMachine state, BackupRate.Pace pace, @Nullable Supplier<List<Integer>> shards) {
        Integer shard = state.shard();
        reserve(shard);
        try {
            RandomGenerator random = state.environment().random();
            String id = HexFormat.of().toHexDigits(random.nextLong())
                    + HexFormat.of().toHexDigits(random.nextLong());
            HeldFiles held = state.hold("backup-" + id, true);
            if (shards == null && state.isSharded()) { // The split has come meanwhile.
                held.close();
                throw BackupFailures.sharded();
            }
            Map<String, ShippedFile> files = held.contents().files().stream()
                    .collect(Collectors.toMap(file -> file.name().toString(), file -> file));
            synchronized (this) {
                holds.put(id, new Held(shard, held, files, pace));
            }
            return describe(id, held, state, shards == null ? List.of() : shards.get());
        } catch (IOException e) {
            throw BackupFailures.of("cannot hold the files of the store", e);
        } finally {
            synchronized (this) {
                making.remove(/* element */ shard);
            }
        }
    }

    private synchronized void reserve(int shard) {
        holds.values().removeIf(hold -> hold.held.hasEnded());
        long held = holds.values().stream().filter(hold -> hold.shard == shard).count();
        if (held + Collections.frequency(making, shard) >= HOLDS_MAX) {
            throw new ServiceException(
                    Kind.OVERLOADED,
                    "the node holds files for " + HOLDS_MAX + " backups already; the hold of a backup that was killed"
                            + " ends after five minutes");
        }
        making.add(shard);
    }

    private static BackupHold describe(String id, HeldFiles held, StateMachine state, List<Integer> known)
            throws IOException {
        ManifestState manifest = held.contents().state();
        Set<Integer> shards = new TreeSet<>(known);
        ManifestEdit.Split split = manifest.split();
        if (split != null) { // The manifest names a split before anything else shows it.
            shards.add(split.mark().child());
        }
        ByteBuffer encoded = manifest.encode();
        byte[] edits = new byte[encoded.remaining()];
        encoded.get(edits);
        StateMachine.Found descriptor = state.shard() == 0
                ? null
                : state.get(Frames.SYSTEM, Descriptor.key(state.shard()), Long.MAX_VALUE, false);
        return new BackupHold(
                id,
                manifest.madeCheckpoint().revision(),
                manifest.storeId().toString(),
                Base64.getEncoder().encodeToString(edits),
                Integer.toUnsignedLong(Checksum.of(edits, 0, edits.length)),
                state.environment().wallMicros(),
                state.isSharded() ? state.log().clock().micros() : ClusterTime.expectedMicros(state),
                held.contents().files().stream()
                        .map(file -> new BackupHold.File(
                                file.name().toString(), file.sizeBytes(), held.modifiedMicros(file.name())))
                        .toList(),
                List.copyOf(shards),
                descriptor == null ? "" : Base64.getEncoder().encodeToString(descriptor.value()));
    }

    /** Counts as a use of a hold. Never blocks. */
    void renew(String id) {
        var _ = use(id);
    }

    private Held use(String id) {
        Held hold = find(id);
        if (hold == null) {
            throw new ServiceException(
                    Kind.HOLD_ENDED, "the node has no such hold: it has ended, or the node has restarted");
        }
        try {
            hold.held.use();
        } catch (IOException e) {
            throw BackupFailures.of("cannot read the file", e);
        }
        return hold;
    }

    /** Returns a file from an offset on. Never blocks. */
    BackupBody open(String id, String name, long offset) {
        Held hold = use(id);
        ShippedFile file = hold.files.get(name);
        if (file == null) {
            throw new ServiceException(Kind.FILE_NOT_HELD, "the hold has no file of this name");
        }
        if (offset > file.sizeBytes()) {
            throw new ServiceException(
                    Kind.INVALID_ARGUMENT,
                    "the offset " + offset + " is beyond the " + file.sizeBytes() + " bytes of " + name);
        }
        return new HeldFileBody(hold.held, file, offset, hold.pace);
    }

    private synchronized @Nullable Held find(String id) {
        return holds.get(id);
    }

    /** Releases a hold, if there is one. Waits for the deletion of its links. */
    void release(String id) {
        Held hold = find(id);
        try {
            if (hold != null) {
                hold.held.close();
            }
        } catch (IOException e) {
            throw BackupFailures.of("cannot remove the held files", e);
        }
    }
}
