package dev.varve.http.metrics;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.http.metrics.SharedBytes.Content;
import dev.varve.http.metrics.SharedBytes.Identity;
import dev.varve.http.metrics.SharedBytes.Part;
import dev.varve.http.metrics.SharedBytes.Sums;
import dev.varve.storage.io.Environment;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class SharedBytesTest {

    private final SharedBytes shared = new SharedBytes();
    private int listings;

    private Part part(int shard, boolean retired, Path table, long bytes) {
        return new Part(new Identity(shard, 0, retired), new Content(1, 0, bytes), () -> {
            listings++;
            return Map.of(table, bytes);
        });
    }

    private Sums of(Part... parts) {
        return shared.of(Environment.system().files(), List.of(parts));
    }

    @Test
    void filesAreListedOnlyAfterAChangeThatMatters(@TempDir Path first, @TempDir Path second) throws IOException {
        Path table = Files.createFile(first.resolve("a"));
        Part parent = part(1, false, table, 7);
        Part child = part(2, false, Files.createLink(second.resolve("a"), table), 7);

        assertThat(of(parent, child)).isEqualTo(new Sums(7, 0));
        assertThat(of(parent, child)).isEqualTo(new Sums(7, 0));
        assertThat(listings).isEqualTo(2);

        Part retired = part(1, true, table, 7);
        assertThat(of(retired, child)).isEqualTo(new Sums(7, 7));
        assertThat(of(retired, part(2, false, second.resolve("b"), 8))).isEqualTo(new Sums(0, 0));
        assertThat(listings).isEqualTo(6);

        assertThat(of(retired, part(2, false, second.resolve("c"), 9))).isEqualTo(new Sums(0, 0));
        assertThat(listings).as("a flush shares nothing").isEqualTo(6);
    }
}
