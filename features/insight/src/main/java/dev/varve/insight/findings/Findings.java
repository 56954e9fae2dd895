package dev.varve.insight.findings;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.varve.http.checks.Checks;
import dev.varve.http.metrics.Totals;
import dev.varve.http.options.ServerOptions;
import dev.varve.protocol.ClusterStatus;
import dev.varve.protocol.Finding;
import dev.varve.protocol.FindingsReport;
import dev.varve.protocol.NodeFacts;
import dev.varve.protocol.NodeReports;
import dev.varve.protocol.UnexpectedAnswerException;
import dev.varve.replication.node.Replica;
import dev.varve.replication.node.ServedStore;
import dev.varve.sequencer.users.Right;
import dev.varve.sequencer.users.UserTable;
import dev.varve.service.Caller;
import dev.varve.service.ReadPool;
import dev.varve.service.ServiceException;
import dev.varve.service.admin.ClusterAdmin;
import dev.varve.service.admin.Questions;
import dev.varve.storage.Store;
import dev.varve.storage.StoreException;
import dev.varve.storage.io.Environment;
import dev.varve.storage.io.FileSystem;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.DoubleSupplier;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs the checks for a running server. Each node checks its own machine and store. The node that is asked adds the
 * checks of the cluster and of the features, and compares the nodes. No check reads or writes a file.
 * Thread-safe.
 */
public final class Findings {

    /** The time between calls of {@link #sample}. */
    public static final long SAMPLE_MILLIS = 1000;

    /** Each key is left out if its node also has one of the findings of the value, which say more. */
    private static final Map<String, Set<String>> SUPERSEDED = Map.of(
            "disk-low", Set.of("disk-full"),
            "slow-fsync", Set.of("slow-disk"),
            "failed-node", Set.of("log-failed"),
            "unchecked-node", Set.of("failed-node", "lagging-node", "not-a-member"));

    private static final Set<String> CAUSES_OF_FAILURES =
            Set.of("disk-full", "store-blocked", "log-failed", "failed-node", "no-leader");

    /** Requests wait no longer for a check, so they cannot pile up while it hangs. */
    private static final long CHECK_SECONDS = 10;

    private static final Logger logger = LoggerFactory.getLogger(Findings.class);

    private final ServedStore served;
    private final ClusterAdmin admin;
    private final List<Checks> ofFeatures;
    private final ReadPool pool;
    private final DoubleSupplier failures;
    private final ServerOptions options;
    private final InstantSource clock;
    private final FileSystem files;
    private final Machine machine;
    private final Exposure exposure;
    private final RecentSyncs syncs;
    private final CommitHistory commits = new CommitHistory();
    private final ReadChecks reads = new ReadChecks();

    /** The last check of this node. Requests share it while it runs, so a disk that hangs blocks only one thread. */
    @GuardedBy("this")
    private @Nullable Check checking;

    /** @param awaited like {@code running}, but fails after {@link #CHECK_SECONDS} */
    private record Check(CompletableFuture<FindingsReport> running, CompletableFuture<FindingsReport> awaited) {}

    /**
     * Starts to measure fsyncs, and to answer the other nodes.
     *
     * @param ofFeatures the checks that the features add, in the order of their findings
     * @param failures returns how many requests a second have failed in the last seconds
     */
    public Findings(
            ServedStore served,
            ClusterAdmin admin,
            List<Checks> ofFeatures,
            ReadPool pool,
            DoubleSupplier failures,
            ServerOptions options,
            Environment environment) {
        this.served = served;
        this.admin = admin;
        this.ofFeatures = ofFeatures;
        this.pool = pool;
        this.failures = failures;
        this.options = options;
        this.clock = environment.wallClock();
        this.files = environment.files();
        this.machine = new Machine(options, options.data(), Runtime.getRuntime().maxMemory(), environment);
        this.exposure = new Exposure(options);
        this.syncs = new RecentSyncs(environment.ticker());
        served.addListener(syncs);
        admin.questions().answer(Questions.Topic.FINDINGS, question -> own().handle((report, _) -> answer(report)));
    }

    /** A failure needs an answer that is not empty, since an empty one stands for an older version. */
    private static byte[] answer(@Nullable FindingsReport report) {
        return (report == null ? "{}" : report.toJson()).getBytes(UTF_8);
    }

