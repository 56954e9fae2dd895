package dev.varve.cli.transfer;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.cli.ExitCode;
import dev.varve.cli.Shell;
import dev.varve.transfer.redis.RedisAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;

/** Runs {@code varve import --follow} in a thread. An interrupt of that thread stands for Ctrl-C. */
abstract class FollowFixture extends RedisFixture {

    static final String NO_DELAY = "repl-diskless-sync-delay 0";

    private final List<Import> imports = new ArrayList<>();
    private int marks;

    final class Import {
        private final Shell own = new Shell();
        private final FutureTask<Integer> exitCode;
        private final Thread thread;

        Import(String source, String... options) {
            own.environment.put("VARVE_URL", url(server));
            own.environment.putAll(shell.environment);
            List<String> line = new ArrayList<>(List.of("import", source, "--follow", "--wait", "2m"));
            line.addAll(List.of(options));
            exitCode = new FutureTask<>(() -> own.run(line.toArray(String[]::new)));
            thread = Thread.ofPlatform().daemon().start(exitCode);
            imports.add(this);
        }

        /** Waits until the import shows a lag. */
        Import following() throws Exception {
            for (long end = System.nanoTime() + 4 * TIMEOUT.toNanos();
                    !own.err().contains("Following: "); ) {
                assertThat(!exitCode.isDone() && System.nanoTime() < end)
                        .as(own::err)
                        .isTrue();
                TimeUnit.MILLISECONDS.sleep(20);
            }
            return this;
        }

        String ends(int expected) throws Exception {
            assertThat(exitCode.get(4, TimeUnit.MINUTES)).as(own::err).isEqualTo(expected);
            return own.err();
        }

        void stop() {
            thread.interrupt();
        }

        String finish() throws Exception {
            stop();
            return ends(ExitCode.OK);
        }
    }

    @AfterEach
    void endImports() {
        imports.forEach(Import::stop);
    }

    /** Waits until Varve has all that a Redis has now. */
    void catchUp(RedisAddress redis, String prefix) throws Exception {
        String mark = "mark-" + ++marks;
        call(redis, "SET mark " + mark);
        await(varve(), "GET " + prefix + "mark", mark);
    }

    /** Runs a command against the server of the environment. */
    void succeed(String line) {
        assertThat(shell.run(line.split(" ", -1)))
                .as(() -> line + ": " + shell.out() + shell.err())
                .isEqualTo(ExitCode.OK);
    }
}
