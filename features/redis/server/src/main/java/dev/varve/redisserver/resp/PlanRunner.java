package dev.varve.redisserver.resp;

import dev.varve.http.net.Refusals;
import dev.varve.http.net.RequestMemory;
import dev.varve.protocol.Problem;
import dev.varve.redis.Plan;
import dev.varve.redis.ReplyBytes;
import dev.varve.redis.Task;
import dev.varve.sequencer.Condition;
import dev.varve.sequencer.Consistency;
import dev.varve.sequencer.operations.Operation;
import dev.varve.sequencer.operations.Times;
import dev.varve.service.Caller;
import dev.varve.service.Homes;
import dev.varve.service.keys.KeyValueService;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Carries out the commands of one connection that use the store. Commands that have arrived together form a
 * {@link Pipeline}. Only one pipeline is in flight, so the commands take effect in their order, whatever their keys are
 * and whichever node leads. Used only on the connection's event loop.
 *
 * <p>With shards, neighbouring commands of one shard form one read or write, and many such parts form one spanning
 * command. A shard shares such a command only if it is known to have a leader. If the command fails without an effect,
 * its parts are sent one by one. A write gets further time only after a reply to its client, so the first part may then
 * fail although its shard is sound.
 */
final class PlanRunner {

    /**
     * The time in which a write gets a reply, unless it advances. Some clients close the connection after three seconds
     * without one, and send the write again, which could then take effect twice.
     */
    static final long WRITE_NANOS = TimeUnit.MILLISECONDS.toNanos(2500);

    /** A pipeline is cut into at most so many parts by its shards. Beyond that, one spanning command is quicker. */
    private static final int PARTS_MAX = 4;

    /** Receives the end of an {@link #attempt}. */
    @FunctionalInterface
    interface Attempt {

        /**
         * Called on the event loop.
         *
         * @param reply the encoded reply, which is an error if there is a problem
         */
        void ended(byte[] reply, @Nullable Problem problem);
    }

    private final RespConnection connection;

    /** The commands that are not submitted yet, in order. */
    private final Deque<PipedCommand> waiting = new ArrayDeque<>(2);

    private @Nullable Pipeline running;

    /** When the store last did its work for this connection. Commands that waited until then have their full time. */
    private long progressNanos;

    /** From when the time of the last pipeline has counted. */
    private long countedNanos;

    /**
     * The shards whose last pipeline has failed, each with the {@link #countedNanos} of that pipeline. Their commands
     * get no new time, so a long pipeline waits only once for a lost shard. Without shards the root stands for all.
     */
    private Map<Integer, Long> failing = Map.of();

    /** The shards of waiting commands that had no leader while the last pipeline was slow; null until it is slow. */
    private @Nullable List<Integer> leaderless;

    /** Whether a pipeline was split since the last reply. Its first command has only the time that is left. */
    private boolean wasSplit;

    private boolean proceeding;

    PlanRunner(RespConnection connection) {
        this.connection = connection;
        this.progressNanos = connection.loop().now();
    }

    void run(Request request, Task task) {
        run(request, task, List.of());
    }

    /** @param watched the conditions of the watched keys must hold; otherwise the reply is nil */
    void run(Request request, Task task, List<Condition> watched) {
        Plan direct = task.plan(Task.Form.DIRECT);
        if (direct.operations().isEmpty()) {
            connection.answer(request, out -> {
                Times now = connection.server().now();
                direct.reply().write(List.of(), () -> now, out);
            });
            return;
        }
        Caller caller = connection.login().caller(); // Before the lease is taken, since this can fail.
        PipedCommand command = new PipedCommand(
                connection,
                request,
                caller,
                task,
                direct,
                watched,
                connection.reader().takeLease());
        TrackingClient tracking = connection.tracking();
        if (tracking != null) {
            tracking.runs(command);
        }
        if (!command.onlyReads) {
            connection.burst().writeBegan();
        }
        waiting.add(command);
        connection.enqueue(command);
    }

