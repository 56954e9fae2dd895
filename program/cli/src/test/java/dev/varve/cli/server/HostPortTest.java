package dev.varve.cli.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.List;
import org.junit.jupiter.api.Test;

class HostPortTest {

    private final HostPort.RespConverter resp = new HostPort.RespConverter();

    @Test
    void aBarePortListensOnlyOnThisMachine() {
        assertThat(resp.convert("6380")).hasToString("127.0.0.1:6380");
        assertThat(resp.convert("[::]:6380")).hasToString("[::]:6380");
        assertThat(new HostPort.HttpConverter().convert("9000")).hasToString("127.0.0.1:9000");
        assertThatThrownBy(() -> new HostPort.Converter().convert("9000")).hasMessageEndingWith("Use HOST:PORT");
    }

    @Test
    void anErrorShowsTheUsualPortOfItsOption() {
        for (String socket : List.of("/run/redis/redis.sock", "redis.sock", "./socket", "unix:///tmp/redis")) {
            assertThatThrownBy(() -> resp.convert(socket)).hasMessageContainingAll("no Unix sockets", ":6379");
        }
        assertThatThrownBy(() -> resp.convert("70000"))
                .hasMessage("'70000' is not an address. Use PORT or HOST:PORT, such as 127.0.0.1:6379");
    }
}
