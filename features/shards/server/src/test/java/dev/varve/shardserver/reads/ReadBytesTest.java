package dev.varve.shardserver.reads;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.protocol.ShownKey;
import dev.varve.protocol.SpaceUsage;
import dev.varve.replication.messages.BodyReader;
import dev.varve.replication.messages.BodyWriter;
import dev.varve.replication.node.ServedStore;
import dev.varve.replication.node.ShardReplica;
import dev.varve.replication.node.StandaloneStore;
import dev.varve.replication.rpc.Empty;
import dev.varve.sequencer.Consistency;
import dev.varve.sequencer.Sender;
import dev.varve.sequencer.operations.CollectionTypes;
import dev.varve.sequencer.operations.KeyType;
import dev.varve.sequencer.operations.Operation;
import dev.varve.sequencer.operations.Result;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sequencer.shards.WrongShard;
import dev.varve.sequencer.sharing.FairBudget;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.service.ItemsQuery;
import dev.varve.service.ItemsReader;
import dev.varve.service.ReadPool;
import dev.varve.service.ReadTerms;
import dev.varve.service.RevisionToken;
import dev.varve.service.ServiceException;
import dev.varve.service.counts.KeyCount;
import dev.varve.service.counts.KeySpread;
import dev.varve.service.keys.KeyValueService;
import dev.varve.service.keys.SpaceQuery;
import dev.varve.sharding.protocol.TwoRounds.Mark;
import dev.varve.sharding.protocol.TwoRounds.Shown;
import dev.varve.sharding.protocol.TwoRounds.Wanted;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Order;
import dev.varve.storage.Snapshot;
import dev.varve.storage.Store;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.Stored;
import dev.varve.storage.StoredKeys;
import dev.varve.testkit.GoldenFile;
import java.io.IOException;
import java.lang.reflect.Proxy;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Function;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Pins the messages of reads. Released nodes read and write these bytes, so no line of the golden file changes. */
class ReadBytesTest {

    private static final List<KeyRange> RANGES =
            List.of(new KeyRange(null, bytes("b")), new KeyRange(bytes("c"), null));
    private static final ReadTerms TERMS = new ReadTerms(Consistency.LINEARIZABLE, null, null, 0);
    private static final long LEASE = 7;

    private final StringBuilder lines = new StringBuilder();
    private ServedStore served;
    private ShardReads reads;

    @BeforeEach
    void open(@TempDir Path data) {
        served = new StandaloneStore(Store.open(data, StoreOptions.defaults()), "a", Runnable::run);
        reads = new ShardReads(
                new KeyValueService(served, new ReadPool(Runnable::run, 1)).root(), 1, new FairBudget(0, 0));
    }

    @AfterEach
    void close() {
        served.close();
    }

    @Test
    void theBytesAreThoseThatReleasedNodesKnow() throws IOException {
        headsAndFailures();
        keyQuestions();
        shardQuestions();
        pagesAndLeases();
        GoldenFile.compare("shard-reads.txt", lines.toString());
        assertThat(List.of(ReadCodec.READ.number(), ReadCodec.PAGE.number(), ReadCodec.LEASE.number()))
                .containsExactly(100, 101, 102);
    }

    private void headsAndFailures() {
        for (Consistency each : List.of(Consistency.LINEARIZABLE, Consistency.LEASE, Consistency.STALE)) {
            Sender sender = new Sender("u", 2, 3, each == Consistency.STALE ? Tenant.connection(4) : Tenant.user("u"));
            ReadTerms terms = new ReadTerms(each, null, null, TimeUnit.SECONDS.toNanos(5));
            byte[] head = ReadCodec.head(sender, terms, 0, 6).bytes();
            note("head " + each, head);
            assertThat(ReadCodec.head(new BodyReader(head), 0)).isEqualTo(new ReadCodec.Head(sender, terms, 6));
        }
        Function<RuntimeException, byte[]> failures =
                requireNonNull(ReadCodec.READ.answer().failures());
        note("moved", failures.apply(WrongShard.failure(Descriptor.UNSHARDED)));
        note("memory", failures.apply(ReadCodec.notGranted(9)));
        note("failure", failures.apply(new ServiceException(ServiceException.Kind.NO_LEADER, "why")));
    }

