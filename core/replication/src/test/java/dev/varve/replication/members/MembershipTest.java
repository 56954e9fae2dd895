package dev.varve.replication.members;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.replication.messages.CommandCodec;
import dev.varve.replication.messages.MessageIds;
import dev.varve.replication.node.Outsider;
import dev.varve.replication.reconfiguration.MemberChange;
import dev.varve.replication.reconfiguration.Membership;
import dev.varve.sequencer.Outcome;
import dev.varve.sequencer.Sender;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoreException.Kind;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

/** Changes that another node, the leader, is asked for. */
class MembershipTest {

    private final AtomicInteger asked = new AtomicInteger();

    /** How the change ends if the leader fails it in these ways, one after the other, and then makes it. */
    private @Nullable StoreException change(MemberChange change, Kind... failures) throws Exception {
        Deque<Kind> left = new ArrayDeque<>(List.of(failures));
        asked.set(0);
        try (Outsider node = new Outsider()) {
            node.other().handle(MessageIds.CHANGE, (from, body, reply) -> {
                asked.incrementAndGet();
                Kind next = left.poll();
                reply.answer(CommandCodec.encode(
                        next == null
                                ? new Outcome.Committed(0)
                                : new Outcome.Failed(new StoreException(next, "as a test has it"))));
            });
            CompletableFuture<@Nullable StoreException> ended = new CompletableFuture<>();
            long end = System.nanoTime() + TimeUnit.SECONDS.toNanos(60);
            node.membership().change(new Membership.Request(change, "c", Sender.ANONYMOUS), end, ended::complete);
            return ended.get(60, TimeUnit.SECONDS);
        }
    }

    @Test
    void aChangeOfTheMembersWhoseOutcomeIsUnknownIsAskedForAgain() throws Exception {
        assertThat(change(MemberChange.REMOVE, Kind.OUTCOME_UNKNOWN, Kind.OVERLOADED, Kind.NO_LEADER))
                .isNull();
        assertThat(asked).hasValue(4);
    }

    @Test
    void whatIsRefusedIsNotAskedForAgain() throws Exception {
        assertThat(change(MemberChange.REMOVE, Kind.INVALID_ARGUMENT)).hasMessage("as a test has it");
        assertThat(change(MemberChange.ADD, Kind.OVERLOADED)).hasMessage("as a test has it");
        assertThat(asked).hasValue(1);
    }
}
