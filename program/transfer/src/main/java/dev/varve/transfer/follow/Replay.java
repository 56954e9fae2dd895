package dev.varve.transfer.follow;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.varve.client.Entry;
import dev.varve.sequencer.operations.Numbers;
import dev.varve.storage.io.Environment;
import dev.varve.transfer.TransferException;
import dev.varve.transfer.dump.RdbSource;
import dev.varve.transfer.redis.RedisConnection.Refusal;
import dev.varve.transfer.redis.RedisInfo;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Applies the snapshot and the commands of one master or log. For one thread.
 *
 * <p>Commands go in batches. A batch is one script, and so one write, which also replaces the {@link Position} that it
 * expects by the next one. So a batch can be sent again whenever its outcome is unknown. A transaction would not do: it
 * goes on behind a command that fails.
 *
 * <p>Unless the move overwrites, a batch replaces no write of a program. {@link OtherWriters} finds the writes before
 * the {@code WATCH} of its keys, and a later write makes its {@code EXEC} fail.
 */
final class Replay implements AutoCloseable {

    private static final int BATCH_STEPS = 2000;
    private static final int BATCH_BYTES = 1 << 20;

    /** A batch may grow to so many times its size, so as not to end within a transaction. */
    private static final int TRANSACTION_GROWTH = 4;

    /**
     * The last key has the position: as the first one, it would make its shard the home of every batch.
     * The key before it gets the signature. The arguments are the expected position, the next one, the stem and steps
     * of the expected one, the signature, and each step as its length and its words. The reply is 0 for success, -1 for
     * another position, or the index and the error of the step that has failed.
     */
    private static final String SCRIPT = """
            local state = KEYS[#KEYS]
            local at = redis.call('GET', state)
            if at == ARGV[2] then return 0 end
            if at ~= ARGV[1] then return -1 end
            local words, unpack, type = ARGV, unpack, type
            local i, last, done = 6, #words, 0
            redis.call('SET', KEYS[#KEYS - 1], words[5])
            while i <= last do
              local to = i + words[i]
              local reply = redis.pcall(unpack(words, i + 1, to))
              if type(reply) == 'table' and reply.err then
                redis.call('SET', state, words[3] .. string.format('%d', words[4] + done))
                return {done, reply.err}
              end
              i, done = to + 1, done + 1
            end
            redis.call('SET', state, words[2])
            return 0
            """;

    private final Move move;
    private final Scope scope;
    private final Slots slots;
    private final byte[] stateKey;
    private final Port port;
    private final LibraryCopy libraries;
    private final Rewriter rewriter;

    /** What the target has; null before the first copy. */
    private @Nullable Position stored;

    private String origin;
    private boolean hasKeys;

    // The place behind the last command that was accepted.
    private String history = Position.COPYING;
    private long offset;
    private int database;
    private boolean datesFields;
    private boolean isInTransaction;

    /** So many of the next steps are applied already. */
    private long skippedSteps;

    private final List<Step> batch = new ArrayList<>();
    private long batchBytes;

    /** Whether a further step waits behind the batch that is being applied. */
    private boolean isBatchFull;

    Replay(Move move, Slots slots) {
        this.move = move;
        this.scope = move.scope();
        this.slots = slots;
        this.stateKey = Move.bytes(move.stateKey(slots));
        this.port = move.target().port();
        this.libraries = new LibraryCopy(move, port);
        this.rewriter = new Rewriter(scope, Environment.system().wallClock());
        this.stored = move.resumed(slots);
        this.origin = move.origin();
        this.hasKeys = !move.wasEmpty();
    }

    /** Returns the position behind which commands can follow; null if a copy is needed first. */
    @Nullable
    Position position() {
        return stored != null && stored.isInStream() ? stored : null;
    }

    /** The next positions name this server's process, so that a later run notices its restart. */
    void noteProcess(RedisInfo server) {
        origin = Position.origin(move.origin(), server);
    }

    private Position stored() {
        return Objects.requireNonNull(stored, "a copy comes first");
    }

    // ---- The snapshot ----

    /** Forgets the position, and deletes the keys of this master. */
    void beginCopy() {
        move.requireNoOtherWriter();
        stored = move.reset(slots);
        if (hasKeys) {
            delete(scope.databases());
        }
        hasKeys = true;
        database = 0;
        datesFields = false;
    }

    /** Begins a copy, stores a snapshot, and returns the number of its keys. */
    long copy(RdbSource snapshot) throws IOException {
        // An unknown format or a missing right shows before any key is deleted. Redis writes its libraries first.
        snapshot.readBeginning();
        Map<String, byte[]> first = snapshot.libraries();
        libraries.load(first);
        beginCopy();
        long keys = move.copy(snapshot);
        Map<String, byte[]> later = snapshot.libraries();
        later.keySet().removeAll(first.keySet());
        libraries.load(later);
        database = snapshot.selectedDatabase();
        datesFields = snapshot.datesFields();
        return keys;
    }

