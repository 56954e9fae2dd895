package dev.varve.replication.node;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.replication.members.ClusterOptions;
import dev.varve.replication.members.NodeCredentials;
import dev.varve.replication.messages.Commands;
import dev.varve.replication.reconfiguration.MemberChange;
import dev.varve.sequencer.Outcome;
import dev.varve.sequencer.Sender;
import dev.varve.sequencer.users.Right;
import dev.varve.sequencer.users.Secret;
import dev.varve.sequencer.users.SettingChange;
import dev.varve.sequencer.users.User;
import dev.varve.sequencer.users.UserDecision;
import dev.varve.sequencer.users.UserOutcome;
import dev.varve.sequencer.users.Users;
import dev.varve.storage.Durability;
import dev.varve.storage.Store;
import dev.varve.storage.StoreException;
import dev.varve.storage.files.Founder;
import dev.varve.storage.format.FrameEncoder;
import dev.varve.storage.format.RecordType;
import dev.varve.storage.io.Environment;
import dev.varve.storage.io.Ticker;
import dev.varve.storage.log.Log;
import dev.varve.storage.log.LogEntry;
import dev.varve.testkit.SimulatedFileSystem;
import dev.varve.testkit.network.FreePort;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.time.InstantSource;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** All nodes have the same users, and the leader decides by them. */
@Timeout(120)
@Tag("proof")
class ClusterUsersTest {

    private static final Sender ADMIN = new Sender(User.ADMIN_SECRET, 0, 0);

    /** The id of the secret that each user has. */
    private static final long SECRET = Secret.idOf("k3v9x0ab");

    /** For a store that exists. */
    private static final Founder NO_FOUNDER = () -> {
        throw new IllegalStateException("there is no store");
    };

    private static long soon() {
        return System.nanoTime() + TimeUnit.SECONDS.toNanos(60);
    }

    private static UserOutcome change(ServedStore node, SettingChange change, Sender sender) throws Exception {
        CompletableFuture<UserOutcome> ended = new CompletableFuture<>();
        node.users().change(change, sender, soon(), ended::complete);
        return ended.get(90, TimeUnit.SECONDS);
    }

    private static void put(ServedStore node, String name, Right... rights) throws Exception {
        make(
                node,
                new SettingChange.Put(
                        name, false, List.of(rights), SettingChange.Put.ALWAYS, SettingChange.Guard.NONE));
        if (!name.equals(User.ANONYMOUS)) {
            make(node, new SettingChange.AddSecret(name, SECRET, new byte[32], 0));
        }
    }

    private static void make(ServedStore node, SettingChange change) throws Exception {
        UserOutcome outcome = change(node, change, ADMIN);
        assertThat(outcome.failure()).isNull();
        assertThat(outcome.refusal()).isNull();
    }

    private static Sender sender(String user, long usersRevision) {
        return new Sender(user, usersRevision, List.of("app", "web").contains(user) ? SECRET : 0);
    }

    /** Puts a key, and returns its revision or the kind of the failure. */
    private static CompletableFuture<Object> write(ServedStore node, String key, String user) {
        Users known = node.users().known();
        Sender sender = sender(user, known.table().revision());
        return known.find(user, sender.secretId()) == null // As the service checks it.
                ? CompletableFuture.completedFuture(StoreException.Kind.UNAUTHENTICATED)
                : write(node, key, sender);
    }

    private static CompletableFuture<Object> write(ServedStore node, String key, Sender sender) {
        CompletableFuture<Object> ended = new CompletableFuture<>();
        byte[] bytes = key.getBytes(UTF_8);
        node.replica().submit(Commands.put(bytes, bytes).by(sender), Durability.MAJORITY, soon(), answered -> {
            switch (answered) {
                case Outcome.Committed(long revision, var _) -> {
                    ended.complete(revision);
                }
                case Outcome.ConditionFailed _ -> {
                    ended.completeExceptionally(new AssertionError("there is no condition"));
                }
                case Outcome.Failed(StoreException failure) -> {
                    ended.complete(failure.kind());
                }
            }
        });
        return ended;
    }

