package dev.varve.service.keys;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.protocol.UserStatus;
import dev.varve.replication.node.Replica;
import dev.varve.replication.node.ServedStore;
import dev.varve.replication.node.StandaloneStore;
import dev.varve.replication.users.ServedUsers;
import dev.varve.sequencer.Consistency;
import dev.varve.sequencer.Sender;
import dev.varve.sequencer.Write;
import dev.varve.sequencer.operations.Result;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.sequencer.users.Right;
import dev.varve.sequencer.users.Secret;
import dev.varve.sequencer.users.SettingChange;
import dev.varve.sequencer.users.User;
import dev.varve.sequencer.users.UserOutcome;
import dev.varve.service.AccessControl;
import dev.varve.service.AuditLog;
import dev.varve.service.Caller;
import dev.varve.service.Folders;
import dev.varve.service.Permission;
import dev.varve.service.RangeQuery;
import dev.varve.service.ReadPool;
import dev.varve.service.ReadTerms;
import dev.varve.service.RevisionToken;
import dev.varve.service.ServiceException;
import dev.varve.service.ValueReader;
import dev.varve.service.WriteOutcome;
import dev.varve.service.WriteTerms;
import dev.varve.service.admin.UserAdmin;
import dev.varve.storage.Durability;
import dev.varve.storage.Store;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.Stored;
import dev.varve.storage.StoredKeys;
import dev.varve.storage.WriteBatch;
import java.io.IOException;
import java.lang.reflect.Proxy;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.InstantSource;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

@Timeout(60)
class KeyValueServiceTest {

    private static final ReadTerms TERMS = new ReadTerms(Consistency.LINEARIZABLE, null, null, Long.MAX_VALUE);
    private static final byte[] KEY = "key".getBytes(US_ASCII);

    /** Reads that wait for the disk. */
    private static final AuditLog AUDIT = new AuditLog(() -> "a", InstantSource.system());

    private final Deque<Runnable> disk = new ArrayDeque<>();

    private Path directory;
    private Store store;
    private ServedStore served;
    private KeyValueService service;

    @BeforeEach
    void open(@TempDir Path data) {
        directory = data;
        store = Store.open(data, StoreOptions.defaults());
        served = new StandaloneStore(store, "a", Runnable::run);
        served.replica()
                .overdue()
                .needsTime(Long.MAX_VALUE - 1); // The first range would wait for this look at the deadlines.
        service = on(served);
    }

    @AfterEach
    void close() {
        served.close();
    }

    private Caller caller() {
        return new AccessControl(served, AUDIT, null, false, false).caller(null, "127.0.0.1", true, Tenant.ANONYMOUS);
    }

    private KeyValueService on(ServedStore any) {
        return new KeyValueService(any, new ReadPool(disk::add, 1));
    }

    /** Notes what the service does with it. */
    private static final class Reader implements ValueReader, RangeReader {
        private final List<String> told = new ArrayList<>();
        private int smallBytesMax = Integer.MAX_VALUE;
        private boolean givenUp;

        @Override
        public Executor suspend() {
            told.add("waits");
            return step -> {
                if (!givenUp) {
                    step.run();
                }
            };
        }

        @Override
        public long memoryFor(int valueBytes) {
            return valueBytes <= smallBytesMax ? 0 : valueBytes;
        }

        @Override
        public void withMemory(long bytes, Runnable then) {
            told.add("reserves " + bytes);
            then.run();
        }

        @Override
        public void value(byte[] value, long keyRevision, long expiresInMillis, long revision, long lag) {
            told.add(new String(value, US_ASCII) + " as of " + revision);
        }

        @Override
        public void length(int valueBytes, long keyRevision, long expiresInMillis, long revision, long lag) {
            told.add(valueBytes + " bytes as of " + revision);
        }

        @Override
        public void unchanged(long keyRevision, long expiresInMillis) {
            told.add("still revision " + keyRevision);
        }

        @Override
        public void absent() {
            told.add("absent");
        }

        @Override
        public void range(RangeEntries entries, long revision, long lag) {
            try (entries) {
                RangeEntries.Step step;
                while ((step = entries.step()) == RangeEntries.Step.STRING || step == RangeEntries.Step.FOLDER) {
                    String value = step == RangeEntries.Step.FOLDER ? "" : "=" + new String(entries.value(), US_ASCII);
                    told.add(new String(entries.key(), US_ASCII) + value);
                }
            }
        }

        @Override
        public void failed(ServiceException failure) {
            told.add(failure.kind().toString());
        }
    }

