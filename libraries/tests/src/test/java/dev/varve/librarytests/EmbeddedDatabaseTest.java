package dev.varve.librarytests;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.database.Key;
import dev.varve.database.Range;
import java.nio.file.Path;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

class EmbeddedDatabaseTest extends DatabaseContract {

    @Override
    TestStore start(Path directory) {
        return TestStore.embedded(directory);
    }

    @Test
    void writesBeyondAPageAreNoConflict() {
        fill(10);
        AtomicInteger attempts = new AtomicInteger();

        copyDisturbed(
                tx -> {
                    attempts.incrementAndGet();
                    return tx.page(left, Range.all(), 2).values().getLast()
                            + tx.page(left, Range.all().reversed(), 2).values().getLast();
                },
                () -> {
                    db.put(left, Key.of(2), 0L);
                    db.delete(left, Key.of(7));
                });

        assertThat(attempts).hasValue(1);
    }
}