    @Test
    void theLogHasNoWriteOfARemovedUserAndNobodyElseNotices() throws Exception {
        try (InProcessCluster cluster = InProcessCluster.calm()) {
            String leads = cluster.awaitLeader(null);
            ServedStore leader = cluster.node(leads);
            ServedStore follower = cluster.node(cluster.other(leads));
            ServedStore other = cluster.node(cluster.other(leads, cluster.other(leads)));
            put(follower, "app", Right.of(Right.Kind.WRITE));
            put(follower, "web", Right.of(Right.Kind.WRITE));
            assertThat(follower.users().known().table().get("web"))
                    .as("read your own change")
                    .isNotNull();

            AtomicLong last = new AtomicLong();
            AtomicLong refused = new AtomicLong();
            Thread[] writers = new Thread[32];
            for (int i = 0; i < writers.length; i++) {
                String name = "w" + i;
                ServedStore through = i % 2 == 0 ? follower : other;
                writers[i] = Thread.ofVirtual().start(() -> {
                    for (int n = 0; refused.get() < writers.length; n++) {
                        Object written = write(through, name + n, "app").join();
                        if (written instanceof Long revision) {
                            last.accumulateAndGet(revision, Math::max);
                        } else {
                            assertThat(written).isEqualTo(StoreException.Kind.UNAUTHENTICATED);
                            refused.incrementAndGet();
                            return;
                        }
                        assertThat(write(through, name + "-" + n, "web").join()).isInstanceOf(Long.class);
                    }
                });
            }
            InProcessCluster.until("there are writes", () -> last.get() > 50);
            UserOutcome removed = change(leader, new SettingChange.Remove("app", SettingChange.Guard.ANY_ADMIN), ADMIN);
            for (Thread writer : writers) {
                writer.join();
            }
            assertThat(refused).hasValue(writers.length);
            assertThat(last.get()).isLessThan(removed.revision());
        }
    }

    @Test
    void theLeaderChecksTheRightsAndTheSecretOfTheUser() throws Exception {
        try (InProcessCluster cluster = InProcessCluster.calm()) {
            String leads = cluster.awaitLeader(null);
            ServedStore follower = cluster.node(cluster.other(leads));
            String slow = cluster.other(leads, cluster.other(leads));
            cluster.setSyncMillis(slow, 300);
            put(follower, "app", Right.of(Right.Kind.MONITOR));
            for (String name : InProcessCluster.NAMES) {
                assertThat(cluster.node(name).users().known().find("app", SECRET))
                        .as("a new secret, at once on " + name)
                        .isNotNull();
            }
            cluster.setSyncMillis(slow, 0);
            put(follower, User.ANONYMOUS);

            // An older node sends no user, which stands for anonymous.
            assertThat(write(follower, "k", User.ANONYMOUS).get()).isEqualTo(StoreException.Kind.NOT_ALLOWED);
            assertThat(write(follower, "k", User.ADMIN_SECRET).get()).isInstanceOf(Long.class);
            SettingChange put = new SettingChange.Put(
                    "x", false, List.of(), SettingChange.Put.ALWAYS, SettingChange.Guard.ANY_ADMIN);
            assertThat(change(follower, put, sender("app", 0)).failure())
                    .extracting(StoreException::kind)
                    .isEqualTo(StoreException.Kind.NOT_ALLOWED);
            for (MemberChange change : MemberChange.values()) {
                assertThat(change(follower, change, leads, sender("app", 0))).contains("does not have the right admin");
            }
            aSecretThatALaggingNodeAcceptsIsRefused(follower);
            assertThat(transfer(follower, User.ADMIN_SECRET)).isEmpty();
            cluster.awaitLeader(leads);
        }
    }

    @Test
    void ofTwoAdministratorsWhoRemoveTheirSecretsAtOnceOneRemains() throws Exception {
        try (InProcessCluster cluster = InProcessCluster.calm()) {
            List<String> admins = List.of("n2", "n3"); // Each asks the node of that name.
            for (String admin : admins) {
                put(cluster.node("n1"), admin, Right.ALL);
            }
            put(cluster.node("n1"), User.ANONYMOUS);

            Map<String, CompletableFuture<UserOutcome>> removals = new TreeMap<>();
            for (String admin : admins) {
                removals.put(admin, new CompletableFuture<>());
                SettingChange removal = new SettingChange.RemoveSecret(admin, SECRET, SettingChange.Guard.ANY_ADMIN);
                cluster.node(admin).users().change(removal, ADMIN, soon(), removals.get(admin)::complete);
            }
            removals.values().removeIf(removal -> removal.join().isSaved());

            assertThat(removals).hasSize(1);
            for (var refused : removals.entrySet()) {
                assertThat(refused.getValue().get().refusal()).isEqualTo(UserDecision.Refusal.LAST_ADMIN);
                String admin = refused.getKey();
                make(cluster.node(admin), new SettingChange.RemoveSecret(admin, SECRET, SettingChange.Guard.NONE));
            }
        }
    }

    private static void aSecretThatALaggingNodeAcceptsIsRefused(ServedStore follower) throws Exception {
        put(follower, "web", Right.ALL);
        make(follower, new SettingChange.AddSecret("web", 1, new byte[32], 1)); // Expires after a microsecond.
        make(follower, new SettingChange.AddSecret("web", 2, new byte[32], 0));
        make(follower, new SettingChange.RemoveSecret("web", 2, SettingChange.Guard.ANY_ADMIN));

        assertThat(write(follower, "k", sender("web", 0)).get()).isInstanceOf(Long.class);
        SettingChange put =
                new SettingChange.Put("x", false, List.of(), SettingChange.Put.ALWAYS, SettingChange.Guard.ANY_ADMIN);
        for (long id : new long[] {1, 2}) {
            Sender lagging = new Sender("web", 0, id);
            assertThat(write(follower, "k", lagging).get()).isEqualTo(StoreException.Kind.UNAUTHENTICATED);
            assertThat(change(follower, put, lagging).failure())
                    .extracting(StoreException::kind)
                    .isEqualTo(StoreException.Kind.UNAUTHENTICATED);
            assertThat(transfer(follower, lagging)).contains("the secret has expired");
        }
    }

