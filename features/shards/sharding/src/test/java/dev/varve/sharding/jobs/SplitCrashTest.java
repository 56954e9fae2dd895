package dev.varve.sharding.jobs;

import static dev.varve.sequencer.Sender.SYSTEM;
import static dev.varve.sharding.jobs.Scene.bytes;
import static dev.varve.sharding.jobs.SimulatedCluster.DATA;
import static dev.varve.sharding.jobs.SimulatedCluster.soon;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.replication.node.ShardReplica;
import dev.varve.replication.rpc.Tasks;
import dev.varve.sequencer.Command;
import dev.varve.sequencer.RequestId;
import dev.varve.sequencer.Write;
import dev.varve.sharding.admin.ShardAdmin;
import dev.varve.sharding.catalogue.Job;
import dev.varve.storage.format.FileKind;
import dev.varve.storage.format.FileName;
import dev.varve.storage.format.FrameKind;
import dev.varve.storage.format.Frames;
import dev.varve.storage.log.VoteFile;
import dev.varve.testkit.CallKind;
import dev.varve.testkit.IoCall;
import dev.varve.testkit.Seeds;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.random.RandomGenerator;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Cuts the power at the file calls of a split, merge or move, on the node that makes the call or on all nodes. The job
 * must end, and no key, vote or remembered request may be lost. The calls of all nodes count together, so their order
 * differs from run to run. {@code -Dvarve.stride=1 -Dvarve.cuts.step=1} cuts at each call in both ways.
 */
@Tag("proof")
class SplitCrashTest {

    private static final int STEP = Seeds.stride() * Integer.getInteger("varve.cuts.step", 16);

    /** Each restart opens all shards, so a new cluster follows after so many splits. */
    private static final int SPLITS_MAX = 5;

    /** See {@link VoteFile}. A node writes the second copy when the first one is durable. */
    private static final int FIRST_COPY = 4096;

    private static final int SECOND_COPY = FIRST_COPY + 512;
    private static final String VOTE_FILE = new FileName(FileKind.VOTE, VoteFile.ID).toString();

    private final RandomGenerator random = Seeds.random(Seeds.first());
    private final Map<String, Vote> votes = new ConcurrentHashMap<>();
    private final List<String> lostVotes = new CopyOnWriteArrayList<>();
    private SimulatedCluster cluster = new SimulatedCluster(0);

    /** Planted bugs: what happens to the disk of a node before it starts again, and to a cluster after its job. */
    private Consumer<String> beforeRestart = _ -> {};

    private Runnable afterJob = () -> {};

    private record Vote(long term, String candidate) {}

    SplitCrashTest() throws IOException {}

    @AfterEach
    void close() {
        cluster.close();
    }

    private void newCluster(int size) throws IOException {
        cluster.close();
        votes.clear();
        cluster = new SimulatedCluster(size);
        cluster.beforeCall = this::watchVotes;
        cluster.begin().putEverywhere("first");
        cluster.enable();
    }

    /** One run. It returns false if the job has ended before the call at which the power was to be cut. */
    private interface Run {
        boolean cutAt(Predicate<IoCall> call, boolean everywhere) throws IOException;
    }

    private static void cutAtEachStep(Run run) throws IOException {
        boolean everywhere = Seeds.offset(2) == 0;
        int cuts = 0;
        for (int nth = 1 + (STEP / 2 + Seeds.offset(STEP)) % STEP; ; cuts++) {
            AtomicInteger left = new AtomicInteger(nth);
            if (!run.cutAt(call -> CallKind.CHANGES.contains(call.kind()) && left.decrementAndGet() == 0, everywhere)) {
                break;
            }
            nth += STEP == 1 && everywhere ? 0 : STEP;
            everywhere = !everywhere;
        }
        assertThat(cuts).as("cuts with a step of %d", STEP).isPositive();
    }

    @Test
    void aPowerCutDuringASplitLosesNothing() throws IOException {
        cutAtEachStep((call, everywhere) -> {
            if (cluster.names.isEmpty() || cluster.catalogue().listed().size() > SPLITS_MAX) {
                newCluster(3);
            }
            return split(call, everywhere);
        });
    }

    /** The remembered request is in the upper shard, which is the target in some merges and the source in others. */
    @Test
    void aPowerCutDuringAMergeLosesNothing() throws IOException {
        cutAtEachStep((call, everywhere) -> {
            if (cluster.names.isEmpty() || cluster.catalogue().retired().size() >= SPLITS_MAX - 1) {
                newCluster(3);
            }
            int lower = cluster.catalogue().listed().getFirst().id();
            String boundary = random.nextBoolean() ? "f" : "u";
            int upper = cluster.run("a", admin -> admin.splitAt(bytes(boundary), SYSTEM, soon()))
                    .child();
            boolean cut = survive(admin -> admin.merge(lower, upper, SYSTEM, soon()), "z", call, everywhere);
            assertThat(cluster.catalogue().listed()).hasSize(1);
            return cut;
        });
    }

    @Test
    void aPowerCutDuringAMoveLosesNothing() throws IOException {
        newCluster(4);
        cutAtEachStep((call, everywhere) -> {
            String source = cluster.catalogue().nodes(1).get(random.nextInt(3));
            String target = cluster.without(1);
            boolean cut = survive(admin -> admin.move(1, source, target, SYSTEM, soon()), "m", call, everywhere);
            assertThat(cluster.catalogue().nodes(1)).contains(target).doesNotContain(source);
            return cut;
        });
    }

