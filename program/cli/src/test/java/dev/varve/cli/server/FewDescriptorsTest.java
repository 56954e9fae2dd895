package dev.varve.cli.server;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.Socket;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Random;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

/** A server whose clients want more descriptors than the process may have. */
@Tag("proof")
@EnabledOnOs(OS.LINUX)
@Timeout(300)
class FewDescriptorsTest {

    private static String put(Socket client, String key, byte[] value) throws IOException {
        String head = "PUT /put?key=" + key + " HTTP/1.1\r\nHost: localhost\r\nContent-Length: " + value.length;
        client.getOutputStream().write((head + "\r\n\r\n").getBytes(US_ASCII));
        client.getOutputStream().write(value);
        BufferedReader answer = new BufferedReader(new InputStreamReader(client.getInputStream(), US_ASCII));
        return answer.lines().takeWhile(line -> !line.isEmpty()).toList().getFirst();
    }

    @Test
    void theStoreGrowsBesideACrowdOfClients(@TempDir Path directory) throws Exception {
        Path log = directory.resolve("log");
        Process server = new ProcessBuilder(
                        "sh",
                        "-c",
                        "ulimit -n 256 && exec \"$@\"",
                        "sh",
                        Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                        "-Xmx256m",
                        "-Dvarve.warm-up=false",
                        "--enable-native-access=ALL-UNNAMED",
                        "-cp",
                        System.getProperty("java.class.path"),
                        "dev.varve.cli.Main",
                        "server",
                        "--data=" + directory.resolve("data"),
                        "--http=127.0.0.1:0")
                .redirectError(log.toFile())
                .start();
        List<Socket> clients = new ArrayList<>();
        try {
            URI url = URI.create(server.inputReader(UTF_8)
                    .lines()
                    .filter(line -> line.startsWith("http "))
                    .findFirst()
                    .orElseThrow()
                    .substring("http".length())
                    .strip());
            String host = Objects.requireNonNull(url.getHost());
            clients.add(new Socket(host, url.getPort()));
            assertThat(put(clients.getFirst(), "first", new byte[1])).contains(" 200 ");
            for (int i = 0; i < 1000; i++) {
                clients.add(new Socket(host, url.getPort()));
            }
            byte[] value = new byte[4 << 20];
            new Random(1).nextBytes(value);
            for (int i = 0; i < 30; i++) {
                assertThat(put(clients.getFirst(), "k" + i, value)).contains(" 200 ");
            }
            assertThat(Files.readString(log))
                    .contains("Refusing new connections")
                    .doesNotContain("Too many open files");
        } finally {
            server.destroyForcibly().waitFor();
            for (Socket client : clients) {
                client.close();
            }
        }
    }
}
