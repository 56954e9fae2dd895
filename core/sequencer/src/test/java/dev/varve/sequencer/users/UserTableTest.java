package dev.varve.sequencer.users;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.sequencer.users.SettingChange.Guard;
import dev.varve.storage.KeyRange;
import java.lang.management.ManagementFactory;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.Random;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

class UserTableTest {

    private static final long NOW = 1_000_000;

    private final Random random = new Random(1);

    private static Right right(Right.Kind kind, String prefix) {
        return new Right(kind, prefix.getBytes(UTF_8));
    }

    private static User user(String name, Secret... secrets) {
        return new User(name, false, List.of(right(Right.Kind.WRITE, "app/")), List.of(secrets), 7);
    }

    private static Secret stored(String secret, long expiresMicros) {
        return new Secret(Secret.id(secret), Secret.hash(secret), 1, expiresMicros);
    }

    @Test
    void aSecretHas56CharactersThatNeedNoEscape() {
        String secret = Secret.generate(random);
        assertThat(secret).matches("vrv_[a-z0-9]{8}_[A-Za-z0-9_-]{43}").hasSize(Secret.CHARACTERS);
        assertThat(Secret.isWellFormed(secret)).isTrue();
        assertThat(Secret.text(Secret.id(secret))).isEqualTo(secret.substring(4, 12));
        assertThat(List.of("", secret + "x", secret.replace("vrv_", "vrx_"), secret.substring(1) + "\u0000"))
                .noneMatch(Secret::isWellFormed);
    }

    private static UserDecision.@Nullable Refusal refusal(SettingChange change, User... users) {
        return UserDecision.of(change, new UserTable(1, List.of(users)), NOW).refusal();
    }

    @Test
    void theLastValidSecretOfAnyAdministratorIsRemovedOnlyByForce() {
        Secret valid = stored(Secret.generate(random), 0);
        Secret expired = stored(Secret.generate(random), NOW);
        User closed = new User(User.ANONYMOUS, false, List.of(), List.of(), 1);
        User ann = new User("ann", false, List.of(Right.ALL), List.of(valid, expired), 1);
        List<Secret> others = List.of(stored(Secret.generate(random), 0));
        SettingChange removal = new SettingChange.RemoveSecret("ann", valid.id(), Guard.ANY_ADMIN);

        assertThat(refusal(removal, closed, ann)).isEqualTo(UserDecision.Refusal.LAST_ADMIN);
        assertThat(refusal(removal, closed, ann, new User("bob", true, List.of(Right.ALL), others, 1)))
                .as("beside a disabled administrator")
                .isEqualTo(UserDecision.Refusal.LAST_ADMIN);
        assertThat(refusal(removal, closed, ann, new User("bob", false, List.of(Right.ALL), others, 1)))
                .isNull();
        assertThat(refusal(new SettingChange.RemoveSecret("ann", expired.id(), Guard.ANY_ADMIN), closed, ann))
                .isNull();
        assertThat(refusal(new SettingChange.RemoveSecret("ann", valid.id(), Guard.NONE), closed, ann))
                .isNull();
    }

    @Test
    void anonymousIsNoAdministratorBehindAPortThatRequiresASecret() {
        Secret secret = stored(Secret.generate(random), 0);
        User ann = new User("ann", false, List.of(Right.ALL), List.of(secret), 1);
        for (Guard guard : List.of(Guard.ANY_ADMIN, Guard.ADMIN_WITH_SECRET)) {
            for (SettingChange change : List.of(
                    new SettingChange.RemoveSecret("ann", secret.id(), guard),
                    new SettingChange.Remove("ann", guard),
                    new SettingChange.Put("ann", true, ann.rights(), SettingChange.Put.ALWAYS, guard))) {
                assertThat(refusal(change, ann))
                        .as("%s", change)
                        .isEqualTo(guard == Guard.ANY_ADMIN ? null : UserDecision.Refusal.LAST_ADMIN);
            }
        }
    }

    @Test
    void aUserIsFoundByAValidSecretOnly() {
        String valid = Secret.generate(random);
        String expired = Secret.generate(random);
        String wrong = valid.substring(0, 13) + expired.substring(13);
        UserTable table = new UserTable(9, List.of(user("app", stored(valid, 0), stored(expired, NOW))));

        assertThat(table.find(valid, NOW))
                .extracting(login -> login.user().name())
                .isEqualTo("app");
        assertThat(table.find(expired, NOW - 1)).isNotNull();
        assertThat(table.find(expired, NOW)).isNull();
        assertThat(table.find(wrong, NOW)).isNull();
        assertThat(table.find(Secret.generate(random), NOW)).isNull();
        assertThat(table.get("app", Secret.id(valid), () -> NOW)).isNotNull();
        assertThat(table.get("app", Secret.id(expired), () -> NOW)).isNull();
        assertThat(table.get("app", 0, () -> NOW))
                .as("a secret that was removed")
                .isNull();
    }

