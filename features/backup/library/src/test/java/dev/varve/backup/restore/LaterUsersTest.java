package dev.varve.backup.restore;

import static dev.varve.backup.restore.ArchivedStore.DATA;
import static dev.varve.backup.restore.RevocationsTest.describe;
import static dev.varve.backup.restore.RevocationsTest.user;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.backup.Backups;
import dev.varve.backup.format.Backup;
import dev.varve.backup.format.BackupFile;
import dev.varve.backup.progress.ProgressListener;
import dev.varve.backup.restore.ArchivedStore.Restored;
import dev.varve.sequencer.users.Right;
import dev.varve.sequencer.users.User;
import dev.varve.sequencer.users.UserRow;
import dev.varve.storage.Store;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.format.ClusterLevel;
import dev.varve.storage.format.FrameEncoder;
import dev.varve.storage.format.FrameKind;
import dev.varve.storage.format.Frames;
import dev.varve.testkit.CallKind;
import dev.varve.testkit.CheckedStore;
import dev.varve.testkit.CrashMode;
import dev.varve.testkit.FaultPlan;
import dev.varve.testkit.Seeds;
import dev.varve.testkit.SimulatedDisk;
import dev.varve.testkit.SimulatedEnvironment;
import dev.varve.testkit.SimulatedFileSystem;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.random.RandomGenerator;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Where a restore finds the later removals of users. {@link RevocationsTest} has the rules. */
@Timeout(300)
class LaterUsersTest {

    private static final String ANN = "ann admin #a";
    private static final String APP = "app write:app/ #leaked";
    private static final String REPLACED = "app write:app/ #new";

    private final ArchivedStore source = new ArchivedStore();

    LaterUsersTest() throws IOException {}

    @AfterEach
    void close() {
        source.close();
    }

    private static FrameEncoder put(FrameEncoder frames, String text) {
        User user = user(text);
        return frames.add(FrameKind.PUT, true, Frames.SYSTEM, UserRow.key(user.name()), UserRow.encode(user));
    }

    private long put(String user) {
        source.pass(Duration.ofMinutes(1));
        return source.write(put(new FrameEncoder(0), user));
    }

    private void remove(String name) {
        source.write(new FrameEncoder(0).add(FrameKind.DELETE, true, Frames.SYSTEM, UserRow.key(name), new byte[0]));
    }

    /** Returns the moment at which the store has its first users. */
    private Moment start() throws IOException {
        put(ANN);
        put("anonymous");
        long revision = put(APP);
        source.start();
        return source.revision(revision);
    }

    private static List<String> users(Store store) throws IOException {
        return SystemTable.USERS.entries(store.state()).entrySet().stream()
                .map(row -> describe(UserRow.decode(row.getKey(), row.getValue(), 0)))
                .filter(user -> !user.equals("anonymous"))
                .toList();
    }

    private LaterUsers assertRestores(Moment moment, String... users) throws IOException {
        try (Restored restored = source.restore(moment)) {
            assertThat(users(restored.store())).containsExactly(users);
            return restored.result().laterUsers();
        }
    }

    private void assertRefusedAndNamesApp(Moment moment) throws IOException {
        SimulatedEnvironment target = source.newMachine();
        assertThatThrownBy(() -> source.restore(target, RestoreOptions.to(moment)))
                .hasMessageContainingAll("gap or damage", "--old-users", "these users: app.");
        assertThat(Restore.hasStore(target.environment(), DATA)).isFalse();
        try (Restored restored =
                source.restore(target, new RestoreOptions(moment, DeadlinePolicy.KEEP, UserPolicy.OLD))) {
            assertThat(users(restored.store())).containsExactly(ANN, APP);
        }
    }

    @Test
    void theArchiveHasTheRemovalAlsoInsideTheEntryOfTheMoment() throws IOException {
        start();
        long last = source.write(put(put(put(new FrameEncoder(0), "old read: #o"), REPLACED), "later read: #l"));
        source.archive();

        LaterUsers later = assertRestores(source.revision(last - 2), ANN, REPLACED, "old read: #o");

        assertThat(later.applied()).extracting(UserDifference::name).containsExactly("app");
        assertThat(later.names()).containsExactly("app", "later");
        assertThat(later.undone()).containsExactly("later");
        assertThat(assertRestores(Moment.LATEST, ANN, REPLACED, "later read: #l", "old read: #o")
                        .names())
                .isEmpty();
    }

