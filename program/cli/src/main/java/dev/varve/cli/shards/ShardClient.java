package dev.varve.cli.shards;

import dev.varve.cli.Console;
import dev.varve.cli.ErrorMessage;
import dev.varve.cli.Failure;
import dev.varve.cli.Printable;
import dev.varve.client.OutcomeUnknownException;
import dev.varve.client.RefusedException;
import dev.varve.client.ToolClient;
import dev.varve.client.VarveClient;
import dev.varve.client.VarveException;
import dev.varve.protocol.ClusterStatus;
import dev.varve.protocol.QueryParameters;
import dev.varve.protocol.RequestTarget;
import dev.varve.protocol.Routes;
import dev.varve.protocol.ShardJob;
import dev.varve.protocol.ShardRecovery;
import dev.varve.protocol.ShardRestoreAnswer;
import dev.varve.protocol.ShardStatus;
import dev.varve.protocol.ShownKey;
import dev.varve.protocol.UserStatus;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.time.Duration;
import java.util.Objects;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Changes the shards of a cluster. Each change returns when its job has ended, and the list of shards shows the result.
 * For one thread.
 */
public final class ShardClient {

    private static final int OK = 200;
    private static final long PAUSE_MILLIS = 200;
    private static final String SEE_LIST = " 'varve shards list' shows the state.";
    private static final String NOT_SHOWN = "The change was accepted, but the list of shards does not show it";

    private final VarveClient client;
    private final Console console;
    private final Duration patience;
    private final CountDownLatch stop;
    private final CopyReport copies = new CopyReport();

    /**
     * An ended job.
     *
     * @param status the list that shows its result
     */
    record Result(ShardJob job, ShardStatus status) {

        /** Returns the shard that the job has created or moved. A cancelled split has only its parent. */
        ShardStatus.Shard shard() {
            return Objects.requireNonNull(status.shard(subject(job)));
        }
    }

    /**
     * Creates the client.
     *
     * @param patience how long the servers may be silent, and how long a result may take to show. A job has no limit
     * @param stop ends each wait with an {@link InterruptedIOException}
     */
    public ShardClient(VarveClient client, Console console, Duration patience, CountDownLatch stop) {
        this.client = client;
        this.console = console;
        this.patience = patience;
        this.stop = stop;
    }

    ShardClient(VarveClient client, Console console, Duration patience) {
        this(client, console, patience, new CountDownLatch(1));
    }

    /** Returns the answer of {@value Routes#SHARDS}. */
    public static String page(VarveClient client) {
        ToolClient.Page page = ToolClient.of(client).page(Routes.SHARDS);
        if (page.status() == OK) {
            return page.text();
        }
        throw new Failure(Printable.line(ErrorMessage.ofPage(page.text())));
    }

    ShardStatus status() {
        return ShardStatus.parse(page(client));
    }

    /** Returns false also if the node does not say. */
    boolean rootLacksLeader() {
        ToolClient.Page page = ToolClient.of(client).page(Routes.CLUSTER);
        return page.status() == OK && ClusterStatus.parse(page.text()).leader() == null;
    }

    /** Returns whether the node takes the secret in use for its own admin secret. */
    boolean hasAdminSecret() {
        ToolClient.Page page = ToolClient.of(client).page("/v1/whoami");
        return page.status() == OK && UserStatus.parse(page.text()).name().equals("@admin-secret");
    }

    Result enable(int replicas, boolean paused) throws IOException {
        return run(new RequestTarget(Routes.SHARDS_ENABLE)
                .with(QueryParameters.REPLICAS, Integer.toString(replicas))
                .with(QueryParameters.PAUSED, paused ? "true" : null)
                .with(QueryParameters.CONFIRM, "true"));
    }

    Result splitAt(byte[] key) throws IOException {
        return run(new RequestTarget(Routes.SHARDS_SPLIT).with(QueryParameters.KEY, key));
    }

    Result split(int shard) throws IOException {
        return run(new RequestTarget(Routes.SHARDS_SPLIT).with(QueryParameters.SHARD, Integer.toString(shard)));
    }

    Result merge(int shard, int other) throws IOException {
        return run(new RequestTarget(Routes.SHARDS_MERGE)
                .with(QueryParameters.SHARD, Integer.toString(shard))
                .with(QueryParameters.WITH, Integer.toString(other)));
    }

