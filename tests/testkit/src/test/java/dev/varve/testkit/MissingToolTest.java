package dev.varve.testkit;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import org.junit.jupiter.api.Test;

class MissingToolTest {

    @Test
    void onlyCiFailsWithoutATool() {
        assertThat(MissingTool.skip("strace is not installed", false)).isEqualTo("strace is not installed");
        assertThatThrownBy(() -> MissingTool.skip("strace is not installed", true))
                .isInstanceOf(AssertionError.class)
                .hasMessageContainingAll("strace is not installed", ".ci/suites");
    }
}
