package dev.varve.sharding.jobs;

import static dev.varve.sharding.jobs.Scene.bytes;
import static java.util.Objects.requireNonNull;

import dev.varve.replication.rpc.Codec;
import dev.varve.replication.rpc.Empty;
import dev.varve.replication.rpc.Rpc;
import dev.varve.sequencer.Sender;
import dev.varve.sequencer.shards.Intake;
import dev.varve.sequencer.shards.MergePlan;
import dev.varve.sharding.balance.LoadReport;
import dev.varve.sharding.catalogue.Catalogue;
import dev.varve.sharding.jobs.Request.Wish;
import dev.varve.sharding.replicas.ShardUsers;
import dev.varve.storage.KeyRange;
import dev.varve.storage.StoreException;
import dev.varve.testkit.GoldenFile;
import java.io.IOException;
import java.time.Duration;
import java.util.HexFormat;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Pins the messages of jobs. Released nodes read and write these bytes, so no line of the golden file changes. */
class JobBytesTest {

    private final StringBuilder lines = new StringBuilder();

    @Test
    void theBytesAreThoseThatReleasedNodesKnow() throws IOException {
        for (Wish wish : List.of(
                new Wish.Enable(3, true),
                new Wish.Recover(new Catalogue.Listed(Scene.FIRST, List.of("a:2"), 4)),
                new Wish.SplitAt(bytes("m")),
                new Wish.Split(7),
                new Wish.Balance(new BalancerChange(true, 1L << 30, Duration.ofSeconds(5), null)),
                new Wish.Drain("b", true),
                new Wish.Cancel(9),
                new Wish.Move(7, "a", null),
                new Wish.Keep(bytes("p/"), true))) {
            Request request = new Request(5, true, new Sender("u", 2, 3), wish);
            note("request " + wish.getClass().getSimpleName(), Request.CALL, request);
        }
        for (Order order : List.of(
                new Order.Flush("a", 7),
                new Order.ChooseKey("a", 7, 2, List.of(bytes("p/"))),
                new Order.Split("a", 7, 3, bytes("m"), 8),
                new Order.ConfirmUnsplit("a", 7, 3),
                new Order.Trim("a", 7, 3),
                new Order.SetVoters("a", 7, List.of("a:1"), List.of("a:1", "b:1")),
                new Order.Create("a", 7, "b"),
                new Order.Delete("a", 7, "a:1"),
                new Order.Transfer("a", 7, "b"),
                new Order.Recover("a", 7, 1, "a:1", "a:2"))) {
            note("order " + order.getClass().getSimpleName(), order.message(), order);
        }
        note("question for a report", Survey.REPORT, Empty.EMPTY);
        NodeReport report = requireNonNull(Scene.sharded().picture().reports().get("a"));
        note("report", Survey.REPORT.number(), Survey.REPORT.answer().encoder().apply(report.encode()));
        Codec<byte[]> answer = Order.CALL.answer();
        note("answer", Order.CALL.number(), answer.encoder().apply(bytes("m")));
        StoreException busy = new StoreException(StoreException.Kind.OVERLOADED, "busy");
        note("failure", Order.CALL.number(), requireNonNull(answer.failures()).apply(busy));
        GoldenFile.compare("jobs.txt", lines.toString());
    }

    @Test
    void theMessagesOfMergesKeepTheirBytes() throws IOException {
        note("request Merge", Request.CALL, new Request(5, true, new Sender("u", 2, 3), new Wish.Merge(7, 8)));
        MergePlan plan = new MergePlan(4, 9, 2, Scene.FIRST, 1);
        for (Order order : List.of(
                new Order.Merge("a", 7, Order.Merge.Verb.OPEN, plan),
                new Order.MergeRevision("a", 9),
                new Order.FinishMerge("a", 1, 9, 77),
                new Order.Release("a", 7, true))) {
            note("order " + order.getClass().getSimpleName(), order.message(), order);
        }
        Scene scene = Scene.sharded();
        scene.replica("a", 1).intake = new Intake(plan, true, Intake.Position.START, 5, 1);
        NodeReport report = requireNonNull(scene.picture().reports().get("a"));
        note("report", Survey.REPORT.number(), Survey.REPORT.answer().encoder().apply(report.encode()));
        GoldenFile.compare("merge-jobs.txt", lines.toString());
    }

    @Test
    void theMessagesOfTheBalancerKeepTheirBytes() throws IOException {
        note("question for the load", LoadMeter.CALL, List.of(7, 8));
        LoadReport load = new LoadReport(60_000, List.of(new LoadReport.Shard(7, 900, 5, List.of(bytes("m")))));
        note("load", LoadMeter.CALL.number(), LoadMeter.CALL.answer().encoder().apply(load));
        note("question for a size", RangeSizes.CALL, KeyRange.atLeast(bytes("m")));
        note(
                "size",
                RangeSizes.CALL.number(),
                RangeSizes.CALL.answer().encoder().apply(77L));
        GoldenFile.compare("balancer.txt", lines.toString());
    }

    @Test
    void theMessagesAboutUsersKeepTheirBytes() throws IOException {
        note("users of a shard", ShardUsers.WRITE, new ShardUsers.Request(5, 0));
        note("users of a child", ShardUsers.WRITE_FOR_CHILD, new ShardUsers.Request(5, 8));
        GoldenFile.compare("users.txt", lines.toString());
    }

    private <Q> void note(String name, Rpc<Q, ?> rpc, Q request) {
        note(name, rpc.number(), rpc.request().encoder().apply(request));
    }

    private void note(String name, int number, byte[] bytes) {
        lines.append("%s: %d %s"
                        .formatted(name, number, HexFormat.of().formatHex(bytes))
                        .strip())
                .append('\n');
    }
}
