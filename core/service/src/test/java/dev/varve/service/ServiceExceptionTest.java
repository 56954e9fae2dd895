package dev.varve.service;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.storage.StoreException;
import dev.varve.storage.StoreOptions;
import java.lang.reflect.RecordComponent;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

class ServiceExceptionTest {

    /** A write that may have been made must never be told as one that was not, and the other way round. */
    @ParameterizedTest
    @EnumSource
    void onlyAnUnknownOutcomeStaysUnknown(StoreException.Kind kind) {
        StoreException failure = new StoreException(kind, "trouble");
        for (ServiceException told :
                new ServiceException[] {ServiceException.of(failure), ServiceException.ofWrite(failure)}) {
            assertThat(told.kind() == ServiceException.Kind.OUTCOME_UNKNOWN).isEqualTo(failure.outcomeUnknown());
            assertThat(told).hasMessage("trouble").hasCause(failure);
        }
    }

    @Test
    void noJavaNameOfAnOptionReachesTheUsersOfAServer() {
        for (RecordComponent option : StoreOptions.class.getRecordComponents()) {
            if (option.getName().matches(".*[A-Z].*")) {
                assertThat(shown("too much (option " + option.getName() + "); try again"))
                        .matches("too much( \\(option --[a-z-]+(, whose default grows with --memory)?\\))?; try again");
            }
        }
        assertThat(shown("the limit is 9 (option maxBatchBytes)"))
                .isEqualTo("the limit is 9 (option --max-batch-bytes)");
        assertThat(shown("older than 9 seconds (option snapshotAge)")).endsWith("(option --snapshot-age)");
        assertThat(shown("exceeds the limit of 9 (maxFrameBytes)")).endsWith("(option --max-batch-bytes)");
        assertThat(shown("may not write the key \"a (maxKeyBytes)\"")).contains("a (maxKeyBytes)");
    }

    private static String shown(String message) {
        return String.valueOf(ServiceException.of(new StoreException(StoreException.Kind.TOO_LARGE, message))
                .getMessage());
    }

    @Test
    void aWriteThatFailsIsNotAFailedRead() {
        StoreException failure = new StoreException(StoreException.Kind.IO, "nothing was written");
        assertThat(ServiceException.ofWrite(failure).kind()).isEqualTo(ServiceException.Kind.WRITE_FAILED);
        assertThat(ServiceException.of(failure).kind()).isEqualTo(ServiceException.Kind.READ_FAILED);
    }
}
