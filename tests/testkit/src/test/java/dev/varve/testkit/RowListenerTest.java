package dev.varve.testkit;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.storage.CollectionChanges;
import dev.varve.storage.Durability;
import dev.varve.storage.Store;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.WriteBatch;
import dev.varve.storage.format.FrameCursor;
import dev.varve.storage.format.Frames;
import dev.varve.storage.format.RowKeys;
import dev.varve.storage.versions.RowListener;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** The listener's view of a row that is put, on a node without readers. */
class RowListenerTest implements RowListener {

    private static final byte[] ROW = RowKeys.prefix(new byte[] {'k'});

    private final SimulatedEnvironment environment = SimulatedEnvironment.create(1);
    private final Store store =
            Store.open(Path.of("/data"), StoreOptions.defaults().withCacheBytes(0), environment.environment());
    private final List<String> existed = new ArrayList<>();

    @AfterEach
    void close() {
        store.close();
    }

    @Override
    public void entry(long firstRevision) {}

    @Override
    public void row(FrameCursor frame, long revision) {
        existed.add(String.valueOf(store.state().existedResident(Frames.ROWS, frame.key(), revision - 1)));
    }

    @Override
    public void range(byte[] from, byte[] to, long revision) {}

    private void put() {
        WriteBatch batch = new WriteBatch();
        CollectionChanges.of(batch).putRow(ROW, new byte[0]);
        store.write(batch, Durability.ACCEPTED);
    }

    @Test
    void newTablesOfFlushesAndMergesTellWhetherARowExisted() {
        store.state().listenToRows(this);
        put();
        for (int i = 0; i < 12; i++) {
            store.compact();
            put();
        }
        assertThat(existed).startsWith("false").hasSize(13);
        assertThat(existed.subList(1, 13)).containsOnly("true");
    }

    @Test
    void theListenerDoesNotWaitForTheDisk() {
        store.state().listenToRows(this);
        put();
        store.flush();
        environment.files().setResidentReads(false);
        put();
        assertThat(existed).containsExactly("false", "null");
    }
}