    /**
     * Runs a task as a pipeline of its own, and passes its reply on instead of sending it. All earlier commands must be
     * answered. The memory for a large reply is reserved until the receiver returns.
     */
    void attempt(Request request, Task task, Attempt receiver) {
        Plan direct = task.plan(Task.Form.DIRECT);
        PipedCommand command =
                new PipedCommand(connection, request, connection.login().caller(), task, direct, List.of(), 0) {
                    @Override
                    void end(@Nullable Problem problem) {
                        ReplyBytes out = new ReplyBytes(request.version3());
                        if (problem == null) {
                            encode(out);
                        } else {
                            out.error(Errors.text(problem));
                        }
                        receiver.ended(out.bytes(), problem);
                    }
                };
        command.alone = true;
        waiting.add(command);
        renewTime();
        proceed();
    }

    /** The time that a write may take without advancing. May be called from any thread. */
    long writeNanos() {
        return Math.min(WRITE_NANOS, connection.requestNanos());
    }

    /** Returns whether a command that is not answered yet could wait for the memory that a later one wants. */
    boolean mayNeed(long wantedBytes) {
        Pipeline pipeline = running;
        if (pipeline == null && waiting.isEmpty()) {
            return false;
        }
        long heldBytes = Pipeline.largeBytes(waiting) + (pipeline == null ? 0 : Pipeline.largeBytes(pipeline.commands));
        RequestMemory memory = connection.loop().network().memory();
        return pipeline instanceof ReadPipeline
                || waiting.stream().anyMatch(command -> command.onlyReads)
                || !memory.fitsBeside(heldBytes + wantedBytes, memory.shareBytes());
    }

    /** Returns the large memory of the unanswered commands, or 0 if none of them can need memory for its reply. */
    long bytesBeforeReplies() {
        Pipeline pipeline = running;
        List<PipedCommand> submitted = pipeline == null ? List.of() : pipeline.commands;
        return mayHaveLargeReply(submitted) || mayHaveLargeReply(waiting)
                ? connection.queue().heldBytes() + Pipeline.largeBytes(submitted) + Pipeline.largeBytes(waiting)
                : 0;
    }

    private static boolean mayHaveLargeReply(Collection<PipedCommand> commands) {
        return commands.stream().anyMatch(command -> !WritePipeline.isPlain(command.direct));
    }

    // ---- Forming pipelines ----

    /** Starts the next pipeline, if none is in flight. Returns whether commands have been answered meanwhile. */
    boolean proceed() {
        if (proceeding) {
            return false;
        }
        proceeding = true;
        try {
            int before = waiting.size();
            while (running == null && !waiting.isEmpty() && hasRoom()) {
                startNext();
            }
            return running == null && waiting.size() < before;
        } finally {
            proceeding = false;
        }
    }

    /** Returns false while the client does not read its replies. That time does not count against the commands. */
    private boolean hasRoom() {
        if (connection.hasRoomForAnswers()) {
            return true;
        }
        renewTime();
        return false;
    }

    private void renewTime() {
        progressNanos = connection.loop().now();
        failing = Map.of();
    }

    private void startNext() {
        PipedCommand first = waiting.remove();
        List<PipedCommand> commands = first.alone || waiting.isEmpty() ? List.of(first) : gather(first);
        boolean onlyReads = true;
        for (int i = 0; i < commands.size(); i++) {
            PipedCommand command = commands.get(i);
            onlyReads &= command.onlyReads;
        }
        Long failedNanos = failedNanos(commands);
        long start = first.request().startNanos();
        long progress = failedNanos == null ? progressNanos : failedNanos;
        boolean hasWaited = failedNanos != null && connection.burst().holdsForInput(); // Although it was read later.
        countedNanos = hasWaited || progress - start > 0 ? progress : start;
        boolean isShort = !onlyReads || (failedNanos != null && isSlow(failedNanos) && delaysWrites(first));
        long deadline = countedNanos + (isShort ? writeNanos() : connection.requestNanos());
        leaderless = null;
        Pipeline next = onlyReads
                ? new ReadPipeline(connection, commands, deadline)
                : new WritePipeline(connection, commands, deadline);
        running = next;
        if (failedNanos != null && connection.loop().now() - next.deadlineNanos > 0) {
            next.refuse(Refusals.deadlineExceeded());
        } else {
            next.start();
        }
    }

    private boolean isSlow(long sinceNanos) {
        return connection.loop().now() - sinceNanos > writeNanos() / 2;
    }

    /**
     * Returns whether a read needs a leader, and was sent with writes. It then waits for a lost shard only as long as a
     * write does: a client that gives up sends these writes again.
     */
    private boolean delaysWrites(PipedCommand read) {
        return read.consistency != Consistency.STALE && connection.burst().hasWrites();
    }

