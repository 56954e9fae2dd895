package dev.varve.server;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.redisserver.resp.RedisSocket;
import dev.varve.storage.memory.Account;
import dev.varve.storage.memory.Allocator;
import dev.varve.storage.memory.Purpose;
import dev.varve.testkit.Eventually;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** A large message reaches a node without a replica only with memory on both nodes. */
@Tag("proof")
@Timeout(180)
class ShardedPageMemoryTest {

    private static final int MESSAGE_BYTES = 3 << 20;

    private static Account fill(Allocator allocator, Purpose purpose) {
        Account account = allocator.open(purpose);
        account.adopt((purpose == Purpose.WORK ? allocator.clientBytes() : allocator.sureBytes(purpose)) - (1 << 20));
        return account;
    }

    @Test
    void aLargeMessageWaitsForThePageOnBothNodesAndThenForItsOwnMemory(@TempDir Path directory) throws IOException {
        try (ShardedCluster cluster = ShardedCluster.start(directory, 4, "m")) {
            int shard = cluster.shardOf("news");
            String reader = cluster.without(shard);
            Allocator receiver = Accounts.of(cluster.server(reader));
            List<Allocator> senders = cluster.nodesOf(shard).stream()
                    .map(node -> Accounts.of(cluster.server(node)))
                    .toList();
            try (RedisSocket subscriber = cluster.redis(reader);
                    RedisSocket publisher = cluster.redis(cluster.leader(shard));
                    Account requests = fill(receiver, Purpose.REQUEST)) {
                subscriber.call("SUBSCRIBE", "news");
                List<Account> others;
                try (Account _ = fill(receiver, Purpose.WORK)) {
                    assertThat(publisher.call("PUBLISH", "news", "x".repeat(MESSAGE_BYTES)))
                            .startsWith(":");
                    Eventually.until("the page waits on the receiver", () -> receiver.isWanted(Purpose.WORK));
                    others = senders.stream()
                            .map(sender -> fill(sender, Purpose.WORK))
                            .toList();
                }
                try {
                    for (Allocator sender : senders) {
                        Eventually.until("each replica waits in its turn", () -> sender.isWanted(Purpose.WORK));
                    }
                } finally {
                    others.forEach(Account::close);
                }
                Eventually.until("the message waits", () -> receiver.isWanted(Purpose.REQUEST));
                requests.release(requests.heldBytes());

                assertThat(subscriber.reply().length()).isGreaterThan(MESSAGE_BYTES);
                assertThat(publisher.call("PUBLISH", "news", "last")).startsWith(":");
                assertThat(subscriber.reply()).endsWith("last");
            }
        }
    }
}