    /**
     * Records how far the cluster has committed, by which lagging nodes are found, and how long reads have waited.
     *
     * @param requests returns the counts of this node since its start
     */
    public void sample(Supplier<Totals> requests) {
        if (options.cluster() == null) {
            return;
        }
        try {
            commits.add(admin.status().members().stream()
                    .filter(ClusterStatus.Member::voter)
                    .mapToLong(ClusterStatus.Member::commitIndex)
                    .max()
                    .orElse(0));
            Totals totals = requests.get();
            long roundNanos =
                    served.replicas().stream().mapToLong(Replica::roundNanos).sum();
            reads.add(totals.count(Totals.Timed.READS), totals.readNanos(), roundNanos);
        } catch (StoreException e) {
            commits.add(0); // The store is being replaced.
        }
    }

    /**
     * Runs the checks. Never blocks.
     *
     * @param caller sees only the keys that it may read
     * @param allNodes true to ask the other nodes, too, which takes up to two seconds
     * @return the report; a failure is a {@link ServiceException}, and is not wrapped
     */
    public CompletableFuture<FindingsReport> find(Caller caller, boolean allNodes) {
        CompletableFuture<FindingsReport> result = new CompletableFuture<>();
        var _ = own().thenCompose(own -> allNodes
                        ? withOthers(caller, own)
                        : gather(checks -> checks.ofCluster(false))
                                .thenApply(
                                        last -> merge(own, Questions.Answers.NONE, List.of(), last, clock.instant())))
                .whenComplete((report, failure) -> {
                    var _ = failure == null ? result.complete(report) : result.completeExceptionally(known(failure));
                });
        return result;
    }

    private static ServiceException known(Throwable failure) {
        Throwable cause = failure instanceof CompletionException ? failure.getCause() : failure;
        if (cause instanceof TimeoutException) {
            return new ServiceException(
                    ServiceException.Kind.READ_FAILED,
                    "the checks of this node have not ended within " + CHECK_SECONDS
                            + " s. Check the disk of its data");
        }
        return ServiceException.ofRead(Objects.requireNonNullElse(cause, failure));
    }

    private CompletableFuture<FindingsReport> withOthers(Caller caller, FindingsReport own) {
        Instant asked = clock.instant();
        CompletableFuture<List<Finding>> ofReplicas = gather(checks -> checks.ofReplicas(caller));
        CompletableFuture<List<Finding>> last = gather(checks -> checks.ofCluster(true));
        return askOthers()
                // A short pause of a node is no finding.
                .thenCompose(first ->
                        ClusterChecks.unchecked(admin.status(), first.missing()).isEmpty()
                                ? CompletableFuture.completedFuture(first)
                                : askOthers())
                .thenCompose(others ->
                        ofReplicas.thenCombine(last, (first, rest) -> merge(own, others, first, rest, asked)));
    }

    /** Runs one check of each feature at once, and joins their findings in the order of the features. */
    private CompletableFuture<List<Finding>> gather(Function<Checks, CompletionStage<List<Finding>>> check) {
        CompletableFuture<List<Finding>> all = CompletableFuture.completedFuture(List.of());
        for (Checks checks : ofFeatures) {
            all = all.thenCombine(
                    check.apply(checks),
                    (first, next) ->
                            Stream.concat(first.stream(), next.stream()).toList());
        }
        return all;
    }

    private CompletableFuture<Questions.Answers> askOthers() {
        return admin.questions().askEach(Questions.Topic.FINDINGS, new byte[0]).toCompletableFuture();
    }

