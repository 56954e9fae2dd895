package dev.varve.transfer.follow;

import dev.varve.storage.io.Environment;
import dev.varve.transfer.TransferException;
import dev.varve.transfer.Wording;
import dev.varve.transfer.dump.AofFiles;
import dev.varve.transfer.dump.CommandInput;
import dev.varve.transfer.dump.DumpFile;
import dev.varve.transfer.dump.RdbSource;
import dev.varve.transfer.text.CountedInput;
import java.io.File;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.List;
import java.util.Set;

/**
 * Imports an append-only log as a move that ends by itself. The offset of its position counts the bytes of all files,
 * uncompressed.
 */
public final class AofImport {

    private static final String HISTORY = "aof";

    /** The commands that {@link Replay} applies without the {@link Rewriter}, besides {@code SELECT}. */
    private static final Set<String> NOT_REWRITTEN = Set.of("MULTI", "EXEC", "FLUSHALL", "FLUSHDB", "FUNCTION");

    private final Move move;
    private final AofFiles files;
    private final Rewriter rewriter;
    private int checkedDatabase;
    private boolean hasWrites;
    private long keys;
    private long commands;

    public AofImport(Move move, AofFiles files) {
        this.move = move;
        this.files = files;
        this.rewriter = new Rewriter(move.scope(), Environment.system().wallClock());
    }

    /** Checks all files, applies them, and finishes the move. */
    public void run() throws IOException {
        long started = move.ticker().nanos();
        String origin = "aof-" + Wording.digest(files.fingerprint());
        List<AofFiles.Part> parts;
        try (Display.Task task = move.display().begin("check", files.storedBytes(), false)) {
            parts = files.check(task::step, this::check);
        } catch (TransferException e) {
            throw new TransferException(e.getMessage() + " Nothing was imported.", e);
        }
        move.countSourceBy(_ -> hasWrites || hasKey(parts.getFirst()) ? Integer.MAX_VALUE : 0);
        if (move.begin(origin, List.of(Slots.ALL))) {
            try (Replay replay = new Replay(move, Slots.ALL)) {
                if (replay.position() == null) {
                    copy(replay, parts.getFirst());
                }
                apply(replay, parts);
            }
            move.display()
                    .say("Imported " + Wording.count(keys, "key") + " of the snapshot and "
                            + Wording.count(commands, "command") + " in "
                            + Wording.elapsed(move.ticker().nanos() - started) + ".");
        }
        move.finish(Move.NO_FINGERPRINT, () -> parts.forEach(this::requireSameSize));
    }

    private boolean hasKey(AofFiles.Part first) {
        if (first.snapshotBytes() == 0) {
            return false;
        }
        try (CountedInput in = DumpFile.open(first.file(), _ -> {});
                RdbSource snapshot = snapshot(first, in)) {
            return snapshot.next() != null;
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private RdbSource snapshot(AofFiles.Part first, CountedInput in) {
        RdbSource.Extent extent = new RdbSource.Extent(first.snapshotBytes(), false);
        return RdbSource.before(first.file().path(), in, move.scope(), extent);
    }

    /** A file in an archive has no size of its own on the disk, and does not grow. */
    private void requireSameSize(AofFiles.Part part) {
        if (new File(part.file().path()).length() > part.file().sizeBytes()) {
            move.missed(part.file() + " has grown during its import, so its Redis still takes writes.");
        }
    }

    private void check(byte[][] command) {
        String name = Rewriter.upper(command[0]);
        if (name.equals("SELECT")) {
            checkedDatabase = Replay.number(command, 1);
        } else if (!NOT_REWRITTEN.contains(name)) {
            hasWrites = true;
            try {
                var _ = rewriter.steps(command, checkedDatabase);
            } catch (TransferException e) {
                throw new TransferException(e.getMessage() + " Or load the log into Redis, and import that.", e);
            }
        }
    }

    private void copy(Replay replay, AofFiles.Part first) throws IOException {
        if (first.snapshotBytes() == 0) {
            replay.beginCopy();
        } else {
            try (CountedInput in = DumpFile.open(first.file(), _ -> {});
                    RdbSource snapshot = snapshot(first, in)) {
                keys = replay.copy(snapshot);
            }
        }
        replay.endCopy(HISTORY, first.snapshotBytes());
    }

    private void apply(Replay replay, List<AofFiles.Part> parts) throws IOException {
        replay.resume(HISTORY);
        long sizeBytes = parts.stream().mapToLong(AofFiles.Part::sizeBytes).sum();
        try (Display.Task task = move.display().begin("commands", sizeBytes - replay.offset(), false)) {
            long base = 0;
            for (AofFiles.Part part : parts) {
                if (replay.offset() < base + part.sizeBytes()) {
                    apply(replay, part, base, task);
                }
                base += part.sizeBytes();
            }
            replay.flush();
        }
    }

    private void apply(Replay replay, AofFiles.Part part, long base, Display.Task task) throws IOException {
        try (CountedInput in = DumpFile.open(part.file(), _ -> {})) {
            in.skipNBytes(Math.max(0, replay.offset() - base));
            while (in.count() < part.sizeBytes()) {
                byte[][] command = CommandInput.read(in);
                if (command == null ? in.count() < part.sizeBytes() : in.count() > part.sizeBytes()) {
                    throw new TransferException(part.file() + " has changed during its import. Import a copy of it.");
                } else if (command != null) { // A file may end with an annotation.
                    task.step(base + in.count() - replay.offset());
                    replay.accept(command, base + in.count());
                    commands++;
                }
            }
        }
    }
}
