package dev.varve.cli.transfer;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.cli.ExitCode;
import dev.varve.http.options.RespOptions;
import dev.varve.server.VarveServer;
import dev.varve.testkit.network.FreePort;
import dev.varve.transfer.redis.RedisAddress;
import java.nio.file.Files;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** An import of an AOF needs the Redis port of Varve, and looks for it. */
@Tag("proof")
class RespFinderTest extends RedisFixture {

    @Test
    void theRedisPortInPlaceOfTheUrlIsNamed() {
        for (String line : List.of("get city", "put city Uppsala", "range")) {
            assertThat(shell.run((line + " --url " + resp()).split(" ", -1))).isEqualTo(ExitCode.FAILED);
            assertThat(shell.err()).contains("is a port for Redis clients").doesNotContain("again", "may not");
        }
    }

    private String log = "";

    @BeforeEach
    void writeLog() throws Exception {
        log = Files.writeString(directory.resolve("log.aof"), "*2\r\n$4\r\nINCR\r\n$1\r\nn\r\n")
                .toString();
    }

    /** Starts the server again, as if its port were mapped to another one. */
    private void advertise(int port) {
        server.close();
        server = VarveServer.start(options("target")
                .respOptions(new RespOptions("127.0.0.1:" + port, "varve", 16, Duration.ofSeconds(30), 0))
                .build());
    }

    @Test
    void aServerWithoutThePortIsToldHowToGetOne() throws Exception {
        RedisAddress redis = startRedis();
        send(redis, "SET a 1");
        loadLibrary(redis, LIBRARY);
        server.close();
        server = VarveServer.start(options("target").resp(null).build());
        String remedy = "has no port for Redis clients. Start it with one, such as 'varve server --resp";

        run(ExitCode.FAILED, "import", as("", redis), "--follow");
        assertThat(shell.err()).contains("--follow and --finish need", remedy);
        run(ExitCode.FAILED, "import", log);
        assertThat(shell.err()).contains(remedy);
        assertThat(stored()).isEmpty();

        run(ExitCode.FAILED, "import", as("", redis));
        assertThat(shell.err()).contains("Not imported: 1 library", remedy);
        run(ExitCode.FAILED, "import", as("", redis), "--verify");
        assertThat(shell.out()).contains("add --leave-out functions");
        run(ExitCode.OK, "import", as("", redis), "--verify", "--leave-out", "functions");
        assertThat(shell.out()).contains("The functions were not compared", remedy);
        run(ExitCode.FAILED, "export", as("", redis), "--overwrite");
        assertThat(shell.err()).contains("add --leave-out functions");
        run(ExitCode.OK, "export", as("", redis), "--overwrite", "--leave-out", "functions");
        assertThat(shell.err()).contains("Functions were not exported", remedy);
    }

    @Test
    @Follows({"name that with --resp HOST:PORT."})
    void aRedisAtTheAdvertisedAddressGetsNoSecret() throws Exception {
        RedisAddress redis = startRedis();
        advertise(redis.port());
        becomeUserOf("");

        run(ExitCode.FAILED, "import", log);
        assertThat(shell.err()).contains("a Redis answers there", "--resp HOST:PORT");
        assertThat(call(redis, "INFO errorstats")).doesNotContain("WRONGPASS");

        run(ExitCode.OK, "import", log, "--resp", "127.0.0.1:" + redis.port() + "," + resp());
        assertThat(stored()).containsOnlyKeys("n");
    }

    @Test
    void anotherStoreGetsNoCommand() throws Exception {
        try (VarveServer other = serve("other")) {
            int port = Objects.requireNonNull(other.respAddress()).getPort();
            advertise(port);
            run(ExitCode.FAILED, "import", log);
            assertThat(shell.err()).contains("another store answers there");
            run(ExitCode.FAILED, "import", log, "--resp", "127.0.0.1:" + port);
            assertThat(shell.err()).contains("another store answers there", "--resp must name");
            assertThat(other.store().revision()).isZero();
        }
    }

    @Test
    void aNodeThatIsAwayIsPassedOver() throws Exception {
        String urls = "http://127.0.0.1:" + FreePort.find() + "," + url(server);
        assertThat(shell.run("import", log, "--url", urls)).as(shell::err).isEqualTo(ExitCode.OK);
        assertThat(stored()).containsOnlyKeys("n");
    }
}
