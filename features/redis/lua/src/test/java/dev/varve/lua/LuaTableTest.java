package dev.varve.lua;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.HashMap;
import java.util.Map;
import java.util.Random;
import org.junit.jupiter.api.Test;

class LuaTableTest {

    @Test
    void aTableHoldsWhatAMapHolds() {
        for (int seed = 0; seed < 50; seed++) {
            Random random = new Random(seed);
            LuaTable table = new LuaTable();
            Map<Object, Object> model = new HashMap<>();
            for (int i = 0; i < 2000; i++) {
                int number = random.nextInt(5 + 4 * seed) - 2;
                Object key = switch (random.nextInt(5)) {
                    case 0 -> "k" + number;
                    case 1 -> number / 4.0;
                    default -> (double) number;
                };
                Object value = random.nextInt(10) < (i / 500 % 2 == 0 ? 2 : 8) ? null : (Object) (double) i;
                table.put(key, value);
                model.compute(key, (_, _) -> value);
                int length = table.length();
                assertThat((length == 0 || model.containsKey((double) length)) && !model.containsKey(length + 1.0))
                        .as("the length is a border")
                        .isTrue();
            }
            Map<Object, Object> found = new HashMap<>();
            for (int at = table.next(LuaTable.NO_POSITION); at != LuaTable.NO_POSITION; at = table.next(at)) {
                assertThat(found.put(table.keyAt(at), table.get(table.keyAt(at))))
                        .isNull();
            }
            assertThat(found).as("seed " + seed).isEqualTo(model);
        }
    }

    @Test
    void addingAndRemovingKeysInTurnTakesLittleWork() {
        TestRun run = new TestRun();
        run.stepsMax = 300_000;
        run.run("local t = {} for i = 1, 4096 do t[i] = i end for i = 1, 1023 do t[-i] = i end"
                + " for i = 1024, 20000 do t[-i] = i t[1023 - i] = nil end");
    }
}