    Result move(int shard, @Nullable String from, @Nullable String to) throws IOException {
        return run(new RequestTarget(Routes.SHARDS_MOVE)
                .with(QueryParameters.SHARD, Integer.toString(shard))
                .with(QueryParameters.FROM, from)
                .with(QueryParameters.TO, to));
    }

    /** Cancels a job, and returns it when it has ended. */
    Result cancel(long number) throws IOException {
        RequestTarget target = new RequestTarget(Routes.SHARDS_CANCEL).with(QueryParameters.JOB, Long.toString(number));
        ShardJob job = ShardJob.parse(send("POST", target));
        if (job.isRunning()) {
            console.say("Cancelling job " + number + ", which " + ShardText.purpose(job) + "...");
            job = awaitEnd(job);
        }
        if (!job.step().equals(ShardJob.CANCELLED)) {
            throw new Failure("Job " + number + " was done before it could be cancelled." + SEE_LIST);
        }
        console.say("Job " + number + " is cancelled.");
        int shard = job.shard();
        return new Result(job, await("The list lacks its shard", status -> status.shard(shard) != null));
    }

    /** Recovers a shard, or only checks that. The server answers when the shard has its leader. */
    ShardRecovery recover(int shard, @Nullable String from, boolean confirmed) {
        RequestTarget target = new RequestTarget(Routes.SHARDS_RECOVER)
                .with(QueryParameters.SHARD, Integer.toString(shard))
                .with(QueryParameters.FROM, from)
                .with(QueryParameters.CONFIRM, confirmed ? "true" : null);
        return ShardRecovery.parse(copies.read(shard, confirmed, send("POST", target)));
    }

    /** Returns the copies that the recoveries and checks of this client have named. */
    CopyReport copies() {
        return copies;
    }

    /** Like {@link #recover}, for a shard that has no usable replica. */
    ShardRestoreAnswer restore(int shard, @Nullable String from, boolean isEmpty, boolean confirmed) {
        RequestTarget target = new RequestTarget(Routes.SHARDS_RESTORE)
                .with(QueryParameters.SHARD, Integer.toString(shard))
                .with(QueryParameters.FROM, from)
                .with(QueryParameters.EMPTY, isEmpty ? "true" : null)
                .with(QueryParameters.CONFIRM, confirmed ? "true" : null);
        return ShardRestoreAnswer.parse(copies.read(shard, confirmed, send("POST", target)));
    }

    /** Forbids splits inside a prefix, or allows them again. Returns a list that shows it. */
    ShardStatus keep(byte[] prefix, boolean kept) throws IOException {
        send(kept ? "PUT" : "DELETE", new RequestTarget(Routes.SHARDS_KEPT).with(QueryParameters.PREFIX, prefix));
        ShownKey shown = ShownKey.shortened(prefix);
        // Long prefixes can look alike in the list.
        return await(NOT_SHOWN, status -> status.kept().contains(shown) == kept || (!kept && shown.isCut()));
    }

    /** Settings of the balancer. Those that are null stay as they are. */
    record Settings(
            @Nullable Boolean paused,
            @Nullable Long maxShardBytes,
            @Nullable Long replaceAfterSeconds,
            @Nullable Long restSeconds) {

        private boolean holdIn(ShardStatus status) {
            ShardStatus.Balancer now = status.balancer();
            return now != null
                    && (paused == null || paused == now.paused())
                    && (maxShardBytes == null || maxShardBytes == now.maxShardBytes())
                    && (replaceAfterSeconds == null || replaceAfterSeconds == now.replaceAfterSeconds())
                    && (restSeconds == null || restSeconds == now.restSeconds());
        }
    }

    /** Changes the given settings, if there are any. Returns a list that shows them. */
    ShardStatus set(Settings wanted) throws IOException {
        if (wanted.equals(new Settings(null, null, null, null))) {
            return status();
        }
        send(
                "POST",
                new RequestTarget(Routes.SHARDS_BALANCER)
                        .with(QueryParameters.PAUSED, Objects.toString(wanted.paused, null))
                        .with(QueryParameters.MAX_SHARD_BYTES, Objects.toString(wanted.maxShardBytes, null))
                        .with(QueryParameters.REPLACE_AFTER, Objects.toString(wanted.replaceAfterSeconds, null))
                        .with(QueryParameters.REST, Objects.toString(wanted.restSeconds, null)));
        return await(NOT_SHOWN, wanted::holdIn);
    }