    private String write(Write write) {
        CompletableFuture<String> ended = new CompletableFuture<>();
        service.write(caller(), write, new WriteTerms(null, null, Long.MAX_VALUE), new WriteOutcome() {
            @Override
            public void committed(long revision, List<Result> results) {
                ended.complete("revision " + revision);
            }

            @Override
            public void conditionFailed(int condition, long keyRevision) {
                ended.complete("condition failed");
            }

            @Override
            public void failed(ServiceException failure) {
                ended.complete(failure.kind().toString());
            }
        });
        return ended.join();
    }

    private Write put(String value) {
        return new Write().put(KEY, value.getBytes(US_ASCII));
    }

    private List<String> get(ReadTerms terms) {
        Reader reader = new Reader();
        service.get(caller(), KEY, terms, reader);
        return reader.told;
    }

    @Test
    void aValueInMemoryIsToldWithinTheCall() {
        assertThat(get(TERMS)).containsExactly("absent");
        assertThat(write(put("x"))).isEqualTo("revision 1");
        assertThat(get(TERMS)).containsExactly("x as of 1");
        Reader reader = new Reader();
        service.length(caller(), KEY, TERMS, reader);
        assertThat(reader.told).containsExactly("1 bytes as of 1");
    }

    @Test
    void theLengthOfALargeValueIsToldWithinTheCall() {
        write(put("x".repeat(1_000_000)));
        Reader reader = new Reader();
        service.length(caller(), KEY, TERMS, reader);
        assertThat(reader.told).containsExactly("1000000 bytes as of 1");
    }

    @Test
    void aWriteIsMadeOnlyIfAllItsConditionsHold() {
        byte[] other = "other".getBytes(US_ASCII);
        assertThat(write(put("x").ifAbsent(KEY).ifExists(other))).isEqualTo("condition failed");
        assertThat(write(put("x").ifAbsent(KEY).ifAbsent(other))).isEqualTo("revision 1");
        assertThat(write(new Write().delete(other).ifExists(other))).isEqualTo("condition failed");
        assertThat(write(new Write().delete(KEY).ifExists(KEY))).isEqualTo("revision 2");
        assertThat(get(TERMS)).containsExactly("absent");
    }

    @Test
    void memoryForALargeValueIsReservedBeforeItIsKept() {
        write(put("large"));
        Reader reader = new Reader();
        reader.smallBytesMax = 4;
        service.get(caller(), KEY, TERMS, reader);
        assertThat(reader.told).containsExactly("reserves 5", "large as of 1");
    }

    @Test
    void aRangeHasItsBoundsAndItsLimit() {
        for (String key : List.of("a", "b", "c", "d")) {
            write(new Write().put(key.getBytes(US_ASCII), key.getBytes(US_ASCII)));
        }
        Reader reader = new Reader();
        service.range(
                caller(),
                RangeQuery.closed("a".getBytes(US_ASCII), "d".getBytes(US_ASCII))
                        .after("a".getBytes(US_ASCII))
                        .limit(2),
                TERMS,
                reader);
        assertThat(reader.told).containsExactly("b=b", "c=c");
    }

    @Test
    void aFolderOfManyKeysTakesOneStepAndFewBlocks() {
        WriteBatch batch = new WriteBatch();
        for (int i = 0; i < 30_000; i++) {
            batch.put((i % 3 + "/" + i).getBytes(US_ASCII), new byte[100]);
        }
        store.write(batch, Durability.ACCEPTED);
        store.flush();
        RangeQuery tree = RangeQuery.prefix(new byte[0]).inFolders(new Folders(new byte[0], new byte[] {'/'}));
        for (RangeQuery query : List.of(tree, tree.descending())) {
            long before = blocksRead();
            Reader reader = new Reader();
            service.range(caller(), query, TERMS, reader);
            assertThat(reader.told).containsExactlyInAnyOrder("0/", "1/", "2/");
            assertThat(blocksRead() - before).as("of about 900 blocks").isLessThan(60);
        }
    }

    private long blocksRead() {
        return store.state().cache().hits() + store.state().cache().misses();
    }

    @Test
    void aValueThatTheClientHasIsNotTold() {
        write(put("x"));
        RevisionToken first = new RevisionToken(service.incarnation(), 1);
        assertThat(get(known(first))).containsExactly("still revision 1");
        assertThat(get(known(new RevisionToken(service.incarnation() + 1, 1)))).containsExactly("x as of 1");
        write(put("y"));
        assertThat(get(known(first))).containsExactly("y as of 2");
        write(new Write().delete(KEY));
        assertThat(get(known(first))).containsExactly("absent");
    }

    private static ReadTerms known(RevisionToken token) {
        return new ReadTerms(Consistency.LINEARIZABLE, null, token, Long.MAX_VALUE);
    }

