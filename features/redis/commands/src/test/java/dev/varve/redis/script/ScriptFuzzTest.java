package dev.varve.redis.script;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.Random;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * The seeded form of {@link ScriptFuzzTargets}: it changes a few bytes of valid inputs.
 *
 * <p>{@code -Dvarve.script.tries} sets the inputs for each target; the long form has 300000.
 */
class ScriptFuzzTest {

    private static final int TRIES = Integer.getInteger("varve.script.tries", 3_000);

    @ParameterizedTest
    @EnumSource
    void anyInputEndsInAReplyOrAtALimit(ScriptFuzzing target) {
        Random random = new Random(Long.getLong("varve.seed", Long.getLong("varve.sample", 0) + 1));
        Scripts scripts = ScriptFuzzing.scripts();
        int succeeded = 0;
        for (int i = 0; i < TRIES; i++) {
            succeeded += target.feed(scripts, changed(target.samples(), random).getBytes(ISO_8859_1)) ? 1 : 0;
        }
        assertThat(succeeded).as("some inputs are valid, and some are not").isBetween(TRIES / 100, TRIES - TRIES / 100);
    }

    private static String changed(List<String> samples, Random random) {
        StringBuilder text = new StringBuilder(samples.get(random.nextInt(samples.size())));
        for (int changes = 1 + random.nextInt(3); changes > 0; changes--) {
            String other = samples.get(random.nextInt(samples.size()));
            int from = random.nextInt(other.length());
            String piece = other.substring(from, Math.min(other.length(), from + 1 + random.nextInt(8)));
            int at = random.nextInt(text.length() + 1);
            switch (random.nextInt(6)) {
                case 0 -> text.insert(at, (char) random.nextInt(256));
                case 1 -> text.insert(at, piece);
                case 2 -> text.insert(at, piece.repeat(random.nextInt(20) == 0 ? 1500 : 2));
                case 3 -> text.replace(at, at + 1, piece.substring(0, 1));
                case 4 -> text.delete(at, at + piece.length());
                default -> text.setLength(at);
            }
        }
        return text.toString();
    }
}
