package dev.varve.storage.io;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.NoSuchFileException;
import java.nio.file.NotDirectoryException;
import org.junit.jupiter.api.Test;

class IoErrorsTest {

    @Test
    void aLackOfSpaceIsSeenHoweverItIsReported() {
        assertThat(IoErrors.isDiskFull(new IoErrors.DiskFullException("full"))).isTrue();
        assertThat(IoErrors.isDiskFull(new UncheckedIOException(new IoErrors.DiskFullException("full"))))
                .as("as a cause")
                .isTrue();
    }

    @Test
    void nothingElseIsALackOfSpace() {
        assertThat(IoErrors.isDiskFull(null)).isFalse();
        assertThat(IoErrors.isDiskFull(new IOException())).isFalse();
        assertThat(IoErrors.isDiskFull(new IOException("Input/output error"))).isFalse();
        assertThat(IoErrors.isDiskFull(new IOException("No space left on device")))
                .as("words, which differ from language to language")
                .isFalse();
    }

    @Test
    void errorsThatSayOnlyAPathBecomeSentences() {
        assertThat(IoErrors.describe(new AccessDeniedException("/a"))).isEqualTo("permission denied for /a");
        assertThat(IoErrors.describe(new NoSuchFileException("/a"))).isEqualTo("/a does not exist");
        assertThat(IoErrors.describe(new NotDirectoryException("/a"))).isEqualTo("/a is not a directory");
        assertThat(IoErrors.describe(new FileAlreadyExistsException("/a"))).startsWith("/a is in the way");
        assertThat(IoErrors.describe(new IOException("Input/output error"))).isEqualTo("Input/output error");
        assertThat(IoErrors.describe(new IOException())).isEqualTo("java.io.IOException");
    }
}