    private static String transfer(ServedStore through, String user) throws Exception {
        return transfer(through, sender(user, 0));
    }

    private static String transfer(ServedStore through, Sender sender) throws Exception {
        return change(through, MemberChange.TRANSFER, null, sender);
    }

    private static String change(ServedStore through, MemberChange change, @Nullable String node, Sender sender)
            throws Exception {
        CompletableFuture<String> ended = new CompletableFuture<>();
        through.change(
                change,
                node,
                sender,
                soon(),
                failure -> ended.complete(failure == null ? "" : String.valueOf(failure.getMessage())));
        return ended.get(90, TimeUnit.SECONDS);
    }

    @Test
    void aNodeThatStartsAloneKnowsWhatItLacks() throws Exception {
        try (InProcessCluster cluster = new InProcessCluster()) {
            put(cluster.node("n1"), "ann", Right.ALL);
            SettingChange closing = new SettingChange.Put(
                    User.ANONYMOUS, false, List.of(), SettingChange.Put.ALWAYS, SettingChange.Guard.NONE);
            UserDecision closed =
                    UserDecision.of(closing, cluster.node("n1").users().known().table(), 0);
            cluster.stopAll();
            log(closed, cluster.disk("n3"));

            cluster.startUnready("n3");
            assertThat(cluster.node("n3").users().awaited()).contains("the last change of users");
            cluster.start("n2");
            awaitUsers(cluster.node("n3"));
            assertThat(isOpen(cluster.node("n3"))).isFalse();

            cluster.wipe("n1");
            cluster.startUnready("n1");
            awaitUsers(cluster.node("n1"));
            assertThat(isOpen(cluster.node("n1"))).isFalse();

            String former = cluster.awaitLeader(null);
            cluster.stop(former);
            log(closed, cluster.disk(former));
            String next = cluster.awaitLeader(former);
            assertThat(transfer(cluster.node(next), ADMIN)).isEmpty(); // The term is later than that of the change.
            cluster.awaitLeader(next);
            cluster.startUnready(former);
            awaitUsers(cluster.node(former)); // The new leader replaces the change, and nobody writes.
        }
    }

    /** Adds a change to the log of a node that is down, as if it had received the change and not applied it. */
    private static void log(UserDecision change, SimulatedFileSystem disk) throws IOException {
        Environment environment = new Environment(disk, Ticker.system(), InstantSource.system(), new Random());
        try (Store store = Store.member(InProcessCluster.DATA, InProcessCluster.SIZES, environment, NO_FOUNDER)) {
            Log log = store.state().log();
            for (int i = 0; i < 3; i++) { // More entries than a new leader writes by itself.
                log.append(List.of(new LogEntry(
                        RecordType.WRITES,
                        log.lastIndex() + 1,
                        log.state().lastTerm(),
                        log.state().timeMicros(),
                        0,
                        change.addTo(new FrameEncoder(100)).payload())));
            }
        }
    }

    @Test
    void aLearnerKnowsTheUsers() throws Exception {
        try (InProcessCluster cluster = InProcessCluster.calm()) {
            cluster.startStranger("n4");
            assertThat(MembersTest.change(cluster.node("n1"), MemberChange.ADD_LEARNER, "n4"))
                    .isEmpty();
            awaitUsers(cluster.node("n4"));
            cluster.stop("n4");
            cluster.startUnready("n4");
            awaitUsers(cluster.node("n4"));
        }
    }

    @Test
    void theOnlyNodeOfAClusterKnowsTheUsers() throws Exception {
        InetSocketAddress address = new InetSocketAddress(InetAddress.getLoopbackAddress(), FreePort.find());
        ClusterOptions options = new ClusterOptions(
                "n1",
                address,
                Map.of("n1", address),
                true,
                null,
                NodeCredentials.NONE,
                ClusterOptions.ELECTION_MILLIS_DEFAULT,
                1 << 20,
                ClusterOptions.CATCH_UP_BYTES_PER_SECOND_DEFAULT,
                false,
                false);
        Environment disk =
                new Environment(new SimulatedFileSystem(), Ticker.system(), InstantSource.system(), new Random());
        try (ExecutorService threads = Executors.newCachedThreadPool();
                ClusterNode node = new ClusterNode(
                        options, InProcessCluster.DATA, InProcessCluster.SIZES, disk, threads, words -> {})) {
            awaitUsers(node);
        }
    }

    private static void awaitUsers(ServedStore node) {
        InProcessCluster.until("it has all users", () -> node.users().awaited() == null);
    }

    private static boolean isOpen(ServedStore node) {
        return Objects.requireNonNull(node.users().known().find(User.ANONYMOUS, 0))
                .has(Right.Kind.READ);
    }
}