    @Test
    void aLeastRevisionMustBeOfThisStore() {
        write(put("x"));
        long incarnation = service.incarnation();
        assertThat(get(least(incarnation, 1))).containsExactly("x as of 1");
        assertThat(get(least(incarnation, 2))).containsExactly("waits", "INVALID_ARGUMENT");
        assertThat(get(least(incarnation + 1, 1))).containsExactly("OTHER_INCARNATION");
    }

    private static ReadTerms least(long incarnation, long revision) {
        return new ReadTerms(Consistency.STALE, new RevisionToken(incarnation, revision), null, Long.MAX_VALUE);
    }

    @Test
    void aReadWaitsForTheLeader() {
        write(put("x"));
        List<Consumer<StoreException>> rounds = new ArrayList<>();
        service = on(overriding(
                Map.of("isCurrent", arguments -> false, "awaitCurrent", arguments -> rounds.add(callback(arguments)))));
        List<String> told = get(TERMS);
        assertThat(told).containsExactly("waits");
        rounds.getFirst().accept(null);
        assertThat(told).containsExactly("waits", "x as of 1");
        List<String> vain = get(TERMS);
        rounds.get(1).accept(new StoreException(StoreException.Kind.NO_LEADER, "nobody leads"));
        assertThat(vain).containsExactly("waits", "NO_LEADER");
    }

    @Test
    void aDamagedValueIsReadFromAnotherReplica() throws IOException {
        String value = "damaged".repeat(100);
        write(put(value));
        store.flush();
        served.close();
        damage(value.getBytes(US_ASCII));
        open(directory);
        Deque<StoreException.Kind> failures = new ArrayDeque<>(List.of(StoreException.Kind.SNAPSHOT_EXPIRED));
        Object elsewhere = Proxy.newProxyInstance(
                StoredKeys.class.getClassLoader(), new Class<?>[] {StoredKeys.class}, (_, _, _) -> {
                    if (!failures.isEmpty()) {
                        throw new StoreException(failures.remove(), "the other replica cannot help");
                    }
                    return new Stored(1, 0, false, 9, "elsewhere".getBytes(US_ASCII));
                });
        service = on(overriding(Map.of("keys", _ -> elsewhere)));
        List<String> told = get(TERMS);
        assertThat(told).containsExactly("waits");
        assertThat(get(TERMS)).as("more reads than may wait").containsExactly("waits", "OVERLOADED");
        disk.remove().run();
        assertThat(told).as("the key has changed meanwhile").containsExactly("waits", "waits");
        disk.remove().run();
        assertThat(told).containsExactly("waits", "waits", "elsewhere as of 1");
        failures.add(StoreException.Kind.CORRUPTION);
        List<String> vain = get(TERMS);
        disk.remove().run();
        assertThat(vain).containsExactly("waits", "CORRUPTION");
    }

    /** Changes the last byte of a value in every file that has it. */
    private void damage(byte[] value) throws IOException {
        try (Stream<Path> files = Files.walk(directory)) {
            for (Path file : files.filter(Files::isRegularFile).toList()) {
                String bytes = Files.readString(file, ISO_8859_1);
                int at = bytes.indexOf(new String(value, ISO_8859_1));
                if (at >= 0) {
                    try (FileChannel channel = FileChannel.open(file, StandardOpenOption.WRITE)) {
                        channel.write(ByteBuffer.wrap(new byte[1]), at + value.length - 1);
                    }
                }
            }
        }
    }

    @SuppressWarnings("unchecked")
    private static Consumer<StoreException> callback(Object[] arguments) {
        return (Consumer<StoreException>) arguments[arguments.length - 1];
    }

    @Test
    void aNodeThatLacksUsersSaysSo() {
        ServedUsers lacking = (ServedUsers) Proxy.newProxyInstance(
                ServedUsers.class.getClassLoader(),
                new Class<?>[] {ServedUsers.class},
                (self, method, arguments) -> method.getName().equals("awaited") ? "a user is missing" : null);
        assertThat(new AccessControl(served, AUDIT, null, false, false).awaited())
                .isNull();
        ServedStore early = overriding(Map.of("users", arguments -> lacking));
        assertThat(new AccessControl(early, AUDIT, null, false, false).awaited())
                .isEqualTo("a user is missing");
    }

    private UserOutcome changeUser(String name, Right... rights) {
        return changeUser(new SettingChange.Put(
                name, false, List.of(rights), SettingChange.Put.ALWAYS, SettingChange.Guard.NONE));
    }

