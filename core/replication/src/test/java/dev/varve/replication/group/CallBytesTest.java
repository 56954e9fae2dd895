package dev.varve.replication.group;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.replication.levels.LevelRaising;
import dev.varve.replication.levels.LevelRequests;
import dev.varve.replication.levels.ValueLimitRaising;
import dev.varve.replication.messages.UserCodec;
import dev.varve.replication.reconfiguration.MemberChange;
import dev.varve.replication.reconfiguration.Membership;
import dev.varve.replication.rpc.Codec;
import dev.varve.replication.rpc.Empty;
import dev.varve.replication.rpc.Rpc;
import dev.varve.replication.scans.CursorQuestions;
import dev.varve.replication.users.ClusterUsers;
import dev.varve.replication.users.SecretQuestions;
import dev.varve.sequencer.Outcome;
import dev.varve.sequencer.Sender;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.sequencer.users.SettingChange;
import dev.varve.sequencer.users.UserOutcome;
import dev.varve.storage.StoreException;
import dev.varve.testkit.GoldenFile;
import java.io.IOException;
import java.util.HexFormat;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** Pins the messages of members, users and levels. Releases have these bytes, so no line of the file changes. */
class CallBytesTest {

    private static final Sender SENDER = new Sender("u", 2, 3);

    private final StringBuilder lines = new StringBuilder();

    @Test
    void theBytesAreThoseThatReleasedNodesKnow() throws IOException {
        request("change", Membership.CALL, new Membership.Request(MemberChange.REMOVE, "c", SENDER));
        request(
                "transfer to any node",
                Membership.CALL,
                new Membership.Request(MemberChange.TRANSFER, "", Sender.ANONYMOUS));
        failure("change refused", Membership.CALL, "the node does not lead its cluster yet; nothing was changed");
        request("level", LevelRequests.CALL, new LevelRequests.Request(7, false));
        request("level of a shard", LevelRequests.CALL, new LevelRequests.Request(9, true));
        answer("level raised", LevelRequests.CALL, new Outcome.Committed(0));
        request("question for the level", LevelRaising.STATUS, Empty.EMPTY);
        request(
                "users",
                ClusterUsers.CALL,
                new UserCodec.Forwarded(SENDER, new SettingChange.Remove("v", SettingChange.Guard.NONE)));
        answer("users changed", ClusterUsers.CALL, UserOutcome.changed(5, null));
        failure("users failed", ClusterUsers.CALL, "no");
        request("time", TimeRounds.CALL, Empty.EMPTY);
        answer("time logged", TimeRounds.CALL, Empty.EMPTY);
        request("applied", AppliedQuestions.CALL, new AppliedQuestions.Question(5, 100));
        answer("has applied", AppliedQuestions.CALL, true);
        request("secrets", SecretQuestions.CALL, List.of(3L, 4L));
        answer("uses of secrets", SecretQuestions.CALL, List.of(9L, 0L, 0L));
        request("cursor", CursorQuestions.CALL, new CursorQuestions.Question(6, "u"));
        answer("unknown cursor", CursorQuestions.CALL, Optional.empty());
        answer("key of a cursor", CursorQuestions.CALL, Optional.of(new byte[] {'k'}));
        answer("capacity for values", ValueLimitRaising.CAPACITY, 24 << 20);
        request("limit for values", ValueLimitRaising.RAISE, 9 << 20);
        answer("limit for values raised", ValueLimitRaising.RAISE, 24 << 20);
        request("turn", ForwardingTurns.CALL, new ForwardingTurns.Request("a/1", 10 << 20, true, Tenant.user("u")));
        answer("turn begun", ForwardingTurns.CALL, Empty.EMPTY);
        GoldenFile.compare("calls.txt", lines.toString());
    }

    private <Q> void request(String name, Rpc<Q, ?> rpc, Q request) {
        note(name, rpc, bytes(rpc.request(), request));
    }

    private <A> void answer(String name, Rpc<?, A> rpc, A answer) {
        note(name, rpc, bytes(rpc.answer(), answer));
    }

    private void failure(String name, Rpc<?, ?> rpc, String message) {
        StoreException failure = new StoreException(StoreException.Kind.NO_LEADER, message);
        note(name, rpc, requireNonNull(rpc.answer().failures()).apply(failure));
    }

    private static <T> byte[] bytes(Codec<T> codec, T value) {
        byte[] bytes = codec.encoder().apply(value);
        assertThat(codec.encoder().apply(codec.decoder().apply(bytes))).isEqualTo(bytes);
        return bytes;
    }

    private void note(String name, Rpc<?, ?> rpc, byte[] bytes) {
        lines.append("%s: %d %s"
                        .formatted(name, rpc.number(), HexFormat.of().formatHex(bytes))
                        .strip())
                .append('\n');
    }
}
