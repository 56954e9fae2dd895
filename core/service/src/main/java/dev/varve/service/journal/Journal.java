package dev.varve.service.journal;

import dev.varve.replication.node.ServedStore;
import dev.varve.service.admin.Questions;
import dev.varve.service.journal.JournalFile.State;
import dev.varve.storage.format.FileName;
import dev.varve.storage.io.Environment;
import dev.varve.storage.io.OwnedThread;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps the events and the status of backups in a file, and fetches what the other nodes have once a second. A failure
 * of the file or of another node only delays that; see {@code docs/design/insight.md}. Thread-safe.
 */
public final class Journal implements AutoCloseable {

    private static final Logger logger = LoggerFactory.getLogger(Journal.class);

    /** The shortest time between two saves, and between two regular questions to the other nodes. */
    private static final long ROUND_NANOS = TimeUnit.SECONDS.toNanos(1);

    /** The longest time for which a change stays unsaved that is not essential. */
    private static final long LAZY_NANOS = TimeUnit.MINUTES.toNanos(1);

    /** An ordinary election is over within this many rounds. */
    private static final int LEADERLESS_ROUNDS = 3;

    private static final byte[] UNCHANGED = {};

    private final Environment environment;
    private final Path directory;
    private final OwnedThread thread = new OwnedThread("varve-journal", this::run);
    private final Events events;
    private final Repositories repositories;

    /** Their order is that of the file and of the messages. */
    private final List<Part> parts;

    private final @Nullable JournalFile found;

    /** Null until the start. */
    private volatile @Nullable Node node;

    // The following fields belong to the thread while it runs.
    private List<Object> savedEssence = List.of();
    private List<Integer> savedChecksums = List.of();
    private long savedNanos;
    private boolean failing;
    private CompletableFuture<?> fetching = CompletableFuture.completedFuture(null);
    private @Nullable String lastLeader;
    private Instant leaderlessSince = Instant.EPOCH;
    private int leaderlessRounds;

    private record Node(ServedStore served, Questions questions, long incarnation, boolean inCluster) {}

    /**
     * Reads the journal of a data directory, and writes nothing. Events can be recorded from now on.
     *
     * @param name the name of the node; null for a single server that has the name of its store
     */
    @SuppressWarnings("exports") // Environment is exported only to some modules.
    public Journal(Environment environment, Path directory, @Nullable String name) {
        this.environment = environment;
        this.directory = directory;
        this.events = new Events(name == null ? "" : name, environment.wallClock(), thread::wake);
        this.repositories = new Repositories(events, thread::wake);
        this.parts = Stream.<Part>concat(Stream.of(repositories), events.series().stream())
                .toList();
        this.found = load();
    }

    private @Nullable JournalFile load() {
        try {
            JournalFile file = JournalFile.read(environment.files(), directory);
            if (file != null) {
                merge(file.parts());
            }
            return file;
        } catch (IOException | RuntimeException e) {
            logger.warn(
                    "Cannot read {}: {}. The node starts without its earlier events and the status of backups",
                    directory.resolve(FileName.JOURNAL),
                    e.getMessage());
            return null;
        }
    }

    /** Writes the first event of a restored store, which no server has open. */
    @SuppressWarnings("exports")
    public static void restored(Environment environment, Path directory, Instant moment) throws IOException {
        Journal journal = new Journal(environment, directory, null);
        journal.repositories.clear();
        journal.events
                .draft("restore", "store")
                .about(null, moment.toString())
                .record("The store was restored to its state of " + moment + ".");
        journal.file(0, State.NEVER_STARTED).write(environment.files(), directory);
    }

    public Events events() {
        return events;
    }

    public Repositories repositories() {
        return repositories;
    }

    /** Records the start of the node, and begins to save and to fetch. Called once, when the store is open. */
    public void start(ServedStore served, Questions questions) {
        long incarnation = served.replica().store().incarnation();
        if (found != null && found.incarnation() != incarnation) {
            repositories.clear();
        }
        events.nameNode(served.replica().store().nodeId());
        events.started(found == null ? State.NEVER_STARTED : found.state());
        Node started = new Node(served, questions, incarnation, served.replica().lag() >= 0);
        node = started;
        save(started, State.RUNNING);
        questions.answer(Questions.Topic.JOURNAL, question -> CompletableFuture.completedFuture(answer(question)));
        thread.start();
    }

