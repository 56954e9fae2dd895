package dev.varve.sharding.jobs;

import dev.varve.replication.rpc.Tasks;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sharding.balance.Balancer;
import dev.varve.sharding.balance.ClusterPicture;
import dev.varve.sharding.balance.Places;
import dev.varve.sharding.balance.Plan;
import dev.varve.sharding.balance.Rule;
import dev.varve.sharding.balance.Trends;
import dev.varve.sharding.catalogue.Catalogue;
import dev.varve.sharding.catalogue.Job;
import dev.varve.sharding.jobs.Request.Wish;
import dev.varve.sharding.replicas.ShardHost;
import dev.varve.storage.KeyRange;
import dev.varve.storage.StoreException;
import dev.varve.storage.io.Ticker;
import java.time.Duration;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs the {@link Balancer} in one term of the root's leader, and begins its steps. A job passes the same
 * {@link RequestCheck} as that of an operator. A step that fails is dropped, and a later plan has it again. Used by the
 * thread of {@link ShardJobs}; any thread may ask for the {@link #report}.
 */
final class BalancerRun {

    private static final Logger logger = LoggerFactory.getLogger(BalancerRun.class);

    private static final Duration INTERVAL = Duration.ofSeconds(5);

    private final ShardHost host;
    private final Ticker ticker;
    private final Jobs jobs;
    private final BalancerMemory memory = new BalancerMemory();
    private final TrendWatch watch;

    /** The searches for the keys of splits, by shard. */
    private final Map<Integer, Search> searches = new HashMap<>();

    private CompletableFuture<?> voteChange = CompletableFuture.completedFuture(null);

    /** The node of that change. */
    private String voteNode = "";

    /** The catalogue after the last plan. Any change of it makes the next plan due. */
    private @Nullable Catalogue planned;

    private long dueNanos;
    private volatile BalancerReport report = BalancerReport.NONE;

    /** What the balancer needs of {@link ShardJobs}. */
    interface Jobs {
        Catalogue catalogue();

        /** Returns when the catalogue has the changes, or throws. */
        void write(List<Catalogue.Change> changes);

        CompletableFuture<byte[]> send(Order order);

        /** Takes the retired shards that are {@linkplain Places#inTheWay in the way} now. */
        void giveWay(Set<Integer> retired);
    }

    /** @param version that of the shard's descriptor at the start */
    private record Search(long version, CompletableFuture<byte[]> key) {}

    BalancerRun(ShardHost host, Ticker ticker, Jobs jobs) {
        this.host = host;
        this.ticker = ticker;
        this.jobs = jobs;
        this.watch = new TrendWatch(host.peers());
    }

    /** Returns the longest time between two plans. Short waits shorten it. */
    static Duration interval(Catalogue.Balancing settings) {
        return Collections.min(List.of(
                INTERVAL, settings.rest().dividedBy(2), settings.replaceAfter().dividedBy(2)));
    }

    BalancerReport report() {
        return report;
    }

    /** Returns the node whose vote is being changed, if there is one. It is no member of the root for a moment. */
    List<String> changingVotes() {
        return voteChange.isDone() ? List.of() : List.of(voteNode);
    }

    /**
     * Takes note of a survey, and makes a plan if one is due.
     *
     * @param changesVote true if a vote was being changed when the survey began. Its voters may then be out of date
     */
    void round(Picture picture, boolean changesVote) {
        List<Catalogue.Change> removed = jobs.catalogue().drained().stream()
                .filter(node -> !picture.nodes().contains(node)
                        && host.nodeHost().members().isRemoved(node))
                .<Catalogue.Change>map(node -> new Catalogue.Drained(node, false))
                .toList();
        if (!removed.isEmpty()) { // A later node may have the same name.
            jobs.write(removed);
        }
        Catalogue catalogue = jobs.catalogue();
        NodeReport.Replica root = picture.replica(host.node(), Descriptor.ROOT);
        long now = ticker.nanos();
        memory.observe(catalogue, picture, now);
        boolean hasNewLoad = watch.observe(catalogue, picture, now);
        boolean isDue = !catalogue.equals(planned)
                || hasNewLoad
                || now - dueNanos >= 0
                || searches.values().stream().anyMatch(search -> search.key.isDone());
        Job ofRoot = catalogue.jobOf(Descriptor.ROOT);
        if (isDue && root != null && ofRoot == null && catalogue.isEnabled()) {
            boolean rootChanges = changesVote || host.nodeHost().members().admitsNode();
            ClusterPicture cluster = memory.picture(
                    catalogue, picture, root, rootChanges, host.nodeHost().members()::staysLearner);
            jobs.giveWay(Places.inTheWay(cluster));
            plan(cluster, watch.trends(cluster, catalogue, now), picture);
            planned = jobs.catalogue();
            dueNanos = now + interval(catalogue.balancing()).toNanos();
        }
    }

    private void plan(ClusterPicture cluster, Trends trends, Picture picture) {
        Plan plan = Balancer.plan(cluster, trends.withOldArchiver(ArchiverLevels.stoppedByMerge(host)));
        publish(cluster, plan);
        Map<Integer, Search> ended = new HashMap<>(searches);
        ended.values().removeIf(search -> !search.key.isDone());
        searches.keySet().removeAll(ended.keySet());
        for (Plan.Step step : plan.steps()) {
            if (step.rule() == Rule.LEADERS && !watch.hasLooked()) {
                continue; // It could undo a transfer that an earlier leader has made for the load.
            }
            List<Catalogue.Change> changes = List.of();
            try {
                changes = begin(step, picture, ended.get(step.shard()));
            } catch (StoreException e) {
                logger.debug("the balancer cannot {} now: {}", step.describe(), e.getMessage());
            }
            if (!changes.isEmpty()) {
                jobs.write(changes);
            }
        }
    }

    private void publish(ClusterPicture cluster, Plan plan) {
        Map<String, BalancerReport.Silent> silent = new HashMap<>();
        for (ClusterPicture.Node node : cluster.nodes()) {
            Duration silence = node.silence();
            if (silence != null) {
                silent.put(node.name(), new BalancerReport.Silent(silence, node.zone()));
            }
        }
        report = new BalancerReport(cluster.splitBytes(), cluster.emptyShards().size(), plan.obstacles(), silent);
    }

    /** Returns the row of the job for a step, or none if the step is no job, or none yet. */
    private List<Catalogue.Change> begin(Plan.Step step, Picture picture, @Nullable Search ended) {
        switch (step) {
            case Plan.Move move -> {
                return check(step, new Wish.Move(move.shard(), move.from(), move.to()), picture);
            }
            case Plan.Split split -> {
                KeyRange keys = split.childKeys();
                return keys == null
                        ? split(split, picture, ended)
                        : check(step, new Wish.SplitAt(Descriptor.start(keys)), picture);
            }
            case Plan.Merge merge -> {
                return check(step, new Wish.Merge(merge.shard(), merge.source()), picture);
            }
            case Plan.Lead lead -> {
                memory.transferred(lead.shard(), picture.nowMicros());
                var _ = logged(step, jobs.send(new Order.Transfer(lead.from(), lead.shard(), lead.to())));
            }
            case Plan.Vote vote -> {
                voteNode = vote.node();
                voteChange = logged(
                        step, Tasks.future(done -> host.nodeHost().members().setVote(vote.node(), vote.votes(), done)));
            }
        }
        return List.of();
    }

    private List<Catalogue.Change> check(Plan.Step step, Wish wish, Picture picture) {
        return RequestCheck.ofBalancer(step, wish, jobs.catalogue(), picture).changes();
    }

    private static CompletableFuture<?> logged(Plan.Step step, CompletableFuture<?> change) {
        logger.info(
                "the balancer's rule '{}' will {}{}",
                step.rule().label(),
                step.describe(),
                step.reason().isEmpty() ? "" : ": " + step.reason());
        return change.whenComplete((_, failure) -> {
            if (failure != null) {
                logger.info(
                        "the balancer could not {}: {}",
                        step.describe(),
                        Tasks.reason(failure).getMessage());
            }
        });
    }

    /** The first plan that has a split asks the leader for a key, and the next one begins the job. */
    private List<Catalogue.Change> split(Plan.Split split, Picture picture, @Nullable Search ended) {
        int shard = split.shard();
        Catalogue catalogue = jobs.catalogue();
        Catalogue.Listed row = catalogue.listed(shard);
        if (row == null || searches.containsKey(shard)) {
            return List.of();
        } else if (ended == null || ended.version != row.descriptor().version()) {
            Order order = RequestCheck.ofBalancer(split, new Wish.Split(shard), catalogue, picture)
                    .chooseKey(shard);
            searches.put(shard, new Search(row.descriptor().version(), jobs.send(order)));
            return List.of();
        }
        byte[] key;
        try {
            key = ended.key.join();
        } catch (CompletionException e) {
            StoreException reason = Tasks.reason(e);
            if (reason.kind() == StoreException.Kind.INVALID_ARGUMENT) {
                memory.foundNoKey(shard, picture.nowMicros());
            }
            throw reason;
        }
        return check(split, new Wish.SplitAt(key), picture);
    }
}
