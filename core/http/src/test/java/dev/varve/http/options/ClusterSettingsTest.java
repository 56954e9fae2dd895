package dev.varve.http.options;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.Map;
import org.junit.jupiter.api.Test;

class ClusterSettingsTest {

    private static ClusterSettings keeping(long logRetentionBytes) {
        return new ClusterSettings(
                "localhost",
                0,
                Map.of(),
                true,
                null,
                ClusterSettings.Credentials.NONE,
                logRetentionBytes,
                1 << 20,
                false,
                false);
    }

    @Test
    void ofTheLogAllIsKeptOrOneMebibyteAndMore() {
        assertThat(keeping(0).logRetentionBytes()).isZero();
        assertThat(keeping(1 << 20).logRetentionBytes()).isEqualTo(1 << 20);
        assertThatThrownBy(() -> keeping((1 << 20) - 1)).hasMessageContaining("at least 1 MiB, or 0 to keep all of it");
        assertThatThrownBy(() -> keeping(-1)).hasMessageContaining("is -1 bytes");
    }
}
