package dev.varve.redis.script;

import com.code_intelligence.jazzer.junit.FuzzTest;
import org.junit.jupiter.api.Tag;

/** Coverage-guided fuzzing of scripts. With {@code JAZZER_FUZZ=1} in the environment, one target is fuzzed. */
@Tag("proof")
class ScriptFuzzTargets {

    private static final Scripts SCRIPTS = ScriptFuzzing.scripts();

    @FuzzTest
    void parser(byte[] bytes) {
        ScriptFuzzing.PARSER.feed(SCRIPTS, bytes);
    }

    @FuzzTest
    void patterns(byte[] bytes) {
        ScriptFuzzing.PATTERNS.feed(SCRIPTS, bytes);
    }

    @FuzzTest
    void json(byte[] bytes) {
        ScriptFuzzing.JSON.feed(SCRIPTS, bytes);
    }

    @FuzzTest
    void messagePack(byte[] bytes) {
        ScriptFuzzing.MESSAGE_PACK.feed(SCRIPTS, bytes);
    }

    @FuzzTest
    void struct(byte[] bytes) {
        ScriptFuzzing.STRUCT.feed(SCRIPTS, bytes);
    }
}