    /** Stores the position of the snapshot. */
    void endCopy(String newHistory, long newOffset) {
        try {
            apply(List.of(), new Position(origin, newHistory, newOffset, database, datesFields, 0));
        } catch (TransferException e) {
            // No position guards a copy, so this one may have overwritten newer data of another import.
            stored = move.reset(slots);
            throw e;
        }
        resume(newHistory);
    }

    // ---- Commands ----

    /** Drops the commands that are not applied. The next one is that behind the {@link #position}. */
    void resume(String newHistory) {
        Position at = stored();
        history = newHistory;
        offset = at.offset();
        database = at.database();
        datesFields = at.datesFields();
        skippedSteps = at.steps();
        isInTransaction = false;
        batch.clear();
        batchBytes = 0;
    }

    /** The end of the last command that was accepted. */
    long offset() {
        return offset;
    }

    /** Whether the target may have a step of a command that is not yet accepted. */
    boolean awaitsStep() {
        return skippedSteps > 0 || (batch.isEmpty() && stored().ticket() != null);
    }

    boolean isInTransaction() {
        return isInTransaction;
    }

    /**
     * Takes the next command. It is applied with its batch, at the latest by {@link #flush}.
     *
     * @throws TransferException if a command cannot be applied. All before it are applied
     */
    void accept(byte[][] command, long endOffset) {
        String name = Rewriter.upper(command[0]);
        switch (name) {
            case "PING", "REPLCONF" -> {}
            case "MULTI", "EXEC" -> isInTransaction = name.equals("MULTI");
            case "SELECT" -> database = number(command, 1);
            case "FLUSHALL", "FLUSHDB", "SWAPDB", "FUNCTION" -> {
                // A script cannot do these. They can be repeated while the position stays.
                flush();
                applyAlone(name, command);
                offset = endOffset;
                flush();
            }
            default -> add(command);
        }
        offset = endOffset;
    }

    static int number(byte[][] command, int index) {
        Long number = index < command.length ? Numbers.parse(command[index]) : null;
        if (number == null || number < 0 || number > 999_999_999) {
            throw new TransferException(Rewriter.upper(command[0]) + " has no valid number of a database.");
        }
        return number.intValue();
    }

    private void add(byte[][] command) {
        List<Step> steps;
        try {
            if (!slots.equals(Slots.ALL) && Rewriter.upper(command[0]).equals("RESTORE-ASKING")) {
                throw new TransferException("The Redis Cluster moves slots, so two masters report the same keys. Wait"
                        + " until the resharding is complete.");
            }
            steps = rewriter.steps(command, database);
            steps.stream().filter(Step::mayTrimMore).forEach(move::allowTrim);
        } catch (TransferException e) {
            flush();
            throw e;
        }
        int growth = isInTransaction ? TRANSACTION_GROWTH : 1;
        for (int i = 0; i < steps.size(); i++) {
            Step step = steps.get(i);
            if (skippedSteps > 0) {
                skippedSteps--;
                continue;
            }
            long bytes = step.sizeBytes();
            if (!batch.isEmpty()
                    && (batch.size() >= growth * BATCH_STEPS || batchBytes + bytes > (long) growth * BATCH_BYTES)) {
                isBatchFull = true;
                flush(i);
                isBatchFull = false;
            }
            batch.add(step);
            batchBytes += bytes;
            datesFields |= step.datesFields();
        }
    }

    /** Applies all commands that were accepted. */
    void flush() {
        flush(0);
    }

    /** @param steps those of the command behind the offset that are accepted, too */
    private void flush(int steps) {
        Position next = new Position(origin, history, offset, database, datesFields, steps);
        if (!awaitsStep() && !next.equals(stored)) {
            apply(batch, next);
            batch.clear();
            batchBytes = 0;
        }
    }

    private void apply(List<Step> steps, Position next) {
        Ticket ticket = stored().ticket();
        if (ticket != null) {
            use(ticket, steps.getFirst());
            apply(steps.subList(1, steps.size()), next);
            return;
        }
        List<byte[]> upload = steps.size() == 1 ? steps.getFirst().asUpload() : null;
        if (upload != null) {
            upload(steps.getFirst(), upload, next);
            return;
        }
        Refusal refusal = attempt(steps, next);
        if (refusal == null) {
            return;
        } else if (steps.isEmpty()) {
            throw Port.refused("store the position", refusal.message());
        } else if (steps.size() > 1) { // The batch may exceed a limit.
            int half = steps.size() / 2;
            apply(steps.subList(0, half), stored().plus(half, datesFields));
            apply(steps.subList(half, steps.size()), next);
        } else if (Ticket.mayHelp(steps.getFirst(), refusal) && create(Ticket.of(steps.getFirst()))) {
            apply(steps, next);
        } else {
            throw refused(steps.getFirst(), refusal.message());
        }
    }