    /** Splits the last shard. */
    private boolean split(Predicate<IoCall> call, boolean everywhere) {
        String key = Character.toString('a' + 3 * cluster.catalogue().listed().size());
        return survive(admin -> admin.splitAt(bytes(key), SYSTEM, soon()), key, call, everywhere);
    }

    /** @param key belongs to the shard that the job creates or moves */
    private boolean survive(
            Function<ShardAdmin, CompletableFuture<Job>> request,
            String key,
            Predicate<IoCall> cutAt,
            boolean everywhere) {
        long number = cluster.catalogue().nextJobNumber();
        Command named = named(key, number);
        long revision = cluster.submit(named).revision();
        cluster.beforeCall = (node, call) -> {
            watchVotes(node, call);
            if (cutAt.test(call)) {
                (everywhere ? cluster.names : List.of(node)).forEach(cluster::cutPower);
            }
        };
        CompletableFuture<Job> started = request.apply(cluster.admin("a"));
        cluster.until("the job has ended or the power is cut", () -> {
            assertThat(started.isCompletedExceptionally()
                            && cluster.withoutPower().isEmpty())
                    .as(started::toString)
                    .isFalse();
            return !cluster.withoutPower().isEmpty() || cluster.isSettledAfter(number);
        });
        cluster.beforeCall = this::watchVotes;
        List<String> cut = cluster.restorePower(random);
        cut.forEach(beforeRestart);
        cluster.start(cut);
        if (!cut.contains("a")) {
            var _ = started.join();
        }
        cluster.awaitCatalogue();
        if (cluster.catalogue().job(number) == null) { // The power was cut before its row was committed.
            cluster.run("a", request);
        }
        cluster.verify();
        afterJob.run();

        assertThat(lostVotes).isEmpty();
        assertThat(cluster.catalogue().jobs().stream().filter(job -> job.number() >= number))
                .as("the job is done, and no replica had to be refilled")
                .map(Job::step)
                .containsExactly(Job.Step.DONE);
        assertThat(cluster.submit(named).revision())
                .as("a repeated request gets its first answer")
                .isEqualTo(revision);
        return !cut.isEmpty();
    }

    private static Command named(String key, long number) {
        Command command = new Write().increment(bytes(key), 1).command(SYSTEM);
        return command.named(RequestId.ofClient(bytes("request " + number), command));
    }

    /** Checks that the term of a member never falls, and that its vote stays within a term. */
    private void watchVotes(String node, IoCall call) {
        Path path = call.path();
        if (call.kind() == CallKind.RENAME && String.valueOf(call.target()).endsWith(".old")) {
            votes.remove(node + path.resolve(VOTE_FILE)); // The next replica is another member.
        } else if (call.kind() == CallKind.WRITE
                && call.position() == SECOND_COPY
                && path.endsWith(VOTE_FILE)
                && !path.toString().contains(FileName.TEMPORARY_SUFFIX)) {
            Vote now = readVote(node, path);
            Vote before = votes.put(node + path, now);
            if (before != null
                    && (now.term < before.term
                            || (now.term == before.term && !before.candidate.isEmpty() && !now.equals(before)))) {
                lostVotes.add(node + path + " had " + before + ", and now has " + now);
            }
        }
    }

    private Vote readVote(String node, Path path) {
        try {
            byte[] file = cluster.disk(node).disk().bytes(path);
            ByteBuffer fields = ByteBuffer.wrap(file).order(ByteOrder.LITTLE_ENDIAN);
            int length = Math.max(0, fields.getInt(FIRST_COPY + 4));
            return new Vote(fields.getLong(FIRST_COPY + 16), new String(file, FIRST_COPY + 24, length, UTF_8));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    // ---- Planted bugs ----

    /** The parent has flushed by then, so the split is the checkpoint at which it opens. */
    private static Predicate<IoCall> firstCallOfTheLink() {
        AtomicInteger calls = new AtomicInteger();
        return call -> call.path().startsWith(DATA.resolve("shards/2.tmp"))
                && CallKind.CHANGES.contains(call.kind())
                && calls.getAndIncrement() == 0;
    }

    @Test
    void aRestartThatSkipsTheLinkIsFound() throws IOException {
        newCluster(3);
        beforeRestart = node -> {
            try { // With this file the node links nothing.
                cluster.disk(node).create(DATA.resolve("shards/2.linked")).close();
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        };
        assertThatThrownBy(() -> split(firstCallOfTheLink(), false))
                .hasMessageContaining("no replica had to be refilled");
    }

    @Test
    void aChildWithoutRequestRowsIsFound() throws IOException {
        newCluster(3);
        afterJob = () -> cluster.until("the child has lost its request rows", () -> {
            ShardReplica child = cluster.awaitLeader(2);
            return Tasks.future(done -> child.writeRows(
                            child.leadingTerm(),
                            frames -> frames.add(
                                    FrameKind.RANGE_DELETE, true, Frames.SYSTEM, new byte[] {1}, new byte[] {2}),
                            done))
                    .handle((_, failure) -> failure == null)
                    .join();
        });
        // All nodes open at the split and link then, so the checks before the last one must pass.
        assertThatThrownBy(() -> split(firstCallOfTheLink(), true)).hasMessageContaining("gets its first answer");
    }
}
