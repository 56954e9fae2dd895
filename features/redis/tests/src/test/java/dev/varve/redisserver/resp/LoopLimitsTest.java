package dev.varve.redisserver.resp;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;

/** The commands that an event loop answers by itself have limits for their work. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class LoopLimitsTest extends WaitingFixture {

    @Test
    void thePatternsOfConfigGetHaveOneLimit() throws Exception {
        String pattern = " *[" + "~".repeat(509) + "]";
        assertThat(call(other, "CONFIG GET" + pattern.repeat(2))).isEqualTo("*0");
        assertThat(call(other, "CONFIG GET" + pattern.repeat(3))).contains("the limit is 1024 bytes");
    }

    @Test
    void namesAreNoPatterns() throws Exception {
        assertThat(call(other, "CONFIG GET" + " AppendOnly none".repeat(500))).isEqualTo("*2 appendonly yes");
    }

    @Test
    void commandInfoTakesMoreNamesThanThereAreCommandsButNotMany() throws Exception {
        assertThat(call(other, "COMMAND INFO" + " get".repeat(CommandTable.all().size())))
                .startsWith("*");
        assertThat(call(other, "COMMAND INFO" + " get".repeat(501))).contains("the limit is 500");
    }

    @Test
    void aTransactionAsksAboutTheServerOnlySoOften() throws Exception {
        for (int transaction = 0; transaction < 2; transaction++) {
            call(other, "MULTI");
            for (int i = 0; i < 100; i++) {
                assertThat(call(other, i % 2 == 0 ? "INFO" : "CONFIG GET *")).isEqualTo("+QUEUED");
            }
            assertThat(call(other, "SENTINEL MASTERS")).contains("the limit is 100");
            assertThat(call(other, "EXEC")).startsWith("-EXECABORT");
        }
    }
}
