package dev.varve.transfer.redis;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.transfer.InvalidOptionException;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class RedisAddressTest {

    @ParameterizedTest
    @CsvSource(
            nullValues = "-",
            value = {
                "redis://h, redis://h:6379/0, -, else",
                "redis://h:7/, redis://h:7/0, -, else",
                "REDISS://u:p%40%2F%@h/3, rediss://h:6379/3, u, p@/%",
                "redis://:a@b/c:d#?@[::1]:7/12, redis://[::1]:7/12, -, a@b/c:d#?",
                "valkey://h/2, redis://h:6379/2, -, else",
                "valkeys://u:p@h, rediss://h:6379/0, u, p",
                "'redis+sentinel://u:p@a,[::1]:7/shop', 'redis+sentinel://a:26379,[::1]:7/shop/0', u, p",
                "valkeys+sentinel://a/0/3, rediss+sentinel://a:26379/0/3, -, else",
                "redis://secret@h, redis://h:6379/0, -, secret",
                "redis://u:@h, redis://h:6379/0, u, else"
            })
    void partsAreFoundAndThePasswordIsNotShown(String url, String shown, String user, String password) {
        RedisAddress address = RedisAddress.parse(url, "else");
        assertThat(address).hasToString(shown);
        assertThat(address.user()).isEqualTo(user);
        assertThat(address.password()).isEqualTo(password);
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "redis://",
                "redis://u:secret@",
                "redis://u:secret@h:x",
                "redis://u:secret@h:99999",
                "redis://u:secret@h/name",
                "redis://u:secret@h/0?secret",
                "redis://:secret@h:0"
            })
    void aMalformedAddressIsRefusedWithoutItsPassword(String url) {
        assertThatThrownBy(() -> RedisAddress.parse(url, null))
                .isInstanceOf(InvalidOptionException.class)
                .hasMessageContaining("redis://HOST:PORT/DB")
                .message()
                .doesNotContain("secret");
    }

    @ParameterizedTest
    @ValueSource(strings = {"a", "a/", "a,/shop", "a:0/shop", "a/shop/x", "/shop"})
    void sentinelsNeedTheirPlacesAndTheNameOfTheMaster(String rest) {
        assertThatThrownBy(() -> RedisAddress.parse("redis+sentinel://" + rest, null))
                .isInstanceOf(InvalidOptionException.class)
                .hasMessageContaining("redis+sentinel://HOST:PORT,HOST:PORT/NAME/DB");
    }
}
