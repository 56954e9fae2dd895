package dev.varve.cli.transfer;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.transfer.redis.RedisAddress;
import java.io.IOException;
import java.nio.file.Files;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.function.Executable;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** An export whose answer breaks off shows one moment, or exits with 1. The first and last key always add up to 100. */
@Tag("proof")
@Timeout(300)
class ExportMomentTest extends AdviceFixture {

    private static final String MIXED = "does not show one moment";

    private final AtomicInteger transfers = new AtomicInteger();

    @BeforeEach
    void fill() throws Exception {
        send(varve(), "MSET a 100 z 0");
        eval(varve(), "for i = 10, 49 do redis.call('SET', 'm' .. i, string.rep('x', 50000)) end");
    }

    private void transfer() throws Exception {
        int moved = transfers.incrementAndGet();
        send(varve(), "MSET a " + (100 - moved) + " z " + moved);
    }

    /** Returns a proxy that cuts the first long answers, and runs an action before each cut. */
    private Tripwire breaking(int times, Executable action) throws IOException {
        return Tripwire.cuttingAnswers(server.httpAddress().getPort(), 500_000, times, action);
    }

    @ParameterizedTest
    @ValueSource(strings = {"./all.ndjson", "./all.csv", "./all.zip"})
    void aFileBeginsAgain(String file) throws Exception {
        try (Tripwire wire = breaking(1, this::transfer)) {
            works("export " + file + " --url " + wire.url());
        }
        assertThat(said()).contains("begins again", "Exported 42 entries");
        works("import " + file + " --prefix copy/");
        assertThat(call(varve(), "GET copy/a") + " " + call(varve(), "GET copy/z"))
                .isEqualTo("99 1");
    }

    @Test
    void aFileThatNeverGetsOneMomentEnds() throws Exception {
        try (Tripwire wire = breaking(Integer.MAX_VALUE, this::transfer)) {
            fails("export ./all.ndjson --url " + wire.url());
        }
        assertThat(said()).contains(MIXED);
        assertThat(Files.readAllLines(directory.resolve("all.ndjson"))).hasSize(42);
    }

    @ParameterizedTest
    @ValueSource(strings = {"-", "./all/", "redis"})
    void otherTargetsNameTheLaterKeys(String kind) throws Exception {
        RedisAddress redis = kind.equals("redis") ? startRedis() : null;
        String line = "export " + (redis == null ? kind : as("", redis)) + " --overwrite --url ";
        try (Tripwire wire = breaking(1, this::transfer)) {
            fails(line + wire.url());
        }
        assertThat(shell.err()).contains(MIXED, "the keys after 'm", "--leave-out writes");
        try (Tripwire wire = breaking(1, this::transfer)) {
            works(line + wire.url() + " --leave-out writes");
        }
        assertThat(shell.err()).contains(MIXED);
    }

    @ParameterizedTest
    @ValueSource(strings = {"-", "./all.ndjson"})
    void anUnchangedStoreIsStillTheSameMoment(String target) throws Exception {
        try (Tripwire wire = breaking(1, () -> {})) {
            works("export " + target + " --url " + wire.url());
        }
        assertThat(shell.err()).contains("Retrying", "Exported 42 entries").doesNotContain(MIXED, "begins again");
    }
}