    private void keyQuestions() {
        byte[] key = bytes("k");
        Function<BodyReader, Question> value = in -> KeyQuestion.Value.read(in, request());
        question("value", new KeyQuestion.Value(key, false, null, request()), value);
        question("value known", new KeyQuestion.Value(key, true, new RevisionToken(1, 2), request()), value);
        Function<ReplicaRequest, KeyQuestion> ofValue = reader -> new KeyQuestion.Value(key, false, null, reader);
        answer("value found", ofValue, reader -> reader.value(bytes("v"), 1, 2, 3, 4));
        answer("value length", ofValue, reader -> reader.length(5, 1, 2, 3, 4));
        answer("value unchanged", ofValue, reader -> reader.unchanged(1, -1));
        answer("value absent", ofValue, ReplicaRequest::absent);

        List<Operation> gets = List.of(new Operation.Get(key), new Operation.Get(bytes("l")));
        question(
                "operations",
                new KeyQuestion.Operations(gets, false, request()),
                in -> KeyQuestion.Operations.read(in, null, request()));
        ReplicaRequest results = request();
        results.lookedUp(1, 2);
        results.results(List.of(
                new Result(null, 3, bytes("v"), KeyType.STRING),
                new Result(Result.Failure.SEND_AGAIN, 4, null, KeyType.HASH)));
        note("operations result", results.answer.join());
        BodyReader lacksScript = ReadCodec.answer(results.answer.join()).result();
        assertThat(new KeyQuestion.Operations(gets, false, request()).tell(lacksScript))
                .isFalse();

        ItemsQuery query = new ItemsQuery(key, bytes("p"), 3, true, false);
        question(
                "items",
                new KeyQuestion.Items(CollectionTypes.NONE, query, request()),
                in -> KeyQuestion.Items.read(in, CollectionTypes.NONE, request()));
        ItemsReader.Page page = new ItemsReader.Page(
                key, KeyType.HASH, 1, new RevisionToken(2, 3), 4, List.of(List.of(bytes("f"), bytes("v"))), bytes("n"));
        answer(
                "items found",
                reader -> new KeyQuestion.Items(CollectionTypes.NONE, query, reader),
                reader -> reader.items(page, 5, 6));
        answer(
                "items absent",
                reader -> new KeyQuestion.Items(CollectionTypes.NONE, query, reader),
                ReplicaRequest::absent);
    }

    private void shardQuestions() {
        question(
                "snapshot",
                ShardQuestion.snapshot(
                        reads, Tenant.SYSTEM, RANGES, ShardSnapshot.Use.SCAN, ShardQuestion.UNLOCKED, 2, 0));
        ShardSnapshot snapshot = new ShardSnapshot(
                RANGES, served.replica().store().reader().newest(), null, () -> {}, null, 3, true, 4, 5, 0);
        note("snapshot result", written(out -> snapshot.write(out, LEASE, 0)));
        both("raise", ShardQuestion.raise(RANGES, 2), Empty.EMPTY);
        both("count", ShardQuestion.estimate(RANGES), new KeyCount(1, 2));
        question(
                "counted snapshot",
                ShardQuestion.snapshot(reads, Tenant.SYSTEM, RANGES, ShardSnapshot.Use.COUNT, 1, 2, 0));
        both("count of a snapshot", ShardQuestion.countOf(7), new KeyCount(1, 2));
        both("time of a snapshot", ShardQuestion.timeOf(7), 3L);
        SpaceUsage.Child child = new SpaceUsage.Child(ShownKey.of(bytes("n")), true, 4, 5, false);
        both(
                "space",
                ShardQuestion.space(RANGES.getFirst(), new SpaceQuery(bytes("p"), bytes("/"), 3, 0, () -> false)),
                new SpaceUsage(1, 2, true, false, 3, List.of(child)));
        Mark mark = new Mark(1, 2, 3);
        both(
                "round one",
                ShardQuestion.roundOne(List.of(new Wanted(bytes("k"), 1), new Wanted(bytes("l"), -1)), 2, false),
                new Shown(mark, 4, Arrays.asList(null, new Stored(5, 6, true, 1, bytes("v")))));
        both("round two", ShardQuestion.roundTwo(List.of(bytes("k")), mark), true);
        both("spread", ShardQuestion.spread(RANGES), new KeySpread(List.of(new KeySpread.Stretch(bytes("k"), 2))));
    }