    @Test
    void theLargestTableTakesTenMebibytesAtMost() {
        UserTable empty = largest(0);
        long before = usedBytes();
        UserTable table = largest(UserTable.USERS_MAX - 1);
        long bytes = usedBytes() - before;
        assertThat(table.all()).hasSize(UserTable.USERS_MAX);
        assertThat(empty.all()).hasSize(1);
        assertThat(bytes).isBetween(1L << 20, 10L << 20);
    }

    /** As it is read from the rows. */
    private UserTable largest(int users) {
        List<User> rows = new ArrayList<>(users);
        for (int i = 0; i < users; i++) {
            Secret[] secrets = new Secret[User.SECRETS_MAX];
            Arrays.setAll(secrets, each -> stored(Secret.generate(random), NOW));
            User user = user("application-" + i, secrets);
            rows.add(UserRow.decode(UserRow.key(user.name()), UserRow.encode(user), 7));
        }
        return new UserTable(7, rows);
    }

    private static long usedBytes() {
        System.gc();
        return ManagementFactory.getMemoryMXBean().getHeapMemoryUsage().getUsed();
    }

    @Test
    void withoutARowAnonymousMayDoEverything() {
        UserTable empty = new UserTable(0, List.of());
        assertThat(empty.isEmpty()).isTrue();
        assertThat(empty.anonymous().has(Right.Kind.ADMIN)).isTrue();
        UserTable closed = new UserTable(1, List.of(new User(User.ANONYMOUS, false, List.of(), List.of(), 1)));
        assertThat(closed.anonymous().has(Right.Kind.READ)).isFalse();
    }

    @Test
    void aRangeMustLieWithinOnePrefix() {
        User user = user("app");
        assertThat(List.of(
                        KeyRange.prefix("app/".getBytes(UTF_8)),
                        KeyRange.closed("app/a".getBytes(UTF_8), "app/z".getBytes(UTF_8))))
                .allMatch(range -> user.may(Right.Kind.READ, range));
        assertThat(List.of(
                        KeyRange.all(),
                        KeyRange.prefix("app".getBytes(UTF_8)),
                        KeyRange.atLeast("app/".getBytes(UTF_8)),
                        KeyRange.closed("app/".getBytes(UTF_8), "app0".getBytes(UTF_8))))
                .noneMatch(range -> user.may(Right.Kind.READ, range));
        User binary = new User("b", false, List.of(new Right(Right.Kind.READ, new byte[] {-1})), List.of(), 1);
        assertThat(binary.may(Right.Kind.READ, KeyRange.atLeast(new byte[] {-1, 3})))
                .isTrue();
        assertThat(binary.may(Right.Kind.WRITE, new byte[] {-1, 3})).isFalse();
    }

    @Test
    void aRowHasTheDocumentedBytes() {
        Secret secret = new Secret(Secret.idOf("k3v9x0ab"), new byte[32], 2, 3);
        User user = new User("app", true, List.of(right(Right.Kind.READ, "c/"), Right.ALL), List.of(secret), 5);
        byte[] key = UserRow.key("app");
        byte[] row = UserRow.encode(user);

        assertThat(HexFormat.of().formatHex(key)).isEqualTo("03617070");
        assertThat(HexFormat.of().formatHex(row))
                .isEqualTo("01010002" + "010002632f" + "040000" + "01" + "6b337639783061620" + "1" + "00".repeat(32)
                        + "0000000000000002" + "0000000000000003");
        assertThat(UserRow.decode(key, row, 5)).usingRecursiveComparison().isEqualTo(user);
        row[0] = 2;
        assertThatThrownBy(() -> UserRow.decode(key, row, 5)).hasMessageContaining("version 2");
        assertThatThrownBy(() -> UserRow.decode(key, new byte[] {1, 0, 0, 9}, 5))
                .hasMessageContaining("too short");
    }

    @Test
    void theFirstAdministratorClosesTheCluster() {
        UserTable empty = new UserTable(0, List.of());
        SettingChange.Found found = new SettingChange.Found("ann", 1, new byte[32]);
        UserDecision decision = UserDecision.of(found, empty, NOW);
        assertThat(decision.rows()).extracting(User::name).containsExactly("ann", User.ANONYMOUS);
        assertThat(decision.rows()).extracting(row -> row.has(Right.Kind.READ)).containsExactly(true, false);
        assertThat(UserDecision.of(found, new UserTable(1, decision.rows()), NOW)
                        .refusal())
                .isEqualTo(UserDecision.Refusal.CONDITION_FAILED);
    }

    @Test
    void thereAreTenThousandUsersAtMost() {
        List<User> many = java.util.stream.IntStream.range(1, UserTable.USERS_MAX)
                .mapToObj(i -> user("u" + i))
                .toList();
        UserTable full = new UserTable(1, many);
        SettingChange.Put put = new SettingChange.Put(
                "one-more", false, List.of(), SettingChange.Put.ALWAYS, SettingChange.Guard.ANY_ADMIN);
        assertThat(UserDecision.of(put, full, NOW).refusal()).isEqualTo(UserDecision.Refusal.INVALID);
        assertThat(UserDecision.of(put, new UserTable(1, many.subList(1, many.size())), NOW)
                        .refusal())
                .isNull();
    }
}
