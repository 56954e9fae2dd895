package dev.varve.sequencer.users;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class ChannelRightsTest {

    private static User user(Right.Kind has, String prefix) {
        return new User("u", false, List.of(new Right(has, prefix.getBytes(UTF_8))), List.of(), 1);
    }

    private static boolean may(Right.Kind has, String prefix, Right.Kind wants, String channel) {
        return ChannelRights.may(user(has, prefix), wants, channel.getBytes(UTF_8), new byte[0]);
    }

    @ParameterizedTest
    @ValueSource(strings = {"+switch-master", "+sdown", "-sdown", "+sentinel", "+slave", "__sentinel__:hello"})
    void aMessageOfAClientOnAChannelOfSentinelIsNeitherTakenNorDelivered(String channel) {
        assertThat(may(Right.Kind.ADMIN, "", Right.Kind.WRITE, channel)).isFalse();
        assertThat(may(Right.Kind.ADMIN, "", Right.Kind.READ, channel)).isFalse();
    }

    @ParameterizedTest
    @ValueSource(strings = {"+4618471", "-100123", "+news", "+", "-", "", "sentinel", "+switch-master.eu"})
    void otherChannelsWithASignAreOrdinary(String channel) {
        assertThat(may(Right.Kind.WRITE, "@redis-db/1/", Right.Kind.WRITE, channel))
                .isTrue();
    }

    @ParameterizedTest
    @CsvSource({
        "@redis-db/1/, __keyevent@1__:expired, k, true",
        "@redis-db/1/, __keyspace@1__:k, del, true",
        "@redis-db/1/, __keyevent@2__:expired, k, false",
        "@redis-db/1/, __keyevent@0__:expired, k, false",
        "@redis-db/1/, __keyspace@12__:k, del, false",
        "@redis-db/1/, __keyevent@01__:expired, k, false",
        "@redis-db/1/, __keyevent@x:del, k, false",
        "@redis-db/1/, __keys__:del, k, false",
        "app/, __keyevent@0__:del, app/k, true",
        "app/, __keyevent@0__:app/k, k, false",
        "app/, __keyspace@0__:app/k, del, true",
        "app/, __keyspace@0__:k, app/k, false",
        "__key, __keyevent@0__:del, k, false",
        "__key, __keycloak, k, true"
    })
    void aNotificationNeedsTheRightForItsKey(String prefix, String channel, String message, boolean allowed) {
        for (Right.Kind kind : List.of(Right.Kind.READ, Right.Kind.WRITE)) {
            assertThat(ChannelRights.may(user(kind, prefix), kind, channel.getBytes(UTF_8), message.getBytes(UTF_8)))
                    .isEqualTo(allowed);
        }
    }

    @Test
    void aChannelNeedsTheRightOfAKeyWithItsName() {
        assertThat(may(Right.Kind.WRITE, "app/", Right.Kind.READ, "app/news")).isTrue();
        assertThat(may(Right.Kind.READ, "app/", Right.Kind.WRITE, "app/news")).isFalse();
        assertThat(may(Right.Kind.WRITE, "app/", Right.Kind.READ, "other")).isFalse();
    }

    @Test
    void aRightInADatabaseCoversChannelsWithoutItsPrefix() {
        assertThat(may(Right.Kind.WRITE, "@redis-db/3/", Right.Kind.WRITE, "any"))
                .isTrue();
        assertThat(may(Right.Kind.READ, "@redis-db/12/app", Right.Kind.READ, "app1"))
                .isTrue();
        assertThat(may(Right.Kind.READ, "@redis-db/12/app", Right.Kind.WRITE, "app1"))
                .isFalse();
        assertThat(may(Right.Kind.READ, "@redis-db/12/app", Right.Kind.READ, "other"))
                .isFalse();
        for (String prefix : List.of("@redis-db/", "@redis-db/1", "@redis-db//", "@redis-db/x/")) {
            assertThat(may(Right.Kind.WRITE, prefix, Right.Kind.READ, "any"))
                    .as(prefix)
                    .isFalse();
        }
    }
}