    private List<Integer> withoutLeader(Collection<PipedCommand> commands) {
        return commands.isEmpty() || !homes().isSharded()
                ? List.of()
                : shardsOf(commands).stream().filter(homes()::lacksLeader).toList();
    }

    /** Returns the time of a failing shard that some commands need, or null if they need none. */
    private @Nullable Long failedNanos(List<PipedCommand> commands) {
        return failing.isEmpty()
                ? null
                : shardsOf(commands).stream()
                        .map(failing::get)
                        .filter(Objects::nonNull)
                        .findAny()
                        .orElse(null);
    }

    private Set<Integer> shardsOf(Collection<PipedCommand> commands) {
        return homes().shardsOf(commands.stream()
                .flatMap(command -> command.direct.operations().stream())
                .toList());
    }

    private Homes homes() {
        return connection.server().keys().homes();
    }

    /** Takes the commands that can go with the first one. */
    private List<PipedCommand> gather(PipedCommand first) {
        KeyValueService keys = connection.server().keys();
        long bytesLeft =
                Math.min(Pipeline.BYTES_MAX, connection.server().limits().writeBytesMax());
        List<PipedCommand> commands = new ArrayList<>(Math.min(1 + waiting.size(), Pipeline.COMMANDS_MAX));
        for (PipedCommand next = first; next != null; next = waiting.peek()) {
            bytesLeft -= next.sizeBytes;
            if (!commands.isEmpty()) {
                if (next.consistency != first.consistency
                        || next.alone
                        || bytesLeft < 0
                        || commands.size() == Pipeline.COMMANDS_MAX
                        || !next.caller.equals(first.caller)) {
                    break;
                }
                waiting.remove();
            }
            commands.add(next);
        }
        if (keys.homes().isSharded()) {
            for (int length = firstPart(commands); commands.size() > length; ) {
                waiting.addFirst(commands.removeLast());
            }
        }
        return commands;
    }

    /**
     * Returns how many commands go first: the neighbours of one shard, or more if there are too many such parts. A
     * shard that may be lost never shares a pipeline with another one, since all its commands would fail.
     */
    private int firstPart(List<PipedCommand> commands) {
        int firstLength = commands.size();
        int parts = 0;
        int before = Homes.SPANNING;
        int length = 0;
        boolean isSound = true;
        for (; length < commands.size(); length++) {
            List<Operation> operations = commands.get(length).direct.operations();
            int shard = homes().shardOf(operations);
            boolean begins = length == 0 || shard != before;
            if (begins || shard == Homes.SPANNING) {
                boolean hasLeaders = shard == Homes.SPANNING
                        ? homes().shardsOf(operations).stream().allMatch(this::isSound)
                        : isSound(shard);
                if (length > 0 && !(isSound && hasLeaders)) {
                    homes().refreshLeaders(shardsOf(commands)); // The next pipeline may then be longer.
                    break;
                }
                isSound = hasLeaders;
            }
            firstLength = begins && ++parts == 2 ? length : firstLength;
            before = shard;
        }
        return parts > PARTS_MAX ? length : Math.min(firstLength, length);
    }

    private boolean isSound(int shard) {
        return !failing.containsKey(shard) && homes().hasRecentLeader(shard);
    }

    // ---- For the pipeline in flight ----

    /** The pipeline has advanced at this time. The time of the commands behind it counts from then. */
    void advanced(long nanos) {
        if (nanos - progressNanos > 0) {
            progressNanos = nanos;
            connection.advanced(nanos);
        }
        countedNanos = nanos - countedNanos > 0 ? nanos : countedNanos;
    }

    /** Another pipeline goes on with the same commands. */
    void replace(Pipeline next) {
        running = next;
    }

    /** The pipeline is no longer in flight. */
    void left() {
        running = null;
        if (waiting.isEmpty()) {
            connection.backlog().park(0);
        }
    }

