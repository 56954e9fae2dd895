package dev.varve.systemtests;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.varve.sequencer.collections.Generation;
import dev.varve.storage.Store;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.format.FrameCursor;
import dev.varve.storage.format.FrameKind;
import dev.varve.storage.format.Frames;
import dev.varve.storage.format.RowKeys;
import dev.varve.storage.io.Environment;
import dev.varve.storage.log.Log;
import dev.varve.storage.log.LogEntry;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.HashSet;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.NavigableSet;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.BiFunction;

/**
 * The log of a stopped member, up to its last entry. It shows what a released store really has to recover.
 *
 * @param kinds the kinds of its frames
 * @param systemRows the rows of the system keyspace that it puts and does not delete, by their keys in hexadecimal
 * @param leases the keys of the leases of uploads that it puts and does not delete
 */
record ReleasedLog(Set<Byte> kinds, Map<String, byte[]> systemRows, NavigableSet<byte[]> leases) {

    /** Opens the store, which changes its files. */
    static ReleasedLog read(Path directory) throws IOException {
        ReleasedLog found = new ReleasedLog(new HashSet<>(), new TreeMap<>(), new TreeSet<>(Arrays::compareUnsigned));
        try (Store store = Store.member(directory, StoreOptions.defaults(), Environment.system(), () -> {
            throw new IOException(directory + " has no store");
        })) {
            Log log = store.state().log();
            for (long index = log.firstIndex(); index <= log.lastIndex(); index++) {
                LogEntry entry = Objects.requireNonNull(log.entry(index));
                FrameCursor frame = FrameCursor.trusted(entry.payload());
                while (frame.next()) {
                    found.add(frame);
                }
            }
        }
        return found;
    }

    private void add(FrameCursor frame) {
        kinds.add(frame.kind());
        if (frame.keyspace() == Frames.SYSTEM && frame.kind() == FrameKind.PUT) {
            systemRows.put(HexFormat.of().formatHex(frame.key()), frame.value());
        } else if (frame.keyspace() == Frames.SYSTEM && frame.kind() == FrameKind.DELETE) {
            systemRows.remove(HexFormat.of().formatHex(frame.key()));
        } else if (frame.keyspace() == Frames.ROWS) {
            addRow(frame);
        }
    }

    private void addRow(FrameCursor frame) {
        if (frame.kind() == FrameKind.PUT && isLease(frame.key())) {
            leases.add(frame.key());
        } else if (frame.kind() == FrameKind.DELETE) {
            leases.remove(frame.key());
        } else if (frame.kind() == FrameKind.RANGE_DELETE) {
            (frame.valueLength() == 0 ? leases.tailSet(frame.key()) : leases.subSet(frame.key(), frame.value()))
                    .clear();
        }
    }

    static boolean isLease(byte[] rowKey) {
        return Arrays.equals(rowKey, Generation.ofRow(rowKey).rowKey(new byte[1]));
    }

    /** Returns the key to which a row belongs. */
    static String owner(byte[] rowKey) {
        return new String(RowKeys.key(rowKey), UTF_8);
    }

    /** Returns the keys with an unfinished upload, in order. Each write of a lease also has chunks. */
    List<String> uploads() {
        return leases.stream().map(ReleasedLog::owner).toList();
    }

    /** Returns the value of a system row that must exist. */
    byte[] row(byte[] key) {
        String hex = HexFormat.of().formatHex(key);
        return Objects.requireNonNull(systemRows.get(hex), () -> "the log lacks the row " + hex);
    }

    /** Decodes the rows whose keys begin with this byte, from their keys and values. */
    <T> List<T> rows(byte kind, BiFunction<byte[], byte[], T> decoder) {
        return systemRows.entrySet().stream()
                .filter(row -> row.getKey().startsWith(HexFormat.of().toHexDigits(kind)))
                .map(row -> decoder.apply(HexFormat.of().parseHex(row.getKey()), row.getValue()))
                .toList();
    }
}
