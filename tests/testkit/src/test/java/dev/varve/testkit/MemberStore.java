package dev.varve.testkit;

import dev.varve.storage.KeyRange;
import dev.varve.storage.Order;
import dev.varve.storage.Store;
import dev.varve.storage.WriteBatch;
import dev.varve.storage.engine.StateMachine;
import dev.varve.storage.files.Founding;
import dev.varve.storage.format.RecordType;
import dev.varve.storage.io.Environment;
import dev.varve.storage.log.LogEntry;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;

/** The store of a member of a group, and who writes to it in the place of the group. For one thread. */
final class MemberStore implements AutoCloseable {

    static final long INCARNATION = 77;

    private final Store store;

    private MemberStore(Store store) {
        this.store = store;
    }

    static MemberStore open(Environment environment, Path directory) {
        String name = String.valueOf(directory.getFileName());
        return new MemberStore(
                Store.member(directory, Scenario.OPTIONS, environment, () -> new Founding(name, INCARNATION, false)));
    }

    Store store() {
        return store;
    }

    StateMachine state() {
        return store.state();
    }

    /** Logs and applies an entry with one client write. */
    void write(WriteBatch batch, long term) throws IOException {
        write(RecordType.WRITES, store.writer().encode(batch).payload(), term);
    }

    /** Logs and applies an entry. */
    void write(RecordType type, ByteBuffer payload, long term) throws IOException {
        StateMachine state = store.state();
        long index = state.log().lastIndex() + 1;
        LogEntry entry = new LogEntry(type, index, term, index, state.visibleRevision() + 1, payload);
        long position = state.log().append(List.of(entry))[0];
        state.apply(entry, position);
        state.publish();
    }

    /** Applies the entries in the log, as the group does after a restart, up to a split. */
    void replay() throws IOException {
        StateMachine state = store.state();
        while (state.pendingSplit() == null
                && state.appliedIndex() < state.log().lastIndex()) {
            long index = state.appliedIndex() + 1;
            state.apply(
                    Objects.requireNonNull(state.log().entry(index)),
                    state.log().position(index));
            state.publish();
        }
    }

    /** Everything that is in it, as text. */
    List<String> contents() {
        return CheckedStore.texts(CheckedStore.contents(store, Order.ASCENDING));
    }

    /** What a model says of a moment, as text. */
    static List<String> contents(ModelStore model, long revision) {
        return CheckedStore.texts(model.at(revision).range(KeyRange.all(), Order.ASCENDING));
    }

    @Override
    public void close() {
        store.close();
    }
}
