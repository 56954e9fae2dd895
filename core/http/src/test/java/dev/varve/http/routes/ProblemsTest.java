package dev.varve.http.routes;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.http.options.AllowedOrigins;
import dev.varve.protocol.ErrorCode;
import dev.varve.protocol.Problem;
import dev.varve.service.ServiceException;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.UnpooledByteBufAllocator;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;

class ProblemsTest {

    @ParameterizedTest
    @CsvSource({
        "INVALID_ARGUMENT, 400, invalid-argument",
        "TOO_LARGE, 413, too-large",
        "DISK_FULL, 507, disk-full",
        "OVERLOADED, 503, overloaded",
        "BLOCKED, 503, store-blocked",
        "LOG_FAILED, 503, log-failed",
        "STOPPING, 503, shutting-down",
        "OUTCOME_UNKNOWN, 504, outcome-unknown",
        "CORRUPTION, 500, corruption",
        "READ_FAILED, 500, read-failed",
        "WRITE_FAILED, 503, store-blocked"
    })
    void eachKindOfTroubleHasItsStatusAndCode(ServiceException.Kind kind, int status, String code) {
        Problem problem = Problems.of(new ServiceException(kind, "trouble"));
        assertThat(problem.code().status()).isEqualTo(status);
        assertThat(problem.code().code()).isEqualTo(code);
    }

    /** A write that may have been applied must never be reported as not applied, and vice versa. */
    @ParameterizedTest
    @EnumSource
    void only504LeavesTheOutcomeOpen(ServiceException.Kind kind) {
        assertThat(Problems.of(new ServiceException(kind, "trouble")).code().status() == 504)
                .isEqualTo(kind == ServiceException.Kind.OUTCOME_UNKNOWN);
    }

    @Test
    void whoChangesTheMembersIsNotToldOfKeys() {
        Problem problem = Problems.ofChange(new ServiceException(
                ServiceException.Kind.OUTCOME_UNKNOWN, "the leader changed during the membership change"));
        assertThat(problem.code()).isEqualTo(ErrorCode.OUTCOME_UNKNOWN);
        assertThat(problem.remedy()).contains("/v1/cluster").doesNotContainIgnoringCase("key");
    }

    @ParameterizedTest
    @EnumSource
    void eachErrorCanBeAnswered(ErrorCode code) {
        AnswerWriter answers = new AnswerWriter(new HeadWriter(new OriginCheck(AllowedOrigins.NONE)));
        Request request = Request.refused(new Endpoints(List.of()), null, 0, true, null);
        ByteBuf answer = answers.problem(
                UnpooledByteBufAllocator.DEFAULT, request, false, new Problem(code, "Something is wrong.", "Wait."), 0);
        assertThat(answer.toString(US_ASCII)).startsWith("HTTP/1.1 " + code.status() + " ");
        answer.release();
    }

    @Test
    void theMessageOfTheStoreBecomesASentence() {
        assertThat(Problems.of(new ServiceException(ServiceException.Kind.READ_FAILED, "cannot read x"))
                        .detail())
                .isEqualTo("Cannot read x.");
    }

    /** The message of the store already says that writing resumes. */
    @Test
    void theRemedyForAFullDiskNamesTheCommands() {
        assertThat(Problems.of(new ServiceException(ServiceException.Kind.DISK_FULL, "full"))
                        .remedy())
                .contains("'varve du'", "'varve del --prefix'")
                .doesNotContain("resume");
    }
}
