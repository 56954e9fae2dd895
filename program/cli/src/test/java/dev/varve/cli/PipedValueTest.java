package dev.varve.cli;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import org.junit.jupiter.api.Test;

class PipedValueTest {

    @Test
    void onlyOneAttemptReadsThePipe() throws IOException {
        PipedValue value = new PipedValue(new byte[] {1, 2}, new ByteArrayInputStream(new byte[] {3}));
        InputStream first = value.open();
        assertThat(first.read()).isEqualTo(1);
        InputStream second = value.open();

        assertThatThrownBy(first::readAllBytes).isInstanceOf(IOException.class);
        assertThat(second.readAllBytes()).containsExactly(1, 2, 3);
        assertThatThrownBy(value::open).hasMessageContainingAll("Nothing was stored", "--file");
    }
}