    @Test
    void oneOptionRestoresTheUsersAsTheyWere() throws IOException {
        Moment moment = start();
        remove("app");
        source.archive();

        assertRestores(moment, ANN);
        RestoreOptions old = new RestoreOptions(moment, DeadlinePolicy.KEEP, UserPolicy.OLD);
        try (Restored restored = source.restore(source.newMachine(), old)) {
            assertThat(users(restored.store())).containsExactly(ANN, APP);
        }
    }

    @Test
    void aLaterBackupHasTheRemovalWithoutAnArchive() throws IOException {
        Map<String, String> expected = new TreeMap<>(Map.of("ann", ANN));
        put(ANN);
        for (int i = 0; i < 100; i++) {
            expected.put("u" + i, "u" + i + " write:" + "p".repeat(i * 20) + " #s" + i);
            put(expected.get("u" + i));
        }
        Backup first = source.backUp();
        RandomGenerator random = Seeds.random(1);
        for (int i = 0; i < 100; i++) {
            if (random.nextInt(3) == 0) {
                expected.remove("u" + i);
                remove("u" + i);
            } else if (random.nextBoolean()) {
                expected.put("u" + i, "u" + i + " read:" + "p".repeat(i * 20) + " #t" + i);
                put(expected.get("u" + i));
            }
            source.put("filler" + i, "x".repeat(20_000));
            if (i % 10 == 0) {
                source.store.state().flush();
            }
        }
        source.backUp();
        Moment moment = new Moment.OfBackup(first.name());
        String[] users = expected.values().toArray(String[]::new);

        assertRestores(moment, users);
        source.store.compact();
        source.put("after", "the compaction");
        source.backUp();
        assertRestores(moment, users);
    }

    @Test
    void aRangeDeleteRemovesUsersInTheArchiveAndInABackup() throws IOException {
        Moment moment = start();
        source.write(new FrameEncoder(0)
                .add(FrameKind.RANGE_DELETE, true, Frames.SYSTEM, UserRow.key("ap"), SystemTable.USERS.end()));
        source.archive();
        assertRestores(moment, ANN);
        source.backUp();
        assertRestores(moment, ANN);
    }

    @Test
    void aMissingOrDamagedPieceIsRefusedUntilALaterBackupHasTheUsers() throws IOException {
        Moment moment = start();
        for (String key : List.of("first", "lost")) {
            source.put(key, "");
            source.archive();
        }
        Path lost = source.objectsIn("log").getLast();
        put(REPLACED);
        source.archive();

        source.objects.put(ArchivedStore.REPOSITORY.relativize(lost).toString(), out -> out.write(1));
        assertRefusedAndNamesApp(moment);
        source.machine.files().delete(lost);
        assertRefusedAndNamesApp(moment);
        source.backUp();
        assertRestores(moment, ANN, REPLACED);
    }

    @Test
    void aDamagedBackupAfterTheEndOfTheArchiveIsRefused() throws IOException {
        Moment moment = start();
        List<BackupFile> older = List.copyOf(source.repository().files().keySet());
        put(REPLACED);
        source.archive();
        source.put("only in the backup", "");
        source.backUp();
        for (BackupFile file : source.repository().files().keySet()) {
            if (!older.contains(file)) {
                source.objects.put(file.object(), out -> out.write(1));
            }
        }

        assertRefusedAndNamesApp(moment);
    }

    @Test
    void aRemovalHoldsAlthoughALaterIncarnationHasTheSecretAgain() throws IOException {
        put("other read: #o");
        Moment moment = start();
        remove("app");
        source.archive();
        Path next = Path.of("/next");
        RestoreOptions old = new RestoreOptions(moment, DeadlinePolicy.KEEP, UserPolicy.OLD);
        Restore.run(source.repository(), source.machine.environment(), next, old, ProgressListener.NONE);
        try (Store store = Store.open(next, StoreOptions.defaults(), source.machine.environment())) {
            ArchivedStore.write(store, put(new FrameEncoder(0), "other read:narrow/ #o"));
            Backups.create(store, ArchivedStore.REPOSITORY, store.incarnation());
        }

        assertRestores(moment, ANN, "other read:narrow/ #o");
    }