    /** Begins to drain a node, or stops that. Returns a list that shows it. */
    ShardStatus drain(String name, boolean drained) throws IOException {
        send(drained ? "PUT" : "DELETE", new RequestTarget(Routes.SHARDS_DRAINED).with(QueryParameters.ID, name));
        return await(NOT_SHOWN, status -> {
            ShardStatus.Node node = status.node(name);
            return (node != null && node.draining()) == drained;
        });
    }

    /** Returns a later list. */
    ShardStatus next() throws IOException {
        pause();
        return await("The progress is unknown", status -> status.balancer() != null);
    }

    private String send(String method, RequestTarget target) {
        try {
            return ToolClient.of(client)
                    .document(method, target.text(), null, null)
                    .text();
        } catch (OutcomeUnknownException e) {
            throw new Failure("It is unknown whether the cluster has accepted the change." + SEE_LIST, e);
        } catch (RefusedException e) {
            throw new Failure(Printable.line(ErrorMessage.of(e)), e);
        }
    }

    private Result run(RequestTarget target) throws IOException {
        ShardJob begun = ShardJob.parse(send("POST", target));
        String note = begun.note();
        if (begun.isRunning() && begun.kind().equals("merge") && note != null) {
            console.say("Warning: " + Printable.line(note) + ".");
        }
        ShardJob job = follow(begun);
        if (job.step().equals(ShardJob.CANCELLED)) {
            throw new Failure("Job " + job.number() + " was cancelled: "
                    + Printable.line(Objects.requireNonNullElse(job.note(), "no reason is known")) + "." + SEE_LIST);
        }
        return new Result(
                job,
                await(
                        "Job " + job.number() + " has ended, but shard " + subject(job)
                                + " lacks a leader or a replica",
                        status -> showsResult(status, job)));
    }

    private static int subject(ShardJob job) {
        Integer child = job.child();
        return child == null || job.step().equals(ShardJob.CANCELLED) ? job.shard() : child;
    }

    private static boolean showsResult(ShardStatus status, ShardJob job) {
        ShardStatus.Shard shard = status.shard(subject(job));
        if (shard == null || shard.leader() == null) {
            return false;
        } else if (job.partner() != null) {
            return status.shard(job.shard()) == null && status.shard(job.partner()) == null;
        }
        ShardStatus.Replica added = job.to() == null ? null : shard.on(job.to());
        ShardStatus.Replica removed = job.from() == null || job.from().equals(job.to()) ? null : shard.on(job.from());
        return (job.to() == null || (added != null && added.serves())) && (removed == null || !removed.serves());
    }

    /** Shows the progress of a job, and returns it when it has ended. */
    ShardJob follow(ShardJob begun) throws IOException {
        console.say("Job " + begun.number() + " " + ShardText.purpose(begun)
                + (begun.isRunning() ? ". It goes on if this command is stopped." : "."));
        return awaitEnd(begun);
    }

    private ShardJob awaitEnd(ShardJob begun) throws IOException {
        long number = begun.number();
        ShardJob job = begun;
        try (JobProgress progress = new JobProgress(console)) {
            while (job.isRunning()) {
                progress.show(job);
                pause();
                ShardStatus status = await(
                        "Job " + number + " may still run, but its progress is unknown",
                        list -> list.job(number) != null);
                job = Objects.requireNonNull(status.job(number));
            }
        }
        return job;
    }

    /** Waits for a list that passes a test. A node may lag, or be away for a moment. */
    ShardStatus await(String failure, Predicate<ShardStatus> test) throws IOException {
        long began = console.ticker().nanos();
        while (true) {
            String cause = "";
            try {
                ShardStatus status = status();
                if (test.test(status)) {
                    return status;
                }
            } catch (VarveException | Failure e) {
                cause = " " + ErrorMessage.of(e);
            }
            if (console.ticker().nanos() - began >= patience.toNanos()) {
                throw new Failure(failure + "." + cause + SEE_LIST);
            }
            pause();
        }
    }

    private void pause() throws InterruptedIOException {
        try {
            if (!stop.await(PAUSE_MILLIS, TimeUnit.MILLISECONDS)) {
                return;
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        throw new InterruptedIOException("interrupted");
    }
}
