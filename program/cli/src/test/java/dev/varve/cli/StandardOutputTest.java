package dev.varve.cli;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.io.OutputStream;
import org.junit.jupiter.api.Test;

class StandardOutputTest {

    private final IOException failure = new IOException("Datenübergabe unterbrochen");

    private final OutputStream broken = new OutputStream() {
        @Override
        public void write(int b) throws IOException {
            throw failure;
        }
    };

    @Test
    void aPipeThatFailsHasNoReaderWhateverTheLanguage() {
        assertThatThrownBy(() -> new StandardOutput(broken, true).write(1))
                .isInstanceOf(StandardOutput.ReaderGoneException.class);
        assertThatThrownBy(() -> new StandardOutput(broken, false).write(new byte[10]))
                .isSameAs(failure);
    }
}
