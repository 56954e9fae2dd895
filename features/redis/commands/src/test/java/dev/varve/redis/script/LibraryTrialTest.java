package dev.varve.redis.script;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class LibraryTrialTest {

    private static final String REGISTERS = "redis.register_function('one', function() return 1 end)";

    private final AtomicLong nanos = new AtomicLong();
    private final LibraryTrial trial = new LibraryTrial(Duration.ofMillis(50), () -> nanos.addAndGet(1_000_000));

    private @Nullable String load(String name, String code) {
        return trial.load(("#!lua name=" + name + "\n" + code).getBytes(UTF_8));
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            other.register_function()         | nonexistent global variable 'other'
            redis.call('GET', 'k')            | Error registering functions
            return (                          | Error compiling function
            local nothing                     | No functions registered
            while true do end                 | FUNCTION LOAD timeout
            """)
    void namesWhyALibraryCannotBeLoadedAndGoesOn(String code, String reason) {
        assertThat(load("wrong", code)).contains(reason);
        assertThat(load("right", "redis.log(redis.LOG_NOTICE, 'loading') " + REGISTERS))
                .isNull();
    }

    @Test
    void librariesShareTheNamesOfFunctions() {
        assertThat(load("first", REGISTERS)).isNull();
        assertThat(load("second", REGISTERS)).isEqualTo("Function one already exists");
    }

    @Test
    void onlyLuaIsLoaded() {
        assertThat(trial.load("#!js name=gears\n".getBytes(UTF_8))).contains("Engine 'js' not found");
    }
}
