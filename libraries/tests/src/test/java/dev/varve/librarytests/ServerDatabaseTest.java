package dev.varve.librarytests;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.client.Change;
import dev.varve.client.ClientOptions;
import dev.varve.client.CollectionPart;
import dev.varve.client.ConditionFailedException;
import dev.varve.client.Entry;
import dev.varve.client.PutOptions;
import dev.varve.client.RangeQuery;
import dev.varve.client.RangeReader;
import dev.varve.client.ReadResult;
import dev.varve.client.ToolClient;
import dev.varve.client.VarveClient;
import dev.varve.client.Watch;
import dev.varve.client.WriteBatch;
import dev.varve.database.Codec;
import dev.varve.database.Database;
import dev.varve.database.DatabaseException.Kind;
import dev.varve.database.Key;
import dev.varve.database.Range;
import dev.varve.database.Table;
import dev.varve.examples.Tickets;
import dev.varve.protocol.NewSecret;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.InstantSource;
import java.util.List;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The contract on a server, the requests of the database, and the calls of the client that they consist of. */
class ServerDatabaseTest extends DatabaseContract {

    private static final byte[] A = bytes("t/a");
    private static final byte[] B = bytes("t/ab");

    @Override
    TestStore start(Path directory) {
        return TestStore.server(directory);
    }

    private static byte[] bytes(String text) {
        return text.getBytes(UTF_8);
    }

    private void addOneToThreeRows(Database database) {
        database.transact(tx ->
                Stream.of(0, 1, 2).map(Key::of).forEach(key -> tx.put(left, key, tx.get(left, key) + 1)));
    }

    @Test
    void aTransactionThatReadsAndWritesThreeKeysTakesFourRequests() throws IOException {
        fill(3);
        try (Gateway gateway = new Gateway(store.urls());
                VarveClient client = VarveClient.connect(gateway.url())) {
            addOneToThreeRows(client.database());

            assertThat(gateway.paths).containsExactly("/v1/read", "/v1/read", "/v1/read", "/v1/batch");
        }
    }

    @Test
    void aPageOfFiftyTicketsTakesTwoRequests() throws IOException {
        Tickets writer = new Tickets(db, InstantSource.system());
        Threads.startAll(51, number -> writer.open("mail-" + number, "")).join();
        try (Gateway gateway = new Gateway(store.urls());
                VarveClient client = VarveClient.connect(gateway.url())) {
            Tickets reader = new Tickets(client.database(), InstantSource.system());

            assertThat(reader.after(Tickets.Status.OPEN, null, 50).tickets()).hasSize(50);
            assertThat(gateway.paths).hasSize(2);
        }
    }

    @Test
    void aTransactionWhoseAnswerIsLostTakesEffectOnce() throws IOException {
        fill(3);
        try (Gateway gateway = new Gateway(store.urls());
                VarveClient client = VarveClient.connect(gateway.url());
                VarveClient impatient = VarveClient.connect(
                        gateway.url(), ClientOptions.defaults().withRetryFor(Duration.ZERO))) {
            gateway.losesNextBatch.set(true);
            addOneToThreeRows(client.database());
            assertThat(db.page(left, Range.all(), 3).values()).containsExactly(1L, 2L, 3L);

            gateway.losesNextBatch.set(true);
            assertFails(Kind.OUTCOME_UNKNOWN, () -> addOneToThreeRows(impatient.database()));
            assertThat(db.page(left, Range.all(), 3).values()).containsExactly(2L, 3L, 4L);
        }
    }

    @Test
    void aLockWhoseAnswerIsLostIsReleased() throws IOException {
        try (Gateway gateway = new Gateway(store.urls());
                VarveClient impatient = VarveClient.connect(
                        gateway.url(), ClientOptions.defaults().withRetryFor(Duration.ZERO))) {
            gateway.losesNextBatch.set(true);

            assertFails(
                    Kind.OUTCOME_UNKNOWN,
                    () -> impatient.database().locks("t/locks").lock(ONE, HOUR));

            assertThat(db.get(locks.holders(), ONE)).isNull();
        }
    }

