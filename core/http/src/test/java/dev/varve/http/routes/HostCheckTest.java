package dev.varve.http.routes;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.http.options.ServerOptions;
import dev.varve.protocol.ErrorCode;
import dev.varve.protocol.ProblemException;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.NullAndEmptySource;
import org.junit.jupiter.params.provider.ValueSource;

class HostCheckTest {

    private static HostCheck on(String address, String... allowed) {
        ServerOptions options = ServerOptions.builder(Path.of("data"))
                .http("Varve.Local", 8080)
                .advertisedHttp("kv.example:80")
                .allowedHosts(List.of(allowed))
                .insecure(true)
                .build();
        return HostCheck.of(new InetSocketAddress(address, 8080), options);
    }

    private static List<HostCheck> checks() {
        return List.of(on("127.0.0.1"), on("::1"), on("127.0.0.1", "a"), on("0.0.0.0", "a"), on("10.0.0.1", "a"));
    }

    @ParameterizedTest
    @NullAndEmptySource
    @ValueSource(
            strings = {
                "127.0.0.1:8080",
                "10.0.0.1:8081",
                "[::1]:8080",
                "[::1]",
                "localhost:8080",
                "LocalHost:8081",
                "node1.localhost:8080",
                "varve.local:8080",
                "KV.example:8080",
                "kv.example"
            })
    void anAddressOrANameOfThisServerIsAccepted(String host) {
        assertThat(checks()).allSatisfy(check -> check.check(host));
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "evil.example:8080",
                "evil.example:8081",
                "evil.example",
                "evil.example:",
                "evil.example:x",
                "a.evil.example:8080",
                "127.0.0.1.evil.example:8080",
                "localhost.evil.example:8080",
                "evillocalhost:8080",
                "[evil.example]:8080",
                "::1:8080",
                "backend:8080",
                "backend:8081",
                "backend:80",
                "backend:",
                "backend.",
                "evil.example.",
                "evil%2eexample",
                "[backend]",
                "::1",
                "my_node.evil.example",
                "my_node.evil.example:8081",
                "my_node.my_net.",
                "evil.example:8_1",
                "evil.example:a_b:8081",
                "stack_varve:",
                "stack_varve:8080",
                "stack_varve:08080",
                "stack_varve:99999999999",
                "my_node.my_net:8080"
            })
    void anotherNameIsRefused(String host) {
        for (HostCheck check : checks()) {
            assertThatThrownBy(() -> check.check(host)).isInstanceOfSatisfying(ProblemException.class, refused -> {
                assertThat(refused.problem().code()).isEqualTo(ErrorCode.UNKNOWN_HOST);
                assertThat(refused.problem().detail()).contains(host);
                assertThat(refused.problem().remedy()).contains("--allowed-hosts");
            });
        }
    }

    /** nginx sends the name of its upstream. */
    @ParameterizedTest
    @ValueSource(strings = {"varve_backend", "backend", "KV-1"})
    void aNameWithoutADotAndWithoutAPortIsAccepted(String host) {
        assertThat(checks()).allSatisfy(check -> check.check(host));
    }

    @ParameterizedTest
    @ValueSource(strings = {"stack_varve:8081", "my_node_1.my_net", "node.my_net:443"})
    void aNameOfDockerIsAcceptedUnlessTheOperatorListsTheNames(String host) {
        on("127.0.0.1").check(host);
        assertThat(List.of("127.0.0.1", "0.0.0.0"))
                .allSatisfy(address ->
                        assertThatThrownBy(() -> on(address, "a").check(host)).isInstanceOf(ProblemException.class));
    }

    @ParameterizedTest
    @ValueSource(strings = {"a", "A:8081", "proxy.example:443"})
    void anAllowedNameIsAccepted(String host) {
        assertThat(List.of("127.0.0.1", "0.0.0.0"))
                .allSatisfy(address -> on(address, "a", "Proxy.Example").check(host));
    }

    @ParameterizedTest
    @ValueSource(strings = {"", "a:8080", "http://a", "*.example"})
    void onlyNamesCanBeAllowed(String name) {
        assertThatThrownBy(() -> on("0.0.0.0", name)).hasMessageContaining("--allowed-hosts");
    }

    @Test
    void aServerOnAnotherAddressDoesNotCheckWithoutAllowedNames() {
        assertThat(List.of("0.0.0.0", "10.0.0.1"))
                .allSatisfy(address -> on(address).check("evil.example:8080"));
    }
}
