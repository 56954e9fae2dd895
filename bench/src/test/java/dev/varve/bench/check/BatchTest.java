package dev.varve.bench.check;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;

class BatchTest {

    @Test
    void backgroundWorkAndCallsBetweenBatchesDoNotCount() {
        List<Batch> batches = new ArrayList<>();
        List<Trace.Call> calls = new ArrayList<>();
        for (int i = 0; i < 8; i++) {
            Instant begin = Instant.ofEpochSecond(10L * i);
            batches.add(new Batch(2, begin, begin.plusSeconds(5)));
            for (String name : List.of("read", "fdatasync", "read", "fsync")) {
                calls.add(new Trace.Call(begin.plusSeconds(1), name));
            }
            calls.add(new Trace.Call(begin.plusSeconds(i < 5 ? 2 : 7), "openat"));
        }
        assertThat(Batch.usual(batches, calls, _ -> true)).isEqualTo(2);
        assertThat(Batch.usual(batches, calls, Trace.Call::isFsync)).isEqualTo(1);
        assertThat(Batch.usual(900, 300, 900, 10, 900, 300, 900, 900, 900, 900)).isEqualTo(300);
        assertThat(Batch.describe(batches, calls)).isEqualTo("0.5 fdatasync, 0.5 fsync, 1.0 read");
    }

    @Test
    void aTraceHasEachCallOnceAndNoWakeUps() {
        List<String> lines = """
                812   1798628771.000100 read(0x21, 0x7f10, 0x800) = 0x45
                813   1798628771.000200 fdatasync(0x1c <unfinished ...>
                812   1798628771.000250 write(0xb, 0x7f20, 0x8) = 0x8
                813   1798628771.000300 <... fdatasync resumed>) = 0
                812   1798628771.000400 --- SIGSEGV {si_signo=SIGSEGV, si_code=SEGV_MAPERR, si_addr=NULL} ---
                1234567 1798628771.000500 gettid() = 0x32c
                814   1798628771.000600 +++ exited with 0 +++
                """.lines().toList();
        assertThat(Trace.parse(lines, Set.of(11L)))
                .containsExactly(call(100, "read"), call(200, "fdatasync"), call(500, "gettid"));
    }

    private static Trace.Call call(long micros, String name) {
        return new Trace.Call(Instant.ofEpochSecond(1798628771, micros * 1000), name);
    }
}
