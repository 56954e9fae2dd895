package dev.varve.cli.transfer;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.client.RangeQuery;
import dev.varve.client.VarveClient;
import dev.varve.server.VarveServer;
import dev.varve.transfer.redis.RedisAddress;
import java.util.List;
import java.util.Objects;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** A copy into its own source is refused. */
@Tag("proof")
@Timeout(300)
class OwnStoreTest extends AdviceFixture {

    @Test
    void noOptionAndNoAddressCopiesTheStoreOntoItself() throws Exception {
        call(varve(), "SET a 1");
        String revision = revision();
        try (Tripwire proxy = new Tripwire(varve().port(), "no such text", () -> {})) {
            for (String own : List.of(
                    "redis://" + resp(),
                    "redis://localhost:" + proxy.port(),
                    "redis+sentinel://" + resp() + "/varve")) {
                for (String line : List.of(
                        "export %s",
                        "export %s --overwrite",
                        "export %s --overwrite --stale",
                        "export %s/3",
                        "import %s",
                        "import %s --overwrite",
                        "import %s --all-databases --mirror --yes",
                        "import %s --verify",
                        "import %s --match a* --prefix copy/ --leave-out writes",
                        "import %s/3",
                        "import %s --follow",
                        "import %s --follow --restart --mirror --yes --replace-live-data")) {
                    fails(line.replace("%s", own));
                    assertThat(said())
                            .as(line)
                            .contains("copy that store onto itself")
                            .doesNotContain("--");
                }
            }
        }
        assertThat(revision()).isEqualTo(revision);
    }

    private String revision() {
        try (var client = VarveClient.connect(url(server))) {
            return client.list(RangeQuery.prefix(new byte[0])).revision();
        }
    }

    @Test
    void aServerThatIsLoadingMayBeTheStore() throws Exception {
        fails("export " + mock(withInfo("loading:1")) + " --overwrite");
        assertThat(said()).contains("is still loading");
    }

    @Test
    void aRestoredStoreIsAnotherOne() throws Exception {
        send(varve(), "SET a 1", "RPUSH list a b");
        works("backup create ./backups");
        works("restore ./backups --data ./restored");
        try (VarveServer restored = serve("restored")) {
            String port = "redis://127.0.0.1:"
                    + Objects.requireNonNull(restored.respAddress()).getPort();
            RedisAddress other = RedisAddress.parse(port, null);
            send(other, "SET b 2");
            works("import " + port + " --leave-out writes");
            assertThat(call(varve(), "GET b")).isEqualTo("2");
            send(other, "FLUSHALL");
            works("export " + port);
            assertThat(call(other, "DBSIZE") + call(other, "LLEN list")).isEqualTo("32");
        }
    }
}
