package dev.varve.redisserver.waits;

import dev.varve.redis.Audience;
import dev.varve.redis.Origin;
import dev.varve.redis.Publication;
import dev.varve.replication.messages.BodyReader;
import dev.varve.replication.messages.BodyWriter;
import dev.varve.replication.node.NodeHost;
import dev.varve.replication.node.ServedStore;
import dev.varve.replication.rpc.Tasks;
import dev.varve.sequencer.operations.KeyView;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.sequencer.users.ChannelRights;
import dev.varve.service.ReadPool;
import dev.varve.service.admin.Questions;
import dev.varve.storage.StoreException;
import dev.varve.storage.format.ClusterLevel;
import java.util.Arrays;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.IntConsumer;
import org.jspecify.annotations.Nullable;

/**
 * Counts the receivers of a message on this node, and on the {@link Origin} of a forwarded call.
 * {@code docs/formats/raft-messages.md} has the question with which it asks that node. Thread-safe.
 */
public final class ClusterAudience implements Audience {

    private static final long ANSWER_MILLIS = 2000;

    private final Channels channels;
    private final ServedStore served;
    private final Questions questions;
    private final ReadPool pool;

    /** The last question of a run, and its answer. A script may publish on one channel thousands of times. */
    private static final class Asked {
        byte[] question = {};
        long receivers;
    }

    /** Creates the audience, which answers the questions of other nodes from now on. */
    public static ClusterAudience of(Channels channels, ServedStore served, Questions questions, ReadPool pool) {
        ClusterAudience audience = new ClusterAudience(channels, served, questions, pool);
        questions.answer(Questions.Topic.RECEIVERS, audience::answer);
        return audience;
    }

    private ClusterAudience(Channels channels, ServedStore served, Questions questions, ReadPool pool) {
        this.channels = channels;
        this.served = served;
        this.questions = questions;
        this.pool = pool;
    }

    @Override
    public long receivers(Publication publication, IntConsumer spend) {
        return channels.audience().receivers(publication, spend);
    }

    @Override
    public @Nullable String originName() {
        return channels.subscribers() > 0 && served.replica().level() >= ClusterLevel.VERSION_0_7 ? node() : null;
    }

    private @Nullable String node() {
        NodeHost host = served.host();
        return host == null ? null : host.peers().node();
    }

    @Override
    public long receiversAt(Origin origin, Publication publication, KeyView view) {
        if (origin.node().equals(node())) {
            return 0;
        } else if (origin.receivers() != Origin.UNCOUNTED) {
            return origin.receivers();
        }
        byte[] question = question(publication, view.tenant().user());
        Asked last = view.shared(Asked.class, Asked::new);
        if (!Arrays.equals(question, last.question)) {
            view.spend(Integer.MAX_VALUE); // Only a thread of the read pool may wait.
            byte[] answer = Tasks.join(
                    questions.askOne(origin.node(), Questions.Topic.RECEIVERS, question, view.tenant(), ANSWER_MILLIS));
            if (answer.length == 0) {
                throw new StoreException(
                        StoreException.Kind.OVERLOADED,
                        "node '" + origin.node() + "' has not counted its subscribers in time; nothing was written");
            }
            last.question = question;
            last.receivers = new BodyReader(answer).i64();
        }
        return last.receivers;
    }

    private static byte[] question(Publication sent, String user) {
        return new BodyWriter(64)
                .text(user)
                .flag(sent.sharded())
                .i32(sent.scope())
                .shortBytes(sent.channel())
                .longBytes(ChannelRights.decidingPart(sent.channel(), sent.message()))
                .bytes();
    }

    private CompletionStage<byte[]> answer(byte[] question) {
        BodyReader in = new BodyReader(question);
        Tenant publisher = Tenant.user(in.text());
        boolean sharded = in.flag();
        int scope = in.i32();
        Publication sent = new Publication(in.shortBytes(), in.longBytes(), sharded, scope);
        CompletableFuture<byte[]> answer = new CompletableFuture<>();
        Runnable count = () -> answer.complete(
                new BodyWriter(Long.BYTES).i64(receivers(sent, _ -> {})).bytes());
        return pool.begin(publisher, count) ? answer : CompletableFuture.completedFuture(new byte[0]);
    }
}
