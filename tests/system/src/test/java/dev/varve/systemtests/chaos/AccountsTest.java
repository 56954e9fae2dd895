package dev.varve.systemtests.chaos;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class AccountsTest {

    @Test
    void aRestoredMomentWithATornOrInventedTransferIsAViolation(@TempDir Path directory) {
        try (StoreClient http = new StoreClient()) {
            Chaos chaos =
                    new Chaos(http, new Chaos.Plan(List.of(), 0, Duration.ZERO, Set.of(), 1, true, false), directory);
            Accounts accounts =
                    new Accounts(chaos, new ShardOperator(chaos, List.of(), Duration.ZERO, new SplittableRandom(1)));

            accounts.checkRestored(1, Map.of(), true);
            accounts.checkRestored(2, Map.of("account/7", "5"), false);
            accounts.checkRestored(3, Map.of("account/0", "-5", "account/0/count", "1", "account/7", "5"), false);

            assertThat(chaos.findings())
                    .satisfiesExactly(
                            torn -> assertThat(torn).contains("of restored moments", "moment 2 do not add up to 0"),
                            invented -> assertThat(invented).contains("moment 3 counts 1 transfers"));
        }
    }
}