    private UserOutcome changeUser(SettingChange change) {
        CompletableFuture<UserOutcome> ended = new CompletableFuture<>();
        served.users().change(change, new Sender(User.ADMIN_SECRET, 0, 0), Long.MAX_VALUE, ended::complete);
        return ended.join();
    }

    @Test
    void nobodyKeepsOldRightsWhileTheUsersCannotBeRead() throws IOException {
        byte[] prefix = "prefix".repeat(100).getBytes(US_ASCII);
        assertThat(changeUser("ann", new Right(Right.Kind.READ, prefix)).failure())
                .isNull();
        Caller former = caller();
        damage(prefix);
        assertThat(changeUser(User.ANONYMOUS).failure()).isNull();
        Reader reader = new Reader();
        service.get(former, KEY, TERMS, reader);
        assertThat(reader.told).containsExactly("NOT_READY");
        assertThat(changeUser("ann").failure())
                .as("a change that rests on outdated users")
                .hasMessageContaining("the users cannot be read")
                .hasMessageEndingWith("nothing was changed");
    }

    @Test
    void theAdminSecretIsOfNoUseOnAnotherMachine() {
        String secret = Secret.generate(new Random(1));
        changeUser("ann"); // While there is no user, secrets are ignored.
        AccessControl access = new AccessControl(served, AUDIT, secret, false, false);
        assertThat(access.caller(secret, "127.0.0.1", true, Tenant.ANONYMOUS).hasAdminSecret())
                .isTrue();
        assertThatThrownBy(() -> access.caller(secret, "10.0.0.9", false, Tenant.ANONYMOUS))
                .isInstanceOfSatisfying(
                        ServiceException.class,
                        refused -> assertThat(refused.kind()).isEqualTo(ServiceException.Kind.UNAUTHENTICATED));
    }

    @Test
    void aFormerAdministratorIsRefusedByANodeThatLagsBehind() {
        SettingChange.Put admin = new SettingChange.Put(
                "ann", false, List.of(Right.ALL), SettingChange.Put.ALWAYS, SettingChange.Guard.NONE);
        String secret = Secret.generate(new Random(1));
        changeUser(admin);
        changeUser(new SettingChange.AddSecret("ann", Secret.id(secret), Secret.hash(secret), 0));
        AccessControl lagging = new AccessControl(
                overriding(Map.of("awaitCurrent", arguments -> {
                    changeUser("ann"); // The node learns only now that she lost her rights.
                    callback(arguments).accept(null);
                    return null;
                })),
                AUDIT,
                null,
                false,
                false);
        Caller ann = lagging.caller(secret, "", false, Tenant.ANONYMOUS);
        ann.require(Permission.ADMIN);
        CompletableFuture<ServiceException> ended = new CompletableFuture<>();
        lagging.confirmAdministrator(ann, Long.MAX_VALUE, ended::complete);
        assertThat(ended.join()).hasMessageContaining("does not have the right admin");
    }

    @Test
    @SuppressWarnings("unchecked")
    void anAnswerShowsAUserWhomThisNodeDoesNotKnowYet() {
        UserStatus[] changed = new UserStatus[1];
        ServedUsers behind = (ServedUsers) Proxy.newProxyInstance(
                ServedUsers.class.getClassLoader(), new Class<?>[] {ServedUsers.class}, (self, method, arguments) -> {
                    User ann = new User("ann", false, List.of(Right.ALL), List.of(), 7);
                    ((Consumer<UserOutcome>) arguments[3]).accept(UserOutcome.changed(7, ann));
                    return null;
                });
        new UserAdmin(overriding(Map.of("users", arguments -> behind)), AUDIT, new Random(1))
                .put(
                        caller(),
                        "ann",
                        false,
                        List.of(),
                        new UserAdmin.Expected.Absent(),
                        new UserAdmin.Remaining(false, false),
                        Long.MAX_VALUE,
                        (user, failure) -> changed[0] = user);
        assertThat(changed[0]).extracting(UserStatus::name).isEqualTo("ann");
    }

    /** The store, but for some methods. */
    private ServedStore overriding(Map<String, Function<Object[], Object>> methods) {
        ServedStore whole = served;
        return (ServedStore) Proxy.newProxyInstance(
                ServedStore.class.getClassLoader(),
                new Class<?>[] {ServedStore.class, Replica.class},
                (self, method, arguments) -> {
                    Function<Object[], Object> instead = methods.get(method.getName());
                    if (instead == null) {
                        return method.getName().equals("replica") ? self : method.invoke(whole, arguments);
                    }
                    Object result = instead.apply(arguments);
                    return method.getReturnType() == void.class ? null : result;
                });
    }
}