    @Test
    void aStoreThatWasClosedLaterStaysClosedAndGetsTheLevelForThat() throws IOException {
        source.put("a", "");
        Backup open = source.backUp();
        put(ANN);
        put(APP);
        put("anonymous");
        source.backUp();

        try (Restored restored = source.restore(new Moment.OfBackup(open.name()))) {
            assertThat(users(restored.store())).containsExactly(ANN, APP);
            assertThat(restored.result().laterUsers().applied())
                    .filteredOn(difference -> difference.name().equals(User.ANONYMOUS))
                    .flatMap(UserDifference::removedRights)
                    .containsExactly(Right.ALL);
            assertThat(restored.store().state().clusterLevel()).isEqualTo(ClusterLevel.USERS);
        }
    }

    @Test
    void aLaterBackupOfANewerVersionIsRefused() throws IOException {
        Moment moment = start();
        remove("app");
        String object = source.backUp().name().object();
        String json;
        try (InputStream in = source.repository().read(object)) {
            json = new String(in.readAllBytes(), StandardCharsets.UTF_8).replaceFirst("(\"level\" ?: ?)0", "$199");
        }
        source.repository().write(object, out -> out.write(ArchivedStore.bytes(json)));
        SimulatedEnvironment target = source.newMachine();

        assertThatThrownBy(() -> source.restore(target, RestoreOptions.to(moment)))
                .hasMessageContainingAll("needs a newer Varve", "--old-users");
        assertThat(Restore.hasStore(target.environment(), DATA)).isFalse();
    }

    /** Returns a moment whose restore needs a later backup, a segment of it, and a piece. */
    private Moment removeInABackupAndInAPiece() throws IOException {
        put("gone read: #g");
        Moment moment = start();
        put(REPLACED + " read:" + "p".repeat(2_000));
        source.archive();
        source.backUp();
        remove("gone");
        source.archive();
        return moment;
    }

    private void continueAndCheck(SimulatedEnvironment target, Moment moment) throws IOException {
        if (!Restore.hasStore(target.environment(), DATA)) {
            if (target.files().exists(DATA.resolve("restoring"))) {
                assertThatThrownBy(() -> Store.open(DATA, StoreOptions.defaults(), target.environment()))
                        .hasMessageContaining("repeat the command 'varve restore'");
            }
            Restore.run(source.repository(), target.environment(), DATA, moment);
        }
        try (Store store = Store.open(DATA, StoreOptions.defaults(), target.environment())) {
            assertThat(users(store)).containsExactly(ANN, REPLACED);
        }
    }

    @Test
    @Tag("proof")
    void aKillOrPowerCutAtAnyCallLeavesNoStoreWithTheRemovedSecret() throws IOException {
        Moment moment = removeInABackupAndInAPiece();
        SimulatedEnvironment target = source.newMachine();
        List<SimulatedDisk> images = new CopyOnWriteArrayList<>();
        target.files().watch(call -> {
            if (CallKind.CHANGES.contains(call.kind())) {
                images.add(target.files().disk().copy());
            }
        });
        Restore.run(source.repository(), target.environment(), DATA, moment);

        assertThat(images).hasSizeGreaterThan(20);
        CrashMode[] modes = CrashMode.values();
        for (int i = 0; i < images.size(); i++) {
            SimulatedDisk cut = images.get(i).afterPowerCut(Seeds.random(i), modes[i % modes.length]);
            for (SimulatedDisk disk : List.of(images.get(i), cut)) {
                continueAndCheck(target.with(new SimulatedFileSystem(disk)), moment);
            }
        }
    }

    @Test
    @Tag("proof")
    void aFailedCallOfTheDiskOrTheRepositoryNeverSkipsARemoval() throws IOException {
        Moment moment = removeInABackupAndInAPiece();
        SimulatedEnvironment counted = source.newMachine();
        Set<CallKind> reading = Set.of(CallKind.READ);
        long before = source.machine.files().calls(reading);
        Restore.run(source.repository(), counted.environment(), DATA, moment);
        long reads = source.machine.files().calls(reading) - before;
        long changes = counted.files().calls(CallKind.CHANGES);

        for (long nth = 1; nth <= reads + changes; nth++) {
            SimulatedEnvironment target = source.newMachine();
            FaultPlan faults = (nth <= reads ? source.machine : target).files().faults();
            faults.failOnce(
                    FaultPlan.kinds(nth <= reads ? reading : CallKind.CHANGES),
                    nth <= reads ? nth : nth - reads,
                    FaultPlan::inputOutputError);
            try {
                Restore.run(source.repository(), target.environment(), DATA, moment);
            } catch (IOException expected) {
                // The next attempt must succeed.
            }
            faults.heal();
            CheckedStore.checkOpenFiles(target);
            continueAndCheck(target.with(target.files()), moment);
        }
    }
}
