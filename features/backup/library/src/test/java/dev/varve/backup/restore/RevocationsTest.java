package dev.varve.backup.restore;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.sequencer.users.Right;
import dev.varve.sequencer.users.Secret;
import dev.varve.sequencer.users.User;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * The rules by which later states change the users of a moment. A user is written as the name, rights such as
 * {@code read:app/}, secrets such as {@code #id} or {@code #id@expiry}, and {@code off}. The present time is 100.
 */
class RevocationsTest {

    static User user(String text) {
        List<String> words = List.of(text.strip().split(" "));
        List<Right> rights = new ArrayList<>();
        List<Secret> secrets = new ArrayList<>();
        for (String word : words.subList(1, words.size())) {
            String[] parts = word.split("[:@]", -1);
            if (word.startsWith("#")) {
                long id = Secret.idOf("%-8s".formatted(parts[0].substring(1)));
                secrets.add(new Secret(id, new byte[32], 0, parts.length == 1 ? 0 : Long.parseLong(parts[1])));
            } else if (!word.equals("off")) {
                Right.Kind kind = Right.Kind.valueOf(parts[0].toUpperCase(Locale.ROOT));
                rights.add(parts.length == 1 ? Right.of(kind) : new Right(kind, parts[1].getBytes(UTF_8)));
            }
        }
        return new User(words.getFirst(), words.contains("off"), rights, secrets, 0);
    }

    static String describe(User user) {
        List<String> words = new ArrayList<>(List.of(user.name()));
        for (Right right : user.rights()) {
            boolean isForKeys = right.kind() == Right.Kind.READ || right.kind() == Right.Kind.WRITE;
            words.add(right.kind().name().toLowerCase(Locale.ROOT)
                    + (isForKeys ? ":" + new String(right.prefix(), UTF_8) : ""));
        }
        for (Secret secret : user.secrets()) {
            words.add("#" + Secret.text(secret.id()).strip()
                    + (secret.expiresMicros() == 0 ? "" : "@" + secret.expiresMicros()));
        }
        return String.join(" ", words) + (user.disabled() ? " off" : "");
    }

    /** Unless the text has {@code anonymous}, that user has no rights. */
    private static SortedMap<String, User> users(String text) {
        SortedMap<String, User> users = new TreeMap<>();
        Stream.of(("anonymous," + text).split(","))
                .map(RevocationsTest::user)
                .forEach(user -> users.put(user.name(), user));
        return users;
    }

    private static String describe(SortedMap<String, User> users) {
        return users.values().stream().map(RevocationsTest::describe).collect(Collectors.joining(", "));
    }

    private static void assertRestores(String then, String later, String restored) {
        List<SortedMap<String, User>> states =
                Stream.of(later.split(">")).map(RevocationsTest::users).toList();
        assertThat(describe(Revocations.apply(users(then), states, 100))).isEqualTo(describe(users(restored)));
    }

    @ParameterizedTest(name = "{0}")
    @CsvSource(delimiter = '|', textBlock = """
            a removed user          | u read: #1         | anonymous              | anonymous
            an added user           | anonymous          | u admin #1             | anonymous
            a replaced secret       | u read: #1 #2      | u read: #2 #3          | u read: #2 #3
            an added secret         | u read: #1         | u read: #1 #2          | u read: #1
            an expired secret       | u read: #1@50      | u read: #1@50 #2       | u read: #1@50 #2
            a shortened expiry      | u #1 #2@300        | u #1@200 #2@200        | u #1@200 #2@200
            a longer expiry         | u #1@200 #2@200    | u #1 #2@300            | u #1@200 #2@200
            a user who is new again | u read:a #1        | u admin #2             | u read:a #2
            a removed right         | u read:a monitor   | u read:a               | u read:a
            an added right          | u read:a           | u write: monitor       | u read:a
            a longer prefix         | u write:a          | u write:ab write:c     | u write:ab
            a weaker, wider right   | u write:a          | u read:                | u read:a
            a former administrator  | u admin            | u write:a monitor      | u write:a monitor
            a disabled user         | u read: #1         | u read: #1 off         | u read: #1 off
            an enabled user         | u read: #1 off     | u read: #1             | u read: #1 off
            a store that was opened | anonymous          | anonymous admin        | anonymous
            a closed prefix         | anonymous read:a   | u write: #1, v monitor | u read:a #1
            """)
    void removalsAreAppliedAndAdditionsOnlyIfTheyReplace(String name, String then, String later, String restored) {
        String admin = "root admin #r,";
        assertRestores(admin + then, admin + later, admin + restored);
    }

    @ParameterizedTest(name = "{0}")
    @CsvSource(delimiter = '|', textBlock = """
            a closed store          | anonymous admin         | a admin #1, u read: #2     | a admin #1, u read: #2
            anonymous is disabled   | anonymous admin, a      | anonymous off, a admin #1  | anonymous off, a admin #1
            a successor             | a admin #1              | b admin #2, u read: #3     | b admin #2
            a promoted user         | a admin #1, b read: #2  | b admin #2 #3              | b admin #2 #3
            an expired secret       | a admin #1@50           | a admin #1@50, b admin #2  | a admin #1@50, b admin #2
            a forced removal        | a admin #1              | anonymous                  | a admin
            a forced loss of rights | a admin #1              | a read: #1                 | a admin #1
            a forced disabling      | a admin #1              | a admin #1 off             | a admin
            the last of several     | a admin #1, b admin #2  | a read: #1                 | a read: #1, b admin
            a store that was opened | a admin #1              | anonymous admin            | a admin
            a secret that came back | a admin #1              | a admin #2 > a admin #1 #3 | a admin #3
            """)
    void anAdministratorRemainsButNoRemovedSecretReturns(String name, String then, String later, String restored) {
        assertRestores(then, later, restored);
    }
}