    /**
     * Its commands have their replies.
     *
     * @param served false if the store did not answer in time. The commands that wait for the same shard then get no
     *     further time
     */
    void answered(List<PipedCommand> commands, boolean served) {
        if (waiting.isEmpty() && !connection.burst().holdsForInput()) {
            failing = Map.of();
        } else if (served) {
            if (!failing.isEmpty()) {
                failing.keySet().removeAll(shardsOf(commands));
            }
            progressNanos = connection.loop().now();
        } else {
            Set<Integer> shards = shardsOf(commands);
            List<Integer> lost = shards.stream().filter(homes()::lacksLeader).toList();
            blame(lost.isEmpty() && !wasSplit ? shards : lost);
            if (homes().isSharded() && !connection.clientLeft()) {
                progressNanos = connection.loop().now(); // The client gets a reply, so it goes on waiting.
            }
        }
        wasSplit = false;
        connection.sendAnswers();
        proceed();
    }

    /** Its commands are to be submitted again. The client has had no reply, so a write gets no further time. */
    void putBack(List<PipedCommand> commands) {
        commands.reversed().forEach(waiting::addFirst);
        Set<Integer> shards = shardsOf(commands);
        blame(shards.stream()
                .filter(shard -> shards.size() == 1 || homes().lacksLeader(shard))
                .toList());
        wasSplit = true;
        if (homes().isSharded() && commands.getFirst().onlyReads) {
            progressNanos = connection.loop().now();
        }
        proceed();
    }

    /** Notes the shards for which the last pipeline has failed, and those that have had no leader meanwhile. */
    private void blame(Collection<Integer> shards) {
        failing = new HashMap<>(failing);
        shards.forEach(shard -> failing.put(shard, countedNanos));
        if (leaderless != null) {
            leaderless.stream().filter(homes()::lacksLeader).forEach(shard -> failing.putIfAbsent(shard, countedNanos));
        }
    }

    /** The client gets the replies that were held, so the shards that have failed may be tried again. */
    void heldRepliesSent() {
        if (running == null && waiting.isEmpty()) {
            failing = Map.of();
        }
    }

    /**
     * Lets it pass the queue for memory, if this connection holds memory that only its own progress frees. It fails if
     * other such connections leave too little.
     */
    void hurry() {
        Pipeline pipeline = running;
        Backlog backlog = connection.backlog();
        if (pipeline == null || !backlog.awaitsMemory() || !connection.channel().isWritable()) {
            return;
        }
        long heldBytes = heldBytes(pipeline);
        if ((heldBytes > 0 || backlog.holdsInput()) && !backlog.hurry(heldBytes)) {
            pipeline.fail(Refusals.overloaded(
                    "Large commands hold the memory that the reply needs (--memory). Send the command again later."));
        }
    }

    /** Returns the large memory of the connection's commands, while a pipeline is in flight. */
    long heldBytes(Pipeline pipeline) {
        long leaseBytes = connection.reader().leaseBytes();
        return connection.queue().heldBytes()
                + (RequestMemory.isLarge(leaseBytes) ? leaseBytes : 0)
                + Pipeline.largeBytes(pipeline.commands)
                + Pipeline.largeBytes(waiting);
    }

    // ---- Time, and the end ----

    /** Called some times a second. */
    void tick(long now) {
        Pipeline pipeline = running;
        if (connection.isStreaming()) { // The client decides how long that takes.
            advanced(now);
            parkWaiting();
        } else if (pipeline instanceof ReadPipeline
                && now - countedNanos > writeNanos()
                && delaysWrites(pipeline.commands.getFirst())
                && !withoutLeader(pipeline.commands).isEmpty()) {
            pipeline.refuse(Refusals.deadlineExceeded());
        } else if (pipeline != null) {
            if (leaderless == null && isSlow(countedNanos)) {
                leaderless = withoutLeader(waiting);
            }
            hurry();
            if (!pipeline.isOver()) {
                pipeline.tick(now);
            }
        } else if (!waiting.isEmpty() && !hasRoom()) {
            parkWaiting();
        } else {
            proceed();
        }
    }

    /** The memory for small requests is for all clients, so one that reads slowly must not keep it. */
    private void parkWaiting() {
        if (connection
                .backlog()
                .park(waiting.stream().mapToLong(command -> command.sizeBytes).sum())) {
            Pipeline.release(connection, waiting);
        }
    }

    /** Drops the commands that are not submitted, because the connection is closed. */
    void close() {
        Pipeline.release(connection, waiting);
        waiting.clear();
        if (running != null) {
            running.close();
        }
    }
}
