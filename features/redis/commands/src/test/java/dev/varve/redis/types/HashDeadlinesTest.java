package dev.varve.redis.types;

import static dev.varve.redis.types.CountingRows.bytes;
import static dev.varve.redis.types.CountingRows.text;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.sequencer.collections.HashRows;
import dev.varve.sequencer.collections.HashRows.Deadline;
import dev.varve.sequencer.operations.KeyType;
import dev.varve.sequencer.operations.Times;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A hash with deadlines behaves as a map does, whenever its overdue fields are deleted. */
class HashDeadlinesTest {

    private static final long NEVER = Long.MAX_VALUE;

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void overdueFieldsAreAbsentAndLeaveNoRows(boolean small) {
        Random random = new Random(small ? 1 : 2);
        CountingRows stored = new CountingRows(KeyType.HASH, small);
        Map<String, Long> deadlines = new HashMap<>();
        for (long now = 1; now < 3000; now++) {
            long present = now;
            deadlines.values().removeIf(deadline -> deadline <= present);
            HashRows rows = HashRows.of(stored, new Times(now, now));
            change(rows, now, deadlines, random);

            Hash hash = new Hash(rows);
            List<String> names = new ArrayList<>();
            hash.forEach(row -> names.add(text(hash.name(row))));
            assertThat(names).containsExactlyInAnyOrderElementsOf(deadlines.keySet());
            assertThat(hash.size()).isEqualTo(names.size());
            assertThat(rows.isEmpty()).isEqualTo(names.isEmpty());
            for (String name : names) {
                Deadline deadline = hash.deadline(bytes(name));
                assertThat(deadline == null ? NEVER : deadline.micros()).isEqualTo(deadlines.get(name));
            }
            long next = names.isEmpty() ? NEVER : Collections.min(deadlines.values());
            if (next != NEVER) {
                assertThat(HashRows.dueMicros(KeyType.HASH, stored.fields())).isBetween(1L, next);
            }
        }
        HashRows.of(stored, new Times(9000, 9000)).deleteOverdue(100);
        assertThat(stored.count()).isEqualTo(Collections.frequency(deadlines.values(), NEVER));
        assertThat(stored.fields()).isEmpty();
    }

    private static void change(HashRows rows, long now, Map<String, Long> deadlines, Random random) {
        Hash hash = new Hash(rows);
        String name = "f".repeat(1 + 100 * random.nextInt(4));
        assertThat(hash.get(bytes(name)) != null).isEqualTo(deadlines.containsKey(name));
        switch (random.nextInt(8)) {
            case 0 -> assertThat(hash.put(bytes(name), bytes("v"))).isEqualTo(deadlines.put(name, NEVER) == null);
            case 1 -> assertThat(hash.remove(bytes(name))).isEqualTo(deadlines.remove(name) != null);
            case 2 -> {
                hash.update(bytes(name), bytes("w"));
                deadlines.putIfAbsent(name, NEVER);
            }
            case 3 -> {
                if (rows.fields().length > 0) {
                    rows.deleteOverdue(1);
                    assertThat(HashRows.dueMicros(KeyType.HASH, rows.fields())).matches(due -> due == 0 || due > now);
                }
            }
            default -> {
                long micros = now + random.nextInt(12);
                hash.update(bytes(name), bytes("x"));
                assertThat(hash.setDeadline(bytes(name), new Deadline(micros, 0)))
                        .isEqualTo(micros > now);
                deadlines.compute(name, (_, _) -> micros > now ? micros : null);
            }
        }
    }
}
