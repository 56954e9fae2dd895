package dev.varve.sharding.jobs;

import dev.varve.replication.node.NodeHost;
import dev.varve.replication.node.ShardReplica;
import dev.varve.replication.rpc.Tasks;
import dev.varve.sequencer.CommandRights;
import dev.varve.sequencer.Sender;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sequencer.users.Users;
import dev.varve.sharding.catalogue.MapKeeper;
import dev.varve.sharding.replicas.ShardHost;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoreException.Kind;
import dev.varve.storage.io.Environment;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * The part that every node has in jobs. It answers the questions and orders of the root's leader, and gives each
 * replica of the root its {@link ShardJobs}. Thread-safe.
 */
public final class JobHandlers {

    private final ShardHost host;
    private final MapKeeper keeper;
    private final Survey survey;

    /** Belongs to the last replica of the root that has started. */
    private volatile @Nullable ShardJobs jobs;

    /** @param zone that of the node, or empty */
    @SuppressWarnings("exports") // Environment is exported to the modules that use this package.
    public JobHandlers(ShardHost host, MapKeeper keeper, Environment environment, String zone, JobListener listener) {
        this.host = host;
        this.keeper = keeper;
        this.survey = new Survey(host, keeper, environment, zone, () -> jobs);
        Tasks tasks = host.peers().tasks();
        OrderHandler orders = new OrderHandler(host, keeper, environment.ticker());
        host.nodeHost().serve(Order.CALL, tasks.handlingOnDisk(orders::carryOut));
        host.nodeHost().serve(Order.UNSPLIT_CALL, tasks.handlingOnDisk(orders::carryOut));
        host.nodeHost().serve(Request.CALL, tasks.handlingOnDisk(request -> {
            checkRights(request.sender());
            return Objects.requireNonNull(jobs).request(request);
        }));
        RangeSizes.serve(host);
        keeper.onChange(this::catalogueChanged);
        Lookout lookout = new Lookout(host.node(), listener);
        host.nodeHost().listen(new NodeHost.Listener() {
            @Override
            public void started(ShardReplica replica) {
                if (replica.shard() == Descriptor.ROOT) {
                    jobs = new ShardJobs(
                            host,
                            replica,
                            keeper,
                            survey,
                            environment.ticker(),
                            JobHandlers.this::checkRights,
                            listener,
                            lookout);
                    catalogueChanged();
                }
            }

            @Override
            public void ended(ShardReplica replica) {
                ShardJobs present = jobs;
                if (replica.shard() == Descriptor.ROOT && present != null) {
                    present.stop();
                }
            }
        });
    }

    private void catalogueChanged() {
        ShardJobs present = jobs;
        if (present != null && keeper.catalogue().isEnabled()) {
            present.start();
        }
    }

    public Survey survey() {
        return survey;
    }

    /** Throws unless a sender may administer the cluster. May wait for the disk. */
    public void checkRights(Sender sender) {
        ShardReplica root = Survey.root(host);
        Users users = host.users();
        if (Request.isSystem(sender)) {
            return;
        } else if (users == null || sender.usersRevision() > root.store().revision()) {
            throw new StoreException(Kind.NO_LEADER, "the node does not know all users yet; nothing was changed");
        }
        StoreException refusal = CommandRights.administration(users.find(sender.user(), sender.secretId()));
        if (refusal != null) {
            throw refusal;
        }
    }
}