    private void pagesAndLeases() {
        byte[] page =
                new RemoteSnapshot.Query(false, new KeyRange(bytes("k"), null), Order.DESCENDING, -1, 32).encode(LEASE);
        note("page", page);
        note("page of a row", RemoteSnapshot.Query.ofOne(true, bytes("r"), 3).encode(LEASE));
        Store store = served.replica().store();
        store.put(bytes("k"), bytes("v"));
        try (Snapshot snapshot = store.snapshot()) {
            BodyReader in = new BodyReader(page);
            assertThat(in.i64()).isEqualTo(LEASE);
            ReplicaRequest request = request();
            RemoteSnapshot.answer(request, StoredKeys.of(snapshot), in);
            note("page result", request.answer.join());
        }
        note("lease", RemoteSnapshot.encodeLease(LEASE, true));
        note("lease result", ReadCodec.done(0, 0, 0).bytes());
    }

    // ---- Each of these also reads its bytes, and writes them again ----

    private void question(String name, Question question, Function<BodyReader, Question> reader) {
        byte[] bytes = written(question::write);
        note(name, bytes);
        Question received = reader.apply(new BodyReader(Arrays.copyOfRange(bytes, 1, bytes.length)));
        assertThat(written(received::write)).as(name).isEqualTo(bytes);
    }

    private void question(String name, ShardQuestion<?> question) {
        int kind = written(question::write)[0];
        question(name, question, in -> requireNonNull(ShardQuestion.read(kind, in, reads, Tenant.SYSTEM, TERMS)));
    }

    private <A> void both(String name, ShardQuestion<A> question, A result) {
        question(name, question);
        byte[] bytes = written(out -> question.writer().accept(result, out));
        note(name + " result", bytes);
        A received = question.reader().apply(new BodyReader(bytes), new ShardQuestion.Origin(1, "b"));
        assertThat(written(out -> question.writer().accept(received, out)))
                .as(name)
                .isEqualTo(bytes);
    }

    private void answer(String name, Function<ReplicaRequest, KeyQuestion> question, Consumer<ReplicaRequest> answer) {
        ReplicaRequest first = request();
        answer.accept(first);
        note(name, first.answer.join());
        ReplicaRequest second = request();
        assertThat(question.apply(second)
                        .tell(ReadCodec.answer(first.answer.join()).result()))
                .isTrue();
        assertThat(second.answer.join()).as(name).isEqualTo(first.answer.join());
    }

    /** Returns a request to a replica that has seen revision 2 of the users. */
    private ReplicaRequest request() {
        Object replica = Proxy.newProxyInstance(
                getClass().getClassLoader(),
                new Class<?>[] {ShardReplica.class},
                (_, method, _) -> switch (method.getName()) {
                    case "store" -> served.replica().store();
                    case "level" -> served.replica().level();
                    default -> 2L;
                });
        return new ReplicaRequest(reads, (ShardReplica) replica, Tenant.SYSTEM, 0);
    }

    private static byte[] written(Consumer<BodyWriter> writer) {
        BodyWriter out = new BodyWriter(0);
        writer.accept(out);
        return out.bytes();
    }

    private void note(String name, byte[] bytes) {
        lines.append((name + ": " + HexFormat.of().formatHex(bytes)).strip()).append('\n');
    }

    private static byte[] bytes(String text) {
        return text.getBytes(UTF_8);
    }
}