    /** Stores a long string outside of a script. That is atomic, and can be repeated while the position stays. */
    private void upload(Step step, List<byte[]> command, Position next) {
        apply(List.of(), stored()); // Fails if another import has taken over.
        Runnable announce = () -> {
            move.requireNoOtherWriter();
            move.signatures().announce(command.get(1), command.get(2).length);
        };
        if (port.askAfter(announce, command) instanceof Refusal refusal) {
            throw refused(step, refusal.message());
        }
        Object reply = port.ask(script(List.of(), List.of(), next));
        if (reply instanceof Refusal refusal) {
            throw Port.refused("store the position", refusal.message());
        }
        // No position guards an upload. If another import has moved on meanwhile, only a new copy is exact.
        stored = Long.valueOf(0).equals(reply) ? next : move.reset(slots);
        requireSuccess(reply);
    }

    /** Returns null if the steps are applied, and a refusal if nothing was written. */
    private @Nullable Refusal attempt(List<Step> steps, Position next) {
        List<byte[]> keys = keys(steps);
        Object reply = write(keys, script(steps, keys, next));
        if (reply instanceof Refusal refusal) {
            return refusal;
        } else if (reply instanceof List<?> failure
                && failure.getFirst() instanceof Long done
                && failure.getLast() instanceof byte[] error) {
            stored = stored().plus(done, datesFields);
            throw refused(steps.get(done.intValue()), new String(error, UTF_8));
        }
        requireSuccess(reply);
        stored = next;
        return null;
    }

    private boolean create(Ticket ticket) {
        Position naming = stored().plus(0, datesFields).with(ticket);
        return attempt(List.of(ticket.creation(naming)), naming) == null;
    }

    private void use(Ticket ticket, Step step) {
        Object reply = write(step.keys(), ticket.use(stored(), step));
        if (reply instanceof Refusal refusal) {
            throw refused(step, refusal.message());
        }
        requireSuccess(reply);
        Refusal refusal = attempt(List.of(ticket.deletion()), stored().plus(1, datesFields));
        if (refusal != null) {
            throw Port.refused("store the position", refusal.message());
        }
    }

    private void requireSuccess(@Nullable Object reply) {
        if (!(reply instanceof Long result && result == 0)) {
            throw move.positionHasChanged();
        }
    }

    private static TransferException refused(Step step, String error) {
        return Port.refused("apply " + step.describe(), error);
    }

    private @Nullable Object write(List<byte[]> keys, List<byte[]> script) {
        Runnable check = () -> move.requireNoOtherWriter(isBatchFull ? stateKey : null);
        return move.overwrites() ? port.ask(script) : port.askIfUnchanged(keys, check, script);
    }

    private static List<byte[]> keys(List<Step> steps) {
        Map<ByteBuffer, byte[]> keys = new LinkedHashMap<>();
        for (Step step : steps) {
            step.keys().forEach(key -> keys.put(ByteBuffer.wrap(key), key));
        }
        return List.copyOf(keys.values());
    }

    private List<byte[]> script(List<Step> steps, List<byte[]> keys, Position next) {
        Entry signature = move.signatures().signature(keys);
        Position at = stored();
        List<byte[]> command = Rewriter.of("EVAL", SCRIPT, keys.size() + 2);
        command.addAll(keys);
        command.addAll(List.of(signature.key(), stateKey));
        command.addAll(
                Rewriter.of(at.text(), next.text(), at.plus(0, datesFields).stem(), at.steps(), signature.value()));
        for (Step step : steps) {
            command.add(Numbers.text(step.words().size()));
            command.addAll(step.words());
        }
        return command;
    }

    // ---- Commands on databases and libraries ----

    private void applyAlone(String name, byte[][] command) {
        switch (name) {
            case "FLUSHALL" -> delete(scope.databases());
            case "FLUSHDB" -> {
                if (scope.databases().contains(database)) {
                    delete(List.of(database));
                }
            }
            case "SWAPDB" -> {
                if (scope.has(number(command, 1)) || scope.has(number(command, 2))) {
                    throw new TransferException(
                            "Varve does not have the command SWAPDB. Stop the program that sends it.");
                }
            }
            default -> libraries.apply(command);
        }
    }

    private void delete(List<Integer> databases) {
        move.delete(databases, slots, stored());
    }

    @Override
    public void close() {
        port.close();
        if (stored != null) {
            move.reached(slots, stored);
        }
    }
}