    /** Fetches what the other nodes have and this one lacks. Waits for them up to a second, and never fails. */
    public CompletableFuture<Questions.Answers> fetch() {
        Node started = node;
        if (started == null || !started.inCluster) {
            return CompletableFuture.completedFuture(Questions.Answers.NONE);
        }
        return started.questions
                .askEach(Questions.Topic.JOURNAL, question())
                .thenApply(answers -> {
                    answers.byNode().values().forEach(this::accept);
                    return answers;
                })
                .exceptionally(failure -> {
                    logger.debug("Cannot fetch the journals of the other nodes", failure);
                    return Questions.Answers.NONE;
                })
                .toCompletableFuture();
    }

    /** Returns the checksum of each part. */
    byte[] question() {
        ByteBuffer question = ByteBuffer.allocate(Integer.BYTES * parts.size()).order(ByteOrder.LITTLE_ENDIAN);
        checksums().forEach(question::putInt);
        return question.array();
    }

    /** Returns the parts whose checksums differ from those of the question. */
    byte[] answer(byte[] question) {
        events.settle();
        ByteBuffer theirs = ByteBuffer.wrap(question).order(ByteOrder.LITTLE_ENDIAN);
        List<byte[]> answer = new ArrayList<>();
        for (Part part : parts) {
            Part.Encoded own = part.encoded();
            boolean differs = theirs.remaining() >= Integer.BYTES && theirs.getInt() != own.checksum;
            answer.add(differs ? own.bytes : UNCHANGED);
        }
        return JournalFile.join(answer);
    }

    void accept(byte[] answer) {
        merge(JournalFile.split(ByteBuffer.wrap(answer)));
    }

    private void merge(List<byte[]> encoded) {
        for (int i = 0; i < Math.min(parts.size(), encoded.size()); i++) {
            if (encoded.get(i).length > 0) {
                parts.get(i).merge(encoded.get(i));
            }
        }
    }

    private List<Integer> checksums() {
        return parts.stream().map(part -> part.encoded().checksum).toList();
    }

    private List<Object> essence() {
        return parts.stream().map(Part::essence).toList();
    }

    private void run() {
        for (Node started = node; started != null && !thread.isStopping(); ) {
            events.settle();
            repositories.recordLastingFailures();
            if (started.inCluster) {
                lookAround(started.served);
            }
            if (isSaveDue()) {
                save(started, State.RUNNING);
                var _ = thread.pause(ROUND_NANOS);
            } else {
                thread.await(started.inCluster ? ROUND_NANOS : LAZY_NANOS);
            }
        }
    }

    private void lookAround(ServedStore served) {
        try {
            if (fetching.isDone()) {
                fetching = fetch();
            }
            String leader = served.view().leader();
            if (leader != null) {
                lastLeader = leader;
                leaderlessRounds = 0;
            } else if (leaderlessRounds++ == 0) {
                leaderlessSince = events.now();
            } else if (leaderlessRounds > LEADERLESS_ROUNDS && lastLeader != null) {
                events.leaderless(leaderlessSince, lastLeader, served.isSharded());
                lastLeader = null;
            }
        } catch (RuntimeException e) { // Such as a store that another one replaces.
            logger.debug("Cannot look at the cluster now", e);
        }
    }

    boolean isSaveDue() {
        return failing
                || !essence().equals(savedEssence)
                || (environment.ticker().nanos() - savedNanos >= LAZY_NANOS
                        && !checksums().equals(savedChecksums));
    }

    private JournalFile file(long incarnation, State state) {
        return new JournalFile(
                incarnation,
                state,
                parts.stream().map(part -> part.encoded().bytes).toList());
    }

    private void save(Node started, State state) {
        savedEssence = essence(); // First, so that a change during the save leads to another one.
        savedChecksums = checksums();
        savedNanos = environment.ticker().nanos();
        try {
            file(started.incarnation, state).write(environment.files(), directory);
            failing = false;
        } catch (IOException | RuntimeException e) {
            if (!failing) {
                logger.warn(
                        "Cannot write {}: {}. Events and the status of backups stay in memory until that succeeds",
                        directory.resolve(FileName.JOURNAL),
                        e.toString());
            }
            failing = true;
        }
    }

    /** Records that the node shuts down, and saves the journal. Must be called before the store is closed. */
    @Override
    public void close() {
        thread.stop();
        thread.join();
        Node started = node;
        if (started != null) {
            node = null;
            events.settle();
            events.stopping();
            save(started, State.STOPPED);
        }
    }
}
