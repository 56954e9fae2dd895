package dev.varve.commands.users;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.api.Test;

class ChannelRightsTest {

    private static boolean may(Right.Kind has, String prefix, Right.Kind wants, String channel) {
        User user = new User("u", false, List.of(new Right(has, prefix.getBytes(UTF_8))), List.of(), 1);
        return ChannelRights.may(user, wants, channel.getBytes(UTF_8));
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