    @Test
    void aCollectionIsNoRowOnEitherStore(@TempDir Path directory) {
        Table<String> texts = db.table("t/texts", Codec.STRING);
        Consumer<Database> check = database -> {
            assertFails(Kind.REFUSED, () -> database.get(texts, ONE));
            assertFails(Kind.REFUSED, () -> database.page(texts, Range.all(), 1));
        };
        try (TestStore server = TestStore.server(directory);
                VarveClient client = VarveClient.connect(server.urls())) {
            client.write(new WriteBatch()
                    .put(new CollectionPart(texts.storedKey(ONE), "set", 0, List.of(List.of(A)), null)));
            check.accept(server.db());
        }
        try (TestStore embedded = TestStore.embedded(directory)) {
            check.accept(embedded.db());
        }
    }

    @Test
    void theNameOfATableServesInRights(@TempDir Path directory) {
        try (TestStore own = TestStore.server(directory);
                VarveClient admin = VarveClient.connect(own.urls())) {
            ToolClient tool = ToolClient.of(admin);
            tool.document("PUT", "/v1/users/app", null, """
                {"rights":[{"read":"t/left/"},{"write":"t/right/"}]}""");
            String secret = NewSecret.parse(tool.document("POST", "/v1/users/app/secrets", null, null)
                            .text())
                    .secret();
            try (VarveClient client =
                    VarveClient.connect(own.urls(), ClientOptions.defaults().withSecret(secret))) {
                Database app = client.database();
                own.db().put(left, ONE, 7L);

                app.transact(tx -> tx.put(
                        right,
                        ONE,
                        tx.get(left, ONE) + tx.stream(left, Range.all()).count()));

                assertThat(app.<Long>transactAndGet(tx -> tx.get(left, ONE) + tx.get(right, ONE)))
                        .isEqualTo(15);
                assertFails(Kind.REFUSED, () -> app.put(left, ONE, 0L));
                assertFails(Kind.REFUSED, () -> app.get(locks.holders(), ONE));
            }
        }
    }

    @Test
    void theClientReadsAtOneMomentAndWritesIfThatIsUnchanged() {
        try (VarveClient client = VarveClient.connect(store.urls())) {
            String written = client.write(new WriteBatch().put(A, A, HOUR).put(B, new byte[] {-1}))
                    .revision();

            ReadResult read = client.read(
                    List.of(bytes("t/none"), A),
                    List.of(
                            RangeQuery.prefix(A).withReverse().withLimit(1),
                            RangeQuery.between(A, A).withKeysOnly()));

            assertThat(read.entries().getFirst()).isNull();
            assertThat(read.entries().getLast().revision()).isEqualTo(written);
            assertThat(read.entries().getLast().ttl()).isPositive();
            assertThat(read.ranges().getFirst().entries().getFirst().value()).containsExactly(-1);
            assertThat(read.ranges().getFirst().next()).isEqualTo(B);
            assertThat(read.ranges().getLast().entries()).map(Entry::key).containsExactly(A);
            try (RangeReader reader = client.entriesWithRevisions(RangeQuery.prefix(A))) {
                assertThat(reader.nextEntry().revision()).isEqualTo(written);
            }
            WriteBatch check = new WriteBatch().ifUnchanged(A, read.revision()).ifPrefixUnchanged(A, read.revision());
            assertThat(client.write(check).revision()).isEmpty();
            client.delete(B);
            assertThatThrownBy(() -> client.write(check))
                    .isInstanceOfSatisfying(
                            ConditionFailedException.class,
                            e -> assertThat(e.condition()).isOne());
        }
    }

    @Test
    void theClientKeepsAnExpiryAndWatchesOneKey() {
        try (VarveClient client = VarveClient.connect(store.urls());
                Watch watch = client.watchKey(A, null)) {
            client.write(new WriteBatch().increment(B, 1, HOUR));
            String revision = client.put(A, A, PutOptions.defaults().withTtl(HOUR));
            client.put(A, B, PutOptions.onlyIfRevision(revision).keepingTtl());

            assertThat(Stream.of(A, B).map(client::getEntry).map(Entry::ttl)).doesNotContainNull();
            assertThat(((Change.Put) watch.next().changes().getFirst()).key()).isEqualTo(A);
        }
    }
}