    private FindingsReport merge(
            FindingsReport own, Questions.Answers others, List<Finding> ofReplicas, List<Finding> last, Instant asked) {
        Instant now = clock.instant();
        ClusterStatus status = admin.status();
        List<Finding> found = new ArrayList<>(ClusterChecks.check(status, commits.overdue(), now));
        List<NodeFacts> nodes = new ArrayList<>(own.nodes());
        List<NodeReports.Missing> missing = new ArrayList<>(others.missing());
        List<Finding> ofNodes = new ArrayList<>(own.findings());
        others.byNode().forEach((node, json) -> {
            try {
                FindingsReport report = FindingsReport.parse(new String(json, UTF_8));
                ofNodes.addAll(report.findings());
                nodes.addAll(report.nodes());
            } catch (UnexpectedAnswerException e) {
                missing.add(new NodeReports.Missing(node, NodeReports.Missing.FAILED));
            }
        });
        found.addAll(0, NodeComparisons.disks(nodes)); // Before the lag that a slow disk causes.
        found.addAll(ofReplicas);
        found.addAll(ofNodes);
        found.addAll(NodeComparisons.clocks(nodes, asked, now));
        found.addAll(ClusterChecks.unchecked(status, missing));
        found.addAll(last);
        return new FindingsReport(
                found.stream()
                        .distinct()
                        .filter(each -> !isSuperseded(each, found))
                        .toList(),
                nodes,
                missing);
    }

    private boolean isSuperseded(Finding finding, List<Finding> all) {
        if (finding.id().equals(StoreChecks.REQUESTS_FAIL)) { // The cause can be on any node.
            return all.stream()
                    .anyMatch(other -> CAUSES_OF_FAILURES.contains(other.id())
                            || ofFeatures.stream()
                                    .anyMatch(
                                            checks -> checks.causesOfFailures().contains(other.id())));
        }
        Set<String> better = SUPERSEDED.getOrDefault(finding.id(), Set.of());
        return all.stream()
                .anyMatch(other -> better.contains(other.id()) && Objects.equals(other.node(), finding.node()));
    }

    private synchronized CompletableFuture<FindingsReport> own() {
        if (checking != null && !checking.running.isDone()) {
            return checking.awaited;
        }
        boolean failedBefore = checking != null && checking.running.isCompletedExceptionally();
        CompletableFuture<FindingsReport> next = new CompletableFuture<>();
        Check check = new Check(next, next.copy().orTimeout(CHECK_SECONDS, TimeUnit.SECONDS));
        checking = check;
        // This does not queue behind the limit for reads: an overloaded server needs its findings most.
        boolean taken = pool.goOn(() -> {
            try {
                next.complete(checkThisNode());
            } catch (RuntimeException | Error e) { // The request has to be answered all the same.
                if (!failedBefore) {
                    logger.warn("The checks of this node fail: {}", e.toString());
                }
                next.completeExceptionally(e);
            }
        });
        if (!taken) {
            next.completeExceptionally(new ServiceException(ServiceException.Kind.STOPPING, "the server is stopping"));
        }
        return check.awaited;
    }

    private FindingsReport checkThisNode() {
        String node = served.view().node();
        List<Store> stores = served.replicas().stream().map(Replica::store).toList();
        List<Finding> found = new ArrayList<>();
        stores.forEach(store -> found.addAll(StoreChecks.health(node, store.health())));
        found.addAll(StoreChecks.damage(
                node, options.cluster() != null, admin.damage().places()));
        found.addAll(StoreChecks.comparison(node, admin.lastComparison()));
        found.addAll(StoreChecks.requests(node, failures.getAsDouble()));
        if (options.cluster() != null) {
            found.addAll(reads.check(node, options.readsByLease()));
            found.addAll(CopyChecks.check(
                    node,
                    served.replicas().stream()
                            .flatMap(replica -> replica.repeatedCopies().stream())
                            .toList()));
        }
        ofFeatures.forEach(checks -> found.addAll(checks.ofNode(node)));
        if (options.cluster() != null) {
            found.addAll(SavedCopyChecks.check(node, files, options.data()));
        }
        found.addAll(exposure.check(node, anonymousHasRights()));
        found.addAll(PrefixChecks.ofRights(served.users().known().table().all()));
        long fileBytes =
                stores.stream().mapToLong(store -> store.stats().fileBytes()).sum();
        NodeFacts facts = machine.measure(node, fileBytes, syncs.nanos());
        found.addAll(MachineChecks.check(facts, exposure.onNetwork(), options.maxConnections()));
        return new FindingsReport(found, List.of(facts), List.of());
    }

    private boolean anonymousHasRights() {
        UserTable users = served.users().known().table();
        return served.users().awaited() == null
                && !(options.closedWithoutUsers() && users.isEmpty())
                && (users.anonymous().has(Right.Kind.READ) || users.anonymous().has(Right.Kind.WRITE));
    }
}
